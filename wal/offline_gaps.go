package wal

import (
	"os"
	"path/filepath"

	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// recordGaps adds the new gaps to the checkpoints that follow them, because a replica that starts
// from such a checkpoint does not apply their entries. A checkpoint below feature level 10 keeps its
// format.
func (b *rebuilder) recordGaps(i *Inspection, l *Loss) error {
	for _, f := range i.Checkpoints {
		if f.Checkpoint == nil || !f.Checkpoint.TracksGaps || len(l.Holes) == 0 || l.Holes[0].To > f.Checkpoint.Index {
			continue
		}
		content, err := os.ReadFile(filepath.Join(b.to, f.Name)) // correctCheckpoints may have changed it
		if err != nil {
			return err
		}
		c, err := format.ParseCheckpoint(content, b.owner)
		if err != nil {
			return err
		}
		for _, h := range l.Holes {
			if h.To <= c.Index {
				c.Gaps = c.Gaps.With(id.Gap(h.Offsets))
			}
		}
		if err := b.overwrite(f.Name, format.AppendCheckpoint(nil, b.owner, c)); err != nil {
			return err
		}
	}
	return nil
}
