package simulation

import (
	"strings"
	"testing"
	"time"
)

// shrunkSteps shrinks a scenario with a fake run, and returns the steps that are left.
func shrunkSteps(t *testing.T, s *Scenario, maxRuns int, fails func([]Step) bool) string {
	t.Helper()
	var results []string
	for _, width := range []int{1, 3} {
		found, err := ShrinkScenario(s, maxRuns, width, func(all []*Scenario) (failed []bool, _ error) {
			for _, c := range all {
				if _, err := parseScenario("x", c.String(), s.hosted); err != nil || len(all) > width {
					t.Errorf("one of %d candidates is invalid: %v", len(all), err)
				}
				failed = append(failed, fails(c.Steps()))
			}
			return failed, nil
		})
		must(t, err)
		if found.Runs > maxRuns || found.Spent != (found.Runs == maxRuns) {
			t.Errorf("%d of %d runs, spent %v", found.Runs, maxRuns, found.Spent)
		}
		var steps []string
		for _, step := range found.Scenario.Steps() {
			steps = append(steps, step.At.String()+" "+step.Action)
		}
		results = append(results, strings.Join(steps, "; "))
	}
	if results[0] != results[1] {
		t.Errorf("the result depends on the width: %q", results)
	}
	return results[0]
}

func TestShrinkScenarioRemovesAndShortens(t *testing.T) {
	s, err := ParseHostedScenario("x", `brokers 3
1s kill a
2s isolate shop for 3s
3s start a
4s partition b from rest
5s heal
8s crash billing for 8s
9s kill a
12s start a`)
	must(t, err)
	fails := func(steps []Step) bool {
		crashed := false
		for _, step := range steps {
			if crashed && step.Action == "kill a" {
				return true
			}
			p := step.Process
			crashed = crashed || p != nil && p.Kind == "crash" && p.For >= 2*time.Second && step.At >= time.Second
		}
		return false
	}
	if got, want := shrunkSteps(t, s, 300, fails), "1s crash billing for 2s; 1.1s kill a"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := shrunkSteps(t, s, 1, fails); strings.Count(got, ";") != 7 {
		t.Errorf("one run left %q", got)
	}
	if got := shrunkSteps(t, s, 300, func([]Step) bool { return true }); got != "" {
		t.Errorf("a failure without faults left %q", got)
	}
}

// Without its start, or without its cause, each of these expectations would fail trivially.
func TestShrinkScenarioKeepsTheQuestion(t *testing.T) {
	for _, c := range []struct{ steps, needs, want string }{
		{"1s kill b\n2s kill a\n3s start a,b\n4s expect up a\n5s heal", "kill a", "1s kill b; 2s kill a; 3s start a,b; 4s expect up a"},
		{"1s kill b\n2s start b\n2s kill a\n3s start a\n4s expect up a\n5s heal", "kill a", "2s kill a; 3s start a; 4s expect up a"},
		{"0s expect up a\n1s unplug a\n2s start a\n3s expect mark replay\n4s kill b", "", "1s unplug a; 2s start a; 3s expect mark replay"},
	} {
		s := parsed(t, "brokers 3\n"+c.steps)
		expectation := c.want[strings.LastIndex(c.want, "expect"):]
		got := shrunkSteps(t, s, 300, func(steps []Step) bool {
			text := s.WithSteps(steps).String()
			return strings.Contains(text, expectation) && strings.Contains(text, c.needs)
		})
		if got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
