package migrate

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"troupe/cmd/troupe/internal/standby"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
)

const testPassword = "a long password"

// newSecuredStandby copies between two clusters with their own user root, as the operator of both.
func newSecuredStandby(t *testing.T, options ...troupetest.Option) (f *fixture, from, to *troupetest.Broker) {
	testenv.Long(t)
	admin := troupetest.WithUser("root", testPassword, "all")
	from, to = troupetest.Start(t, append(options, admin, troupetest.WithTopic("orders", 1))...), troupetest.Start(t, admin)
	f = connect(t, to.Client(t), kgo.SeedBrokers(from.KafkaAddr()),
		kgo.SASL(scram.Auth{User: "root", Pass: testPassword}.AsSha256Mechanism()))
	f.Native.last, f.Native.tried = link{client: from.Client(t)}, time.Now()
	f.Native.Logins = standby.Logins{SourceSecret: true, TargetUser: true}
	return f, from, to
}

func readRule(user string) protocol.Rule {
	return protocol.Rule{User: user, Host: "*", Operation: "read", Resource: "topic", Name: "orders"}
}

func TestStandbyFollowsRevokedAccess(t *testing.T) {
	user := func(name string) troupetest.Option {
		return troupetest.WithUser(name, testPassword, "read topic:orders")
	}
	f, from, to := newSecuredStandby(t, user("revoked"), user("deleted"), user("changed"), user("kept"))
	source := from.Client(t)
	f.must(f.copyOnce(RunOptions{}))
	f.must(f.Target.PutRules(f.ctx, []protocol.Rule{readRule("kept")}))
	credentials, err := client.PasswordCredentials("a new password", client.LeastIterations)
	f.must(err)
	f.must(source.DeleteRules(f.ctx, []protocol.Rule{readRule("revoked"), readRule("kept")}))
	f.must(source.DeleteUser(f.ctx, "deleted"))
	f.must(source.PutUser(f.ctx, "changed", credentials))
	pending, err := f.carryAccess(f.ctx, true)
	f.must(err)
	f.expect(fmt.Sprint(len(pending.Pending)), "3")
	f.must(f.copyOnce(RunOptions{}))

	reads := func(name, password string) bool {
		_, err := to.Client(t, client.WithLogin(name, password)).DescribeTopic(f.ctx, "orders")
		return err == nil
	}
	f.expect(fmt.Sprint(reads("revoked", testPassword), reads("deleted", testPassword), reads("changed", testPassword)), "false false false")
	f.expect(fmt.Sprint(reads("changed", "a new password"), reads("kept", testPassword), reads("root", testPassword)), "true true true")

	// After the cut-over, the target's entries are its own.
	f.must(f.cutOverWith(CutoverOptions{}))
	f.must(source.DeleteUser(f.ctx, "changed"))
	f.must(source.DeleteRules(f.ctx, []protocol.Rule{readRule("changed")}))
	f.must(source.PutRules(f.ctx, []protocol.Rule{readRule("revoked")}))
	f.ok(f.carryAccess(f.ctx, false))
	f.expect(fmt.Sprint(reads("changed", "a new password"), reads("revoked", testPassword)), "true false")
}

func TestACLsOfUnknownOriginAreAdoptedOrBlockTheCutover(t *testing.T) {
	const source, other = 7, 9
	moved := readRule("ann")
	moved.Name = "moved"
	target := &client.ExportMetadataResponse{
		Topics: []protocol.ExportedTopic{{Topic: "moved", Mirror: true, Phase: protocol.RestoreLoaded}},
		CopiedRules: []protocol.CopiedRule{
			{Rule: readRule("both")}, {Rule: readRule("old")}, {Rule: readRule("revoked"), Source: source},
			{Rule: readRule("foreign"), Source: other}, {Rule: moved, Source: source},
		},
	}
	for _, m := range target.CopiedRules {
		target.Rules = append(target.Rules, m.Rule)
	}
	acls := aclExport{rules: []protocol.Rule{readRule("both")}, complete: true}
	c := compareACLs(acls, target, source)
	if !slices.Equal(c.adopted, acls.rules) || !slices.Equal(c.revoked, []protocol.Rule{readRule("revoked")}) ||
		len(c.Denials) != 1 || len(c.Notes) != 2 {
		t.Errorf("got %+v", c)
	}
	if c = compareACLs(aclExport{}, target, source); len(c.revoked) > 0 || len(c.Denials) != 1 {
		t.Errorf("without the source's ACLs, got %+v", c)
	}
}

func TestStandbyKeepsWhoChoseDeadLetters(t *testing.T) {
	f, from, _ := newSecuredStandby(t, troupetest.WithTopic("secret", 1),
		troupetest.WithUser("red", testPassword, "all topic:orders topic:dead* group:mail"))
	red := from.Client(t, client.WithLogin("red", testPassword))
	f.ok(red.CreateQueue(f.ctx, "mail", []string{"orders"}, map[string]string{catalog.QueueDeadLetterTopic: "dead"}))
	f.must(f.copyOnce(RunOptions{}))
	f.ok(red.AlterQueue(f.ctx, client.AlterQueueRequest{Queue: "mail", Settings: map[string]string{catalog.QueueDeadLetterTopic: "dead2"}}))
	f.must(f.copyOnce(RunOptions{}))
	f.must(f.cutOverWith(CutoverOptions{}))
	_, err := f.Target.AlterQueue(f.ctx, client.AlterQueueRequest{Queue: "mail", AddTopics: []string{"secret"}})
	f.expectError(err, `chosen by user "red"`)
}

func TestOldPasswordBlocksTheCutoverWithoutTheSourcesSecret(t *testing.T) {
	f, from, _ := newSecuredStandby(t, troupetest.WithUser("ann", testPassword, "read topic:orders"))
	f.must(f.copyOnce(RunOptions{}))
	f.Native.Logins.SourceSecret = false
	left, err := f.carryAccess(f.ctx, false)
	f.must(err)
	f.expect(fmt.Sprint(left.Denials), "[]")
	credentials, err := client.PasswordCredentials("a new password", client.LeastIterations)
	f.must(err)
	f.must(from.Client(t).PutUser(f.ctx, "ann", credentials))
	f.expectError(f.cutOverWith(CutoverOptions{}), `user "ann" keeps an old password`)
}

func TestRevokingTheCopiersOwnACLHoldsUpNoOther(t *testing.T) {
	f, from, to := newSecuredStandby(t, troupetest.WithUser("ops", testPassword, "all"),
		troupetest.WithUser("ann", testPassword, "read topic:orders"))
	f.must(f.copyOnce(RunOptions{}))
	source := from.Client(t)
	rules, err := source.ListRules(f.ctx)
	f.must(err)
	f.must(source.DeleteRules(f.ctx, slices.DeleteFunc(rules, func(r protocol.Rule) bool { return r.User == "root" })))
	f.Target = to.Client(t, client.WithLogin("ops", testPassword))
	left, err := f.carryAccess(f.ctx, false)
	f.must(err)
	f.expectLine(left.Denials, "is removed in the source, but not in the target")
	rules, err = to.Client(t).ListRules(f.ctx)
	f.must(err)
	f.expect(fmt.Sprint(slices.ContainsFunc(rules, func(r protocol.Rule) bool { return r.User == "ann" })), "false")
}
