package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions"
	"troupe/partitions/id"
)

// A follower's lag is the time since the leader committed the first entry that the follower lacks.
// A number of entries or bytes would not do: a healthy follower lacks whatever was written during
// its last round trip and fsync. Uncommitted entries do not count, because a majority lacks them.
const (
	// A follower may lag by minLagTicks, plus lagRoundTrips of its link, plus lagWrites of its disk:
	// an entry can wait for a free slot in Raft's window, and for the write before its own.
	minLagTicks   = 2
	lagRoundTrips = 3
	lagWrites     = 2
	maxLagTicks   = 64
	// nearEntries is how many committed entries a follower may lack however old they are, if they are
	// still in memory. One append brings it up to date.
	nearEntries = 32
)

// commitHistory holds a leader's applied index at each of its last ticks.
type commitHistory struct {
	applied *[maxLagTicks + 1]id.Index // a ring; nil until the first tick
	ticks   int
}

func (h *commitHistory) tick(applied id.Index) {
	if h.applied == nil {
		h.applied = new([maxLagTicks + 1]id.Index)
	}
	h.applied[h.ticks%len(h.applied)] = applied
	h.ticks++
}

// before returns the applied index at least the given number of ticks ago. If the history is too
// short, it returns the oldest index that it has, or else current, and false.
func (h *commitHistory) before(ticks int, current id.Index) (_ id.Index, exact bool) {
	if h.ticks == 0 {
		return current, false
	}
	return h.applied[max(h.ticks-1-ticks, 0)%len(h.applied)], ticks < h.ticks
}

// dueIndex returns the last entry that a healthy follower has by now. It errs on the high side
// unless exact is set.
func (r *Replica) dueIndex(peer id.Replica) (_ id.Index, exact bool) {
	var allowed time.Duration
	if r.options.RoundTrip != nil {
		allowed += lagRoundTrips * r.options.RoundTrip(r.nodeOf(peer))
	}
	if r.options.WriteTime != nil {
		allowed += lagWrites * r.options.WriteTime(r.nodeOf(peer))
	}
	ticks := min(minLagTicks+int(allowed/(partitions.TickMillis*time.Millisecond)), maxLagTicks)
	return r.leading.commits.before(ticks, r.applied.index)
}

// lags reports whether a follower lags by more than its link and its disk explain.
func (r *Replica) lags(peer id.Replica, p tracker.Progress) bool {
	due, _ := r.dueIndex(peer)
	return id.Index(p.Match) < due
}

// beyondTail reports whether a follower lacks entries that have left the leader's memory.
func (r *Replica) beyondTail(p tracker.Progress) bool {
	next := id.Index(p.Match) + 1
	return next <= r.log.last && next < r.log.tail.recent
}

// near reports whether a follower lacks at most a few committed entries, all of them in memory.
func (r *Replica) near(p tracker.Progress) bool {
	return id.Index(p.Match)+nearEntries >= r.applied.index && !r.beyondTail(p)
}

// caughtUp lists, in order, the members that are active and have caught up, including the leader.
func (r *Replica) caughtUp() []id.Replica {
	return r.replicating(func(peer id.Replica, p tracker.Progress) bool {
		unread := p.IsLearner && id.Index(p.Next) < r.log.tail.recent
		return r.near(p) || !r.lags(peer, p) && !(unread && r.catchUp.throttled())
	})
}

// replicating lists, in order, the leader and those active members that take its appends and pass
// a test.
func (r *Replica) replicating(test func(id.Replica, tracker.Progress) bool) (all []id.Replica) {
	r.node.WithProgress(func(member uint64, _ raft.ProgressType, p tracker.Progress) {
		peer := id.Replica(member)
		if peer == r.options.Replica || r.peers.active(peer) && p.State == tracker.StateReplicate && test(peer, p) {
			all = append(all, peer)
		}
	})
	return all
}

// successor returns the best of the given voters that have caught up, or 0. Writes wait until it has
// the whole log. So among equally healthy voters it keeps the one that a transfer has begun with,
// and otherwise favors those that are near.
func (r *Replica) successor(voters []id.Replica) id.Replica {
	able := r.caughtUp()
	best := r.choice.best(voters, able)
	near := r.replicating(func(_ id.Replica, p tracker.Progress) bool { return r.near(p) })
	for _, v := range [...]id.Replica{id.Replica(r.node.BasicStatus().LeadTransferee), r.choice.best(voters, near)} {
		if slices.Contains(voters, v) && slices.Contains(able, v) && r.choice.cause(v) == r.choice.cause(best) {
			return v
		}
	}
	return best
}

// finishing reports whether a follower lacks entries, and can be expected to have them soon.
func (r *Replica) finishing(follower id.Replica) bool {
	return !r.catchUp.urgent() && slices.Contains(r.replicating(func(peer id.Replica, p tracker.Progress) bool {
		return id.Index(p.Match) < r.log.last && !r.lags(peer, p)
	}), follower)
}

// appendClass says how soon an append is needed.
type appendClass uint8

const (
	appendOrdinary appendClass = iota // also any other message
	appendCatchUp
	appendAwaited
)

func (r *Replica) classify(m *pb.Message) appendClass {
	to, first := id.Replica(m.GetTo()), id.Index(m.GetIndex())+1
	if m.GetType() != pb.MsgApp {
		return appendOrdinary
	}
	stalled := (!r.ready || r.catchUp.urgent()) && r.applied.configuration.Votes(to)
	if stalled || !r.node.accepting && r.node.BasicStatus().LeadTransferee == m.GetTo() {
		return appendAwaited
	}
	if len(m.Entries) > 0 && first <= r.applied.index {
		if due, exact := r.dueIndex(to); first <= due && (exact || first < r.log.tail.first) {
			return appendCatchUp
		}
	}
	return appendOrdinary
}
