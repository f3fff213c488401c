package migrate

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"troupe/cmd/troupe/internal/standby"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// newStandby copies from a Troupe broker with four records in the topic orders.
func newStandby(t *testing.T) (f *fixture, source *client.Client) {
	testenv.Long(t)
	from, to := troupetest.Start(t, troupetest.WithTopic("orders", 1)), troupetest.Start(t)
	f = connect(t, to.Client(t), kgo.SeedBrokers(from.KafkaAddr()))
	f.produce("orders", "a", "b", "c", "d")
	return f, from.Client(t)
}

// register returns the status and body of the response to a new schema.
func (f *fixture) register(c *client.Client, kind string) string {
	status, body, err := c.CallRegistry(f.ctx, "POST", "/subjects/"+kind+"/versions", fmt.Appendf(nil, `{"schema":"\"%s\""}`, kind))
	f.must(err)
	return fmt.Sprintf("%d %s", status, body)
}

var subjectDenial = protocol.Rule{User: "ann", Host: "*", Deny: true, Operation: "write", Resource: "subject", Name: "s"}

func TestFailoverReusesNoOffsetOrSchemaID(t *testing.T) {
	f, source := newStandby(t)
	f.register(source, "int")
	f.must(f.copyOnce(RunOptions{}))
	f.register(source, "long")
	f.expectLine(f.verified().Problems, `subject "long"`)
	f.Source = nil

	// The first attempt is interrupted after it has left the gap.
	plan, _, err := f.planFailover(f.ctx)
	f.must(err)
	_, err = f.open(f.ctx, plan.copied, func(t client.ExportedTopic) error {
		return errors.Join(plan.leaveGaps(f.ctx, f.Target, t), errStuck)
	})
	f.expect(err.Error(), errStuck.Error())
	var said []string
	done, err := f.Failover(f.ctx, CutoverOptions{Step: func(line string) { said = append(said, line) }})
	f.must(err)
	f.expect(fmt.Sprint(done), "[{orders false [4]}]")
	f.expectLine(said, "the source was last seen")
	f.must(f.Target.ProduceSync(f.ctx, &client.Record{Topic: "orders", Value: []byte("new")}))
	f.expect(f.log("orders", 0), fmt.Sprintf("0..%d 0:a 1:b 2:c 3:d %d:new", id.RecoveryGap+5, id.RecoveryGap+4))
	f.expectLine([]string{f.register(f.Target, "string")}, `"id":1000002`)
}

func TestStandbyFollowsQueues(t *testing.T) {
	f, source := newStandby(t)
	f.ok(source.CreateQueue(f.ctx, "mail", []string{"orders"}, map[string]string{catalog.QueueDeadLetterTopic: "dead"}))
	f.ok(source.CreateQueue(f.ctx, "gone", []string{"orders"}, nil))
	f.register(source, "int")
	f.must(f.copyOnce(RunOptions{}))
	reset := client.ResetQueueRequest{
		Queue: "mail", Topic: "orders", Partitions: []int32{0}, To: protocol.ResetOffset, Offset: 3,
		Unfinished: []protocol.OffsetSpan{{First: 1, Next: 2}},
	}
	f.ok(source.ResetQueue(f.ctx, reset))
	f.ok(source.AlterQueue(f.ctx, client.AlterQueueRequest{Queue: "mail", Settings: map[string]string{catalog.QueueRenew: "false"}}))
	f.must(source.DeleteQueue(f.ctx, client.DeleteQueueRequest{Queue: "gone"}))
	f.expectLine(f.verified().Problems, `the position 3 of queue "mail"`)
	f.must(f.cutOverWith(CutoverOptions{}))
	f.expect(fmt.Sprint(f.Target.ListQueues(f.ctx)), fmt.Sprint(source.ListQueues(f.ctx)))
	q, err := f.Target.ExportQueue(f.ctx, "mail")
	f.must(err)
	f.expect(fmt.Sprint(q.Partitions[0].Next, q.Partitions[0].Unfinished), "3 [{1 2}]")
	f.expectLine([]string{f.register(f.Target, "string")}, `"id":2`)

	reset.MirrorOnly = true // as from a run that has not seen the cut-over
	_, err = f.Target.ResetQueue(f.ctx, reset)
	f.expectError(err, "has been cut over")
}

