package partitions

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/partitions/id"
)

// ErrNotCompacted means that a topic's cleanup.policy does not include compact.
var ErrNotCompacted = errors.New("partitions: the topic is not compacted")

// compactionHold is how long HoldCompaction lasts.
const compactionHold = 10 * time.Second

// compactionLeader is what a ready leader knows in order to choose compaction points.
//
// Invariant: each request is in exactly one of requests, plan.requests and proposal.requests.
type compactionLeader struct {
	requests []Request
	plan     *CompactionPlan // the one that is running
	next     planTrigger
	// first is the log's first index when next was computed. A trim invalidates next.logBytes.
	first    id.Index
	proposal *compactionProposal // the one that is not applied yet
	previous id.Timestamp        // when Through was last raised

	// holdRequested is set by HoldCompaction, and turned into holdUntil when the time is known.
	holdRequested bool
	holdUntil     time.Duration
	comparisons   comparisonHold

	followers []followerEnd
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
	requests []Request
}

// followerEnd is the compacted end that a follower last reported.
type followerEnd struct {
	replica id.Replica
	end     id.Offset
	asked   bool // a poll is under way
}

// CompactAnswer answers Replica.Compact.
type CompactAnswer struct {
	Request Request
	Err     error
	// Through is the compaction point. A replica is done when its compacted end has reached it.
	Through id.Offset
	Term    id.Term
}

// Compacts reports whether the replica needs calls of TickCompaction while it leads.
func (r *Replica) Compacts() bool {
	return r.options.Settings.Compaction.Enabled || r.applied.compaction.Through > 0 ||
		r.compactor.manifest.Through > 0
}

// Compact asks the leader to compact all records below the stable offset that min.compaction.lag.ms
// allows, whatever the dirty ratio. The answer comes through an Outbox when the point is applied.
func (r *Replica) Compact(q Request) {
	err := r.serving()
	if err == nil && (!r.options.Settings.Compaction.Enabled || r.compactor.store == nil) {
		err = ErrNotCompacted
	}
	if err != nil {
		r.answerCompact([]Request{q}, err)
		return
	}
	r.compactor.leader.requests = append(r.compactor.leader.requests, q)
}

func (r *Replica) answerCompact(requests []Request, err error) {
	for _, q := range requests {
		r.outbox.Compacted = append(r.outbox.Compacted,
			CompactAnswer{Request: q, Err: err, Through: r.applied.compaction.Through, Term: r.term})
	}
}

// HoldCompaction keeps a leader from choosing a new point for the next 10 seconds, so that the
// segments stay as they are while a peer copies them.
func (r *Replica) HoldCompaction() {
	if r.ready {
		r.compactor.leader.holdRequested = true
	}
}

// HoldCompactionToCompare is HoldCompaction within Limits.ComparisonHoldSeconds.
func (r *Replica) HoldCompactionToCompare() {
	if h := &r.compactor.leader.comparisons; r.ready && !h.ignored {
		h.requested = true
		r.HoldCompaction()
	}
}

// TickCompaction does a leader's part of compaction. Call it every second or so, and after Compact.
// agreed is as for Retain: without it, no decision that protects records by their age is made.
func (r *Replica) TickCompaction(now Moment, agreed bool) {
	c, l := &r.compactor, &r.compactor.leader
	if r.serving() != nil || c.store == nil || !r.Compacts() {
		r.answerCompact(l.requests, ErrNotCompacted)
		l.requests = nil
		return
	}
	if l.holdRequested {
		l.holdRequested, l.holdUntil = false, now.Elapsed+compactionHold
	}
	l.comparisons.tick(now.Elapsed, time.Duration(r.limits.ComparisonHoldSeconds)*time.Second, now.Elapsed < l.holdUntil)
	if c.manifest.Start > r.applied.logStart && len(r.starts) == 0 {
		// A recovery has kept a manifest from a peer, but lost the entry that deleted its front.
		r.DeleteRecords(DeleteRecords{Before: c.manifest.Start}, now)
	}
	settled := r.pollFollowers()
	if r.behindSettled() {
		r.handOver(slices.DeleteFunc(slices.Clone(r.applied.configuration.Voters), r.followerBehindSettled))
	}
	switch point := r.currentPoint(); {
	case l.plan != nil || l.proposal != nil:
	case settled > point.Settled && agreed && len(l.requests) == 0:
		point.Settled = settled
		_ = r.proposePoint(point, nil, now) // the next tick tries again
	default:
		r.plan(now, agreed)
	}
}

// currentPoint returns the applied point. After a recovery the manifest may be ahead of it.
func (r *Replica) currentPoint() CompactionPoint {
	p, m := r.applied.compaction.CompactionPoint, r.compactor.manifest
	p.Through, p.Purged = max(p.Through, m.Through), max(p.Purged, m.Purged)
	p.Settled = max(p.Settled, p.Purged)
	return p
}

// behindSettled reports whether the replica still has records below Settled that the others have
// removed. It must not serve them: their tombstones may be purged before a reader gets there.
func (r *Replica) behindSettled() bool {
	return r.compactor.manifest.Through < r.applied.compaction.Settled
}

// followerBehindSettled is behindSettled for a follower, as far as the leader knows.
func (r *Replica) followerBehindSettled(replica id.Replica) bool {
	end := id.Offset(0)
	for _, f := range r.compactor.leader.followers {
		if f.replica == replica {
			end = f.end
		}
	}
	return end < r.applied.compaction.Settled
}

