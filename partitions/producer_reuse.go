package partitions

import (
	"encoding/binary"
	"fmt"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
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

// NameReuse describes a partition's last EntryReuse. It is zero if there is none.
type NameReuse struct {
	Reused id.Timestamp // as in Produce
	Offset id.Offset    // of the first record after the entry
}

// noteReuse proposes an EntryReuse, unless the log has one that is as new.
func (r *Replica) noteReuse(reused id.Timestamp, now Moment) error {
	if reused <= r.applied.reuse.Or(r.leading.reuse).Reused {
		return nil
	}
	payload := binary.LittleEndian.AppendUint64(nil, uint64(reused))
	if _, err := r.proposeEntry(EntryReuse, r.entryTime(now), payload); err != nil {
		return err
	}
	r.leading.reuse = NameReuse{reused, r.leading.next}
	r.drain()
	return r.serving()
}

// Or returns the newer of two.
func (n NameReuse) Or(other NameReuse) NameReuse {
	if other.Reused > n.Reused {
		return other
	}
	return n
}

// checkReuse reports whether a batch may start its producer at any sequence. s is nil for an unknown producer.
func checkReuse(n NameReuse, s *ProducerState, p *Produce, h *batch.Header) (restarts bool, err error) {
	if s == nil || !p.AnySequence || h.Epoch < s.Epoch {
		return false, nil
	}
	for _, a := range s.Last {
		if a.Base < n.Offset && h.Epoch == s.Epoch && a.First == h.FirstSequence && a.Final == h.LastSequence() {
			return false, fmt.Errorf("producer %d used sequence %d before another topic had this name, so the batch "+
				"may or may not be a duplicate: %w", h.Producer, h.FirstSequence, ErrOutOfOrderSequence)
		}
	}
	return !p.Transaction.Add && (len(s.Last) == 0 || s.Last[len(s.Last)-1].Base < n.Offset), nil
}

// dropStale empties a stale window that the producer's next batch does not continue. s may be nil.
func dropStale(n NameReuse, s *ProducerState, h *batch.Header) {
	if s == nil || len(s.Last) == 0 {
		return
	}
	if last := s.Last[len(s.Last)-1]; last.Base < n.Offset && batch.NextSequence(last.Final, 1) != h.FirstSequence {
		s.Last = s.Last[:0]
	}
}

// stepReuse applies an EntryReuse.
func (a *applied) stepReuse(e Entry) error {
	if len(e.Payload) != 8 {
		return fmt.Errorf("entry %d records a reused topic name, but has an invalid size (%d bytes): %w",
			e.Index, len(e.Payload), ErrDamaged)
	}
	a.reuse = NameReuse{id.Timestamp(binary.LittleEndian.Uint64(e.Payload)), a.next}
	return nil
}

func encodeReuse(c *Checkpoint, dst []byte) []byte {
	if c.Reuse.Reused == 0 {
		return dst
	}
	dst = binary.LittleEndian.AppendUint64(dst, uint64(c.Reuse.Reused))
	return binary.LittleEndian.AppendUint64(dst, uint64(c.Reuse.Offset))
}

func decodeReuse(c *Checkpoint, d *fixed.Decoder) {
	c.Reuse = NameReuse{id.Timestamp(d.U64()), id.Offset(d.U64())}
	d.Short = d.Short || c.Reuse.Reused == 0
}