func TestStandbyFollowsScheduledRecords(t *testing.T) {
	f, source := newStandby(t)
	f.ok(source.CreateQueue(f.ctx, "mail", []string{"orders"},
		map[string]string{catalog.QueueSchedule: "timestamp", catalog.QueueOffsetReset: "latest"}))
	due := time.Now().Add(50 * time.Minute)
	f.must(source.ProduceSync(f.ctx, (&client.Record{Topic: "orders", Timestamp: due}).ToPartition(0)))
	nextJob := func(c *client.Client) string {
		f.must(c.ProduceSync(f.ctx, (&client.Record{Topic: "orders", Value: []byte("plain")}).ToPartition(0)))
		q, err := c.Queue(f.ctx, "mail", []string{"orders"})
		f.must(err)
		got, err := q.Acquire(f.ctx, 10, 30*time.Second)
		f.must(err)
		f.must(q.Acknowledge(f.ctx, client.Ack{Delivery: got[0], Type: client.AckAccept})[0])
		described, err := c.DescribeQueue(f.ctx, "mail")
		f.must(err)
		s := described.Partitions[0].Schedule
		return fmt.Sprintf("%d %s, %d due at %d", len(got), got[0].Value, s.Scheduled, s.NextDue)
	}
	want := fmt.Sprint("1 plain, 1 due at ", due.UnixMilli())
	f.expect(nextJob(source), want)
	f.must(f.copyOnce(RunOptions{}))
	f.must(f.cutOverWith(CutoverOptions{}))
	f.expect(nextJob(f.Target), want)
}

func TestStandbyGetsCredentialsOnlyWithTheSecret(t *testing.T) {
	testenv.Long(t)
	admin := troupetest.WithUser("root", "a long password", "all")
	from := troupetest.Start(t, admin, troupetest.WithTopic("orders", 1), troupetest.WithStore(new(troupetest.Store)))
	f := connect(t, troupetest.Start(t, admin).Client(t), kgo.SeedBrokers(from.KafkaAddr()),
		kgo.SASL(scram.Auth{User: "root", Pass: "a long password"}.AsSha256Mechanism()))
	source := from.Client(t) // the operator
	f.Native.last, f.Native.tried = link{client: source}, time.Now()
	credentials, err := client.PasswordCredentials("a long password", 4096)
	f.must(err)
	f.must(source.PutUser(f.ctx, "ann", credentials))
	f.must(source.PutRules(f.ctx, []protocol.Rule{subjectDenial}))
	f.ok(source.RevokeCertificates(f.ctx, []protocol.Revocation{{Serial: "0A"}}))
	f.ok(source.ClusterSettings(f.ctx, map[string]string{
		"num.partitions": "7", catalog.OIDCIssuer: "https://127.0.0.1:1", "oidc.audience": "troupe",
	}, nil))
	own, err := f.Target.ListRules(f.ctx)
	f.must(err)
	copied := func() string {
		f.must(f.copyOnce(RunOptions{}))
		e, err := f.Target.ExportMetadata(f.ctx, false)
		f.must(err)
		return fmt.Sprintf("%d ACL, %d revocation, %d users, %v", len(missingACLs(e.Rules, own)), len(e.Revocations), len(e.Users), e.Settings)
	}
	f.expect(copied(), "1 ACL, 1 revocation, 1 users, map[num.partitions:7]")
	for _, want := range []string{`user "ann"`, catalog.OIDCIssuer, catalog.RemoteStorageURL} {
		f.expectLine(f.planned().NotCopied, want)
	}
	f.Native.Logins = standby.Logins{SourceSecret: true, TargetSecret: true, TargetUser: true}
	f.expect(copied(), "1 ACL, 1 revocation, 2 users, map[num.partitions:7 oidc.audience:troupe oidc.issuer:https://127.0.0.1:1]")
	f.must(source.DeleteRules(f.ctx, []protocol.Rule{subjectDenial}))
	f.expect(copied(), "0 ACL, 1 revocation, 2 users, map[num.partitions:7 oidc.audience:troupe oidc.issuer:https://127.0.0.1:1]")
	f.ok(source.ClusterSettings(f.ctx, map[string]string{"oidc.audience": "app"}, []string{"num.partitions"}))
	f.expect(copied(), "0 ACL, 1 revocation, 2 users, map[oidc.audience:app oidc.issuer:https://127.0.0.1:1]")
	f.Native.followed = nil // as in a new process
	f.ok(source.ClusterSettings(f.ctx, map[string]string{"oidc.audience": "other"}, nil))
	o, err := f.carryAccess(f.ctx, false)
	f.must(err)
	f.expectLine(o.Denials, `oidc.audience is "other" in the source and "app" in the target`)
}

