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

func TestACLsOpenNoTopicOfTheOtherCluster(t *testing.T) {
	f, source := newStandby(t)
	read := func(user, name string) []protocol.Rule {
		return []protocol.Rule{{User: user, Host: "*", Operation: "read", Resource: "topic", Name: name}}
	}
	f.must(source.PutRules(f.ctx, read("audit", "*")))
	f.must(f.Target.PutRules(f.ctx, read("bob", "orders")))
	f.ok(f.Target.CreateTopic(f.ctx, "hr", 1, nil))
	if err := f.copyOnce(RunOptions{}); err == nil || !strings.Contains(err.Error(), "User:bob") {
		t.Errorf("the run: %v", err)
	}
	f.AcceptNewReaders = true
	f.must(f.copyOnce(RunOptions{}))
	rules, err := f.Target.ListRules(f.ctx)
	if f.must(err); !slices.Equal(rules, slices.Concat(read("audit", "orders"), read("bob", "orders"))) {
		t.Errorf("the target has %v", rules)
	}
}

func TestAccessThatIsRevokedAfterACutoverStaysRevoked(t *testing.T) {
	f, source := newStandby(t)
	rules := []protocol.Rule{
		{User: "cat", Host: "*", Operation: "write", Resource: "topic", Name: "orders"},
		{User: "cat", Host: "*", Operation: "alter", Resource: "cluster", Name: "kafka-cluster"},
	}
	f.ok(source.CreateTopic(f.ctx, "later", 1, nil))
	f.must(source.PutRules(f.ctx, rules))
	f.must(f.copyOnce(RunOptions{}))
	f.ok(f.withTopics("orders").Failover(f.ctx, CutoverOptions{AcceptGaps: true}))
	f.must(f.Target.DeleteRules(f.ctx, rules))
	f.ok(f.carryAccess(f.ctx, false))
	if got, err := f.Target.ListRules(f.ctx); err != nil || len(got) > 0 {
		t.Errorf("the target has %v: %v", got, err)
	}
}
