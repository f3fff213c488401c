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
	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// cursor reads the entries in part of a segment file, with read-ahead.
type cursor struct {
	format.Walker
	log     *Log
	segment id.Index
	file    *os.File
	base    int64 // position in the file of walker.bytes[0]
	size    int64 // where the segment ends
	want    int   // bytes to read at once; never negative
	// short is set if the file ends before size. The missing bytes are damage.
	short error
	// shared, if it is set, is the buffer that fill reuses. The caller must then not keep a frame
	// after it reads the next one.
	shared *[]byte
	// lease, if set, provides the memory of each fill.
	lease *lease
}

// open returns a cursor at the start of an entry. Each read covers want bytes plus the imprecision
// of the sparse index. A missing file is damage.
func (l *Log) open(v view, at int64, from id.Index, want int) (*cursor, error) {
	if v.size == 0 {
		return &cursor{Walker: format.NewWalker(l.owner, nil, from)}, nil // after a snapshot, the file may not exist yet
	}
	f, err := device.OpenForReading(filepath.Join(l.directory, format.SegmentName(v.first)))
	if errors.Is(err, os.ErrNotExist) {
		return nil, l.damaged(v, 0, v.first)
	}
	if err != nil {
		return nil, err
	}
	want = min(want, int(v.size)) + format.MinEntryBytes + pointBytes
	return &cursor{Walker: format.NewWalker(l.owner, nil, from), log: l, segment: v.first, file: f, base: at, size: v.size, want: want}, nil
}

func (c *cursor) close() { c.file.Close() }

// next is walker.next over the whole rest of the segment. Frames share memory with what one pread returned.
func (c *cursor) next() (format.WalkStep, bool, error) {
	for {
		rest := c.size - c.base - int64(len(c.Bytes)) // not read yet
		if rest <= 0 {
			st, ok, err := c.Walker.Next()
			if !ok && err == nil {
				err = c.short
			}
			return st, ok, err
		}
		if need := c.need(); need > len(c.Bytes)-c.At {
			if err := c.fill(max(need, c.want)); err != nil {
				return format.WalkStep{}, false, err
			}
			continue
		}
		mark := c.Walker
		st, ok, err := c.Walker.Next()
		if err != nil || !st.Bad || c.At < len(c.Bytes) {
			return st, ok, err
		}
		c.Walker = mark // no valid frame follows in the buffer: retry with the rest of the segment
		if err := c.fill(int(c.size)); err != nil {
			return format.WalkStep{}, false, err
		}
	}
}

// need returns the size of the next entry, from its length prefix. If the prefix is not buffered
// yet, it returns more than the buffer has.
func (c *cursor) need() int {
	size, n := binary.Uvarint(c.Bytes[c.At:])
	if n == 0 {
		return min(len(c.Bytes)-c.At+1, int(c.size))
	}
	if n < 0 || size > uint64(c.size) {
		return 0 // invalid length: the walker reports it
	}
	return n + int(size)
}

// fill reads at least n bytes from the next entry on, or up to the end of the segment.
func (c *cursor) fill(n int) error {
	c.base += int64(c.At)
	b := c.memory(int(min(int64(n), c.size-c.base)))
	read, err := c.log.pacer.ReadAt(c.file, b[:c.log.readDeferred(c.segment, b, c.base)], c.base)
	if err == nil {
		read = len(b)
	}
	if err != nil && err != io.EOF {
		return err
	}
	if err == io.EOF {
		c.size = c.base + int64(read)
		c.short = fmt.Errorf("%s ends at byte %d: %w", filepath.Base(c.file.Name()), c.size, partitions.ErrDamaged)
	}
	c.Walker = format.NewWalker(c.Owner, b[:read], c.Expect)
	return nil
}

// memory returns n bytes to read into.
func (c *cursor) memory(n int) []byte {
	if c.lease != nil {
		return c.lease.take(n)
	}
	if c.shared == nil {
		return fsys.Allocate(n)
	}
	if cap(*c.shared) < n {
		*c.shared = fsys.Allocate(n)
	}
	return (*c.shared)[:n]
}
