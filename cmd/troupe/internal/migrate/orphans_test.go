package migrate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"troupe/gateway/protocol"
)

func TestMirrorOfADeletedTopicGainsNoReaders(t *testing.T) {
	f, source := newStandby(t)
	denial := protocol.Rule{User: "eve", Host: "*", Deny: true, Operation: "read", Resource: "topic", Name: "orders"}
	f.ok(source.CreateTopic(f.ctx, "other", 1, nil))
	f.must(source.PutRules(f.ctx, []protocol.Rule{denial}))
	f.must(f.copyOnce(RunOptions{}))
	f.must(source.DeleteTopic(f.ctx, "orders"))
	f.must(source.DeleteRules(f.ctx, []protocol.Rule{denial}))
	f.must(source.PutRules(f.ctx, []protocol.Rule{
		{User: "bob", Host: "*", Operation: "read", Resource: "topic", Name: "or", Prefixed: true},
		{User: "ann", Host: "*", Operation: "read", Resource: "topic", Name: "other"},
	}))
	users := func() (names []string) {
		f.must(f.copyOnce(RunOptions{}))
		rules, err := f.Target.ListRules(f.ctx)
		f.must(err)
		for _, r := range rules {
			names = append(names, r.User)
		}
		return slices.Sorted(slices.Values(names))
	}
	f.expect(fmt.Sprint(users()), "[ann eve]")
	f.must(f.Target.DeleteTopic(f.ctx, "orders"))
	f.expect(fmt.Sprint(users()), "[ann bob]")
}

func TestFailoverRefusesTheMirrorOfAReplacedTopic(t *testing.T) {
	f, source := newStandby(t)
	f.must(f.copyOnce(RunOptions{}))
	f.must(source.DeleteTopic(f.ctx, "orders"))
	f.ok(source.CreateTopic(f.ctx, "orders", 1, nil))
	if f.copyOnce(RunOptions{}) == nil {
		t.Error("the run has succeeded")
	}
	if _, err := f.Failover(f.ctx, CutoverOptions{}); err == nil || !strings.Contains(err.Error(), "recreated") {
		t.Errorf("the failover: %v", err)
	}
}
