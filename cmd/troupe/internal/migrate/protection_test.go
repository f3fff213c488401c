package migrate

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
)

func (f *fixture) alter(c *client.Client, topic, name, value string) {
	f.ok(c.AlterTopic(f.ctx, topic, map[string]string{name: value}, nil))
}

func TestProtectedStandbyFollowsItsSource(t *testing.T) {
	f, source := newStandby(t)
	f.alter(source, "orders", catalog.DeletionProtection, "true")
	f.must(f.copyOnce(RunOptions{}))
	_, err := f.Target.DeleteRecords(f.ctx, "orders", map[int32]client.Offset{0: 3})
	f.expectError(err, "is protected")

	f.alter(source, "orders", catalog.DeletionProtection, "false")
	f.ok(source.DeleteRecords(f.ctx, "orders", map[int32]client.Offset{0: 2}))
	f.alter(source, "orders", "retention.ms", "1h")
	f.alter(source, "orders", catalog.DeletionProtection, "true")
	run := f.follow()
	f.awaitLog("orders", 0, "2..4 2:c 3:d")
	f.await("3600000", func() string { return f.targetTopic("orders").Settings["retention.ms"] })
	f.must(run.stop())
}

func TestRecopyChecksProtectionFirst(t *testing.T) {
	f, source := newStandby(t)
	f.ok(source.CreateTopic(f.ctx, "plain", 1, nil))
	f.alter(source, "orders", catalog.DeletionProtection, "true")
	f.must(f.copyOnce(RunOptions{}))
	recopy, plain := RunOptions{Recopy: []string{"plain", "orders"}}, f.targetTopic("plain").TopicID
	f.expectError(f.copyOnce(recopy), "`troupe topic alter orders --set deletion.protection=false` against the target")
	f.expect(f.targetTopic("plain").TopicID.String(), plain.String())

	f.alter(f.Target, "orders", catalog.DeletionProtection, "false")
	f.ok(f.Target.ClusterSettings(f.ctx, map[string]string{catalog.DeleteTopicEnable: "false"}, nil))
	f.expectError(f.copyOnce(recopy), "delete.topic.enable=true` (set it back afterwards)")
	f.ok(f.Target.ClusterSettings(f.ctx, map[string]string{catalog.DeleteTopicEnable: "true"}, nil))
	f.must(f.copyOnce(recopy))
	f.expect(f.targetTopic("orders").Settings[catalog.DeletionProtection], "true")
}

func TestStandbyGetsThePeriodWithoutAlterConfigs(t *testing.T) {
	testenv.Long(t)
	const password = "a long test password"
	from := troupetest.Start(t)
	to := troupetest.Start(t, troupetest.WithUser("ann", password, "alter cluster", "all topic:* group:*"))
	f := connect(t, to.Client(t, client.WithLogin("ann", password)), kgo.SeedBrokers(from.KafkaAddr()))
	set := map[string]string{catalog.DeletedTopicRetention: "5000", "num.partitions": "2"}
	f.ok(from.Client(t).ClusterSettings(f.ctx, set, nil))
	f.ok(f.carryAccess(f.ctx, false))
	f.expect(fmt.Sprint(to.Client(t).ClusterSettings(f.ctx, nil, nil)), "map[deleted.topic.retention.ms:5000] <nil>")
}
