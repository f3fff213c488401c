package offline

import (
	"os"
	"path/filepath"

	"troupe/partitions"
	"troupe/partitions/tier"
	"troupe/wal/internal/format"
)

// savedTier returns the newest state of tiered storage in the checkpoints that verify. The log is
// never trimmed beyond its end.
func (i *Inspection) savedTier() (s tier.State) {
	if i.newest != nil { // it may be a snapshot, which is not in Checkpoints
		s = i.newest.Tier
	}
	for _, f := range i.Checkpoints {
		if f.Checkpoint != nil {
			s = s.Newer(f.Checkpoint.Tier)
		}
	}
	return s
}

// inspectTierEntry applies a committed tier entry that follows the newest checkpoint. Like a replica,
// it ignores the entry while the partition has compacted records.
func (i *Inspection) inspectTierEntry(e *partitions.Entry) {
	c := i.newest
	if c == nil || e.Index <= c.Index || e.Index > i.slot.HardState.Commit || c.Compaction.Through > i.LogStart {
		return
	}
	if s, err := tier.ParseState(e.Payload); err == nil {
		i.Tier = i.Tier.Newer(s)
	}
}

// keepTierState copies the saved state of tiered storage into older checkpoints, because the entry
// that set it may be lost. A replica that starts from the base would otherwise never learn it.
func (b *rebuilder) keepTierState(i *Inspection) error {
	saved := i.savedTier()
	for _, f := range i.Checkpoints {
		if f.Checkpoint == nil || f.Checkpoint.Tier == saved {
			continue
		}
		content, err := os.ReadFile(filepath.Join(b.to, f.Name)) // an earlier step may have changed it
		if err != nil {
			return err
		}
		c, err := format.ParseCheckpoint(content, b.owner)
		if err != nil {
			return err
		}
		c.Tier = saved
		if err := b.overwrite(f.Name, format.AppendCheckpoint(nil, b.owner, c)); err != nil {
			return err
		}
	}
	return nil
}
