package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

func TestCommandsKnowStreamsGroups(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 3), troupetest.WithTopic("counts", 3))
	c := transactionTest{t, b.Addr()}
	settings := map[string]string{"streams.initial.rebalance.delay.ms": "0", "streams.num.standby.replicas": "2"}
	if err := b.Client(t).RestoreGroup(t.Context(), protocol.ExportedGroup{Group: "app", Settings: settings}); err != nil {
		t.Fatal(err)
	}
	c.run("a\nb\nc\n", "produce orders --partition 0", cli.ExitOK)
	c.run("", "group reset app --offsets orders:0=1", cli.ExitOK)
	c.run("", "group reset waits --offsets orders:0=1", cli.ExitOK)
	for group, sources := range map[string][]id.Topic{"app": {"orders"}, "waits": {"orders", "late"}} {
		joined := make(chan error, 1)
		b.Inside().Coordinate(&groups.StreamsBeat{
			Group: group, Member: "m", Client: "c", Host: "h", Process: "p\x1b",
			Endpoint: groups.Endpoint{Host: "::1", Port: 80},
			Topology: &groups.Topology{Subtopologies: []groups.Subtopology{
				{ID: "0", Sources: sources, Changelogs: []groups.InternalTopic{{Name: "counts"}}},
			}},
		}, func(a groups.Answer) { joined <- a.Refused() })
		if err := <-joined; err != nil {
			t.Fatal(err)
		}
	}
	for line, want := range map[string][]string{
		"group list":           {"app stable 1 streams 2", "waits not ready 1 streams 2", "says why"},
		"group describe app":   {"total lag is 2 records", `"p\x1b" h [::1]:80 1 0:[0-2] -`, "orders 1 - 0 0 - m"},
		"group describe waits": {"is not ready", "status: source topics are missing", "late"},
		"group members app":    {`m c h "p\x1b" 0:[0-2] - 3 orders 0-2`},

		"group describe app --output json":   {`"statuses": []`, `"active_tasks": { "0": [ 0, 1, 2 ] }, "standby_tasks": {}`},
		"group describe waits --output json": {`"state": "not ready"`, `"code": "missing source topics"`},
		"group members app --output json":    {`"endpoint": "[::1]:80", "active_tasks": { "0": [ 0, 1, 2 ] }`},
	} {
		if out := c.run("", line, cli.ExitOK, want...); strings.Contains(out, "\x1b") {
			t.Errorf("troupe %s prints a control character: %q", line, out)
		}
	}
	c.run("", "group delete waits --topic orders --dry-run", cli.ExitFailed, "TOPIC_SUBSCRIBED") // without tasks
	c.run("a\n", "produce counts", cli.ExitOK)
	c.run("", "topic delete counts --dry-run", cli.ExitOK, "changelog or repartition topic of Kafka Streams: app, waits")

	directory, target := t.TempDir(), troupetest.Start(t)
	restored := transactionTest{t, target.Addr()}
	c.run("", "backup "+directory, cli.ExitOK)
	restored.run("", "restore "+directory, cli.ExitOK)
	restored.run("", "group describe app", cli.ExitOK, "orders 0 1 3 2")
	exported, err := target.Client(t).ExportMetadata(t.Context(), false)
	if err != nil || len(exported.Groups) != 1 || exported.Groups[0].Settings["streams.num.standby.replicas"] != "2" {
		t.Errorf("the restored settings are %+v, %v", exported, err)
	}
}

func TestMaxDelayWarnsOfStreamsGroups(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	c, joined := transactionTest{t, b.Addr()}, make(chan error, 1)
	c.run("", "group reset app --offsets orders:0=0", cli.ExitOK)
	b.Inside().Coordinate(&groups.StreamsBeat{Group: "app", Member: "m", Topology: &groups.Topology{
		Subtopologies: []groups.Subtopology{{ID: "0", Sources: []id.Topic{"orders"}}},
	}}, func(a groups.Answer) { joined <- a.Refused() })
	if err := <-joined; err != nil {
		t.Fatal(err)
	}
	c.run("", "queue create q --topic orders --scheduled --max-delay 1d", cli.ExitOK,
		"streams group app reads topic orders", "message.timestamp.after.max.ms=86460000")
}
