package replica

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// compactionHold is how long Compactor.Hold lasts.
const compactionHold = 10 * time.Second

// compactionLeader is what a ready leader knows in order to choose compaction points.
//
// Invariant: each request is in exactly one of requests, plan.requests and proposal.requests.
type compactionLeader struct {
	requests []partitions.Request
	plan     *CompactionPlan // the one that is running
	next     planTrigger
	// first is the log's first index when next was computed. A trim invalidates next.logBytes.
	first    id.Index
	proposal *compactionProposal // the one that is not applied yet
	previous id.Timestamp        // when Through was last raised
	latest   id.Timestamp        // the highest time on which next or previous may be based

	// holdRequested is set by Compactor.Hold, and turned into holdUntil when the time is known.
	holdRequested bool
	holdUntil     time.Duration
	comparisons   comparisonHold

	followers []followerEnd
	followUp  followUp
}

// comparisonHold limits how long comparisons of replicas postpone compaction. Otherwise a client that
// compares in a loop would let the log grow until the disk is full.
type comparisonHold struct {
	requested bool          // by a comparison, since the last tick
	active    bool          // compaction has been on hold ever since a comparison requested that
	since     time.Duration // when active was set
	ignored   bool          // comparisons get no hold, so that a point can be chosen
}

// tick advances the time. held reports whether any hold is in effect. Once the limit is reached,
// comparisons are ignored until their last hold has ended, and then for as long again.
func (h *comparisonHold) tick(now, limit time.Duration, held bool) {
	switch {
	case !h.active:
		*h = comparisonHold{active: h.requested, since: now}
	case !held && !h.ignored, now-h.since >= limit+2*compactionHold:
		*h = comparisonHold{}
	default:
		h.requested, h.ignored = false, now-h.since >= limit
	}
}

type compactionProposal struct {
	index    id.Index
	requests []partitions.Request
}

// followerEnd is the compacted end that a follower last reported.
type followerEnd struct {
	replica id.Replica
	end     id.Offset
	polling bool // a poll is under way
}

// Active reports whether the topic is compacted, or has been. The replica then needs calls of Tick
// while it leads.
func (c *Compactor) Active() bool {
	return c.options.Settings.Compaction.Enabled || c.applied.compaction.Through > 0 ||
		c.manifest.Through > 0
}

// Request asks the leader to compact all records below the stable offset that min.compaction.lag.ms
// allows, whatever the dirty ratio. The response comes through an Outbox when the point is applied.
func (c *Compactor) Request(q partitions.Request) {
	err := c.host.serving()
	if err == nil && (!c.options.Settings.Compaction.Enabled || c.store == nil) {
		err = partitions.ErrNotCompacted
	}
	if err != nil {
		c.respond([]partitions.Request{q}, err)
		return
	}
	c.leader.requests = append(c.leader.requests, q)
}

func (c *Compactor) respond(requests []partitions.Request, err error) {
	for _, q := range requests {
		c.outbox.Compacted = append(c.outbox.Compacted,
			partitions.CompactAnswer{Request: q, Err: err, Through: c.applied.compaction.Through, Term: c.term})
	}
}

// Hold keeps a leader from choosing a new point for the next 10 seconds, so that the
// segments stay as they are while a peer copies them.
func (c *Compactor) Hold() {
	if c.ready {
		c.leader.holdRequested = true
	}
}

// HoldToCompare is Hold within Limits.ComparisonHoldSeconds.
func (c *Compactor) HoldToCompare() {
	if h := &c.leader.comparisons; c.ready && !h.ignored {
		h.requested = true
		c.Hold()
	}
}

