package main

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/actors"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/offline"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/testenv"
	"troupe/wal/directory"
)

// catalogOf creates the data directory of the first of the given number of catalog voters. Its last
// command is not known to be committed.
func catalogOf(t *testing.T, voters int) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "data")
	d, err := directory.OpenDirectory(path, directory.Options{Random: rand.New(rand.NewPCG(1, 2))})
	if err != nil {
		t.Fatal(err)
	}
	node := d.Identity().Node
	nodes := []id.Node{node, 2, 3}
	var founders []partitions.Placed
	for i, n := range nodes[:voters] {
		founders = append(founders, partitions.Placed{Replica: id.Replica(i + 1), Node: n})
	}
	birth, state := replica.Birth(founders)
	w := partitions.Write{HardState: state, Changed: true}
	var offset id.Offset
	for i, c := range []catalog.Command{
		catalog.Bootstrap{Cluster: 7, Node: node, At: 1000}, catalog.Assign{Partition: catalog.Partition(), Nodes: nodes[:voters], If: catalog.AnyVersion},
		catalog.CreateTopic{Name: "pets", Partitions: 1, Placements: catalog.PlaceOn(1, nodes...), At: 2000},
	} {
		b := catalog.Batch(c, 1000)
		batch.Stamp(b, offset, 1)
		offset++
		w.Entries = append(w.Entries, partitions.Entry{Index: id.Index(i + 2), Term: 1, Type: partitions.EntryBatch, AppendTime: 3000, Payload: b})
	}
	w.HardState.Commit = 3
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ok(d.SetCluster(7, 0))
	ok(d.Create(catalog.Partition(), 1, &birth, state))
	log, err := d.Open(catalog.Partition(), 1)
	ok(err)
	ok(log.Append([]partitions.Write{w}))
	ok(log.Sync())
	ok(log.Close())
	ok(d.Close())
	return path
}

