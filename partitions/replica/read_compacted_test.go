package replica

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// partialLog is a Log whose methods panic, except those of PlainLog.
type partialLog struct {
	partitions.PlainLog
	unimplementedLog
}

type unimplementedLog struct{ partitions.Log }

// compactingLog installs a compaction pass through offset 30 during a read.
type compactingLog struct {
	partialLog
	store   manifestStore
	batches [][]byte
}

func (l *compactingLog) Compacted() partitions.CompactedStore { return &l.store }

func (l *compactingLog) ReadBatches(_, _ id.Offset, _ int) ([][]byte, error) {
	l.store.manifest.Through = 30
	return l.batches, nil
}

// LeaseBatches implements partitions.Log. It returns no Lease.
func (l *compactingLog) LeaseBatches(from, until id.Offset, maxBytes int) ([][]byte, partitions.Lease, error) {
	batches, err := l.ReadBatches(from, until, maxBytes)
	return batches, nil, err
}

type manifestStore struct {
	partitions.CompactedStore
	manifest compaction.Manifest
}

func (s *manifestStore) Manifest() *compaction.Manifest { return &s.manifest }

func TestReadRaisesHighWatermarkToCompactedEnd(t *testing.T) {
	for name, batches := range map[string][][]byte{
		"no batch":            nil,
		"batch ends at until": {batch.Hole(0, 10)},
		"batch spans until":   {batch.Hole(0, 20)},
	} {
		r := Read{Until: 10, MaxBytes: 1 << 10, Answer: partitions.FetchAnswer{HighWatermark: 10}}
		if err := r.Run(&compactingLog{batches: batches}); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if a := r.Answer; a.HighWatermark != 30 || a.Withheld != (partitions.Withheld{}) {
			t.Errorf("%s: high watermark %d, withheld %+v; want 30 and none", name, a.HighWatermark, a.Withheld)
		}
	}
}
