package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestCommandsShowMirrors(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("plain", 1))
	c, admin, ctx := transactionTest{t, b.Addr()}, b.Client(t), t.Context()
	if out := c.run("", "topic list", cli.ExitOK); strings.Contains(out, "MIRROR") {
		t.Errorf("without mirrors:\n%s", out)
	}
	created, err := admin.RestoreTopic(ctx, client.ExportedTopic{Topic: "orders", Partitions: 1, Backup: 7, Mirror: true})
	if err != nil {
		t.Fatal(err)
	}
	c.run("", "topic list", cli.ExitOK, "SIZE MIRROR orders", "lag unknown plain")
	commit := mirror.Progress{SourceEnd: 1200}.Commit("orders", created.TopicID, 0)
	if _, err := admin.CommitGroupOffsets(ctx, mirror.ProgressGroup, []client.OffsetCommit{commit}); err != nil {
		t.Fatal(err)
	}
	c.run("", "topic list", cli.ExitOK, "lag 1,200 plain")
	c.run("", "topic list --output json", cli.ExitOK, `"mirror": { "state": "mirroring", "lag": 1200,`)
	c.run("", "topic describe orders", cli.ExitOK, "mirror: lag 1,200; the topic is read-only")
	c.run("", "topic describe orders --output json", cli.ExitOK, `"mirror": { "state": "mirroring", "lag": 1200,`)
	c.run("", "cluster status", cli.ExitOK, "notice: mirroring 1 topic (orders) with a total lag of 1,200")

	if err := admin.AdvanceRestore(ctx, "orders", created.TopicID, protocol.RestoreLoaded); err != nil {
		t.Fatal(err)
	}
	c.run("", "topic list", cli.ExitOK, "cut over plain")
	c.run("", "cluster status", cli.ExitOK, "retention is suspended for migrated topics (orders)")
	c.run("", "restore confirm", cli.ExitOK, "resumed retention for orders")
	if out := c.run("", "topic describe orders", cli.ExitOK); strings.Contains(out, "mirror") {
		t.Errorf("after the confirmation:\n%s", out)
	}
}
