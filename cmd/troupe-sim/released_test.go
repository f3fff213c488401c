package main

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"troupe/simulation"
	"troupe/simulation/testenv"
)

// releasedFlags has every flag of a release that UPGRADING.md does not list as removed, with a value if it takes one.
var releasedFlags = []string{
	"seed 3", "seeds 2", "length 1s", "nodes 3", "faults crash", "only crash:1", "operations none", "shrink 5",
	"scenario -seed", "disk real", "compaction never", "transactions never", "queues never", "trace", "check-determinism",
	"fail-fast", "json", "jobs 1", "study failover", "real 2", "growth", "upgrade", "from-last",
	"troupe --json", "loopback", "worker", "from-level 9", "mirrors never", "schemas never", "tiering never",
	"save failure.txt", "html run.html", "verbose", "power-cuts 3", "file-system xfs", "undelete never",
}

func TestReleasedFlags(t *testing.T) {
	for _, flag := range releasedFlags {
		name, value, hasValue := strings.Cut(flag, " ")
		if !hasValue {
			value = "true"
		}
		for _, dashes := range []string{"-", "--"} {
			for _, arguments := range [][]string{strings.Fields(dashes + flag), {dashes + name + "=" + value}} {
				c := command()
				if err := c.ParseFlags(withTwoDashes(c, arguments)); err != nil {
					t.Errorf("%q: %v", arguments, err)
				} else if got := c.Flags().Lookup(name).Value.String(); got != value {
					t.Errorf("%q sets %s to %q", arguments, name, got)
				}
			}
		}
	}
}

// keys returns the paths of all keys in a JSON value, such as Options.Nodes.
func keys(prefix string, value any) (all []string) {
	object, _ := value.(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(object)) {
		all = append(append(all, prefix+key), keys(prefix+key+".", object[key])...)
	}
	return all
}

// TestReleasedJSONKeys compares reports with the keys that the last release printed.
func TestReleasedJSONKeys(t *testing.T) {
	seed, _ := exits(t, 0, "-seed", "3", "-length", "1s", "-disk", "real", "-compaction", "always", "-transactions", "always",
		"-queues", "always", "-nodes", "1", "-json")
	failure, _ := exits(t, exitFailed, "--scenario", scenarioFile(t, "0s kill a\n0s expect up a"), "--json", "--shrink", "1")
	study, _ := exits(t, 0, "--study", "failover", "--seed", "1", "--json")
	var got []string
	for line := range strings.Lines(seed + failure + study) {
		var value any
		if err := json.Unmarshal([]byte(line), &value); err != nil {
			t.Fatalf("%v in %q", err, line)
		}
		got = append(got, keys("", value)...)
	}
	want, err := os.ReadFile("testdata/released_keys.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range strings.Fields(string(want)) {
		if !slices.Contains(got, key) {
			t.Errorf("no report has the key %s", key)
		}
	}
}

// TestReleasedScenarios parses the scenario files of each release.
func TestReleasedScenarios(t *testing.T) {
	for _, release := range releases {
		tree := string(release) + ":simulation/scenarios"
		names, err := exec.Command("git", "ls-tree", "--full-tree", "--name-only", tree).Output()
		if err != nil {
			testenv.Missing(t, "this clone lacks the release %s: %v", release, err)
		}
		if len(names) == 0 {
			t.Errorf("%s is empty", tree)
		}
		for _, name := range strings.Fields(string(names)) {
			text, err := exec.Command("git", "show", tree+"/"+name).Output()
			if err == nil {
				_, err = simulation.ParseScenario(name, string(text))
			}
			if err != nil {
				t.Errorf("release %s: %v", release, err)
			}
		}
	}
}

func TestOneDashStopsAtAProgram(t *testing.T) {
	for line, want := range map[string]string{
		"both ./... -seed 3 -- -seed": "both ./... --seed 3 -- -seed",
		"front -seed 3 java -seed 4":  "front --seed 3 java -seed 4",
	} {
		root := &cobra.Command{Use: "root"}
		for _, name := range []string{"both", "front"} {
			c := &cobra.Command{Use: name}
			c.Flags().Int("seed", 0, "")
			c.Flags().SetInterspersed(name == "both")
			root.AddCommand(c)
		}
		if got := strings.Join(withTwoDashes(root, strings.Fields(line)), " "); got != want {
			t.Errorf("%s became %s, want %s", line, got, want)
		}
	}
}
