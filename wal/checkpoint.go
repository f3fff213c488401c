package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// checkpointPosition returns c's index and term, or zeros if c is nil.
func checkpointPosition(c *partitions.Checkpoint) (id.Index, id.Term) {
	if c == nil {
		return 0, 0
	}
	return c.Index, c.Term
}

// checkpoints are the checkpoint files of one replica.
type checkpoints struct {
	sys       fsys.System
	directory string
	owner     id.Replica
	spare     *fsys.Spare // provides space for a base or a snapshot, which free more than they take
	indices   []id.Index  // of the files named checkpoint, ascending
	bases     []id.Index  // of the files named base, ascending
	aborted   []id.Index  // of the files of aborted ranges, ascending
	summaries summaryFiles
	bytes     atomic.Int64
	// damagedBase is the index of a base file that did not verify, or 0. While that is the base, a
	// checkpoint file with the same index is its only intact copy.
	damagedBase id.Index
}

// openCheckpoints finds the checkpoint files among names.
func openCheckpoints(sys fsys.System, directory string, owner id.Replica, names []string) *checkpoints {
	return &checkpoints{
		sys: sys, directory: directory, owner: owner,
		indices: format.IndicesOf(names, format.CheckpointPrefix), bases: format.IndicesOf(names, format.BasePrefix),
		aborted: format.IndicesOf(names, format.AbortedPrefix), summaries: summaryFiles{indices: format.IndicesOf(names, summaryPrefix)},
	}
}

// baseIndex returns the index after which the log starts, judging by file names: that of the last
// DropFront or, before any, of the initial checkpoint. It returns 0 if there is neither.
func (c *checkpoints) baseIndex() id.Index {
	if dropped := c.dropped(); dropped != 0 || len(c.indices) == 0 {
		return dropped
	}
	return c.indices[0]
}

// dropped returns the index through which the log's prefix was dropped, or 0 if it never was.
func (c *checkpoints) dropped() id.Index {
	if len(c.bases) == 0 {
		return 0
	}
	return c.bases[len(c.bases)-1]
}

// listed reports whether a checkpoint file is named for index.
func (c *checkpoints) listed(index id.Index) bool {
	return slices.Contains(c.indices, index) || slices.Contains(c.bases, index)
}

// load returns the newest checkpoint that verifies, and the one just before the log's first entry.
// Either may be nil.
func (c *checkpoints) load(first id.Index) (newest, base *partitions.Checkpoint, err error) {
	c.countAborted()
	take := func(name string, index id.Index) error {
		found, err := c.read(name, index)
		if err != nil || found == nil {
			if name == format.BaseName(index) {
				c.damagedBase = index
			}
			return err
		}
		if newest == nil || index > newest.Index {
			newest = found
		}
		if index+1 == first {
			base = found
		}
		return nil
	}
	for _, index := range c.indices {
		if err := take(format.CheckpointName(index), index); err != nil {
			return nil, nil, err
		}
	}
	for _, index := range c.bases {
		if err := take(format.BaseName(index), index); err != nil {
			return nil, nil, err
		}
	}
	return newest, base, nil
}

// read returns a checkpoint, or nil if it does not verify.
func (c *checkpoints) read(name string, index id.Index) (*partitions.Checkpoint, error) {
	b, err := os.ReadFile(filepath.Join(c.directory, name))
	if err != nil {
		return nil, err
	}
	c.bytes.Add(int64(len(b)))
	found, err := format.ParseCheckpoint(b, c.owner)
	if errors.Is(err, partitions.ErrNewer) {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if err != nil || found.Index != index {
		return nil, nil
	}
	return found, nil
}

// save makes a checkpoint durable as the newest one, and removes what it replaces.
func (c *checkpoints) save(p *partitions.Checkpoint) error {
	if err := c.saveAborted(p); err != nil {
		return err
	}
	err := c.write(format.CheckpointName(p.Index), p)
	if p.FreesDisk && c.useSpare(p, err, fsys.SpareBytes/4) { // the rest is for bases
		err = c.write(format.CheckpointName(p.Index), p)
	}
	if err != nil {
		return err
	}
	c.indices = insertSorted(c.indices, p.Index)
	if err := c.prune(); err != nil {
		return err
	}
	return c.sweepAborted(p.Index, p.Aborted.Files)
}

// saveBase makes a checkpoint durable as the base. prune removes what it replaces, once that is no
// longer needed.
func (c *checkpoints) saveBase(p *partitions.Checkpoint) error {
	if err := c.writeFreeing(format.BaseName(p.Index), p); err != nil {
		return err
	}
	c.bases = insertSorted(c.bases, p.Index)
	return nil
}

// writeFreeing is write for a checkpoint that lets the log free more space than it takes. On a full
// disk it uses the spare.
func (c *checkpoints) writeFreeing(name string, p *partitions.Checkpoint) error {
	err := c.write(name, p)
	if c.useSpare(p, err, 0) {
		err = c.write(name, p)
	}
	return err
}

// useSpare reports whether the write of p failed only for lack of space. If so, it releases that space from the
// spare, but leaves at least minSize.
func (c *checkpoints) useSpare(p *partitions.Checkpoint, err error, minSize int64) bool {
	if !errors.Is(err, fsys.ErrNotReplaced) || !errors.Is(err, partitions.ErrDiskFull) {
		return false
	}
	c.spare.Provide(int64(len(format.AppendCheckpoint(nil, c.owner, p)))+fsys.TailBytes, minSize)
	return true
}

func (c *checkpoints) write(name string, p *partitions.Checkpoint) error {
	return c.writeBytes(name, format.AppendCheckpoint(nil, c.owner, p))
}

func (c *checkpoints) writeBytes(name string, b []byte) error {
	path := filepath.Join(c.directory, name)
	replaced, _ := os.Stat(path)
	if err := fsys.ReplaceFile(c.sys, path, b); err != nil {
		return err
	}
	c.bytes.Add(int64(len(b)))
	if replaced != nil {
		c.bytes.Add(-replaced.Size())
	}
	return nil
}

// insertSorted adds index to a sorted list, unless it is already there.
func insertSorted(all []id.Index, index id.Index) []id.Index {
	if at, found := slices.BinarySearch(all, index); !found {
		all = slices.Insert(all, at, index)
	}
	return all
}

// prune removes all checkpoints but the base and the newest. Any that a crash leaves behind are
// harmless, and the next call removes them.
func (c *checkpoints) prune() error {
	for len(c.bases) > 1 {
		if err := c.remove(format.BaseName(c.bases[0])); err != nil {
			return err
		}
		c.bases = c.bases[1:]
	}
	at := 1 // the lowest checkpoint is the base
	if len(c.bases) > 0 {
		at = 0
	}
	for len(c.indices) > at+1 {
		if c.indices[at] == c.damagedBase && c.damagedBase == c.dropped() {
			at++
			continue
		}
		if err := c.remove(format.CheckpointName(c.indices[at])); err != nil {
			return err
		}
		c.indices = slices.Delete(c.indices, at, at+1)
	}
	return c.sweepAborted(c.dropped(), nil)
}

func (c *checkpoints) remove(name string) error {
	path := filepath.Join(c.directory, name)
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if err := c.sys.Remove(path); err != nil {
		return err
	}
	c.bytes.Add(-info.Size())
	return nil
}