// Tick does a leader's part of compaction. Call it every second or so, and after Request.
// agreed is as for Retain: without it, no decision that protects records by their age is made.
//
// It polls the followers, and then proposes a higher Settled or starts a plan.
func (c *Compactor) Tick(now partitions.Moment, agreed bool) {
	c.host.checkTime(now, agreed)
	agreed = agreed && !c.host.Misdated(now)
	l := &c.leader
	if c.host.serving() != nil || c.store == nil || !c.Active() {
		c.respond(l.requests, partitions.ErrNotCompacted)
		l.requests = nil
		return
	}
	if l.holdRequested {
		l.holdRequested, l.holdUntil = false, now.Elapsed+compactionHold
	}
	l.comparisons.tick(now.Elapsed, time.Duration(c.limits.ComparisonHoldSeconds)*time.Second, now.Elapsed < l.holdUntil)
	if c.manifest.Start > c.applied.logStart {
		// A recovery has kept a manifest from a peer, but lost the entry that deleted its front.
		c.retainer.raiseLogStart(c.manifest.Start, now)
	}
	settled := c.pollFollowers()
	if c.behindSettled() {
		c.host.transferLeadership(slices.DeleteFunc(slices.Clone(c.applied.configuration.Voters), c.followerBehindSettled))
	}
	switch point := c.currentPoint(); {
	case l.plan != nil || l.proposal != nil:
	case settled > point.Settled && agreed && len(l.requests) == 0:
		point.Settled = settled
		_ = c.proposePoint(point, nil, now) // the next tick tries again
	default:
		c.plan(now, agreed)
	}
}

// currentPoint returns the applied point. After a recovery the manifest may be ahead of it.
func (c *Compactor) currentPoint() partitions.CompactionPoint {
	p, m := c.applied.compaction.CompactionPoint, c.manifest
	p.Through, p.Purged = max(p.Through, m.Through), max(p.Purged, m.Purged)
	p.Settled = max(p.Settled, p.Purged)
	return p
}

// behindSettled reports whether the replica still has records below Settled that the others have
// removed. It must not serve them: their tombstones may be purged before a reader gets there.
func (c *Compactor) behindSettled() bool {
	return max(c.manifest.Through, c.applied.logStart) < c.applied.compaction.Settled
}

// unsettled returns an error if a read from an offset must wait for this replica's compaction.
func (c *Compactor) unsettled(from id.Offset) error {
	if from < c.applied.compaction.Settled && c.behindSettled() {
		return fmt.Errorf("the leader has not finished compacting the log below offset %d: %w",
			c.applied.compaction.Settled, partitions.ErrNotReady)
	}
	return nil
}

// followerBehindSettled is behindSettled for a follower, as far as the leader knows.
func (c *Compactor) followerBehindSettled(replica id.Replica) bool {
	end := id.Offset(0)
	for _, f := range c.leader.followers {
		if f.replica == replica {
			end = f.end
		}
	}
	return max(end, c.applied.logStart) < c.applied.compaction.Settled
}

// pollFollowers asks the voters for their compacted ends where that may change a decision. It
// returns the offset that this replica and all reachable voters are known to have compacted through.
func (c *Compactor) pollFollowers() (settled id.Offset) {
	l, configuration := &c.leader, &c.applied.configuration
	l.followers = slices.DeleteFunc(l.followers, func(f followerEnd) bool { return !configuration.Votes(f.replica) })
	settled = c.manifest.Through
	wanted := max(settled, c.applied.compaction.Settled)
	for _, p := range c.applied.nodes {
		if p.Replica == c.options.Replica || !configuration.Votes(p.Replica) || !c.peers.active(p.Replica) {
			continue
		}
		i := slices.IndexFunc(l.followers, func(f followerEnd) bool { return f.replica == p.Replica })
		if i < 0 {
			i, l.followers = len(l.followers), append(l.followers, followerEnd{replica: p.Replica})
		}
		f := &l.followers[i]
		settled = min(settled, f.end)
		if f.end < wanted && !f.polling {
			f.polling = true
			c.outbox.Polls = append(c.outbox.Polls, p)
		}
	}
	return settled
}

// Polled takes the compacted end of a replica in Outbox.Polls, or 0 if it did not respond.
func (c *Compactor) Polled(replica id.Replica, end id.Offset) {
	for i := range c.leader.followers {
		if f := &c.leader.followers[i]; f.replica == replica {
			f.end, f.polling = max(f.end, end), false
		}
	}
}