// pollFollowers asks the voters for their compacted ends where that may change a decision. It
// returns the offset that this replica and all reachable voters are known to have compacted through.
func (r *Replica) pollFollowers() (settled id.Offset) {
	l, configuration := &r.compactor.leader, &r.applied.configuration
	l.followers = slices.DeleteFunc(l.followers, func(f followerEnd) bool { return !configuration.votes(f.replica) })
	settled = r.compactor.manifest.Through
	wanted := max(settled, r.applied.compaction.Settled)
	for _, p := range r.applied.nodes {
		if p.Replica == r.options.Replica || !configuration.votes(p.Replica) || !r.peers.active(p.Replica) {
			continue
		}
		i := slices.IndexFunc(l.followers, func(f followerEnd) bool { return f.replica == p.Replica })
		if i < 0 {
			i, l.followers = len(l.followers), append(l.followers, followerEnd{replica: p.Replica})
		}
		f := &l.followers[i]
		if settled = min(settled, f.end); f.end < wanted && !f.asked {
			f.asked = true
			r.outbox.Polls = append(r.outbox.Polls, p)
		}
	}
	return settled
}

// Polled takes the compacted end of a replica in Outbox.Polls, or 0 if it did not answer.
func (r *Replica) Polled(replica id.Replica, end id.Offset) {
	for i := range r.compactor.leader.followers {
		if f := &r.compactor.leader.followers[i]; f.replica == replica {
			f.end, f.asked = max(f.end, end), false
		}
	}
}

// plan starts the search for a new point, if one may be due.
func (r *Replica) plan(now Moment, agreed bool) {
	c, l, s := &r.compactor, &r.compactor.leader, r.options.Settings.Compaction
	switch {
	case !s.Enabled:
		r.answerCompact(l.requests, ErrNotCompacted)
		l.requests = nil
		return
	case s.MinLag > 0 && !agreed:
		r.answerCompact(l.requests, fmt.Errorf("cannot apply min.compaction.lag.ms until it is confirmed that the "+
			"brokers' clocks agree: %w", ErrNotReady))
		l.requests = nil
		return
	case len(l.requests) == 0 && (r.outdated() || now.Elapsed < l.holdUntil):
		return
	}
	point := r.currentPoint()
	p := CompactionPlan{
		Settings: s, term: r.term, now: r.Believe(now).Time, previous: l.previous, requests: l.requests,
		dirty: logSource{log: r.options.Log, from: max(point.Through, r.applied.logStart), first: r.log.first, last: r.applied.index},
		clean: c.manifest.Bytes(), logBytes: r.options.Log.Size().Bytes, purged: point.Purged, stable: r.applied.stable(),
	}
	if agreed {
		p.purged = max(p.purged, r.applied.compaction.purgeable(p.now, s.DeleteRetention))
	}
	p.purges = p.purged > point.Purged && c.manifest.Purges(p.purged)
	due := p.dirty.from < p.stable && (p.now >= l.next.time || p.logBytes >= l.next.logBytes || r.log.first != l.first)
	if due || p.purges || len(p.requests) > 0 {
		started := p
		l.first, l.next = r.log.first, planTrigger{}
		l.plan, l.requests, r.outbox.Plan = &started, nil, &started
	}
}

// Planned takes a plan and proposes its point. err is that of Run or of the confirmation.
func (r *Replica) Planned(p *CompactionPlan, err error, now Moment) {
	l := &r.compactor.leader
	if l.plan != p {
		return // leadership was lost meanwhile
	}
	l.plan = nil
	if err == nil && p.Settings != r.options.Settings.Compaction {
		err = errors.New("the topic's settings have changed")
	}
	if err != nil {
		r.answerCompact(p.requests, fmt.Errorf("%w: cannot determine the offset to compact up to: %v", ErrNotReady, err))
		return
	}
	l.next = p.next
	if len(p.requests) == 0 && (l.holdRequested || now.Elapsed < l.holdUntil) && p.Proposes() {
		l.next = planTrigger{}
		return
	}
	if p.Proposes() {
		point := r.currentPoint()
		point.Through, point.Purged = max(point.Through, p.through), max(point.Purged, p.purged)
		if err = r.proposePoint(point, p.requests, now); err == nil {
			l.previous = p.now
			return
		}
		l.next = planTrigger{}
	}
	r.answerCompact(p.requests, err)
}

// proposePoint works on a full disk, because compaction can free it.
func (r *Replica) proposePoint(point CompactionPoint, requests []Request, now Moment) error {
	clock := max(r.leading.clock, r.clock.read(now))
	if err := r.node.Propose(carry(nil, EntryCompaction, clock, point.AppendTo(nil))); err != nil {
		return r.dropped(err)
	}
	r.leading.clock = clock
	r.compactor.leader.proposal = &compactionProposal{index: r.nextIndex(), requests: requests}
	r.drain()
	return nil
}

// applyCompaction follows an EntryCompaction. The log is trimmed only up to a durable checkpoint.
func (r *Replica) applyCompaction(e Entry) {
	r.checkpoint.wanted = true
	if l := &r.compactor.leader; l.proposal != nil && l.proposal.index == e.Index {
		r.answerCompact(l.proposal.requests, nil)
		l.proposal = nil
	}
}

// abandonCompaction answers all requests when the replica stops leading. Repeating one is harmless.
func (r *Replica) abandonCompaction(err error) {
	l := &r.compactor.leader
	r.answerCompact(l.requests, err)
	if l.plan != nil {
		r.answerCompact(l.plan.requests, err)
	}
	if l.proposal != nil {
		r.answerCompact(l.proposal.requests, err)
	}
	*l = compactionLeader{}
}