func TestFailoverKnowsWhatTheRunCouldNotRead(t *testing.T) {
	f, source := newStandby(t)
	f.must(source.PutRules(f.ctx, []protocol.Rule{subjectDenial}))
	f.ok(source.CreateQueue(f.ctx, "mail", []string{"orders"}, nil))
	f.Native.Addresses = []string{troupetest.Start(t).Addr()}
	f.must(f.copyOnce(RunOptions{}))
	f.expectLine(f.planned().Problems, `queue "mail"`)
	f.expectLine(f.planned().Problems, "belongs to another cluster")
	f.Source = nil
	_, err := f.Failover(f.ctx, CutoverOptions{AcceptGaps: true})
	f.expectLoss(err, "--accept-dropped-denials")
	_, err = f.Failover(f.ctx, CutoverOptions{AcceptDroppedDenials: true})
	f.expectLoss(err, `queue "mail"`)
	f.ok(f.Failover(f.ctx, CutoverOptions{AcceptGaps: true, AcceptDroppedDenials: true}))
	f.expectLine([]string{f.register(f.Target, "string")}, `"id":100000000`)
}

func TestTopicThatIsDeletedAfterItsCutoverStaysDeleted(t *testing.T) {
	f, source := newStandby(t)
	f.must(f.copyOnce(RunOptions{}))
	f.must(f.cutOverWith(CutoverOptions{Fence: true}))
	f.must(f.Target.DeleteTopic(f.ctx, "orders"))
	f.must(f.copyOnce(RunOptions{}))
	f.expect(f.targetTopic("orders").Topic+fmt.Sprint(f.Target.ListRules(f.ctx)), "[] <nil>")
	f.ok(f.Target.CreateTopic(f.ctx, "orders", 1, nil))
	f.must(f.copyOnce(RunOptions{}))
	f.expectEqual()
	f.must(f.cutOverWith(CutoverOptions{}))
	again := RunOptions{Recopy: []string{"orders"}}
	f.expectError(f.copyOnce(again), "is not a mirror")
	f.must(f.Target.DeleteTopic(f.ctx, "orders"))
	f.expectError(f.copyOnce(again), "remove that ACL first")
	f.must(source.DeleteRules(f.ctx, []protocol.Rule{fenceRule("orders")}))
	f.must(f.copyOnce(again))
	f.expect(f.log("orders", 0), "0..4 0:a 1:b 2:c 3:d")
}

// The mirror's own retention.ms would delete unfinished jobs after a failover.
func TestStandbyKeepsAChangedDefaultRetentionInherited(t *testing.T) {
	f, source := newStandby(t)
	f.ok(f.Target.ClusterSettings(f.ctx, map[string]string{"log.retention.ms": "1000", "log.retention.bytes": "1000000"}, nil))
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "jobs", NumPartitions: 1, ReplicationFactor: 1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: new("5000")}}}}
	f.ok(create.RequestWith(f.ctx, f.Source.Client))
	copied := func() string {
		f.must(f.copyOnce(RunOptions{}))
		jobs := f.targetTopic("jobs")
		values := effectiveSettings(jobs)
		return fmt.Sprintf("%s, own %q, %s bytes", values["retention.ms"], jobs.Settings["retention.ms"], values["retention.bytes"])
	}
	f.expect(copied(), `5000, own "5000", -1 bytes`)
	f.ok(source.AlterTopic(f.ctx, "jobs", nil, []string{"retention.ms"}))
	f.expect(copied(), catalog.DefaultRetention+`, own "", -1 bytes`)
	f.ok(source.ClusterSettings(f.ctx, map[string]string{"log.retention.ms": "900000000"}, nil))
	f.expect(copied(), `900000000, own "", -1 bytes`)
}
