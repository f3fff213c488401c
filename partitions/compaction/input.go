package compaction

import (
	"fmt"
	"slices"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Log is the part of a replica's log that a pass reads. It must begin at or before the first offset
// that is neither compacted nor deleted, and reach the compaction point.
type Log interface {
	// Next returns the next entries, about maxBytes of them, and none at the end.
	Next(maxBytes int) ([]Entry, error)
	// Rewind makes Next start again at the first entry.
	Rewind()
}

// Entry is a log entry that uses the offsets from First to below Next.
type Entry struct {
	First, Next id.Offset
	Batch       []byte       // nil for a recorded gap
	Appended    id.Timestamp // the retention time of records without a timestamp
}

// input reads the batches of the old segments and then those of the log, each once and in order.
type input struct {
	files    Files
	log      Log
	maxBytes int // to read at once
	stats    *Stats

	segments []Segment // that were not opened yet
	file     File      // the open segment; nil between segments
	index    *Index
	block    int // the next one to read
	buf      []byte

	pending []Entry
	// covered is how far the log was read. Every offset up to through must be covered by an entry:
	// missing input is an error, never a gap.
	covered, through id.Offset
}

// upcoming returns the old segment that the next batch begins, or nil.
func (in *input) upcoming() *Segment {
	if len(in.pending) > 0 || in.file != nil || len(in.segments) == 0 {
		return nil
	}
	return &in.segments[0]
}

// skip passes over the upcoming segment.
func (in *input) skip() { in.segments = in.segments[1:] }

// next returns the next batch, which is valid until the next call. ok is false at the end.
func (in *input) next() (e Entry, ok bool, err error) {
	for len(in.pending) == 0 {
		switch {
		case in.file != nil || len(in.segments) > 0:
			err = in.readBlock()
		case in.covered < in.through:
			err = in.readLog()
		default:
			return Entry{}, false, nil
		}
		if err != nil {
			return Entry{}, false, err
		}
	}
	e, in.pending = in.pending[0], in.pending[1:]
	return e, true, nil
}

func (in *input) readBlock() error {
	if in.file == nil {
		file, err := in.files.Open(in.segments[0])
		if err != nil {
			return err
		}
		in.file, in.block = file, 0
		if in.index, err = ReadIndex(file, in.segments[0]); err != nil {
			return err
		}
		in.skip()
	}
	block := in.index.Blocks[in.block]
	in.buf = slices.Grow(in.buf[:0], int(block.Size))
	batches, err := in.index.Read(in.file, in.block, in.block+1, in.buf)
	if err != nil {
		return err
	}
	in.stats.Read += int64(block.Size)
	for _, b := range batches {
		h, _ := batch.ParseHeader(b)
		in.pending = append(in.pending, Entry{First: h.BaseOffset, Next: h.NextOffset(), Batch: b, Appended: block.Newest})
	}
	in.block++
	if in.block == len(in.index.Blocks) {
		in.close()
	}
	return nil
}

func (in *input) readLog() error {
	entries, err := in.log.Next(in.maxBytes)
	if err != nil {
		return err
	}
	if len(entries) == 0 {
		return fmt.Errorf("the log ends at offset %d, before the compaction point %d", in.covered, in.through)
	}
	in.pending = entries[:0]
	for _, e := range entries {
		in.stats.Read += int64(len(e.Batch))
		switch {
		case e.Next <= in.covered || in.covered >= in.through:
			continue
		case e.First > in.covered:
			return fmt.Errorf("offsets %d to %d are not in the log", in.covered, e.First-1)
		case e.Batch != nil && e.Next > in.through:
			return fmt.Errorf("the compaction point %d is inside the batch at offset %d", in.through, e.First)
		case e.Batch != nil:
			in.pending = append(in.pending, e)
		}
		in.covered = e.Next
	}
	return nil
}

func (in *input) close() {
	if in.file != nil {
		_ = in.file.Close() // it was only read
		in.file = nil
	}
}
