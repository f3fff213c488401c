package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"troupe/gateway/troupetest"
)

// TestTutorialPage runs the tutorial's commands, except those that start and kill brokers.
func TestTutorialPage(t *testing.T) {
	t.Parallel()
	runPage(t, "../../docs/guides/TUTORIAL.md")
}

// TestSchemasPage runs the commands of the schema registry's guide.
func TestSchemasPage(t *testing.T) {
	t.Parallel()
	runPage(t, "../../docs/guides/SCHEMAS.md")
}

// runPage runs a page's console blocks against one broker, and checks the output that they show. It leaves
// out the sections with the given headings.
func runPage(t *testing.T, path string, except ...string) {
	steps := pageSteps(t, path, func(heading string) bool { return !slices.Contains(except, heading) })
	if len(steps) < 6 {
		t.Fatalf("the page shows only %d commands", len(steps))
	}
	directory := t.TempDir()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(self, filepath.Join(directory, "troupe")); err != nil {
		t.Fatal(err)
	}
	environment := append(os.Environ(), "PATH="+directory+":"+os.Getenv("PATH"), "TROUPE_BROKER="+troupetest.Start(t).Addr())
	for _, s := range steps {
		s.run(t, directory, environment)
	}
}
