package simulation

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
	"troupe/simulation/testenv"
)

// TestShrinkKeepsWhatIsNeeded fakes all runs but the last. A run fails if the second crash, the
// fourth lost frame and the seventh operation of a producer all happen.
func TestShrinkKeepsWhatIsNeeded(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	needed := fault.Choice{Only: fault.Selection{"crash": {{First: 2, Last: 2}}, "lost-frame": {{First: 4, Last: 4}}}, Operations: fault.Selection{"producer-a": {{First: 7, Last: 7}}}}
	happened := fault.Choice{Only: fault.Selection{"crash": {{First: 1, Last: 9}}, "lost-frame": {{First: 1, Last: 200}}, "pause": {{First: 1, Last: 3}}}, Operations: fault.Selection{"producer-a": {{First: 1, Last: 90}}, "consumer-a": {{First: 1, Last: 50}}}}
	var left []string
	for _, width := range []int{1, 3} {
		pretend := func(c Config) *Report {
			r := Run(Config{Seed: 1, Nodes: 1, Length: time.Millisecond, Choice: c.Choice})
			r.Length, r.Struck, r.Done = c.Length, intersect(happened.Only, c.Choice.Only), intersect(happened.Operations, c.Choice.Operations)
			if len(intersect(needed.Only, r.Struck)) == 2 && len(intersect(needed.Operations, r.Done)) == 1 {
				r.Violation = &oracle.Violation{Invariant: "pretended"}
			}
			return r
		}
		run := func(all []Config) ([]*Report, error) {
			var reports []*Report
			for _, c := range all {
				reports = append(reports, pretend(c))
			}
			return reports, nil
		}
		s, err := Shrink(pretend(Config{Length: time.Millisecond}), 300, width, run)
		must(t, err)
		if diff := cmp.Diff(needed, s.Least.Choice, cmp.AllowUnexported(fault.Set{})); diff != "" || s.Spent {
			t.Errorf("with %d at once, in %d runs (-needed +left):\n%s", width, s.Runs, diff)
		}
		left = append(left, s.Least.Replay())
		t.Logf("%d runs", s.Runs)
	}
	if left[0] != left[1] {
		t.Errorf("one run at a time leaves\n%s\nthree leave\n%s", left[0], left[1])
	}
}

func TestShrinkKeepsToItsRuns(t *testing.T) {
	runs := 0
	whole := &Report{Seed: 1, Length: time.Second, Violation: &oracle.Violation{Invariant: "pretended"}, Struck: fault.Selection{"crash": {{First: 1, Last: 100}}}, Done: fault.Selection{}}
	whole.Options.Nodes = 1
	_, err := Shrink(whole, 17, 4, func(all []Config) ([]*Report, error) {
		runs += len(all)
		return slices.Repeat([]*Report{{}}, len(all)), nil
	})
	if runs != 17 {
		t.Errorf("17 runs were permitted, %d were made (%v)", runs, err)
	}
}

// intersect returns the intersection of two selections.
func intersect(s, other fault.Selection) fault.Selection {
	both := fault.Selection{}
	for p := range fault.Parts(s) {
		if p.In(other) {
			p.AddTo(both)
		}
	}
	return both
}

// TestShrinkFindsThePlantedBug checks that shrinking isolates the crash that loses an unsynced vote
// from a seed's other faults.
func TestShrinkFindsThePlantedBug(t *testing.T) {
	testenv.Long(t)
	binary := plant(t)
	t.Setenv(plantedBug, "a vote that is not synced")
	out, _ := exec.Command(binary, "--seed", "51", "--seeds", "50", "--nodes", "3", "--fail-fast", "--json",
		"--shrink", "100").Output()
	var s Shrunk
	for lines := json.NewDecoder(strings.NewReader(string(out))); s.Least == nil; {
		must(t, lines.Decode(&s))
	}
	t.Logf("%d faults to %d and %d operations to %d, in %d runs", s.Whole.Struck.Len(), s.Least.Struck.Len(), s.Whole.Done.Len(), s.Least.Done.Len(), s.Runs)
	for _, strike := range s.Strikes {
		t.Log(strike)
	}
	// Removing a fault shifts the timing of all later events, so a few unrelated faults may remain.
	limit := max(5, s.Whole.Struck.Len()/10)
	if s.Whole.Struck.Len() < 10 || s.Least.Struck.Len() > limit || len(s.Strikes) != s.Least.Struck.Len() {
		t.Errorf("%d faults are shrunk to %d, of which %d are told", s.Whole.Struck.Len(), s.Least.Struck.Len(), len(s.Strikes))
	}
	arguments := strings.Fields(strings.TrimPrefix(s.Least.Replay(), "troupe-sim "))
	again, err := exec.Command(binary, append(arguments, "--json")...).CombinedOutput()
	if err == nil || !strings.Contains(string(again), s.Least.Violation.Error()) || !strings.Contains(string(again), s.Least.Hash) {
		t.Errorf("%s\ndoes not break the same again (%v):\n%s", s.Least.Replay(), err, again[max(0, len(again)-2000):])
	}
}

// TestShrunkSeedIsSaved checks that the file of a shrunk seed replays it exactly.
func TestShrunkSeedIsSaved(t *testing.T) {
	testenv.Long(t)
	binary, file := plant(t), filepath.Join(t.TempDir(), "seed.txt")
	t.Setenv(plantedBug, "a vote that is not synced")
	out, _ := exec.Command(binary, "--seeds", "50", "--nodes", "3", "--fail-fast", "--json", "--shrink", "10", "--save", file).Output()
	var s Shrunk
	for lines := json.NewDecoder(strings.NewReader(string(out))); s.Least == nil; {
		must(t, lines.Decode(&s))
	}
	again, err := exec.Command(binary, "--scenario", file, "--shrink", "0").CombinedOutput()
	if err == nil || !strings.Contains(string(again), "VIOLATED "+s.Least.Violation.Invariant) || !strings.Contains(string(again), s.Least.Hash) {
		t.Errorf("the file does not replay the run with hash %s (%v):\n%s", s.Least.Hash, err, again)
	}
}
