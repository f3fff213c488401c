package migrate

import (
	"context"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/id"
)

// Below feature level 18, the target cannot tell a copied offset from a group's own, and a broker may
// reset a consumer that is beyond the copied end. So offsets are capped at that end, and only raised.

// raiseOffsets is copyOffsets for such a target.
func (g *groupCopier) raiseOffsets(ctx context.Context, group string, wanted, done []groupCommit,
	ends map[TopicPartition]copiedEnd, reset bool) (o mirror.Omissions, err error) {
	current, err := g.Target.GroupOffsetsNoWait(ctx, group)
	if err != nil {
		return o, err
	}
	have := map[TopicPartition]id.Offset{}
	for _, c := range current {
		have[TopicPartition{c.Topic, c.Partition}] = c.Offset
	}
	if !g.dryRun {
		commits := g.changes(group, wanted, done, current, ends, reset)
		if err := g.commit(ctx, group, commits); err != nil {
			return o, err
		}
		for _, c := range commits {
			have[TopicPartition{c.Topic, c.Partition}] = c.Offset
		}
	}
	for _, c := range wanted {
		switch offset, exists := have[c.partition]; {
		case ends[c.partition].cutOver != 0:
		case c.capped:
			mirror.Addf(&o.Pending, "group %q is beyond the end of the mirror of %v, at offset %d; wait for the copy", group,
				c.partition, c.offset)
		case !exists:
			o.Pending = append(o.Pending, c.differenceText(group, protocol.NoOffset))
		case offset > c.offset && g.final:
			mirror.Addf(&o.Losses, "%s; if it has moved, pass --exclude-group, and otherwise run `troupe migrate run "+
				"--reset-group`", c.differenceText(group, offset))
		case offset != c.offset:
			o.Pending = append(o.Pending, c.differenceText(group, offset))
		}
	}
	return o, nil
}

// changes returns the commits that bring a group up to date. Unless reset is set, they lower no offset.
func (g *groupCopier) changes(group string, wanted, done []groupCommit, current []protocol.GroupOffset,
	ends map[TopicPartition]copiedEnd, reset bool) (commits []client.OffsetCommit) {
	existing := make(map[TopicPartition]protocol.GroupOffset, len(current))
	for _, o := range current {
		if o.Err == nil && o.Offset >= 0 {
			existing[TopicPartition{o.Topic, o.Partition}] = o
		}
	}
	before := make(map[TopicPartition]groupCommit, len(done))
	for _, c := range done {
		before[c.partition] = c
	}
	for _, c := range wanted {
		have, exists := existing[c.partition]
		previous, seen := before[c.partition]
		cutOver := ends[c.partition].cutOver
		switch {
		case reset || !exists:
		case previous == c:
			continue
		case have.Offset > c.offset:
			if !c.capped && cutOver == 0 && g.warnings.due("ahead "+group, 0) {
				g.warnf("group %[1]q is at offset %[2]d of %[3]v in the target, but at %[4]d in the source; that is "+
					"expected if the group has moved; if it was reset in the source, run `troupe migrate run "+
					"--reset-group %[1]s`", group, have.Offset, c.partition, c.offset)
			}
			continue
		case cutOver != 0 && !seen && have.Time > cutOver:
			continue // the group may have been rewound in the target on purpose
		case have.Offset == c.offset && (c.capped || have.Metadata == c.metadata) &&
			(cutOver != 0 || time.Since(time.UnixMilli(int64(have.Time))) < groupRenewalAge):
			continue
		}
		commits = append(commits, client.OffsetCommit{
			Topic: c.partition.Topic, TopicID: c.topicID, Partition: c.partition.Partition, Offset: c.offset,
			Metadata: c.metadata,
		})
	}
	return commits
}
