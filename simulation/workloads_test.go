package simulation

import (
	"strings"
	"testing"
	"time"
)

func TestModesSurviveReportsAndReplays(t *testing.T) {
	for _, x := range workloads {
		c := Config{Nodes: 1, Length: time.Second}
		must(t, x.SetMode(&c, "always"))
		r := NewReport(c)
		if got := x.mode(configOf(r)); got != "always" {
			t.Errorf("a failure is shrunk with the %s mode %q", x.name, got)
		}
		if !strings.Contains(r.Replay(), " --"+x.name+" always") {
			t.Errorf("%s is missing from %s", x.name, r.Replay())
		}
		s, err := ParseScenario("replay", r.ReplayFile())
		must(t, err)
		if !x.selected(*s.random) {
			t.Errorf("%s is missing from\n%s", x.name, r.ReplayFile())
		}
	}
}

func TestWorkloadNeedsOnlyItsEntry(t *testing.T) {
	var calls string
	x := &Workload{
		name: "example", oneIn: 4, stream: "example",
		enable: func(*World, Config) { calls += "enable " },
		attach: func(_ *World, h *hooks) {
			h.start.add(func() { calls += "start " })
			h.finish.add(func() bool { calls += "finish"; return true })
		},
	}
	defer func(old []*Workload) { workloads = old }(workloads)
	workloads = append(Workloads(), x)
	c := Config{Nodes: 1, Length: time.Millisecond, calm: true}
	must(t, x.SetMode(&c, "always"))
	r, set := Run(c), Set{}
	set.Add(r)
	if calls != "enable start finish" || set.RunsWith(x) != 1 || !strings.Contains(r.Replay(), "--example always") {
		t.Errorf("calls: %q; runs: %d; replay: %s; violation: %v", calls, set.RunsWith(x), r.Replay(), r.Violation)
	}
}
