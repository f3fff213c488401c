package partitions

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/internal/fixed"
)

// ErrAbortedFile means that a file of aborted ranges is missing or corrupt. No record is lost: the
// next opening of the log rebuilds the file from the entries.
var ErrAbortedFile = errors.New("partitions: an index file of aborted transactions is missing or corrupt")

// AbortedRanges is a replica's index of aborted transactions. It is derived from the entries after
// the base checkpoint, so it differs between replicas, and a base or snapshot needs none. A range
// stays until the entry that aborted it is trimmed, because until then its batches may be read.
//
// Elements are never modified, so a copy is a consistent view for a background job.
//
// Invariant: Last never decreases along Files and then Recent.
type AbortedRanges struct {
	Files  []AbortedFile
	Recent []AbortedRange
}

// AbortedFile describes consecutive ranges that are stored outside the checkpoint.
type AbortedFile struct {
	// Index is that of the entry that aborted the last range. It names the file.
	Index id.Index
	// First and Last enclose all the ranges.
	First, Last id.Offset
	// Stable is the stable offset after that entry. No later range begins below it.
	Stable id.Offset
	CRC    uint32 // of the whole file
	// Unsaved holds the ranges until the file is durable. Log.SaveCheckpoint must write such a file
	// before the checkpoint.
	Unsaved []AbortedRange
}

// AbortedStore reads a Log's files of aborted ranges. Only package wal implements it; the ranges of
// any other log stay in AbortedRanges.Recent.
type AbortedStore interface {
	// ReadAborted may be called while the log is written. The error unwraps to ErrAbortedFile, or to
	// ErrNotReady if the file's entries were trimmed meanwhile.
	ReadAborted(f AbortedFile) ([]AbortedRange, error)
}

func (a *AbortedRanges) empty() bool { return len(a.Files) == 0 && len(a.Recent) == 0 }

// Seal turns the recent ranges into an unsaved file, after the entry at index.
func (a *AbortedRanges) Seal(index id.Index, stable id.Offset) {
	f := AbortedFile{Index: index, First: math.MaxInt64, Stable: stable, Unsaved: a.Recent}
	for _, r := range a.Recent {
		f.First, f.Last = min(f.First, r.First), r.Last
	}
	f.CRC = abortedChecksum(f.AppendTo(nil))
	a.Files, a.Recent = append(a.Files, f), nil
}

// Saved releases the ranges of the files that the checkpoint at index has made durable.
func (a *AbortedRanges) Saved(index id.Index) {
	written := func(f AbortedFile) bool { return f.Unsaved != nil && f.Index <= index }
	if !slices.ContainsFunc(a.Files, written) {
		return
	}
	a.Files = slices.Clone(a.Files)
	for i, f := range a.Files {
		if written(f) {
			a.Files[i].Unsaved = nil
		}
	}
}

// Trim drops the ranges whose batches are not in a log that continues from base.
func (a *AbortedRanges) Trim(base *Checkpoint) {
	files := sort.Search(len(a.Files), func(i int) bool { return a.Files[i].Index > base.Index })
	a.Files = fixed.NilIfEmpty(slices.Clone(a.Files[files:]))
	a.Recent = fixed.NilIfEmpty(slices.Clone(endingAfter(a.Recent, base.NextOffset)))
}

// Clipped returns a copy that does not share spare capacity with a, so that both can grow.
func (a *AbortedRanges) Clipped() AbortedRanges {
	return AbortedRanges{Files: slices.Clip(a.Files), Recent: slices.Clip(a.Recent)}
}

func endingAfter(ranges []AbortedRange, offset id.Offset) []AbortedRange {
	return ranges[sort.Search(len(ranges), func(i int) bool { return ranges[i].Last > offset }):]
}

// errNoAbortedStore means that a lookup without a store needs a file.
var errNoAbortedStore = fmt.Errorf("this log has no index files of aborted transactions: %w", ErrAbortedFile)

// Overlapping returns the ranges that overlap [from, until). It reads only the files that may have
// one. The store may be nil.
func (a *AbortedRanges) Overlapping(store AbortedStore, from, until id.Offset) (AbortedSet, error) {
	var found AbortedSet
	collect := func(ranges []AbortedRange) {
		for _, r := range endingAfter(ranges, from) {
			if r.First < until {
				found = append(found, r)
			}
		}
	}
	complete := false
	for i := sort.Search(len(a.Files), func(i int) bool { return a.Files[i].Last > from }); i < len(a.Files) && !complete; i++ {
		f := &a.Files[i]
		complete = f.Stable >= until
		switch {
		case f.First >= until:
		case f.Unsaved != nil:
			collect(f.Unsaved)
		case store == nil:
			return nil, errNoAbortedStore
		default:
			ranges, err := store.ReadAborted(*f)
			if err != nil {
				return nil, err
			}
			collect(ranges)
		}
	}
	if !complete {
		collect(a.Recent)
	}
	slices.SortFunc(found, func(a, b AbortedRange) int {
		return cmp.Or(cmp.Compare(a.Producer, b.Producer), cmp.Compare(a.Last, b.Last), cmp.Compare(a.First, b.First))
	})
	return found, nil
}

// AbortedSet holds ranges in the order of producer and Last. Those of one producer do not overlap.
type AbortedSet []AbortedRange

// Covers reports whether a batch holds aborted records. It is false for markers.
func (s AbortedSet) Covers(h *batch.Header) bool {
	if !h.Transactional() || h.Control() {
		return false
	}
	i := sort.Search(len(s), func(i int) bool {
		return s[i].Producer > h.Producer || s[i].Producer == h.Producer && s[i].Last > h.BaseOffset
	})
	return i < len(s) && s[i].Producer == h.Producer && s[i].First <= h.BaseOffset
}

// Filter returns stable batches with a hole in place of each run of aborted ones, so that offsets
// stay contiguous. It returns batches itself if none is aborted. The store may be nil.
func (a *AbortedRanges) Filter(store AbortedStore, batches [][]byte) ([][]byte, error) {
	if a.empty() {
		return batches, nil
	}
	var from, until id.Offset
	for _, b := range batches {
		h, err := batch.ParseHeader(b)
		if err != nil {
			return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
		}
		if h.Transactional() && !h.Control() {
			if until == 0 {
				from = h.BaseOffset
			}
			until = h.NextOffset()
		}
	}
	if until == 0 {
		return batches, nil
	}
	aborted, err := a.Overlapping(store, from, until)
	switch {
	case err != nil:
		return nil, err
	case len(aborted) == 0:
		return batches, nil
	}
	return aborted.replace(batches), nil
}

// replace does the work of Filter on batches whose headers are valid.
func (s AbortedSet) replace(batches [][]byte) [][]byte {
	kept := make([][]byte, 0, len(batches))
	var hole Span
	flush := func() {
		if hole.First < hole.Next {
			kept, hole = append(kept, batch.Hole(hole.First, hole.Next)), Span{}
		}
	}
	for _, b := range batches {
		switch h, _ := batch.ParseHeader(b); {
		case !s.Covers(&h):
			flush()
			kept = append(kept, b)
		case h.BaseOffset == hole.Next && h.NextOffset()-hole.First <= math.MaxInt32:
			hole.Next = h.NextOffset()
		default:
			flush()
			hole = Span{h.BaseOffset, h.NextOffset()}
		}
	}
	flush()
	return kept
}
