package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

// manyOutput is the part of the JSON output of bench many that the test checks.
type manyOutput struct {
	Results []struct {
		Part, Problem string
		Figures       struct {
			Partitions         int
			Created, Restarted experiment.ReadyTimes
			First              float64 `json:"first_asked_for_seconds"`
			Resident           int64   `json:"resident_bytes"`
			Files              int     `json:"open_files"`
			Beside             []experiment.Interference
			Records, Pings     experiment.RequestCost
			Led                float64 `json:"led_seconds"`
			Rates              []float64
			PerSecond          float64 `json:"per_second"`
			Few                float64 `json:"few_per_second"`
		}
	}
}

// TestBenchMany runs every part at a small scale, with text and JSON output.
func TestBenchMany(t *testing.T) {
	testenv.Long(t)
	const few = "bench many --partitions 3 --topics 5 --clients 4 --pairs 1 --duration 100ms --rest 0s --in "
	var got manyOutput
	decode(t, must(t, "", strings.Fields(few+t.TempDir()+" --output json")...), &got)
	if len(got.Results) != len(experiment.Parts) {
		t.Fatalf("%d results of %d parts", len(got.Results), len(experiment.Parts))
	}
	for i, r := range got.Results {
		f := r.Figures
		if r.Part != experiment.Parts[i].Name || r.Problem != "" || r.Part != "topics" && f.Partitions != 3 {
			t.Errorf("%s: %+v", experiment.Parts[i].Name, r)
		}
		switch r.Part {
		case "start":
			for _, w := range []experiment.ReadyTimes{f.Created, f.Restarted} {
				if w.Led <= 0 || w.Written < w.Led {
					t.Errorf("led and written after %+v", w)
				}
			}
			if f.First <= 0 || f.First > f.Restarted.Written || f.Resident < 1<<20 || f.Files < 3 {
				t.Errorf("%+v", f)
			}
		case "neighbours":
			if len(f.Beside) != 3 {
				t.Errorf("%d events beside", len(f.Beside))
			}
			for _, e := range f.Beside {
				if e.Errors != 0 || e.Before.Count < 10 || e.Latency.Count == 0 {
					t.Errorf("%s: %+v", e.Event, e)
				}
			}
		case "topics":
			if f.Led <= 0 || len(f.Rates) != 2 || min(f.Rates[0], f.Rates[1]) <= 0 {
				t.Errorf("%+v", f)
			}
		case "partitions":
			if f.PerSecond <= 0 || f.Few <= 0 {
				t.Errorf("%+v", f)
			}
		case "requests":
			for _, r := range []experiment.RequestCost{f.Records, f.Pings} {
				if r.PerSecond <= 0 || r.P50 <= 0 || r.P99 < r.P50 {
					t.Errorf("%+v", r)
				}
			}
		}
	}
	output := must(t, "", strings.Fields(few+t.TempDir()+" requests")...)
	if !strings.Contains(output, "4 connections") || !strings.Contains(output, "times that of Ping requests") || strings.Contains(output, "kill") {
		t.Errorf("requests alone:\n%s", output)
	}
}

// TestBenchManyRefuses checks that invalid flags are rejected before a broker starts.
func TestBenchManyRefuses(t *testing.T) {
	for line, want := range map[string]string{
		"rest":                "one of start, neighbours",
		"--partitions 10001":  "1 to 10000",
		"--partitions -1":     "1 to 10000",
		"--topics 10001":      "1 to 10000",
		"--brokers 0":         "--brokers",
		"--clients 0":         "1 to 1000",
		"--clients 5000":      "1 to 1000",
		"--pairs 0":           "above 0",
		"--rate 0":            "above 0",
		"--rest -1s":          "-1s",
		"--record-bytes many": "--record-bytes",
	} {
		got := troupe(t, "", append([]string{"bench", "many"}, strings.Fields(line)...)...)
		if got.code != cli.ExitUsage || !strings.Contains(got.problems, want) || got.out != "" {
			t.Errorf("%s: exit %d\n%s%s", line, got.code, got.out, got.problems)
		}
	}
	if got := troupe(t, "", "bench", "many", "requests", "--in", "/nowhere/at/all"); got.code != cli.ExitFailed || !strings.Contains(got.problems, "--in") {
		t.Errorf("no directory: exit %d\n%s", got.code, got.problems)
	}
}
