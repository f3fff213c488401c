package exchange

import (
	"slices"
	"sync/atomic"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// A fetch learns the size of a batch only by reading it. If many consumers read a large one and then find no
// memory for it, their copies outrun the garbage collector. So the broker remembers the last few that it has read,
// and a fetch reserves their memory first.

// maxKnownBatches bounds knownBatches.
const maxKnownBatches = 16

type knownBatch struct {
	partition   id.Partition
	first, next id.Offset
	bytes       int
}

// knownBatches has the last batches above ordinaryBatchBytes, newest first. Of two that are noted at once, one may
// be lost.
type knownBatches struct{ list atomic.Pointer[[]knownBatch] }

// note remembers the first batch of a response, if it is large.
func (k *knownBatches) note(p id.Partition, batches [][]byte) {
	if len(batches) == 0 || len(batches[0]) <= ordinaryBatchBytes {
		return
	}
	h, err := batch.ParseHeader(batches[0])
	list := []knownBatch{{p, h.BaseOffset, h.NextOffset(), len(batches[0])}}
	if old := k.all(); err == nil && !slices.Contains(old, list[0]) {
		list = append(list, old[:min(len(old), maxKnownBatches-1)]...)
		k.list.Store(&list)
	}
}

func (k *knownBatches) all() []knownBatch {
	if list := k.list.Load(); list != nil {
		return *list
	}
	return nil
}

// reserveKnown reserves the memory for the largest known batch that the fetch is about to read. If there is none
// left, the fetch ends without a read.
func (f *Fetch) reserveKnown() {
	more := 0
	for _, b := range f.parking.shared.large.all() {
		for i := range f.Parts {
			if p := &f.Parts[i]; p.Partition == b.partition && p.Err == nil && b.first <= p.Offset && p.Offset < b.next {
				more = max(more, b.bytes-f.Reserved)
			}
		}
	}
	switch {
	case more == 0 || f.rejection != nil:
	case f.Hold.Try(more):
		f.Reserved += more
	default:
		f.stage, f.final, f.rejection = fetchEnding, true, ErrBytesInAll
	}
}
