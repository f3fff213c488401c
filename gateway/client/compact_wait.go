package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/protocol"
)

// CompactionProgress is the progress of one partition in [Client.CompactAndWait].
type CompactionProgress struct {
	Partition int32
	// Point is the offset below which the partition is being compacted.
	Point Offset
	// Before and Now describe the partition before the request and at the time of this report.
	Before, Now protocol.DescribedPartition
	// Done reports that the leader and all reachable replicas have reached Point.
	Done bool
	// Percent is the progress of the slowest replica that responded.
	Percent int
	// Waiting is the reason why the partition makes no progress, or empty.
	Waiting string
	// Unreachable lists the brokers whose replicas are not waited for. They catch up when they return.
	Unreachable []Node
}

// maxCompactionPoll is the max interval at which CompactAndWait checks the progress.
const maxCompactionPoll = 500 * time.Millisecond

// CompactAndWait calls [Client.Compact] and waits until each leader and all reachable replicas have
// finished, through leader changes. If report is not nil, it is called with the progress of all
// partitions after each check; the last call has the result.
//
// There is no timeout other than ctx: compaction can wait for a leader or for disk space. If ctx is
// done, the brokers still finish the work.
func (c *Client) CompactAndWait(ctx context.Context, topic string, report func([]CompactionProgress),
	partitions ...int32) error {
	before, err := c.describe(ctx, protocol.DescribeTopicRequest{Topic: topic}, partitions)
	if err != nil {
		return err
	}
	points, err := c.compact(ctx, &protocol.CompactRequest{Topic: topic, TopicID: before.TopicID, Partitions: partitions})
	if err != nil {
		return err
	}
	req := protocol.DescribeTopicRequest{Topic: topic, TopicID: before.TopicID, Replicas: true}
	for pause := minBackoff; ; pause = min(pause*3/2, maxCompactionPoll) {
		now, err := c.describe(ctx, req, partitions)
		if err != nil {
			return err
		}
		all := make([]CompactionProgress, len(before.Partitions))
		for i, p := range before.Partitions {
			all[i] = CompactionProgress{Partition: p.Partition, Point: points[p.Partition], Before: p}
			if i < len(now.Partitions) { // a broker with stale metadata can lack the newest partitions
				all[i].Now = now.Partitions[i]
			}
			all[i].assess()
		}
		if report != nil {
			report(all)
		}
		if !slices.ContainsFunc(all, func(p CompactionProgress) bool { return !p.Done }) {
			return nil
		}
		if err := wait(ctx, c.closing, pause); err != nil {
			return fmt.Errorf("compact topic %s: %w", topic, err)
		}
	}
}

// assess derives the other fields from Point and Now.
func (p *CompactionProgress) assess() {
	if p.Now.Offline() || p.Now.Compaction == nil {
		p.Waiting = "the partition has no leader"
		if p.Now.CutOff {
			p.Waiting = p.Now.Problem
		}
		return
	}
	p.Done, p.Percent = true, 100
	for _, m := range p.Now.Members {
		state := m.Compaction
		if m.Role == "leader" {
			state = p.Now.Compaction // from the same moment as the partition's size
		}
		switch {
		case m.Role == "leaving":
		case state == nil && (m.State == "away" || m.State == ""):
			p.Unreachable = append(p.Unreachable, m.Node)
		case state == nil: // it responds soon, or the leader finds it unreachable
			p.Done, p.Percent = false, min(p.Percent, 99)
		// A pass that runs with End at the replica's own point removes expired tombstones.
		case state.End < p.Point, state.Running && state.End >= state.Point:
			percent := 0
			if state.Running {
				percent = int(min(state.Percent, 99))
			}
			p.Done, p.Percent = false, min(p.Percent, percent)
			if p.Waiting == "" && state.Waiting != "" {
				p.Waiting = fmt.Sprintf("broker %v: %s", m.Node, state.Waiting)
			}
		}
	}
}
