package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
	"troupe/simulation/testenv"
)

func (c *archivedCluster) data(broker int) string {
	return filepath.Join(c.directory, fmt.Sprint(broker), "data")
}

// TestReleasedHeldCluster starts a broker on a cluster that the release at level 30 has held at level 15.
func TestReleasedHeldCluster(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := unpackCluster(t, "held-one")
	for range 2 { // the second start shows that the first has not raised the level
		_, err := local.StartProcess(t.Context(), c.data(1), "127.0.0.1:0", filepath.Join(c.directory, "held.log"),
			"--set", "cluster.hold_feature_level=true")
		if err == nil || !regexp.MustCompile(`held at 15.*without cluster.hold_feature_level`).MatchString(err.Error()) {
			t.Fatalf("the start of a broker that holds the level: %v", err)
		}
	}
	c.start(1, catalog.NewestLevel)
	c.wantListing()
	continueReleasedFeatures(t, c.at())
}

// TestReleasedClusterWithALostBroker starts the two remaining brokers of a cluster at level 15. They serve at
// the minimum level, which rises further once the third is replaced.
func TestReleasedClusterWithALostBroker(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := unpackCluster(t, "lost-three")
	c.start(2, catalog.MinLevel)
	c.wantListing()
	status := troupe(t, "", append(c.at(), "cluster", "status", "--output", "json")...).out
	lost := regexp.MustCompile(`"feature_level_held_back_by": \[\s*"broker ([0-9a-f]+)`).FindStringSubmatch(status)
	if lost == nil {
		t.Fatalf("no broker holds the level back:\n%s", status)
	}
	if processAt(t, t.TempDir(), "127.0.0.1:0", "--join", c.brokers[0].Gossip) == nil {
		t.FailNow()
	}
	await(t, c.brokers[0].Gateway, "decommissioned", func(*client.Client) (bool, error) { // once the new broker is registered
		got := troupe(t, "", append(c.at(), "cluster", "decommission", lost[1])...)
		return got.code == cli.ExitOK, errors.New(got.problems)
	})
	c.awaitLevel(catalog.NewestLevel)
	c.want("consume journaled --until end", "^one\ntwo\nafter the loss\n$")
	continueReleasedFeatures(t, c.at())
}

// TestReleasedCatalogIsRecovered continues a cluster at level 15 whose catalog has no majority for the raise.
func TestReleasedCatalogIsRecovered(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	c := unpackCluster(t, "lost-three")
	done := must(t, "", "cluster", "recover", "--from", c.data(1), "--accept-loss")
	must(t, "", "cluster", "adopt", c.data(2), "--epoch", regexp.MustCompile(`--epoch (\S+)`).FindStringSubmatch(done)[1])
	c.start(2, catalog.MinLevel)
	c.want("consume journaled --until end", "^one\ntwo\nafter the loss\n$")
	c.want("consume ledger --until end", "^first\nsecond\nthird\n$")
}

// TestReleasedSnapshotsAreReadmitted restores all brokers of clusters below and above the level that
// protects restored catalogs.
func TestReleasedSnapshotsAreReadmitted(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for _, name := range []string{"features-three", "deletions-three"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := unpackCluster(t, name)
			for broker := range 3 {
				must(t, "", "cluster", "readmit", c.data(broker+1), "--accept-loss", "--all-brokers")
			}
			c.start(3, catalog.NewestLevel)
			c.run("", "cluster status --exit-when-healthy --interval 50ms --timeout "+testTimeout.String())
			continueReleasedFeatures(t, c.at())
		})
	}
}

// TestReleasedDataSurvivesCrashesDuringTheRaise kills the brokers before the raise, or while it is in
// flight, and again as soon as one has logged its end.
func TestReleasedDataSurvivesCrashesDuringTheRaise(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, count := range map[string]int{
		"one": 1, "three": 3, "policies-one": 1, "policies-three": 3, "features-one": 1, "features-three": 3,
		"held-one": 1, "history-three": 3, "deletions-three": 3,
	} {
		t.Run(name, func(t *testing.T) {
			c := unpackCluster(t, name)
			c.crashAt(count, "waiting to raise the feature level")
			c.crashAt(count, "raised the feature level")
			var login []string
			if name != "one" && name != "three" {
				login = c.login()
			}
			got := account(t, inherit(t, c.directory, count, login...)[0].Gateway, login...)
			written, err := os.ReadFile(filepath.Join("..", "dev", "released", "directories", name+".txt"))
			if err != nil {
				t.Fatal(err)
			}
			want := string(written[:min(len(got), len(written))]) // users and Kafka's view follow
			if diff := cmp.Diff(listingLines(name, want), listingLines(name, got)); diff != "" || got == "" {
				t.Errorf("(-then +now):\n%s", diff)
			}
		})
	}
}

// crashAt starts the brokers, and kills all of them when one has logged a text or is ready.
func (c *archivedCluster) crashAt(count int, text string) {
	ctx, kill := context.WithTimeout(c.t.Context(), testTimeout)
	defer kill()
	var gossip []string
	for range count {
		gossip = append(gossip, freeAddress(c.t))
	}
	var brokers sync.WaitGroup
	for i := range count {
		log := filepath.Join(c.t.TempDir(), "broker.log")
		flags := []string{"--gossip", gossip[i]}
		if count > 1 {
			flags = append(flags, "--join", strings.Join(gossip, ","))
		}
		brokers.Go(func() {
			defer kill()
			if p, err := local.StartProcess(ctx, c.data(i+1), "127.0.0.1:0", log, flags...); err == nil {
				p.Kill()
			} else if !errors.Is(err, context.Canceled) {
				c.t.Error(err)
			}
		})
		brokers.Go(func() {
			for poll := time.Tick(time.Millisecond); ctx.Err() == nil; <-poll {
				if logged, _ := os.ReadFile(log); strings.Contains(string(logged), text) { // it may not exist yet
					kill()
				}
			}
		})
	}
	brokers.Wait()
}
