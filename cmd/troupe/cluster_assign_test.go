package main

import (
	"bufio"
	"context"
	"io"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/tools/health"
)

// TestClusterPartitionsAndAssign lists a broker's partitions, assigns one to its current broker,
// and checks the errors.
func TestClusterPartitionsAndAssign(t *testing.T) {
	gateway := startBroker(t).Gateway
	at := "--broker=127.0.0.1:1," + gateway // nothing listens at the first
	must(t, "", "topic", "create", "pets", "--partitions", "2", at)
	var status struct{ Nodes []health.Node }
	decode(t, must(t, "", "cluster", "status", "--output", "json", at), &status)
	node := status.Nodes[0]
	if node.State != "active" || node.Replicas != 3 || node.Leaders != 3 {
		t.Errorf("broker %+v", node)
	}
	var listed []struct {
		Topic     string
		Partition int
		Settled   bool
		Members   []view.JSONMember
	}
	decode(t, must(t, "", "cluster", "partitions", "--output", "json", at), &listed)
	if len(listed) != 3 || listed[0].Topic != "__catalog" || !listed[2].Settled || len(listed[2].Members) != 1 || listed[2].Members[0].Role != "leader" {
		t.Errorf("partitions %+v", listed)
	}
	for _, c := range []struct {
		name, line    string
		code          int
		out, problems string
	}{
		{"partitions", "cluster partitions pets", cli.ExitOK, node.Node[:4], ""},
		{"nothing moves", "cluster partitions --unsettled", cli.ExitOK, "", "No unsettled partitions (3 partitions"},
		{"no such topic", "cluster partitions dogs", cli.ExitFailed, "", "dogs"},
		{"to where it is", "cluster assign pets/1 --nodes " + node.Node[:4] + " --wait", cli.ExitOK, "pets/1 to 1 broker is complete", ""},
		{"without waiting", "cluster assign pets/1 --nodes " + node.Node, cli.ExitOK, "to check progress", ""},
		{"without brokers", "cluster assign pets/1", cli.ExitUsage, "", "--nodes"},
		{"no partition", "cluster assign pets --nodes " + node.Node, cli.ExitUsage, "", "TOPIC/N"},
		{"a broker nobody knows", "cluster assign pets/1 --nodes xyz", cli.ExitUsage, "", "cluster status"},
		{"one that is not there", "cluster assign pets/7 --nodes " + node.Node, cli.ExitFailed, "", "UNKNOWN_TOPIC_OR_PARTITION"},
		{"a broker twice", "cluster assign pets/1 --nodes " + strings.Repeat(node.Node+",", 2) + node.Node, cli.ExitFailed, "", "INVALID_ASSIGNMENT"},
		{"made from another assignment", "cluster assign pets/1 --if 77 --nodes " + node.Node, cli.ExitFailed, "", "cluster partitions"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := troupe(t, "", append(strings.Fields(c.line), at)...)
			if got.code != c.code || !strings.Contains(got.out, c.out) || !strings.Contains(got.problems, c.problems) {
				t.Errorf("troupe %s: exit %d\n%s%s\nwant exit %d with %q and %q", c.line, got.code, got.out, got.problems, c.code, c.out, c.problems)
			}
		})
	}
}

// TestPartitionsAreWatched checks that --watch repeats until Ctrl-C, and then succeeds.
func TestPartitionsAreWatched(t *testing.T) {
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", at)
	ctx, interrupt := context.WithCancel(context.WithoutCancel(t.Context()))
	defer interrupt()
	from, to := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		ended <- execute(ctx, []string{"cluster", "partitions", "pets", "--watch", "--interval", "1ms", at}, strings.NewReader(""), to, t.Output())
		to.Close()
	}()
	shown := 0
	for lines := bufio.NewScanner(from); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "pets") {
			shown++
			if shown == 2 {
				interrupt()
			}
		}
	}
	if code := <-ended; code != cli.ExitOK || shown < 2 {
		t.Errorf("exit %d after %d tables", code, shown)
	}
	if got := troupe(t, "", "cluster", "partitions", "--watch", "--interval", "0s", at); got.code != cli.ExitUsage {
		t.Errorf("no interval: exit %d\n%s", got.code, got.problems)
	}
}
