package main

import (
	"os"
	"testing"

	"troupe/simulation/testenv"
)

// TestReadme writes and reads the README's first record, on the default ports.
func TestReadme(t *testing.T) {
	testenv.Long(t)
	testenv.Need(t, "kcat")
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	steps := sectionSteps(t, "../../README.md", "")
	if len(steps) < 3 || steps[0].command != "troupe dev" {
		t.Fatalf("want troupe dev, a write and a read, but the README has %v", steps)
	}
	startDefaultDev(t)
	for _, s := range steps[1:] {
		s.run(t, t.TempDir(), os.Environ())
	}
}
