package partitions_test

import (
	"errors"
	"testing"

	"troupe/partitions"
)

func TestSpanRejectsInvalidEntries(t *testing.T) {
	for _, e := range []partitions.Entry{{Type: partitions.EntryBatch}, {Type: partitions.EntryGap}, {Type: 0}, {Type: 99}} {
		if _, ok, err := e.Span(); ok || !errors.Is(err, partitions.ErrDamaged) {
			t.Errorf("type %d: %v, %v", e.Type, ok, err)
		}
	}
}
