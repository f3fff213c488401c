package topic

import (
	"context"
	"fmt"
	"slices"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// groupLookupTimeout limits how long an unavailable coordinator delays a trim.
const groupLookupTimeout = 3 * time.Second

// trimmableTails returns, by partition, how many transaction markers and aborted records after the
// readable end a trim to the end deletes too. They would keep the last segment on disk.
//
// A tail stays if a group has committed an offset in it. That group has read every record, but would
// find its offset out of range, and report a loss or skip the records that are written next.
func trimmableTails(ctx context.Context, s *cli.Session, broker *client.Client, topic string,
	ends []protocol.ListedOffset) map[int32]id.Offset {
	ends = slices.DeleteFunc(slices.Clone(ends), func(p protocol.ListedOffset) bool { return p.StableOffset <= p.Offset })
	if len(ends) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, groupLookupTimeout)
	defer cancel()
	lag, err := broker.GroupLag(ctx, protocol.GroupLagRequest{Topic: topic, Partitions: true})
	if err == nil && lag.Err != nil {
		err = lag.Err
	}
	if err != nil {
		fmt.Fprintf(s.Problems, "the last segments stay on disk, because groups may need their transaction markers; "+
			"trim again when the groups can be checked: %v\n", err)
		return nil
	}
	tails := map[int32]id.Offset{}
	for _, p := range ends {
		if group, found := groupInTail(lag.Groups, p); found {
			fmt.Fprintf(s.Problems, "the last segment of partition %d stays on disk, because group %s needs its "+
				"transaction markers; trim again when the group has committed offset %d, or use --partition %[1]d "+
				"--before %[3]d, which puts the group's offset out of range\n",
				p.Partition, view.Printable(group), p.StableOffset)
		} else {
			tails[p.Partition] = p.StableOffset - p.Offset
		}
	}
	return tails
}

// groupInTail returns a group that has committed the readable end, but not the stable offset.
func groupInTail(groups []protocol.GroupLag, end protocol.ListedOffset) (name string, found bool) {
	for _, g := range groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if p.Partition == end.Partition && end.Offset <= p.Committed && p.Committed < end.StableOffset {
					return g.Group, true
				}
			}
		}
	}
	return "", false
}
