package replica

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"sort"

	"troupe/partitions"
	"troupe/partitions/id"
)

// epochStarts maps terms to the offsets at which they begin: the partition's next offset when the
// term's first entry was applied. Kafka calls a term a leader epoch.
//
// It is a cache and is not stored. A term is added when its first entry is applied, or, if that was
// before the newest checkpoint, when a request first needs it. Only committed entries are looked
// at, so a value never changes.
type epochStarts map[id.Term]id.Offset

// noteEpoch records where a term begins, and forgets the terms that have left the log.
func (r *Reads) noteEpoch(term id.Term, start id.Offset) {
	if r.epochs == nil {
		r.epochs = epochStarts{}
	}
	maps.DeleteFunc(r.epochs, func(t id.Term, _ id.Offset) bool { return t < r.log.base.Term })
	r.epochs[term] = start
}

// epochStart returns the offset at which log.terms[run] begins, but at least the log start. The
// replica must be a ready leader, so that every term in its log has begun to be applied.
func (r *Reads) epochStart(run int) (id.Offset, error) {
	if run == 0 {
		return r.firstEpochStart(), nil
	}
	terms, start := r.log.terms, r.applied.next
	// A term without records begins where the next one does.
	end := run
	for ; end < len(terms); end++ {
		at, found := r.epochs[terms[end].Term]
		if !found && end+1 < len(terms) {
			var err error
			if at, found, err = firstOffset(r.log.disk, terms[end].Index, terms[end+1].Index); err != nil {
				return 0, fmt.Errorf("cannot find the start of term %d: %w", terms[end].Term, err)
			}
		}
		if found {
			start = at
			break
		}
	}
	for _, t := range terms[run:min(end+1, len(terms))] {
		r.epochs[t.Term] = start
	}
	return max(start, r.applied.logStart), nil
}

// firstEpochStart returns an upper bound for the end of all terms before the log's first entry. A
// compacted or tiered partition still serves their records, and a consumer positioned among them
// would mistake a lower bound for a truncation.
func (r *Reads) firstEpochStart() id.Offset {
	switch base, end := r.trimming.base, r.host.segmentsEnd(); {
	case end <= r.applied.logStart:
		return r.applied.logStart
	case base == nil:
		return end
	default:
		return max(r.applied.logStart, base.NextOffset)
	}
}

// respondEpochEnd responds to OffsetEpochEnd for a term before the leader's own. Those terms have
// ended, so no quorum needs to confirm the result.
func (r *Reads) respondEpochEnd(l partitions.ListOffsets) {
	terms := r.log.terms
	next := sort.Search(len(terms), func(i int) bool { return terms[i].Term > l.Epoch })
	end, err := r.epochStart(next)
	if err != nil && !errors.Is(err, partitions.ErrDamaged) { // the segment is being trimmed, for example
		err = fmt.Errorf("%w: %v", partitions.ErrNotReady, err)
	}
	a := r.offsetAnswer(l, end, err)
	a.Epoch = l.Epoch
	if next > 0 {
		a.Epoch = terms[next-1].Term
	}
	r.outbox.Offsets = append(r.outbox.Offsets, a)
}

// frontSearchBytes is about how far the log start can be from the first segment, while a trim waits.
const frontSearchBytes = 128 << 20

// segmentPrecedes reports whether an offset near the front of the log is known to be in a segment
// that ends before an entry. It uses only the bounds of the segments.
func (l *raftLog) segmentPrecedes(at id.Offset, entry id.Index) bool {
	store, index := l.disk.Compacted(), l.disk.Index()
	if store == nil || index == nil || !index.Complete() {
		return false
	}
	last := min(entry-1, store.FrontIndex(frontSearchBytes))
	// In this order, a concurrent trim can only make the result false.
	below, err := l.disk.FrontEnd(at, last)
	all, allErr := l.disk.FrontEnd(math.MaxInt64, last)
	return err == nil && allErr == nil && below < all
}

// EpochAt returns the term in which the record at an offset was appended, or the leader's own term
// for the high watermark. It returns 0 if the replica is not a ready leader, cannot read its log,
// or has the record only in a compacted or tiered segment.
func (r *Reads) EpochAt(at id.Offset) id.Term {
	if r.host.serving() != nil || at >= r.applied.logStart && at < r.firstEpochStart() {
		return 0
	}
	terms, failed := r.log.terms, false
	startsAfter := func(i int) bool {
		start, err := r.epochStart(i)
		failed = failed || err != nil
		return start > at
	}
	// After a start, each step of a search reads a segment. Most requests are for an end of the log.
	next := len(terms)
	switch {
	case next < 2 || !startsAfter(next-1):
	case at <= r.applied.logStart && (r.log.segmentPrecedes(at, terms[1].Index) || startsAfter(1)):
		next = 1
	default:
		next = sort.Search(next, startsAfter)
	}
	switch {
	case failed:
		return 0
	case len(terms) == 0: // every entry has been trimmed
		return r.term
	}
	return terms[max(next, 1)-1].Term
}
