package testenv

import (
	"flag"
	"os"
	"testing"
)

// Short reports whether this is the short tier, which is the default. TEST_LONG=1 selects the long
// tier, and so does -run, so that a test that is asked for by name is not skipped. -short overrides both.
func Short() bool {
	return testing.Short() || os.Getenv("TEST_LONG") == "" && flag.Lookup("test.run").Value.String() == ""
}

// Long skips the test in the short tier.
func Long(t testing.TB) {
	t.Helper()
	if Short() {
		t.Skip("long test: set TEST_LONG=1 or select it with -run, without -short")
	}
}

// Reduced reports whether a test should use fewer seeds, rounds or bytes: in the short tier, and
// under the race detector, which is about ten times slower.
func Reduced() bool { return Short() || Race }
