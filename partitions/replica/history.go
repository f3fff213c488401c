package replica

import (
	"hash/crc32"
	"math/bits"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const (
	// maxHistoryTerms bounds History.Terms.
	maxHistoryTerms = 16
	// initialFingerprint is that of a new partition.
	initialFingerprint = 1
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// fingerprint returns the fingerprint of a log that ends with e, given that of the log before e.
//
// An entry with an append time identifies the leader that wrote it, even if another one had the same term.
// Each replica has compared its log with a leader's before it took that entry, so the entry stands for all
// earlier ones. Unlike a running hash, the fingerprint at any index therefore follows from a few entries,
// also in logs that earlier releases wrote.
func fingerprint(before uint64, e partitions.Entry) uint64 {
	content := e.Payload
	switch {
	case e.Type == partitions.EntryEmpty:
		return before
	case e.Type == partitions.EntryGap: // a repair may have put it in place of an entry that a checkpoint covers
		return 0
	case e.Type == partitions.EntryBatch: // the header has the checksum of the records
		content = content[:min(len(content), batch.HeaderSize)]
	case e.Type == partitions.EntryConfiguration && before == 0:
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
func startsFingerprint(e partitions.Entry) bool {
	return e.Type != partitions.EntryEmpty && e.Type != partitions.EntryConfiguration
}

// historyOf returns the History of a checkpoint, which may be nil.
func historyOf(c *partitions.Checkpoint) partitions.History {
	switch {
	case c == nil:
		return partitions.History{}
	case c.Index == initialIndex:
		return partitions.History{Fingerprint: initialFingerprint, Since: initialIndex}
	}
	return c.History
}

// stepHistory advances the History by the next entry.
func stepHistory(h *partitions.History, e partitions.Entry) {
	if n := len(h.Terms); n == 0 || h.Terms[n-1].Term != e.Term {
		h.Terms = append(slices.Clip(h.Terms[max(0, n+1-maxHistoryTerms):]), partitions.TermStart{Index: e.Index, Term: e.Term})
	}
	if startsFingerprint(e) || e.Type == partitions.EntryConfiguration && h.Since != 0 {
		h.Fingerprint, h.Since = fingerprint(h.Fingerprint, e), e.Index
	}
}

// historyPoint describes the log at an index at or before the History's end, unless that is too old.
func historyPoint(h partitions.History, i id.Index) (p logPoint, ok bool) {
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
