package simulation

import (
	"bytes"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
)

// LeaseBatches implements partitions.Log. The batches are poisoned when they are released.
func (l *recordedLog) LeaseBatches(from, until id.Offset, maxBytes int) ([][]byte, partitions.Lease, error) {
	w := l.checker.world
	if _, twin := l.Log.(*disk.Twin); !twin {
		batches, lease, err := l.Log.LeaseBatches(from, until, maxBytes)
		if lease != nil {
			lease = w.leases.add(batches, lease, w.trace.Steps())
		}
		return batches, lease, err
	}
	batches, err := l.ReadBatches(from, until, maxBytes)
	if len(batches) == 0 {
		return nil, nil, err
	}
	for i, b := range batches {
		batches[i] = bytes.Clone(b) // the twin returns the memory of its files
	}
	return batches, w.leases.add(batches, nil, w.trace.Steps()), err
}

// poisoningLease overwrites its batches when it is released, as a later read may do. A batch that is
// used afterwards fails its checksum.
type poisoningLease struct {
	batches [][]byte         // nil once it is released
	pooled  partitions.Lease // nil for the twin
	step    uint64           // in which the batches were read
}

// Release implements partitions.Lease.
func (l *poisoningLease) Release() {
	for _, b := range l.batches {
		for i := range b {
			b[i] = 0xdb
		}
	}
	l.batches = nil
	if l.pooled != nil {
		l.pooled.Release()
	}
}

// recentLeases holds the leases of the latest reads from disk, to recognize batches that were read ahead.
type recentLeases struct {
	ring [32]*poisoningLease
	next int
}

func (r *recentLeases) add(batches [][]byte, pooled partitions.Lease, step uint64) partitions.Lease {
	l := &poisoningLease{slices.Clone(batches), pooled, step} // the reader may change its list
	r.ring[r.next], r.next = l, (r.next+1)%len(r.ring)
	return l
}

// readBefore reports whether batches are those of a recent read that ran before a step.
func (r *recentLeases) readBefore(batches [][]byte, step uint64) bool {
	return len(batches) > 0 && slices.ContainsFunc(r.ring[:], func(l *poisoningLease) bool {
		return l != nil && l.step < step && len(l.batches) > 0 && &l.batches[0][0] == &batches[0][0]
	})
}
