package replica

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

// readOffsets is Log.Entries for a caller that needs only the entries with offsets. It may omit the
// others, and so return none. next is above lo, and is where the caller continues.
func readOffsets(log partitions.Log, lo, hi id.Index, maxBytes int) (entries []partitions.Entry, next id.Index, err error) {
	if lo, err = log.SkipToOffsets(lo); err != nil || lo >= hi {
		return nil, hi, err
	}
	entries, err = log.Entries(lo, hi, maxBytes)
	return entries, lo + id.Index(len(entries)), err
}

// seekBytes is how much one read of findEntry takes.
const seekBytes = 16 << 10

// findEntry returns the first entry in [lo, hi) that has offsets and satisfies match.
func findEntry(log partitions.Log, lo, hi id.Index, match func(*partitions.Entry, partitions.Span) bool) (e partitions.Entry, s partitions.Span, found bool, err error) {
	for lo < hi {
		var entries []partitions.Entry
		if entries, lo, err = readOffsets(log, lo, hi, seekBytes); err != nil {
			return partitions.Entry{}, partitions.Span{}, false, err
		}
		for i := range entries {
			if s, ok, err := entries[i].Span(); err != nil || ok && match(&entries[i], s) {
				return entries[i], s, ok, err
			}
		}
	}
	return partitions.Entry{}, partitions.Span{}, false, nil
}

// firstOffset returns the first offset that the entries in [lo, hi) use, if they use any.
func firstOffset(log partitions.Log, lo, hi id.Index) (at id.Offset, found bool, err error) {
	_, s, found, err := findEntry(log, lo, hi, func(*partitions.Entry, partitions.Span) bool { return true })
	return s.First, found, err
}
