package replica

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// tieredLog is a Log whose reads of records cover both tiers. They may fail with a *tier.Miss.
type tieredLog struct {
	partitions.Log
	view tier.View
}

// WithTier returns a log for a Read, QueueRead, Search or Survey that takes the offsets below the
// tier end from a view. Such work may then fail with a *tier.Miss.
//
// If the tier end advances meanwhile, the log may be trimmed beyond the view's end. A read then fails
// with ErrOffsetOutOfRange, and a search may pass over records. The owner must repeat both.
func WithTier(log partitions.Log, view tier.View) partitions.Log {
	if view.State.IsZero() {
		return log
	}
	return &tieredLog{log, view}
}

// Index implements Log. A search in the inner log's index would miss the tiered records.
func (l *tieredLog) Index() partitions.SegmentIndex { return nil }

// Summaries implements Log. A search in the inner log's summaries would miss the tiered records.
func (l *tieredLog) Summaries() partitions.SummaryStore { return nil }

// readTier reads below the tier end. If it returns no batches, the read continues in the log at next.
func (l *tieredLog) readTier(from id.Offset, maxBytes int) (batches [][]byte, _ partitions.Lease, next id.Offset, err error) {
	switch s := &l.view.State; {
	case from >= s.End:
		return nil, nil, from, nil
	case from < s.Start:
		return nil, nil, 0, fmt.Errorf("offset %d was deleted; the tiered records start at %d: %w",
			from, s.Start, partitions.ErrOffsetOutOfRange)
	}
	batches, lease, miss := l.view.ReadBatches(from, maxBytes)
	if miss != nil {
		return nil, nil, 0, miss
	}
	return batches, &lease, l.view.State.End, nil
}

// ReadBatches implements Log. Tiered batches are committed, so they may end after until. The caller may
// keep them for any time, so their memory is never reused.
func (l *tieredLog) ReadBatches(from, until id.Offset, maxBytes int) ([][]byte, error) {
	batches, _, next, err := l.readTier(from, maxBytes)
	if len(batches) > 0 || err != nil || next >= until {
		return batches, err
	}
	return l.Log.ReadBatches(next, until, maxBytes)
}

// LeaseBatches implements Log.
func (l *tieredLog) LeaseBatches(from, until id.Offset, maxBytes int) ([][]byte, partitions.Lease, error) {
	if from >= l.view.State.End {
		return l.Log.LeaseBatches(from, until, maxBytes)
	}
	batches, lease, next, err := l.readTier(from, maxBytes)
	if len(batches) > 0 || err != nil || next >= until {
		return batches, lease, err
	}
	batches, err = l.Log.ReadBatches(next, until, maxBytes)
	return batches, nil, err
}

// FindTime implements Log, but may return ErrIndexing like findTimeStep.
func (l *tieredLog) FindTime(
	t id.Timestamp, from, until id.Offset,
) (at id.Offset, stamp id.Timestamp, found bool, err error) {
	if s := &l.view.State; from < s.End {
		at, stamp, found, miss := l.view.FindTime(t, max(from, s.Start))
		if miss != nil {
			return 0, 0, false, miss
		}
		if from = s.End; found || from >= until {
			return at, stamp, found && at < until, nil
		}
	}
	return findTimeStep(l.Log, t, from, until)
}

// findExpiry is findExpiryStep for both tiers. Tiered records expire in whole segments, so it needs at
// most the manifest. If that is missing, the search ends at once.
func (s *Survey) findExpiry(log partitions.Log) (at id.Offset, stamp id.Timestamp, found bool, err error) {
	l, tiered := log.(*tieredLog)
	if !tiered {
		return findExpiryStep(log, s.cutoff, s.from, s.graced)
	}
	if s.from >= l.view.State.End {
		return findExpiryStep(l.Log, s.cutoff, s.from, s.graced)
	}
	switch segment, miss := l.view.FindSegment(s.cutoff, s.from); {
	case miss != nil:
		s.Miss = miss
		return s.from, 0, true, nil
	case segment != nil:
		return min(max(segment.First, s.from), s.graced), segment.Newest, true, nil
	case l.view.State.End >= s.graced:
		return 0, 0, false, nil
	}
	return findExpiryStep(l.Log, s.cutoff, l.view.State.End, s.graced)
}

// startKeeping is Log.StartKeeping over both tiers.
func (s *Survey) startKeeping(log partitions.Log) (id.Offset, error) {
	at, err := log.StartKeeping(s.retention.Bytes)
	l, tiered := log.(*tieredLog)
	if err != nil || !tiered || max(at, s.from) >= l.view.State.End {
		return at, err
	}
	local, err := bytesAbove(l.Log, l.view.State.End)
	if err != nil {
		return 0, err
	}
	at, miss := l.view.StartKeeping(s.retention.Bytes - local)
	if miss != nil {
		s.Miss = miss
	}
	return at, nil
}
