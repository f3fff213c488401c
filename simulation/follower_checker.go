package simulation

import (
	"errors"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// The checks of ordinary reads also apply to the records that followers serve. This file adds those
// of a follower's bounds, which may trail the leader's and so are left out of the oracle's.

// checkFollowerRead checks a follower's response as the router returns it. The fetch began at invoked.
func (w *World) checkFollowerRead(b *Broker, p id.Partition, f partitions.Fetch, a *partitions.FetchAnswer, invoked time.Duration) {
	switch {
	case !a.Follower:
		return
	case !f.Follower:
		w.violate(oracle.NewViolation("follower-unasked", "%s served %v from a follower to a consumer without a rack", b.name, p))
	case errors.Is(a.Err, partitions.ErrOffsetOutOfRange) || f.Offset > a.HighWatermark:
		w.violate(oracle.NewViolation("follower-out-of-range",
			"the follower of %v on %s responded to a fetch of offset %d with offsets %d to %d and error %v, "+
				"without asking the leader", p, b.name, f.Offset, a.LogStart, a.HighWatermark, a.Err))
	case a.Err == nil:
		w.checkRecent("the follower on "+b.name, p, a.Term, a.HighWatermark, invoked-replica.ReadLease)
	}
	if len(a.Batches) > 0 {
		w.marks.count(MarkFollowerRead)
	}
}

// checkRecent checks that a high watermark covers what was acknowledged before a time, up to its term.
func (w *World) checkRecent(source string, p id.Partition, term id.Term, end id.Offset, before time.Duration) {
	if w.damageMap.sole(p) != nil {
		return
	}
	for _, s := range w.history.Sends {
		durable := s.Outcome == oracle.OutcomeAcknowledged && !s.Quiet && s.Term != 0 && s.Term <= term
		if s.Partition == p && durable && s.Completed < before && s.Base >= end {
			w.violate(oracle.NewViolation("follower-stale",
				"%s returned high watermark %d for %v in term %d, but offset %d was acknowledged %v earlier",
				source, end, p, term, s.Base, w.scheduler.Now()-s.Completed))
			return
		}
	}
}

// lateTicks is how late a follower may notice that its lease has expired, if it is not paused.
const lateTicks = time.Second

// checkRackRead checks a result that a consumer with a rack has received. Unlike checkFollowerRead,
// it sees the empty results that the gateway builds from a follower's published bounds.
func (c *Consumer) checkRackRead(p id.Partition, result *protocol.FetchedPartition, invoked time.Duration) {
	w := c.world
	if c.client.rack == "" || result.Err != nil || w.damageMap.sole(p) != nil {
		return
	}
	// A sole voter applies its log before it writes its election, so the checker sees that late.
	g := w.replicas.group(p)
	if end := g.committedEnd(); end >= 0 && g.voters != 1 && len(result.Batches) > 0 && result.NextOffset > end {
		w.violate(oracle.NewViolation("follower-uncommitted", "%s read %v up to offset %d, but it is committed only up to %d",
			c.client.name, p, result.NextOffset, end))
	}
	// A Kafka response has no term, so its bounds may be those of a deposed leader.
	if c.client.kafka == nil && result.HighWatermark != protocol.NoOffset {
		ticked := tickedSince(c.client.broker.instance, invoked)
		w.checkRecent("a fetch of "+c.client.name, p, result.Term, result.HighWatermark, ticked-replica.ReadLease)
	}
}

// tickedSince returns how old the last tick of a broker's replicas may be at a time. A follower
// withdraws its published bounds in a tick, so just after a pause they are still those from before.
func tickedSince(l *engine.Life, at time.Duration) time.Duration {
	return l.LastRan(at, lateTicks) - lateTicks
}

// pointBefore returns the compaction point that was committed at a time.
func (h *keyedHistory) pointBefore(at time.Duration) committedPoint {
	for i := len(h.points) - 1; i >= 0; i-- {
		if h.points[i].committed <= at {
			return h.points[i]
		}
	}
	return committedPoint{}
}
