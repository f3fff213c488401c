package partitions

import (
	"encoding/binary"

	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// History identifies the entries up to a checkpoint, so that replicas can compare their logs without
// reading them. It is stored from feature level 20 on, as a section of the checkpoint:
//
//	+-----------------+-----------+-----------+---------------------------------+
//	| fingerprint u64 | since u64 | count u32 | count × { index u64, term u64 } |
//	+-----------------+-----------+-----------+---------------------------------+
type History struct {
	// Fingerprint is that of the log at each index from Since on, or 0 if it is unknown. Since is 0
	// if it has not been computed.
	Fingerprint uint64
	Since       id.Index
	// Terms has the starts of the last terms, in order. The first may have begun earlier. The array is
	// shared, and never modified.
	Terms []TermStart
}

// Covers reports whether Fingerprint applies to an index at or before the History's end.
func (h History) Covers(i id.Index) bool { return h.Since != 0 && h.Since <= i }

func encodeHistory(c *Checkpoint, dst []byte) []byte {
	le, h := binary.LittleEndian, c.History
	if h.Since == 0 && len(h.Terms) == 0 {
		return dst
	}
	dst = le.AppendUint64(le.AppendUint64(dst, h.Fingerprint), uint64(h.Since))
	dst = le.AppendUint32(dst, uint32(len(h.Terms)))
	for _, t := range h.Terms {
		dst = le.AppendUint64(le.AppendUint64(dst, uint64(t.Index)), uint64(t.Term))
	}
	return dst
}

func decodeHistory(c *Checkpoint, d *fixed.Decoder) {
	h := &c.History
	h.Fingerprint, h.Since = d.U64(), id.Index(d.U64())
	for range d.Count(16) {
		h.Terms = append(h.Terms, TermStart{id.Index(d.U64()), id.Term(d.U64())})
	}
	d.Short = d.Short || h.Since == 0 && len(h.Terms) == 0
}
