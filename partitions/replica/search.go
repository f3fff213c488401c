package replica

import (
	"errors"
	"fmt"
	"math"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Find returns the offset and timestamp of the first record in [From, Until) whose timestamp is at
// least Time. found is false if there is none. Timestamps need not be ordered, so it asks the log
// for the first batch with such a record, and scans that batch. If all its matching records are
// below From, the search continues after it.
//
// lend must call its argument with a decompressor before it returns. Errors are the log's, or
// ErrDamaged if a batch's records cannot be decoded.
func (s *Search) Find(log partitions.Log, lend func(func(*batch.Decompressor))) (at id.Offset, stamp id.Timestamp, found bool, err error) {
	for rest := *s; ; {
		if at, stamp, found, err = rest.findStep(log, lend); !errors.Is(err, partitions.ErrIndexing) {
			return at, stamp, found, err
		}
	}
}

// minBatchCost is what reading a small batch is charged, in bytes.
const minBatchCost = 32 << 10

// findStep is Find, but returns ErrIndexing after a bounded amount of reading. It advances From past the
// batches that it has examined.
func (s *Search) findStep(log partitions.Log, lend func(func(*batch.Decompressor))) (at id.Offset, stamp id.Timestamp, found bool, err error) {
	if s.appended.stride != 0 {
		if err := s.narrow(log); err != nil || s.From >= s.Until {
			return 0, 0, false, err
		}
	}
	for read := 0; read < lookupStepBytes; {
		base, _, found, err := findTimeStep(log, s.Time, s.From, s.Until)
		if err != nil || !found {
			return 0, 0, false, err
		}
		batches, err := log.ReadBatches(base, s.Until, 1)
		if errors.Is(err, partitions.ErrOffsetOutOfRange) {
			continue // the segment was dropped meanwhile; search the remaining ones
		}
		if err != nil {
			return 0, 0, false, err
		}
		if len(batches) == 0 {
			panic(&partitions.InvariantError{Invariant: "a batch found by a timestamp lookup must be readable", Got: base, Want: s.Until})
		}
		lend(func(d *batch.Decompressor) { at, stamp, found, err = s.within(batches[0], d) })
		if err != nil || found {
			return at, stamp, found, err
		}
		h, err := batch.ParseHeader(batches[0])
		if err != nil {
			return 0, 0, false, fmt.Errorf("batch at offset %d: %w: %v", base, partitions.ErrDamaged, err)
		}
		s.From, read = h.NextOffset(), read+max(len(batches[0]), minBatchCost)
	}
	return 0, 0, false, partitions.ErrIndexing
}

// Run calls Find, and puts the record that it finds into Answer. As in Kafka, that may be a marker or
// an aborted record: a read from there misses no committed record of that time or later.
func (s *Search) Run(log partitions.Log, lend func(func(*batch.Decompressor))) error {
	return s.respond(s.Find(log, lend))
}

// Step is Run, but returns ErrIndexing after a bounded amount of reading. The next call continues the search.
func (s *Search) Step(log partitions.Log, lend func(func(*batch.Decompressor))) error {
	return s.respond(s.findStep(log, lend))
}

func (s *Search) respond(at id.Offset, stamp id.Timestamp, found bool, err error) error {
	if !found || err != nil {
		return err
	}
	a := &s.Answer
	a.Offset, a.Time = at, stamp
	if at >= s.Until { // in a batch of a pass that has ended meanwhile
		a.HighWatermark, a.Withheld = boundsIncluding(a.Withheld, a.HighWatermark, at+1)
	}
	return nil
}

// within looks for the record in one batch.
func (s *Search) within(b []byte, d *batch.Decompressor) (at id.Offset, stamp id.Timestamp, found bool, err error) {
	err = d.Walk(b, partitions.MaxDecompressedBytes, math.MaxInt, func(r *batch.Record) bool {
		if r.Offset >= s.From && r.Timestamp >= s.Time {
			at, stamp, found = r.Offset, r.Timestamp, true
		}
		return !found
	})
	if err != nil {
		return 0, 0, false, fmt.Errorf("%w: cannot read records while searching by timestamp: %v", partitions.ErrDamaged, err)
	}
	return at, stamp, found, nil
}

// lookupStepBytes is about how much one step of a lookup by time reads.
const lookupStepBytes = 8 << 20

// findTimeStep is Log.FindTime, but may return ErrIndexing.
func findTimeStep(log partitions.Log, t id.Timestamp, from, until id.Offset) (id.Offset, id.Timestamp, bool, error) {
	if index := log.Index(); index != nil {
		return index.FindTime(t, from, until, lookupStepBytes)
	}
	return log.FindTime(t, from, until)
}
