package groups

import (
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// sweepInterval is the time between two sweeps.
const sweepInterval = time.Minute

// sweep is the state of the periodic search for expired groups, and for commits in deleted topics.
type sweep struct {
	next timer
	// removingTopics is set while a removeTopics command is in flight. The next sweep finds
	// anything that it missed.
	removingTopics bool
	// clockSuspect is set while the wall clock may be wrong, so that no group expires.
	clockSuspect bool
	purges       []id.TopicID // for the next Outbox
	expiring     []Group      // likewise
	// subscribed is set once subscribeAll has run in this term. loading has the topics that it must run again for.
	subscribed bool
	loading    map[id.TopicID]bool
	idle       idleGroups
}

// DoubtClock sets whether the local wall clock may be wrong. While it may be, no group expires.
func (c *Coordinator) DoubtClock(doubted bool) { c.sweep.clockSuspect = doubted }

func (c *Coordinator) startSweep() {
	// A broker that has just started may not know the newest offsets.retention.minutes yet, so the
	// first sweep expires nothing.
	first := true
	c.sweep.next.call = func() {
		c.measure()
		c.subscribeAll()
		if !first {
			c.expireGroups()
		}
		first = false
		c.requestPurges()
		c.forgetTopics()
		c.timers.start(&c.sweep.next, c.now.Elapsed+sweepInterval)
	}
	c.timers.start(&c.sweep.next, c.now.Elapsed)
}

// expireGroups proposes the removal of expired groups. A group that is used again before the
// command is applied is kept.
func (c *Coordinator) expireGroups() {
	if c.sweep.clockSuspect {
		return
	}
	for _, name := range c.machine.names() {
		if g := c.machine.groups[name]; c.emptyFor(g, vacantFor) && c.discardable(g) && !c.machine.resumes(g) {
			c.proposeRemoval(name, &discard{Group: name})
		}
	}
	if c.machine.hasOldFormer(c.now.Time) {
		c.propose(&removeTopics{}, func(error) {}) // it only advances the state machine's clock
	}
	if !c.hasChosenRetention() {
		c.sweepIdle()
		return
	}
	c.sweep.idle = idleGroups{}
	for _, g := range c.expirable(c.limits.Kept) {
		c.expireGroup(g)
	}
}

func (c *Coordinator) emptyFor(g *Group, d time.Duration) bool {
	return len(g.Members) == 0 && g.Emptied <= c.now.Time-id.Timestamp(d.Milliseconds())
}

// expirable returns the groups that have been idle for d and that nothing protects, ordered by name.
func (c *Coordinator) expirable(d time.Duration) (all []*Group) {
	for _, name := range c.machine.names() {
		if g := c.machine.groups[name]; c.emptyFor(g, d) && c.isUnused(g) && c.machine.pending.offsets[name] == nil &&
			!c.tracksMirror(g) {
			all = append(all, g)
		}
	}
	return all
}

func (c *Coordinator) expireGroup(g *Group) {
	c.sweep.expiring = append(c.sweep.expiring, Group{Name: g.Name, Commits: slices.Clone(g.Commits)})
	c.proposeRemoval(g.Name, &expire{Group: g.Name, Emptied: g.Emptied})
}

// requestPurges asks to purge the older half of the deleted topics with commits here, if commits count toward a
// limit that is near.
func (c *Coordinator) requestPurges() {
	if c.topics == nil || c.topics.Deleted.Len() == 0 {
		return
	}
	all, inLargest := false, map[id.TopicID]bool{}
	for _, u := range c.AppendLimitUsage(nil) {
		all = all || u.Near() && (u.Limit == partitions.LimitGroups || u.Limit == partitions.LimitAllGroupBytes)
		if g := c.machine.groups[u.Group]; g != nil && u.Near() && u.Limit == partitions.LimitGroupBytes {
			for _, o := range g.Commits {
				inLargest[o.Partition.Topic] = true
			}
		}
	}
	read := slices.DeleteFunc(c.topics.DeletedTopics(), func(d *catalog.DeletedTopic) bool {
		return c.machine.topics[d.Topic.ID] == 0 || !all && !inLargest[d.Topic.ID]
	})
	for _, d := range read[:(len(read)+1)/2] {
		c.sweep.purges = append(c.sweep.purges, d.Topic.ID)
	}
}

// isPurged reports whether a topic is gone for good. Topic ids only increase, so an id from NextTopic on
// belongs to a new topic that is not known here yet.
func (c *Coordinator) isPurged(t id.TopicID) bool {
	return c.topics.StoredTopic(t) == nil && t < c.topics.NextTopic
}

// forgetTopics removes the commits in purged topics.
func (c *Coordinator) forgetTopics() {
	if c.term == 0 || c.topics == nil || c.sweep.removingTopics {
		return
	}
	k := &removeTopics{}
	for _, t := range sorted(c.machine.topics) {
		if c.isPurged(t) {
			k.Topics = append(k.Topics, t)
		}
	}
	if len(k.Topics) > 0 {
		c.sweep.removingTopics = true
		c.propose(k, func(error) { c.sweep.removingTopics = false })
	}
}