// recovered reads what a directory holds after a recovery.
func recovered(t *testing.T, path string) *offline.Catalog {
	t.Helper()
	d, err := directory.OpenDirectory(path, directory.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	c, err := offline.ReadCatalog(d)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestSuccessionGoesOn interrupts a recovery after each of its steps. No broker can start then, and
// running the command again produces the same catalog in every case.
func TestSuccessionGoesOn(t *testing.T) {
	testenv.Long(t)
	var heirs []*catalog.State
	for interrupted, steps := range map[string]func(*directory.Directory, *offline.Catalog, id.Epoch) error{
		"not at all": nil,
		"the epoch has begun": func(d *directory.Directory, _ *offline.Catalog, e id.Epoch) error {
			return d.BeginRecovery(e)
		},
		"the heir has begun": func(d *directory.Directory, c *offline.Catalog, e id.Epoch) error {
			log, err := d.Open(catalog.Partition(), c.Replica)
			if err != nil {
				return err
			}
			i, err := partitions.Inherit(log.Recovered(), partitions.Placed{Replica: 7 + catalog.InheritedIDs, Node: c.Identity.Node})
			if err != nil {
				return err
			}
			if err := log.Close(); err != nil {
				return err
			}
			if err := d.BeginRecovery(e); err != nil {
				return err
			}
			birth, state := i.Birth()
			return d.Create(catalog.Partition(), 7+catalog.InheritedIDs, birth, state)
		},
		"the heir is whole": func(d *directory.Directory, c *offline.Catalog, e id.Epoch) error {
			if err := d.BeginRecovery(e); err != nil {
				return err
			}
			at := id.Timestamp(5000)
			return actors.Inherit(d, catalog.Partition(), c.Replica, partitions.Placed{Replica: 7 + catalog.InheritedIDs, Node: c.Identity.Node},
				catalog.Batch(catalog.Succeed{Epoch: e, Survivor: c.Replica, At: at}, at))
		},
	} {
		path := catalogOf(t, 3)
		accepted := []string{"cluster", "recover", "--from", path, "--accept-loss"}
		if steps != nil {
			d, err := directory.OpenDirectory(path, directory.Options{})
			if err != nil {
				t.Fatal(err)
			}
			c, err := offline.ReadCatalog(d)
			if err != nil {
				t.Fatal(err)
			}
			if err := steps(d, c, id.Epoch(1<<32|9)); err != nil {
				t.Fatal(err)
			}
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
			if got := troupe(t, "", "serve", "--data", path, "--gateway", "127.0.0.1:0", "--peer", "127.0.0.1:0", "--gossip", "127.0.0.1:0",
				"--http", ""); got.code != cli.ExitFailed || !strings.Contains(got.problems, "cluster recover") {
				t.Fatalf("%s: a broker starts: exit %d\n%s", interrupted, got.code, got.problems)
			}
			accepted = accepted[:4] // the loss was already accepted
		}
		must(t, "", accepted...)
		c := recovered(t, path)
		if !c.IsSoleVoter() || c.Identity.Recovering || c.State.Epoch != c.Identity.Epoch || c.Identity.Epoch.Number() != 1 {
			t.Fatalf("%s: %+v, %+v", interrupted, c.Identity, c.Status)
		}
		if c.State.Topic("pets") == nil {
			t.Errorf("%s: what was not known to be committed is gone", interrupted)
		}
		state := *c.State
		state.Epoch = 0
		for topic := range state.Topics.Values() {
			for n := range topic.Partitions {
				for r := range topic.Partitions[n].Recoveries {
					topic.Partitions[n].Recoveries[r].At = 0
				}
			}
		}
		heirs = append(heirs, &state)
		if d := cmp.Diff(heirs[0].Snapshot(), state.Snapshot()); d != "" {
			t.Fatalf("%s: another catalog (-first +now):\n%s", interrupted, d)
		}
	}
	if v := heirs[0].Version; v != 3+partitions.InheritedOffsets+1 {
		t.Errorf("the catalog goes on from offset %d", v)
	}
}

// TestRecoverIsRefused checks that nothing changes if there is nothing to recover, or if the
// replica is unreadable.
func TestRecoverIsRefused(t *testing.T) {
	damaged := catalogOf(t, 3)
	segment := filepath.Join(damaged, "replicas", "t1-p0-r1", "00000000000000000002")
	b, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	// Without its first command, nothing of the catalog can be salvaged.
	bootstrap := catalog.Bootstrap{Cluster: 7, Node: recovered(t, damaged).Identity.Node, At: 1000}
	b[bytes.Index(b, catalog.Encode(bootstrap))] ^= 1
	if err := os.WriteFile(segment, b, 0o640); err != nil {
		t.Fatal(err)
	}
	follows := catalogOf(t, 3)
	must(t, "", "cluster", "adopt", follows, "--epoch", id.Epoch(2<<32).String())
	empty := t.TempDir()
	for name, test := range map[string]struct {
		line    []string
		code    int
		problem string
	}{
		"no directory named": {[]string{"recover"}, cli.ExitUsage, "--from"},
		"no such directory":  {[]string{"recover", "--from", filepath.Join(empty, "none")}, cli.ExitFailed, "does not exist"},
		"an empty one":       {[]string{"recover", "--from", empty}, cli.ExitFailed, "no Troupe data found"},
		"a replica's":        {[]string{"recover", "--from", filepath.Dir(segment)}, cli.ExitFailed, "--data"},
		"a damaged log":      {[]string{"recover", "--from", damaged}, cli.ExitFailed, "restore a backup"},
		"no catalog there":   {[]string{"recover", "--from", follows}, cli.ExitFailed, "no catalog replica"},
		"nothing accepted":   {[]string{"recover", "--from", catalogOf(t, 3)}, cli.ExitUsage, "--accept-loss"},
		"no epoch":           {[]string{"adopt", follows}, cli.ExitUsage, "--epoch"},
		"a lower epoch":      {[]string{"adopt", follows, "--epoch", id.Epoch(1 << 32).String()}, cli.ExitFailed, "cannot go back"},
		"no directory":       {[]string{"adopt", "--epoch", id.Epoch(1 << 32).String()}, cli.ExitUsage, "one data directory"},
	} {
		if name != "nothing accepted" && test.line[0] == "recover" {
			test.line = append(test.line, "--accept-loss")
		}
		if got := troupe(t, "", append([]string{"cluster"}, test.line...)...); got.code != test.code || !strings.Contains(got.problems, test.problem) {
			t.Errorf("%s: exit %d\n%s%s\nwant exit %d with %q", name, got.code, got.out, got.problems, test.code, test.problem)
		}
	}
	if now, err := os.ReadFile(segment); err != nil || !bytes.Equal(b, now) {
		t.Errorf("a damaged log was changed: %v", err)
	}
	alone := catalogOf(t, 1)
	if got := must(t, "", "cluster", "recover", "--from", alone, "--accept-loss"); !strings.Contains(got, "nothing to recover") {
		t.Error(got)
	}
	if c := recovered(t, alone); c.Identity.Epoch != 0 {
		t.Errorf("a catalog with its only voter is of epoch %v", c.Identity.Epoch)
	}
}