// plan starts the search for a new point, if one may be due.
func (c *Compactor) plan(now partitions.Moment, agreed bool) {
	l, s := &c.leader, c.options.Settings.Compaction
	followUpEnd := l.followUp.due(now.Elapsed, &c.applied, s.MinLag)
	switch {
	case !s.Enabled:
		c.respond(l.requests, partitions.ErrNotCompacted)
		l.requests = nil
		return
	case s.MinLag > 0 && !agreed:
		c.respond(l.requests, fmt.Errorf("cannot apply min.compaction.lag.ms until it is confirmed that the "+
			"brokers' clocks agree: %w", partitions.ErrNotReady))
		l.requests = nil
		return
	case len(l.requests) == 0 && (c.outdated() || now.Elapsed < l.holdUntil):
		return
	}
	point, believed := c.currentPoint(), c.host.Believe(now).Time
	if believed < l.latest { // the clock was set back
		l.next, l.previous = planTrigger{}, min(l.previous, believed)
	}
	l.latest = believed
	p := CompactionPlan{
		Settings: s, term: c.term, now: believed, previous: l.previous, requests: l.requests,
		dirty: logSource{log: c.options.Log, from: max(point.Through, c.applied.logStart), first: c.log.first, last: c.applied.index},
		clean: c.manifest.Bytes(), logBytes: c.options.Log.Size().Bytes, purged: point.Purged, stable: c.applied.stable(),
		redated: redatePointOf(&c.applied.redating),
	}
	if agreed {
		p.purged = max(p.purged, c.applied.compaction.Purgeable(p.now, s.DeleteRetention))
	}
	p.purges = p.purged > point.Purged && c.manifest.Purges(p.purged)
	due := p.dirty.from < p.stable && (p.now >= l.next.time || p.logBytes >= l.next.logBytes || c.log.first != l.first)
	if followUpEnd > 0 && len(p.requests) == 0 {
		due, p.followsUp, p.stable = true, true, followUpEnd
	}
	if due || p.purges || len(p.requests) > 0 {
		started := p
		l.first, l.next = c.log.first, planTrigger{}
		l.plan, l.requests, c.outbox.Plan = &started, nil, &started
	}
}

// Planned takes a plan and proposes its point. err is that of Run or of the confirmation.
func (c *Compactor) Planned(p *CompactionPlan, err error, now partitions.Moment) {
	l := &c.leader
	if l.plan != p {
		return // leadership was lost meanwhile
	}
	l.plan = nil
	switch {
	case err != nil:
	case p.Settings != c.options.Settings.Compaction:
		err = errors.New("the topic's settings have changed")
	case c.host.redatedSince(p.redated): // all ages have restarted
		err = errors.New("the partition's time was corrected")
	}
	if err != nil {
		c.respond(p.requests, fmt.Errorf("%w: cannot determine the offset to compact up to: %v", partitions.ErrNotReady, err))
		return
	}
	l.next = p.next
	if len(p.requests) == 0 && (l.holdRequested || now.Elapsed < l.holdUntil) && p.Proposes() {
		l.next = planTrigger{}
		return
	}
	if p.followsUp {
		l.next = planTrigger{} // the plan has ignored newer records
		if p.through == 0 {
			l.followUp = followUp{}
		}
	}
	if p.Proposes() {
		point := c.currentPoint()
		point.Through, point.Purged = max(point.Through, p.through), max(point.Purged, p.purged)
		if err = c.proposePoint(point, p.requests, now); err == nil {
			l.previous = p.now
			return
		}
		l.next = planTrigger{}
	}
	c.respond(p.requests, err)
}

// proposePoint works on a full disk, because compaction can free it.
func (c *Compactor) proposePoint(point partitions.CompactionPoint, requests []partitions.Request, now partitions.Moment) error {
	index, err := c.host.proposeEntry(partitions.EntryCompaction, c.host.entryTime(now), point.AppendTo(nil))
	if err != nil {
		return err
	}
	c.leader.proposal = &compactionProposal{index: index, requests: requests}
	c.host.drain()
	return nil
}

// pointApplied responds to the requests that waited for the EntryCompaction at index.
func (c *Compactor) pointApplied(index id.Index) {
	if l := &c.leader; l.proposal != nil && l.proposal.index == index {
		if len(l.proposal.requests) > 0 {
			l.followUp = followUp{through: c.applied.compaction.Through}
		}
		c.respond(l.proposal.requests, nil)
		l.proposal = nil
	}
}

// replan makes the next tick look for a new point.
func (c *Compactor) replan() { c.leader.next = planTrigger{} }

// resign fails all requests when the replica stops leading. Retrying one is harmless.
func (c *Compactor) resign(err error) {
	l := &c.leader
	c.respond(l.requests, err)
	if l.plan != nil {
		c.respond(l.plan.requests, err)
	}
	if l.proposal != nil {
		c.respond(l.proposal.requests, err)
	}
	*l = compactionLeader{}
}
