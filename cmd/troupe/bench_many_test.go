package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

// TestBenchMany runs the benchmark at a small scale, with text and JSON output.
func TestBenchMany(t *testing.T) {
	testenv.Long(t)
	const few = "bench many --partitions 3 --duration 100ms --rest 0s --in "
	var got struct {
		Results []struct {
			Part, Problem string
			Figures       experiment.StartFigures
		}
	}
	decode(t, must(t, "", strings.Fields(few+t.TempDir()+" --output json")...), &got)
	if len(got.Results) != 1 || got.Results[0].Part != "start" || got.Results[0].Problem != "" {
		t.Fatalf("%+v", got)
	}
	f := got.Results[0].Figures
	for _, w := range []experiment.ReadyTimes{f.Created, f.Restarted} {
		if w.Led <= 0 || w.Written < w.Led {
			t.Errorf("led and written after %+v", w)
		}
	}
	if f.Partitions != 3 || f.First <= 0 || f.First > f.Restarted.Written || f.Resident < 1<<20 || f.Files < 3 {
		t.Errorf("%+v", f)
	}
	if output := must(t, "", strings.Fields(few+t.TempDir()+" start")...); !strings.Contains(output, "3 partitions created") {
		t.Errorf("as text:\n%s", output)
	}
}

// TestBenchManyRefuses checks that invalid flags are rejected before a broker starts.
func TestBenchManyRefuses(t *testing.T) {
	for line, want := range map[string]string{
		"topics":             "must be start",
		"--partitions 10001": "1 to 10000",
		"--partitions -1":    "1 to 10000",
		"--duration 0s":      "above 0",
		"--rest -1s":         "-1s",
	} {
		got := troupe(t, "", append([]string{"bench", "many"}, strings.Fields(line)...)...)
		if got.code != cli.ExitUsage || !strings.Contains(got.problems, want) || got.out != "" {
			t.Errorf("%s: exit %d\n%s%s", line, got.code, got.out, got.problems)
		}
	}
	if got := troupe(t, "", "bench", "many", "start", "--in", "/nowhere/at/all"); got.code != cli.ExitFailed || !strings.Contains(got.problems, "--in") {
		t.Errorf("no directory: exit %d\n%s", got.code, got.problems)
	}
}
