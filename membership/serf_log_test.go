package membership

import (
	"errors"
	"testing"
)

// TestJoinErrorsSayWhy checks that a failed join is explained in one line, which names the address
// once.
func TestJoinErrorsSayWhy(t *testing.T) {
	const seed = "10.0.0.5:9642"
	failed := "1 error occurred:\n\t* failed to join " + seed + ": "
	for given, want := range map[string]string{
		"dial tcp 10.0.0.5:9642: connect: connection refused":                           "10.0.0.5:9642: dial tcp 10.0.0.5:9642: connect: connection refused",
		"received invalid msgType (0), expected pushPullMsg (6) from=10.0.0.5:9642":     "10.0.0.5:9642: not a gossip port",
		"encryption is configured but remote state is not encrypted from=10.0.0.5:9642": "10.0.0.5:9642: membership: different cluster secret",
	} {
		if got := joinError(seed, errors.New(failed+given+"\n\n")); got.Error() != want {
			t.Errorf("%s:\n got %q\nwant %q", given, got, want)
		}
	}
}
