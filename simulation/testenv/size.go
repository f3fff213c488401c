package testenv

import "testing"

// Long skips the test in the short tier.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("long test: run make test-long, or go test without -short")
	}
}

// Reduced reports whether a test should use fewer seeds, rounds or bytes: in the short tier, and
// under the race detector, which is about ten times slower.
func Reduced() bool { return testing.Short() || Race }
