package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
)

func TestLargeFilesAreRefused(t *testing.T) {
	name := filepath.Join(t.TempDir(), "large")
	if err := os.WriteFile(name, make([]byte, 3<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"config show --config", "topic list --login", "topic list --user a --password-file", "topic list --secret-file",
		"cert authority --secret-file",
	} {
		got := troupe(t, "", append(strings.Fields(line), name, "--broker="+freeAddress(t))...)
		if got.code == cli.ExitOK || !strings.Contains(got.problems, "larger than 2 MiB") {
			t.Errorf("%s: %+v", line, got)
		}
	}
}
