package replica

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
)

// These methods are all that an index by key needs from a replica. They show the log, and read no keys.

// Stable returns a Read of the committed records, from the log start to the stable offset. Its owner may copy it,
// raise From and set MaxBytes, and run each copy. Any replica can do that, because applied entries are on its disk.
func (r *Reads) Stable() Read {
	return Read{From: r.applied.logStart, Until: r.applied.stable(), aborted: *r.aborted}
}

// Manifest returns the compacted segments as far as the replica knows. The store may have newer ones.
func (r *Reads) Manifest() *compaction.Manifest { return r.compactor.manifest }

// Serves returns the error of a fetch from the log start, without reading.
func (r *Reads) Serves() error {
	if err := r.host.serving(); err != nil {
		return err
	}
	return r.unsettled(r.applied.logStart)
}

// errUncheckedKeys keeps a broker with an old catalog from writing keys where no read would find them.
var errUncheckedKeys = fmt.Errorf("the topic's key.index has just changed, and not all brokers know that yet: %w", partitions.ErrNotReady)

// Whole reports whether the log still has every record from an offset on.
func (r *Reads) Whole(from id.Offset) bool {
	a := &r.applied
	return from >= max(a.logStart, r.compactor.manifest.Through) && a.gaps.Skipped(from, a.next) == 0
}

// GapEnd returns the offset after the last gap in the log, or 0 if it has none.
func (r *Reads) GapEnd() id.Offset {
	if gaps := r.applied.gaps; len(gaps) > 0 && gaps[len(gaps)-1].Next > r.applied.logStart {
		return gaps[len(gaps)-1].Next
	}
	return 0
}

// CommitIndex returns the last committed entry. A leader applies it only once its own disk has it, so followers may
// apply and serve it first.
func (r *Reads) CommitIndex() id.Index { return id.Index(r.node.BasicStatus().GetCommit()) }

// ProposedEnd returns the offset that a ready leader gives the next record.
func (r *Reads) ProposedEnd() id.Offset { return r.leading.next }

// Proposed returns a ready leader's batches from an offset below ProposedEnd on, whether or not they are committed.
// It returns none if only a gap is left. ok is false if they are no longer in memory. They are valid until the next
// call of the replica, and the owner must take the Outbox afterwards.
func (r *Reads) Proposed(from id.Offset, maxBytes int) (batches [][]byte, ok bool) {
	if r.log.tail.next < r.leading.next {
		r.host.drain()
	}
	if r.host.serving() != nil || r.log.tail.next != r.leading.next {
		return nil, false
	}
	return r.log.tail.batches(from, r.leading.next, maxBytes)
}
