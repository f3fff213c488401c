package exchange

import (
	"slices"
	"sync/atomic"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// A fetch learns the size of a batch only by reading it. If many consumers read a large one and then find no
// memory for it, their copies outrun the garbage collector. So the broker remembers the last ones that it has read,
// and a fetch reserves their memory first.

// maxKnownBatches bounds knownBatches.
const maxKnownBatches = 512

type knownBatch struct {
	partition   id.Partition
	first, next id.Offset
	bytes       int
}

// knownBatches has the last batches above ordinaryBatchBytes. Of two that are noted at once, one may be lost.
type knownBatches struct{ current atomic.Pointer[batchList] } // nil until there is one

// batchList is immutable, so that fetches need no lock.
type batchList struct {
	all         []knownBatch // newest first
	byPartition map[id.Partition][]knownBatch
}

// note remembers the first batch of a response, if it is large.
func (k *knownBatches) note(p id.Partition, batches [][]byte) {
	if len(batches) == 0 || len(batches[0]) <= ordinaryBatchBytes {
		return
	}
	if h, err := batch.ParseHeader(batches[0]); err == nil {
		k.add(knownBatch{p, h.BaseOffset, h.NextOffset(), len(batches[0])})
	}
}

func (k *knownBatches) add(b knownBatch) {
	var old []knownBatch
	if list := k.current.Load(); list != nil {
		old = list.all
	}
	if slices.Contains(old, b) {
		return
	}
	list := &batchList{append([]knownBatch{b}, old[:min(len(old), maxKnownBatches-1)]...), map[id.Partition][]knownBatch{}}
	for _, b := range list.all {
		list.byPartition[b.partition] = append(list.byPartition[b.partition], b)
	}
	k.current.Store(list)
}

// bytesAt returns the size of the batch that has an offset, or 0 if that is unknown.
func (k *knownBatches) bytesAt(p id.Partition, offset id.Offset) int {
	list := k.current.Load()
	if list == nil {
		return 0
	}
	for _, b := range list.byPartition[p] {
		if b.first <= offset && offset < b.next {
			return b.bytes
		}
	}
	return 0
}

// NoteLargeRecord remembers the size of a record that had to be decompressed to learn it.
func (s *Shared) NoteLargeRecord(p id.Partition, offset id.Offset, bytes int) {
	if bytes > ordinaryBatchBytes {
		s.inflated.add(knownBatch{p, offset, offset + 1, bytes})
	}
}

// LargeRecordBytes returns the size from NoteLargeRecord, or 0 if that is unknown.
func (s *Shared) LargeRecordBytes(p id.Partition, offset id.Offset) int {
	return s.inflated.bytesAt(p, offset)
}
