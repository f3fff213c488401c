package groups

import (
	"time"

	"troupe/partitions/id"
)

// sweepEvery is the time between two looks for what nobody needs any more.
const sweepEvery = time.Minute

// sweep looks for groups that have been without members for too long, and for commits in topics that are no more.
type sweep struct {
	next timer
	// forgetting: topics are being removed; the next look finds what is left.
	forgetting bool
	// doubted: the wall clock may be wrong, and tells of no group that it has been empty for long.
	doubted bool
}

// DoubtClock tells whether the wall clock here may be wrong: until it is told otherwise, no group ends by its age then.
func (c *Coordinator) DoubtClock(doubted bool) { c.sweep.doubted = doubted }

func (c *Coordinator) startSweep() {
	// A broker that has just started may not know the newest offsets.retention.minutes yet, so the
	// first sweep expires nothing.
	first := true
	c.sweep.next.call = func() {
		c.measure()
		if !first {
			c.expireGroups()
		}
		first = false
		c.forgetTopics()
		c.timers.start(&c.sweep.next, c.now.Elapsed+sweepEvery)
	}
	c.timers.start(&c.sweep.next, c.now.Elapsed)
}

// expireGroups only proposes: a group that is used again before the command is applied stays.
func (c *Coordinator) expireGroups() {
	if c.sweep.doubted {
		return
	}
	emptyFor := func(g *Group, d time.Duration) bool {
		return len(g.Members) == 0 && g.Emptied <= c.now.Time-id.Timestamp(d.Milliseconds())
	}
	for _, name := range c.fold.names() {
		switch g := c.fold.groups[name]; {
		case emptyFor(g, vacantFor) && c.discardable(g):
			c.proposeRemoval(name, &discard{Group: name})
		case emptyFor(g, c.limits.Kept) && c.unattended(g) && c.fold.pending.offsets[name] == nil:
			c.proposeRemoval(name, &expire{Group: name, Emptied: g.Emptied})
		}
	}
}

// forgetTopics removes the commits in topics that were deleted. One that is not known yet is new: ids only rise.
func (c *Coordinator) forgetTopics() {
	if c.term == 0 || c.topics == nil || c.sweep.forgetting {
		return
	}
	k := &removeTopics{}
	for _, t := range sorted(c.fold.topics) {
		if c.topics.Topics.At(t) == nil && t < c.topics.NextTopic {
			k.Topics = append(k.Topics, t)
		}
	}
	if len(k.Topics) > 0 {
		c.sweep.forgetting = true
		c.propose(k, func(error) { c.sweep.forgetting = false })
	}
}
