package replica

import (
	"errors"
	"testing"

	"troupe/partitions"
)

func TestInvalidCompactionPoints(t *testing.T) {
	for name, payload := range map[string][]byte{
		"empty":                 nil,
		"too long":              append(partitions.CompactionPoint{Through: 1}.AppendTo(nil), 0),
		"purged above settled":  partitions.CompactionPoint{Through: 9, Purged: 2, Settled: 1}.AppendTo(nil),
		"settled above through": partitions.CompactionPoint{Through: 1, Settled: 2}.AppendTo(nil),
		"above the log's end":   partitions.CompactionPoint{Through: 11}.AppendTo(nil),
	} {
		a := applied{next: 10}
		if err := a.step(partitions.Entry{Type: partitions.EntryCompaction, Payload: payload}); !errors.Is(err, partitions.ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
