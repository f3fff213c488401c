package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"troupe/partitions"
	"troupe/partitions/id"
)

// cursor walks through a part of a segment file, reading ahead.
type cursor struct {
	walker
	file *os.File
	base int64 // position in the file of walker.bytes[0]
	size int64 // where the segment ends
	want int   // bytes to read at once; never negative
	// short is set when the file ends before size: what is missing does not verify.
	short error
	// shared is what fill reads into, where whoever walks keeps nothing of a frame beyond the next one; nil: memory of its own.
	shared *[]byte
	// lease, if set, provides the memory of each fill.
	lease *lease
}

// open begins at a place where an entry begins, and will read want bytes at once and what the sparse index may be off by.
// A file that is missing is damage.
func (l *Log) open(v view, at int64, from id.Index, want int) (*cursor, error) {
	if v.size == 0 {
		return &cursor{walker: walk(l.owner, nil, from)}, nil // behind a snapshot it may not have its file yet
	}
	f, err := os.Open(filepath.Join(l.directory, segmentName(v.first)))
	if errors.Is(err, os.ErrNotExist) {
		return nil, l.damaged(v, 0, v.first)
	}
	if err != nil {
		return nil, err
	}
	want = min(want, int(v.size)) + minEntryBytes + pointBytes
	return &cursor{walker: walk(l.owner, nil, from), file: f, base: at, size: v.size, want: want}, nil
}

func (c *cursor) close() { c.file.Close() }

// next is walker.next over the whole rest of the segment. Frames share memory with what one pread returned.
func (c *cursor) next() (step, bool, error) {
	for {
		rest := c.size - c.base - int64(len(c.bytes)) // not read yet
		if rest <= 0 {
			st, ok, err := c.walker.next()
			if !ok && err == nil {
				err = c.short
			}
			return st, ok, err
		}
		if need := c.need(); need > len(c.bytes)-c.at {
			if err := c.fill(max(need, c.want)); err != nil {
				return step{}, false, err
			}
			continue
		}
		mark := c.walker
		st, ok, err := c.walker.next()
		if err != nil || !st.bad || c.at < len(c.bytes) {
			return st, ok, err
		}
		c.walker = mark // it does not go on within these bytes: look at all there are
		if err := c.fill(int(c.size)); err != nil {
			return step{}, false, err
		}
	}
}

// need tells how many bytes the next entry takes, by its length; more than there are if that is not known yet.
func (c *cursor) need() int {
	size, n := binary.Uvarint(c.bytes[c.at:])
	if n == 0 {
		return min(len(c.bytes)-c.at+1, int(c.size))
	}
	if n < 0 || size > uint64(c.size) {
		return 0 // nonsense: let the walker say so
	}
	return n + int(size)
}

// fill reads at least n bytes from the next entry on, or up to the end of the segment.
func (c *cursor) fill(n int) error {
	c.base += int64(c.at)
	b := c.memory(int(min(int64(n), c.size-c.base)))
	read, err := c.file.ReadAt(b, c.base)
	if err != nil && err != io.EOF {
		return err
	}
	if err == io.EOF {
		c.size = c.base + int64(read)
		c.short = fmt.Errorf("%s ends at byte %d: %w", filepath.Base(c.file.Name()), c.size, partitions.ErrDamaged)
	}
	c.walker = walk(c.owner, b[:read], c.expect)
	return nil
}

// memory returns n bytes to read into.
func (c *cursor) memory(n int) []byte {
	if c.lease != nil {
		return c.lease.take(n)
	}
	if c.shared == nil {
		return make([]byte, n)
	}
	if cap(*c.shared) < n {
		*c.shared = make([]byte, n)
	}
	return (*c.shared)[:n]
}
