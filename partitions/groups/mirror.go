package groups

import (
	"slices"
	"strings"

	"troupe/partitions/catalog"
)

// isMirrorGroup reports whether a group's offsets are a migration's notes, and not a reader's positions.
func isMirrorGroup(name string) bool {
	return name == catalog.MirrorGroup || strings.HasPrefix(name, catalog.MirrorGroup+"-")
}

// tracksMirror reports whether a group holds the progress of a migration that is not confirmed yet.
// Such a group must not expire during a long pause, because only it records the offsets that were
// lost in the source.
func (c *Coordinator) tracksMirror(g *Group) bool {
	if !isMirrorGroup(g.Name) {
		return false
	}
	return c.topics == nil || slices.ContainsFunc(g.Commits, func(o Commit) bool {
		t := c.topics.Topics.At(o.Partition.Topic)
		return t != nil && t.Restore.Mirror && t.Restore.SuspendsRetention()
	})
}
