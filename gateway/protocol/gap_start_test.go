package protocol

import (
	"testing"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

func TestStartBeforeGap(t *testing.T) {
	const logStart = 3
	for _, size := range []id.Offset{0, 1, 2, 7, 100, id.RecoveryGap} {
		for first := id.Offset(logStart); first < 40; first++ {
			for _, atEnd := range []bool{false, true} {
				next, fetches := first+size, 0
				listed := ListedOffset{Offset: next, LogStart: logStart}
				err := listed.StartBeforeGap(func(p FetchPartition) (*FetchedPartition, error) {
					switch fetches++; {
					case p.Offset < logStart || p.Offset >= next:
						t.Fatalf("offset %d was fetched", p.Offset)
					case p.Offset < first:
						return &FetchedPartition{Batches: [][]byte{batch.Hole(p.Offset, p.Offset+1)}}, nil
					case atEnd:
						return &FetchedPartition{NextOffset: next}, nil
					}
					return &FetchedPartition{Batches: [][]byte{batch.Hole(next, next+1)}}, nil
				})
				if err != nil || listed.Offset != first || fetches > 130 || size == 0 && fetches > 1 {
					t.Errorf("a gap from %d to %d: offset %d after %d fetches, %v", first, next, listed.Offset, fetches, err)
				}
			}
		}
	}
}
