package main

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
	"troupe/wal"
)

// TestRecoverAllAfterLosingEveryJournal follows RECOVERY.md on three brokers.
func TestRecoverAllAfterLosingEveryJournal(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	at := members[0].Gateway
	awaitCluster(t, at, "at the newest level", func(c *protocol.DescribeClusterResponse) bool {
		return c.Level == int64(catalog.NewestLevel)
	})
	must(t, "", "topic", "create", "pets", "--partitions", "2", "--replicas", "3", "--broker", at)
	must(t, "cat\ndog\n", "produce", "pets", "--partition", "0", "--broker", at)
	must(t, "", "consume", "pets", "--group", "vets", "--from", "start", "-n", "2", "--broker", at)
	must(t, "", "topic", "create", "filler", "--replicas", "3", "--broker", at)
	for _, m := range members {
		for n := 0; !hasJournal(t, filepath.Join(m.directory, "data")); n++ {
			if n == 100 {
				t.Fatal("the broker does not use a journal")
			}
			must(t, "fill\n", "produce", "filler", "--broker", at)
		}
	}
	must(t, "", "cluster", "status", "--exit-when-healthy", "--interval", "100ms", "--timeout", testTimeout.String(), "--broker", at)
	for _, m := range members {
		awaitDeferredWrites(t, m.Gateway, filepath.Join(m.directory, "data"))
	}
	for _, m := range members {
		m.Kill()
		if err := os.Remove(filepath.Join(m.directory, "data", wal.JournalFiles()[1])); err != nil {
			t.Fatal(err)
		}
	}
	var starting sync.WaitGroup
	for _, m := range members[:2] {
		starting.Go(func() { m.restart(t, "--join", members[0].Gossip+","+members[1].Gossip) })
	}
	starting.Wait()
	awaitCluster(t, at, "a catalog leader", func(c *protocol.DescribeClusterResponse) bool { return c.CatalogLeader != 0 })
	r := troupe(t, "", "partition", "recover", "--all", "--accept-loss", "--broker", at)
	if r.code != cli.ExitFailed || !strings.Contains(r.out, "pets/0 skipped: it has a replica on an unreachable broker ("+members[2].Node) ||
		!strings.Contains(r.out, "recovered 0 partitions") {
		t.Fatalf("with a broker down: exit %d\n%s%s", r.code, r.out, r.problems)
	}

	members[2].restart(t, "--join", members[0].Gossip)
	awaitCluster(t, at, "three brokers that report damage", func(c *protocol.DescribeClusterResponse) bool {
		for _, n := range c.Nodes {
			if !n.Alive || !strings.Contains(strings.Join(n.Problems, ""), "quarantined") {
				return false
			}
		}
		return true
	})
	status := troupe(t, "", "cluster", "status", "--broker", at).out
	if strings.Count(status, "quarantined") != 1 || strings.Contains(status, "automatic") ||
		!strings.Contains(status, "`troupe partition recover --all --accept-loss --") {
		t.Errorf("status:\n%s", status)
	}
	plan := must(t, "", "partition", "recover", "--all", "--dry-run", "--broker", at)
	for _, want := range []string{"pets/0: continues from the damaged replica", "__groups/0: ", "nothing was changed"} {
		if !strings.Contains(plan, want) {
			t.Errorf("the plan lacks %q:\n%s", want, plan)
		}
	}
	r = troupe(t, "", "partition", "recover", "--all", "--accept-loss", "--wait", "--broker", at)
	if r.code != cli.ExitOK || !strings.Contains(r.problems, "pets/1: continues from") {
		t.Fatalf("exit %d\n%s%s", r.code, r.out, r.problems)
	}
	must(t, "cow\n", "produce", "pets", "--partition", "0", "--broker", at)
	if got := troupe(t, "", "consume", "pets", "--accept-gaps", "--partition", "0", "--until", "end", "--broker", at); got.out != "cat\ndog\ncow\n" {
		t.Errorf("read %q\n%s", got.out, got.problems)
	}
	if got := troupe(t, "", "consume", "pets", "--accept-gaps", "--group", "vets", "--from", "start", "-n", "1", "--broker", at); got.out != "cow\n" {
		t.Errorf("the group read %q\n%s", got.out, got.problems)
	}
}
