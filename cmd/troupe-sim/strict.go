package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"

	"troupe/simulation/seaweed"
)

// strict reports whether a missing tool is an error, as it is in CI. See package simulation/testenv,
// which this program does not import because it imports package testing.
func strict() bool { return os.Getenv("TEST_STRICT") != "" }

// checkSkipped returns an error if a run with real brokers left out faults for lack of a program.
// It prints those that the kernel did not permit in the form that CI lists.
func checkSkipped(out io.Writer, skipped map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(skipped)) {
		switch reason := skipped[name]; {
		case reason == seaweed.ErrNotInstalled.Error(), strings.Contains(reason, exec.ErrNotFound.Error()):
			return fmt.Errorf("%s was not tested: %s", name, reason)
		case name == "cut", name == "full disk", name == "packet delay and loss":
			fmt.Fprintf(out, "UNSUPPORTED: the fault %q: %s\n", name, reason)
		}
	}
	return nil
}
