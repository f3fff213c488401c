package membership

import (
	"fmt"
	"strings"
	"testing"
)

// TestProblemsHaveANextStep checks that every problem has a remedy, and that a fatal one says where
// to find it.
func TestProblemsHaveANextStep(t *testing.T) {
	for err, want := range map[error]string{
		ErrSecret: "--secret-file", ErrForeign: "different cluster secrets", ErrEpoch: "troupe cluster adopt", ErrCrowd: "few connections", ErrTwin: "was copied",
		ErrContested: "previous process", ErrNewer: "upgrade", ErrTags: "its Troupe version",
	} {
		p := Problem{Err: fmt.Errorf("from somewhere: %w", err)}
		if got := p.Next(); !strings.Contains(got, want) {
			t.Errorf("%v: %q, want %q in it", p, got, want)
		}
		p.Stop = true
		if got := p.Next(); !strings.Contains(got, "final error message") {
			t.Errorf("%v, which ends the broker: %q", p, got)
		}
	}
}
