package wal

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// correctCheckpoints rewrites the checkpoints that follow a gap in the rebuilt log, so that they abort
// the same transactions as a replay of the log does. See partitions.TransactionReplay.
func (b *rebuilder) correctCheckpoints(i *Inspection, l *Loss) error {
	gap := slices.IndexFunc(l.Holes, func(h Hole) bool { return h.Offsets.First < h.Offsets.Next })
	if gap < 0 || l.base == nil { // without a base, no replica can replay the log
		return nil
	}
	stale := map[id.Index]*partitions.Checkpoint{}
	for _, f := range i.Checkpoints {
		c := f.Checkpoint
		if c != nil && c.Transactions != nil && c.Index >= l.Holes[gap].From && f.Name == format.CheckpointName(c.Index) {
			stale[c.Index] = c
		}
	}
	if len(stale) == 0 {
		return nil
	}
	replay, saved := partitions.NewTransactionReplay(l.base), 0
	return frames(Stored{Path: b.to, Replica: b.owner}, l.first, func(s Stretch) (more bool, err error) {
		if s.Bad {
			return true, nil // salvage verifies the rebuilt log
		}
		if err := replay.Apply(s.Frame.Entry); err != nil || stale[s.Index] == nil {
			return true, err
		}
		c := replay.Correct(*stale[s.Index])
		for ; saved < len(c.Aborted.Files); saved++ {
			f := &c.Aborted.Files[saved]
			if err := b.overwrite(format.AbortedName(f.Index), f.AppendTo(nil)); err != nil {
				return false, err
			}
		}
		delete(stale, s.Index)
		return len(stale) > 0, b.overwrite(format.CheckpointName(c.Index), format.AppendCheckpoint(nil, b.owner, c))
	})
}

// overwrite writes a file of the new directory. An existing one is a link to an original, which must
// not change.
func (b *rebuilder) overwrite(name string, content []byte) error {
	path := filepath.Join(b.to, name)
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return fsys.WriteNewFile(b.sys, path, content)
}
