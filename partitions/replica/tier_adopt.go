package replica

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// A partition is behind its objects after a recovery, a repair or a restore from snapshots: the bucket
// has a manifest that the log does not know. Only committed records are uploaded, so the leader can
// adopt that manifest. The records that the log lacks then take the offsets of a gap.

// Holds reports whether the partition has the record just below an offset, or has deleted it.
func (t *Tiering) Holds(end id.Offset) bool {
	return end <= t.applied.logStart || end <= t.applied.next && t.applied.gaps.Skipped(end-1, end) == 0
}

// Covers reports whether a manifest's segments have all local offsets from an offset to its end. Otherwise
// its adoption would delete records.
func (t *Tiering) Covers(m *tier.Manifest, from id.Offset) bool {
	from = max(from, t.firstLocal())
	local := func(until id.Offset) bool { return t.applied.gaps.Count(from, min(until, t.applied.next)) > 0 }
	for _, s := range m.Segments {
		if local(max(s.First, m.Start)) {
			return false
		}
		from = max(from, s.Next)
	}
	return !local(m.End)
}

// RecoveredSince reports whether the partition was recovered after an upload began.
func (t *Tiering) RecoveredSince(n tier.Name) bool {
	return t.term/partitions.InheritedTerms > n.Term/partitions.InheritedTerms
}

// Checked declares that the leader has adopted what it can for now: see unsettled.
func (t *Tiering) Checked() { t.checked = t.term }

var errAdopting = fmt.Errorf("%w: the recovered partition is looking for its records in the bucket", partitions.ErrObjectStore)

// unsettled returns an error if a read from an offset could pass the gap of a recovery, whose records
// the bucket may still have.
func (t *Tiering) unsettled(from id.Offset) error {
	if s := &t.applied.tier; t.RecoveredSince(s.Name) && t.ready && t.checked != t.term &&
		t.options.Settings.Tiering.Used && from >= s.End && t.applied.gaps.From(from) != nil {
		return errAdopting
	}
	return nil
}

// Adopt is Propose for a state that may end beyond the log. compared is the offset below which the log's
// records may be replaced. The error unwraps to ErrNotReady if the state would replace others, and to
// ErrTransactionState if it would end an open transaction.
func (t *Tiering) Adopt(s tier.State, compared id.Offset, now partitions.Moment) (id.Index, error) {
	if err := t.host.serving(); err != nil {
		return 0, err
	}
	end := t.host.proposedEnd()
	switch replaced := min(s.End, end); {
	case s.End == t.applied.tier.End:
		return t.Propose(s, now)
	case replaced > t.applied.stable() && len(t.applied.transactions.open) > 0:
		return 0, partitions.ErrTransactionState
	case replaced > min(compared, t.applied.next):
		return 0, fmt.Errorf("records were written during the adoption: %w", partitions.ErrNotReady)
	case s.End <= end:
		return t.Propose(s, now)
	}
	if err := t.host.appendGap(partitions.Produce{Acks: partitions.AcksQuorum, ExpectEnd: end, Restore: partitions.Restore{Next: s.End}}, now); err != nil {
		return 0, err
	}
	return t.proposeState(s, now)
}

func (r *Replica) proposedEnd() id.Offset { return r.leading.next }

// fillGap shortens the gap that holds the tier end, because the bucket has the records below that.
func (a *applied) fillGap() {
	end := a.tier.End
	if i := slices.IndexFunc(a.gaps, func(g id.Gap) bool { return g.First < end && end <= g.Next }); i >= 0 {
		a.gaps = slices.Concat(a.gaps[:i], a.gaps[i+1:]).With(id.Gap{First: end, Next: a.gaps[i].Next})
	}
}

// TierSample finds out whether a manifest has the same history as the log. It compares the last local
// record that the manifest covers: once two logs have diverged, all their later records differ.
type TierSample struct {
	// From and Until are the offsets of the stable local records that the manifest covers.
	From, Until id.Offset
	stable      id.Offset
	aborted     partitions.AbortedRanges
	record      *batch.RawRecord // nil if there is none
}

// Sample returns the TierSample for a manifest that ends at an offset.
func (t *Tiering) Sample(end id.Offset) *TierSample {
	stable := t.applied.stable()
	return &TierSample{From: t.firstLocal(), Until: min(end, stable), stable: stable, aborted: *t.aborted}
}

// Take reads the record from the local log. Errors are those of Read.Run.
func (s *TierSample) Take(log partitions.Log) (err error) {
	for until, span := s.Until, id.Offset(1); until > s.From && s.record == nil && err == nil; span *= 2 {
		from := max(s.From, until-span)
		s.record, err = s.lastRecord(log, from, until)
		until = from
	}
	return err
}

// Matches reports whether a log with the manifest's view has the record too.
func (s *TierSample) Matches(log partitions.Log) (bool, error) {
	want := s.record
	if want == nil {
		return true, nil
	}
	got, err := s.lastRecord(log, want.Offset, want.Offset+1)
	if errors.Is(err, partitions.ErrOffsetOutOfRange) { // the manifest starts later, so adopting it would delete the record
		return false, nil
	}
	return got != nil && got.Timestamp == want.Timestamp && bytes.Equal(got.Fields, want.Fields), err
}

// lastRecord returns the last committed record in a range, or nil.
func (s *TierSample) lastRecord(log partitions.Log, from, until id.Offset) (last *batch.RawRecord, err error) {
	var scanner batch.Scanner
	keep := func(r batch.RawRecord) bool {
		if from <= r.Offset && r.Offset < until {
			last = &batch.RawRecord{Offset: r.Offset, Timestamp: r.Timestamp, Fields: bytes.Clone(r.Fields)}
		}
		return true
	}
	for from < until {
		r := Read{From: from, Until: s.stable, MaxBytes: 1 << 20, aborted: s.aborted}
		if err := r.Run(log); err != nil || len(r.Answer.Batches) == 0 {
			return last, err
		}
		for _, b := range r.Answer.Batches {
			h, err := batch.ParseHeader(b)
			if err == nil && !h.Control() {
				err = scanner.Scan(b, keep)
			}
			if err != nil {
				return nil, err
			}
			from = h.NextOffset()
		}
	}
	return last, nil
}
