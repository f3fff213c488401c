package migrate

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

func TestStreamsGroupsMigrateLikeOthers(t *testing.T) {
	source, target := troupetest.Start(t, troupetest.WithTopic("orders", 1)), troupetest.Start(t)
	f, from := connect(t, target.Client(t), kgo.SeedBrokers(source.KafkaAddr())), source.Client(t)
	f.Native = nil // as with Kafka, whose group settings are not copied
	join := func(b *troupetest.Broker, group string) {
		joined := make(chan error, 1)
		b.Inside().Coordinate(&groups.StreamsBeat{Group: group, Member: "m", Topology: &groups.Topology{
			Subtopologies: []groups.Subtopology{{ID: "0", Sources: []id.Topic{"orders", "late"}}},
		}}, func(a groups.Answer) { joined <- a.Refused() })
		f.must(<-joined)
	}
	f.produce("orders", "a", "b")
	for _, group := range []string{"app", "plain"} {
		f.ok(from.SetGroupOffsets(f.ctx, group, map[string]map[int32]id.Offset{"orders": {0: 1}}))
		join(source, group)
	}
	standbys := client.ExportedGroup{Group: "app", Settings: map[string]string{catalog.StreamsStandbyReplicas: "2"}}
	f.must(from.RestoreGroup(f.ctx, standbys))
	named := func() (n int) {
		return strings.Count(strings.Join(f.planned().Warnings, "\n"), "streams group")
	}
	f.expectLine(f.planned().Warnings, `"app" has streams.num.standby.replicas=2`)
	before := named()
	f.must(f.Target.RestoreGroup(f.ctx, standbys))
	if after := named(); before != 1 || after != 0 {
		t.Errorf("%d warnings without the setting in the target and %d with it, want 1 and 0", before, after)
	}

	join(target, "plain")
	f.expectLine(f.planned().Warnings, `["plain"] have members in the target`)
	f.must(f.copyOnce(RunOptions{}))
	if app, plain := f.committedInTarget("app"), f.committedInTarget("plain"); app == "" || plain != "" {
		t.Errorf("the target has the offsets %q and %q, want only the first", app, plain)
	}
	f.expectLine([]string{f.warned()}, `"plain" has members in both clusters`)

}
