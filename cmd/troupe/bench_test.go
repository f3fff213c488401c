package main

import (
	"os"
	"strings"
	"testing"

	"troupe/cmd/troupe/bench"
	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

// TestBenchCommands runs each kind of load through the command line, with text and JSON output.
func TestBenchCommands(t *testing.T) {
	testenv.Long(t)
	at := "--broker=" + startBroker(t).Gateway
	const quick = "--records 200 --partitions 2"
	for _, c := range []struct {
		name, line     string
		code           int
		out, problems  string
		results        int
		medianInFsyncs bool
	}{
		{"produce", "produce --warmup 0s --keys 3 " + quick, cli.ExitOK, "", "", 1, true},
		{"produce at a rate", "produce --rate 1000 --linger 0s --warmup 10ms " + quick, cli.ExitOK, "", "", 1, true},
		{"sweep", "produce --sweep --warmup 0s --records 200", cli.ExitOK, "", "", 4, true},
		{"consume", "consume --passes 2 " + quick, cli.ExitOK, "", "", 2, false},
		{"end to end", "end-to-end --rate 5000 --warmup 0s " + quick, cli.ExitOK, "", "", 1, true},
		{"two ways at once", "produce --sweep --find-rate", cli.ExitUsage, "", "cannot be used together", 0, false},
		{"no payload", "produce --payload noise", cli.ExitUsage, "", "random or zero", 0, false},
		{"no size", "produce --record-bytes many", cli.ExitUsage, "", "--record-bytes", 0, false},
		{"no number of clients", "produce --clients 0", cli.ExitUsage, "", "invalid value 0 for clients", 0, false},
		{"no directory", "produce --fsync-dir /nowhere/at/all", cli.ExitFailed, "", "--fsync-dir", 0, false},
		{"no kind", "prduce", cli.ExitUsage, "", "did you mean produce", 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			arguments := append([]string{"bench"}, append(strings.Fields(c.line), at)...)
			got := troupe(t, "", arguments...)
			if got.code != c.code || !strings.Contains(got.problems, c.problems) {
				t.Fatalf("exit %d\n%s%s\nwant exit %d with %q", got.code, got.out, got.problems, c.code, c.problems)
			}
			if c.results == 0 {
				return
			}
			if !strings.Contains(got.out, "fsync     median") || !strings.Contains(got.out, "achieved/s") {
				t.Errorf("for people:\n%s", got.out)
			}
			var r bench.Report
			decode(t, must(t, "", append(arguments, "--output", "json")...), &r)
			if len(r.Results) != c.results || r.Environment.Fsync == nil || (r.MedianFsyncs > 0) != c.medianInFsyncs {
				t.Errorf("for programs: %+v", r)
			}
			for _, one := range r.Results {
				if one.Records != 200 || one.Errors != 0 {
					t.Errorf("a result: %+v", one)
				}
			}
		})
	}
}

// TestBenchFailover measures one kill and one graceful stop. It checks the output, not the figures.
func TestBenchFailover(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	var got struct {
		Kills []int64 `json:"kills_ms"`
		Stops []int64 `json:"stops_ms"`
	}
	decode(t, must(t, "", "bench", "failover", "--kills", "1", "--stops", "1", "--output", "json"), &got)
	if len(got.Kills) != 1 || len(got.Stops) != 1 {
		t.Errorf("%+v", got)
	}
}

// TestBenchOfAnOwnBroker runs a benchmark that starts its own broker on a little data, and checks
// that it leaves no files behind.
func TestBenchOfAnOwnBroker(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	in := t.TempDir()
	var opened struct {
		Records   int64
		Stops     []int64 `json:"after_stop_ms"`
		Kills     []int64 `json:"after_kill_ms"`
		Partition int32   `json:"partitions"`
	}
	decode(t, must(t, "", "bench", "open", "--bytes", "100kB", "--partitions", "3", "--rounds", "1", "--in", in, "--output", "json"), &opened)
	if opened.Records < 100 || len(opened.Stops) != 1 || len(opened.Kills) != 1 || opened.Partition != 3 {
		t.Errorf("open: %+v", opened)
	}
	if left, err := os.ReadDir(in); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

// benchBroker starts a broker process with a temporary directory, for the rest of a test or benchmark.
func benchBroker(t testing.TB, partitions int32) *experiment.Broker {
	t.Helper()
	b, err := experiment.StartBroker(t.Context(), t.TempDir(), partitions)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := b.Remove(); err != nil {
			t.Error(err)
		}
	})
	return b
}
