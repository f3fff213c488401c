package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// Older aborted ranges are in files named aborted-<index in 20 digits>, which the newest checkpoint
// lists with their checksums. They hold nothing that the entries do not:
//
//   - A file and its name are durable before a checkpoint that lists it is written.
//   - A file is removed once a durable base or snapshot covers its index, or a durable checkpoint at
//     or above its index does not list it. One that a power loss brings back is removed again.
//   - Opening verifies the listed files. If one is missing or corrupt, the base takes the place of the
//     newest checkpoint, and the replica's replay writes the files again.
//     A quick opening checks only their names. If a read or the scrub finds a corrupt one, the
//     log is reopened.

// Aborted returns the log's files of aborted ranges.
func (l *Log) Aborted() partitions.AbortedStore { return abortedStore{l} }

type abortedStore struct{ log *Log }

// ReadAborted implements partitions.AbortedStore.
func (s abortedStore) ReadAborted(f partitions.AbortedFile) (ranges []partitions.AbortedRange, err error) {
	l := s.log
	if err := l.beginRead(); err != nil {
		return nil, err
	}
	defer l.fileLock.RUnlock()
	l.mu.Lock()
	begin := l.begin
	l.mu.Unlock()
	if f.Index < begin {
		return nil, fmt.Errorf("replica %d: the log was trimmed during the read: %w", l.owner, partitions.ErrNotReady)
	}
	b, err := readAborted(l.directory, f.Index)
	if err == nil {
		ranges, err = f.Parse(b)
	}
	if err != nil {
		return nil, fmt.Errorf("replica %d, file %s: %w", l.owner, format.AbortedName(f.Index), err)
	}
	return ranges, nil
}

// listAborted records the files of a durable checkpoint for the scrub. c may be nil.
func (l *Log) listAborted(c *partitions.Checkpoint) {
	if c == nil {
		return
	}
	files := slices.Clone(c.Aborted.Files)
	for i := range files {
		files[i].Unsaved = nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.aborted = files
}

// scrubAborted verifies the files that are named for the entries from lo to below hi.
func (l *Log) scrubAborted(lo, hi id.Index) error {
	l.mu.Lock()
	files := l.aborted
	l.mu.Unlock()
	for _, f := range files {
		if f.Index < lo || f.Index >= hi {
			continue
		}
		if _, err := l.Aborted().ReadAborted(f); err != nil && !errors.Is(err, partitions.ErrNotReady) {
			return err
		}
	}
	return nil
}

func readAborted(directory string, index id.Index) ([]byte, error) {
	b, err := os.ReadFile(filepath.Join(directory, format.AbortedName(index)))
	if errors.Is(err, os.ErrNotExist) {
		err = fmt.Errorf("no such file: %w", partitions.ErrAbortedFile)
	}
	return b, err
}

// verifyAborted checks the files that a checkpoint lists above the log's trimmed index. It returns the
// name of the first that fails. The error unwraps to partitions.ErrAbortedFile unless it is an I/O error.
func verifyAborted(directory string, c *partitions.Checkpoint, trimmed id.Index) (name string, err error) {
	if c == nil {
		return "", nil
	}
	for _, f := range c.Aborted.Files {
		if f.Index <= trimmed {
			continue
		}
		b, err := readAborted(directory, f.Index)
		if err == nil {
			err = f.Verify(b)
		}
		if err != nil {
			return format.AbortedName(f.Index), err
		}
	}
	return "", nil
}

// checkAborted reports whether the replica must replay its log from the base, to rebuild a file.
// Without a base it cannot, which is damage.
func (o *opening) checkAborted() (rebuild bool, damage *partitions.Damage, err error) {
	missing := func(f partitions.AbortedFile) bool {
		_, found := slices.BinarySearch(o.checkpoints.aborted, f.Index)
		return !found && f.Index > o.checkpoints.dropped()
	}
	if o.quick() && !slices.ContainsFunc(o.newest.Aborted.Files, missing) {
		return false, nil, nil
	}
	name, err := verifyAborted(o.directory, o.newest, o.checkpoints.dropped())
	switch {
	case !errors.Is(err, partitions.ErrAbortedFile):
		return false, nil, err
	case o.base == nil:
		return false, &partitions.Damage{
			Kind: partitions.DamageAmnesia, File: name,
			Reason: fmt.Sprintf("cannot rebuild %s without a base checkpoint: %v", name, err),
		}, nil
	}
	return true, nil, nil
}

// saveAborted makes the unsaved files of a checkpoint durable. They may use the spare, because a
// trim waits for the checkpoint.
func (c *checkpoints) saveAborted(p *partitions.Checkpoint) error {
	for _, f := range p.Aborted.Files {
		if f.Unsaved == nil || f.Index <= c.dropped() {
			continue
		}
		name, b := format.AbortedName(f.Index), f.AppendTo(nil)
		err := c.writeBytes(name, b)
		if errors.Is(err, fsys.ErrNotReplaced) && errors.Is(err, partitions.ErrDiskFull) {
			c.spare.Provide(int64(len(b))+fsys.TailBytes, fsys.SpareBytes/2)
			err = c.writeBytes(name, b)
		}
		if err != nil {
			return err
		}
		c.aborted = insertSorted(c.aborted, f.Index)
	}
	return nil
}

// sweepAborted removes the files up to an index, except those in keep.
func (c *checkpoints) sweepAborted(through id.Index, keep []partitions.AbortedFile) error {
	for i := 0; i < len(c.aborted) && c.aborted[i] <= through; {
		index := c.aborted[i]
		for len(keep) > 0 && keep[0].Index < index {
			keep = keep[1:]
		}
		if len(keep) > 0 && keep[0].Index == index {
			i++
			continue
		}
		if err := c.remove(format.AbortedName(index)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		c.aborted = slices.Delete(c.aborted, i, i+1)
	}
	return nil
}

// countAborted adds the sizes of the files to the log's.
func (c *checkpoints) countAborted() {
	for _, index := range c.aborted {
		if info, err := os.Stat(filepath.Join(c.directory, format.AbortedName(index))); err == nil {
			c.bytes.Add(info.Size())
		}
	}
}
