package wal

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// findRequiredEnd sets the compacted end that the log relies on.
func (o *opening) findRequiredEnd() (err error) {
	if o.base != nil && o.base.Index != o.checkpoints.damagedBase {
		o.requiredEnd = o.base.RequiredEnd
		return nil
	}
	o.requiredEnd, err = OfflineLogs{}.InferRequiredEnd(o.directory, o.owner, o.names, o.newest)
	return err
}

// completeBase is called once the manifest is read. An ordinary checkpoint that takes the place of a damaged or
// missing base file does not say where the dropped records are, so a new replica would get none of them.
func (o *opening) completeBase() {
	if o.base == nil || o.base.Index == o.checkpoints.dropped() && o.base.Index != o.checkpoints.damagedBase {
		return
	}
	if end := min(o.base.NextOffset, max(o.requiredEnd, o.manifest.Through)); end > o.newest.LogStart {
		o.base.RequiredEnd = max(o.base.RequiredEnd, end)
		o.requiredEnd = max(o.requiredEnd, end)
	}
}

// InferRequiredEnd replaces the RequiredEnd of a base checkpoint that is corrupt or missing: the
// compacted segments must reach the first offset of the log. names are those of the directory.
func (OfflineLogs) InferRequiredEnd(directory string, owner id.Replica, names []string, newest *partitions.Checkpoint) (id.Offset, error) {
	if newest == nil || newest.Compaction.Through <= newest.LogStart {
		return 0, nil
	}
	c, firsts := openCheckpoints(nil, directory, owner, names), format.SegmentNames(names)
	firsts = firsts[format.FrontSegments(firsts, c.dropped()):]
	var unknown id.Offset
	if c.dropped() != 0 {
		unknown = format.UnknownEnd
	}
	if len(firsts) == 0 || firsts[0] > c.baseIndex()+1 {
		return unknown, nil
	}
	front := newest.NextOffset // if no entry has an offset
	for n, first := range firsts {
		s, err := fsys.ReadSegment(directory, first)
		if err != nil {
			return 0, err
		}
		var following id.Index
		if n+1 < len(firsts) {
			following = firsts[n+1]
		}
		x, err := scan(owner, s, following)
		if err != nil {
			return 0, fmt.Errorf("segment %s: %w", format.SegmentName(first), err)
		}
		if x.damaged {
			return unknown, nil
		}
		if len(x.points) > 0 {
			front = x.points[0].base
			break
		}
	}
	if front <= newest.LogStart {
		return 0, nil
	}
	return front, nil
}
