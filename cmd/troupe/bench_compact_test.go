package main

import (
	"os"
	"testing"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

// TestBenchCompact compacts a small log. The broker is restarted and then gets no writes, so this
// also checks that a pass does not depend on entries that are applied but not yet written.
func TestBenchCompact(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	in := t.TempDir()
	var got struct{ Idle experiment.Pass }
	decode(t, must(t, "", "bench", "compact", "idle", "--bytes", "1MB", "--keys", "3000", "--in", in, "--output", "json"), &got)
	if got.Idle.Restore.Records != 3000 || got.Idle.Log.Records != 10_000 || got.Idle.PeakResidentBytes == 0 {
		t.Errorf("got %+v, want 3000 of 10000 records and the broker's memory", got.Idle)
	}
	if left, err := os.ReadDir(in); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	for _, arguments := range [][]string{{"fast"}, {"--keys", "0"}, {"--bytes", "1MB"}, {"--batches", "5"}, {"--rate", "0"}} {
		if got := troupe(t, "", append([]string{"bench", "compact"}, arguments...)...); got.code != cli.ExitUsage {
			t.Errorf("%v: exit %d, want %d\n%s", arguments, got.code, cli.ExitUsage, got.problems)
		}
	}
}
