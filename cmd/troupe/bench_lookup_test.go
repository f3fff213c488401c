package main

import (
	"testing"

	"troupe/cmd/troupe/bench/experiment"
	"troupe/simulation/testenv"
)

// A broker stores the index of its segments, and uses it after a restart.
func TestBenchLookup(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	var result struct{ Rounds []experiment.Lookup }
	decode(t, must(t, "", "bench", "lookup", "--bytes", "24MB", "--rounds", "1", "--in", t.TempDir(), "--output", "json"), &result)
	if len(result.Rounds) != 1 || result.Rounds[0].Bytes == 0 || result.Rounds[0].Bytes > 12<<20 {
		t.Errorf("lookup: %+v", result)
	}
}
