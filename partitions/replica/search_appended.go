package replica

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
)

// appendedSearch is the state of a Search for OffsetAppended. Append times never decrease along the
// log, so it is a binary search over the entries. It approaches from the end, where the result usually is,
// or with ascending from the front.
// Below an EntryRedate, a time that was too high can only make the result too low.
//
// Invariant: the batches below lo were appended before Search.Time. Those from hi on were not, and
// begin at or above Search.Until.
type appendedSearch struct {
	lo, hi  id.Index
	stride  id.Index // the max distance of the next probe from hi; 0 in a search by timestamp
	passed  bool     // an entry from before Search.Time was found
	redated redatePoint

	ascending bool
	next      id.Timestamp // of the first batch from hi on, or 0 if none was found
}

// narrow makes one probe, and returns ErrIndexing if more are needed. At the end, Answer has the
// first batch in the log that was appended at or after Time. Any records left between From and
// Until were compacted and no longer have entries, so they can be searched only by their
// timestamps.
func (s *Search) narrow(log partitions.Log) error {
	a := &s.appended
	if a.lo < a.hi {
		mid := a.hi - min(a.stride, (a.hi-a.lo+1)/2)
		if a.ascending {
			mid = a.lo + min(a.stride-1, (a.hi-a.lo)/2)
		}
		a.stride = min(2*a.stride, a.hi)
		switch e, span, found, err := findEntry(log, mid, a.hi, isBatch); {
		case errors.Is(err, partitions.ErrDamaged):
			return err
		case err != nil: // retention may have removed the entry meanwhile
			return fmt.Errorf("cannot read the log from entry %d (%v): %w", mid, err, partitions.ErrNotReady)
		case !found:
			a.hi = mid
		case min(e.AppendTime, a.redated.timeOf(&e)) < s.Time:
			a.lo, a.passed = e.Index+1, true
		default:
			a.hi, s.Until = mid, max(min(s.Until, span.First), s.From)
			s.Answer.Offset, a.next = s.Until, min(e.AppendTime, a.redated.timeOf(&e))
		}
	}
	if a.lo < a.hi {
		return partitions.ErrIndexing
	}
	a.stride = 0
	if a.passed {
		s.From = s.Until
	}
	return nil
}

func isBatch(e *partitions.Entry, _ partitions.Span) bool { return e.Type == partitions.EntryBatch }
