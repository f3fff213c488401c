package replica

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Kafka's clients count sequences by topic name. If another topic has had the name meanwhile, a producer
// comes back at any sequence: further on, or at 0 again. Its window from before is then stale:
//
//   - A batch that matches none in the window is new, and starts the producer again.
//   - A batch that matches one may be a retry or new. Appending could repeat records, and acknowledging it
//     could lose them, so it gets ErrOutOfOrderSequence.
//
// The first batch with a higher Produce.Reused makes the leader propose an EntryReuse, which marks where
// stale windows end. Its payload and the checkpoint section, little endian:
//
//	+------------+    +------------+------------+
//	| reused i64 |    | reused i64 | offset i64 |
//	+------------+    +------------+------------+

// noteReuse proposes an EntryReuse, unless the log has one that is as new.
func (r *Replica) noteReuse(reused id.Timestamp, now partitions.Moment) error {
	if reused <= r.applied.reuse.Or(r.leading.reuse).Reused {
		return nil
	}
	payload := binary.LittleEndian.AppendUint64(nil, uint64(reused))
	if _, err := r.proposeEntry(partitions.EntryReuse, r.entryTime(now), payload); err != nil {
		return err
	}
	r.leading.reuse = partitions.NameReuse{Reused: reused, Offset: r.leading.next}
	r.drain()
	return r.serving()
}

// checkReuse reports whether a batch may start its producer at any sequence. s is nil for an unknown producer.
func checkReuse(n partitions.NameReuse, s *partitions.ProducerState, p *partitions.Produce, h *batch.Header) (restarts bool, err error) {
	if s == nil || !p.AnySequence || h.Epoch < s.Epoch {
		return false, nil
	}
	for _, a := range s.Last {
		if a.Base < n.Offset && h.Epoch == s.Epoch && a.First == h.FirstSequence && a.Final == h.LastSequence() {
			return false, fmt.Errorf("producer %d used sequence %d before another topic had this name, so the batch "+
				"may or may not be a duplicate: %w", h.Producer, h.FirstSequence, partitions.ErrOutOfOrderSequence)
		}
	}
	return !p.Transaction.Add && (len(s.Last) == 0 || s.Last[len(s.Last)-1].Base < n.Offset), nil
}

// dropStale empties a stale window that the producer's next batch does not continue. s may be nil.
func dropStale(n partitions.NameReuse, s *partitions.ProducerState, h *batch.Header) {
	if s == nil || len(s.Last) == 0 {
		return
	}
	if last := s.Last[len(s.Last)-1]; last.Base < n.Offset && batch.NextSequence(last.Final, 1) != h.FirstSequence {
		s.Last = s.Last[:0]
	}
}

// stepReuse applies an EntryReuse.
func (a *applied) stepReuse(e partitions.Entry) error {
	if len(e.Payload) != 8 {
		return fmt.Errorf("entry %d records a reused topic name, but has an invalid size (%d bytes): %w",
			e.Index, len(e.Payload), partitions.ErrDamaged)
	}
	a.reuse = partitions.NameReuse{Reused: id.Timestamp(binary.LittleEndian.Uint64(e.Payload)), Offset: a.next}
	return nil
}
