package partitions

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"
	"slices"

	"troupe/partitions/batch"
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

const (
	// maxHistoryTerms bounds History.Terms.
	maxHistoryTerms = 16
	// initialFingerprint is that of a new partition.
	initialFingerprint = 1
)

// fingerprint returns the fingerprint of a log that ends with e, given that of the log before e.
//
// An entry with an append time identifies the leader that wrote it, even if another one had the same term.
// Each replica has compared its log with a leader's before it took that entry, so the entry stands for all
// earlier ones. Unlike a running hash, the fingerprint at any index therefore follows from a few entries,
// also in logs that earlier releases wrote.
func fingerprint(before uint64, e Entry) uint64 {
	content := e.Payload
	switch {
	case e.Type == EntryEmpty:
		return before
	case e.Type == EntryGap: // a repair may have put it in place of an entry that a checkpoint covers
		return 0
	case e.Type == EntryBatch: // the header has the checksum of the records
		content = content[:min(len(content), batch.HeaderSize)]
	case e.Type == EntryConfiguration && before == 0:
		return 0
	}
	sum := before
	if startsFingerprint(e) {
		sum = uint64(e.AppendTime)
	}
	checksum := uint64(e.Type)<<32 | uint64(crc32.Checksum(content, castagnoli))
	for _, v := range [...]uint64{uint64(e.Index), uint64(e.Term), checksum} {
		sum = bits.RotateLeft64(sum*0x9e3779b97f4a7c15, 31) ^ v
	}
	return sum | 1<<63
}

// startsFingerprint reports whether the fingerprint at e is independent of earlier entries.
func startsFingerprint(e Entry) bool { return e.Type != EntryEmpty && e.Type != EntryConfiguration }

// historyOf returns the History of a checkpoint, which may be nil.
func historyOf(c *Checkpoint) History {
	switch {
	case c == nil:
		return History{}
	case c.Index == initialIndex:
		return History{Fingerprint: initialFingerprint, Since: initialIndex}
	}
	return c.History
}

// stepHistory advances the History by the next entry.
func stepHistory(h *History, e Entry) {
	if n := len(h.Terms); n == 0 || h.Terms[n-1].Term != e.Term {
		h.Terms = append(slices.Clip(h.Terms[max(0, n+1-maxHistoryTerms):]), TermStart{e.Index, e.Term})
	}
	if startsFingerprint(e) || e.Type == EntryConfiguration && h.Since != 0 {
		h.Fingerprint, h.Since = fingerprint(h.Fingerprint, e), e.Index
	}
}

// Covers reports whether Fingerprint applies to an index at or before the History's end.
func (h History) Covers(i id.Index) bool { return h.Since != 0 && h.Since <= i }

// historyPoint describes the log at an index at or before the History's end, unless that is too old.
func historyPoint(h History, i id.Index) (p logPoint, ok bool) {
	for _, t := range slices.Backward(h.Terms) {
		if t.Index > i {
			continue
		}
		if p = (logPoint{index: i, term: t.Term}); h.Covers(i) {
			p.fingerprint = h.Fingerprint
		}
		return p, true
	}
	return p, false
}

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
