package native

import (
	"fmt"
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
)

// A batch that was proposed when its partition failed gets "outcome unknown: not ready: ...". The
// second half alone would make the client believe that a retry is safe.
func TestUnknownOutcomeIsNeverToldAsNotDone(t *testing.T) {
	s := &Session{}
	for _, r := range exchange.Codes {
		err := fmt.Errorf("%w: %w", partitions.ErrOutcomeUnknown, r.Sentinel)
		if got := s.clientError("topic", err); got.Code != protocol.CodeOutcomeUnknown {
			t.Errorf("%v is told as %v", err, got.Code)
		}
	}
}

// A quarantined partition whose log has shrunk returns "damaged: offset out of range". Reported as
// OFFSET_OUT_OF_RANGE, it would make a client skip the damaged records.
func TestDamageIsNeverToldAsRange(t *testing.T) {
	s := &Session{}
	err := fmt.Errorf("%w: %w", partitions.ErrDamaged, &partitions.RangeError{Err: partitions.ErrOffsetOutOfRange, Asked: 9, LogEnd: 3})
	if got := s.clientError("topic", err); got.Code != protocol.CodeDamaged {
		t.Errorf("%v is told as %v", err, got.Code)
	}
}
