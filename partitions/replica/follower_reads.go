package replica

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/id"
)

// followerReads decides when a follower may serve fetches, and to which followers a leader may send
// consumers. read_lease.go has the protocol between them.
//
// Invariants:
//   - A follower serves only applied entries, and derives the stable offset and the aborted ranges
//     from them as the leader does.
//   - It has applied everything that its term's leader had acknowledged ReadLease ago.
//   - It never reports an offset as out of range. It declines the fetch with ErrNotLeader, or
//     waits if the offset is above its end.
type followerReads struct {
	*replicaState
	host      followerHost
	reads     *Reads
	compactor *Compactor // read only
	peers     *peers     // read only

	lease   readLease
	holders leaseHolders
}

// followerHost is what followerReads needs of its replica.
type followerHost interface {
	following() id.Replica
	notLeader() error
}

// following returns the leader of a follower that votes, or 0.
func (r *Replica) following() id.Replica {
	if r.role != partitions.RoleFollower {
		return 0
	}
	return r.leader
}

// FollowerBounds returns the bounds, and reports whether the replica serves fetches as a follower,
// as of its last tick.
func (r *Reads) FollowerBounds() (partitions.Bounds, bool) {
	if !r.follower.serves(r.follower.lease.now) {
		return partitions.Bounds{}, false
	}
	return r.Bounds(), true
}

// NoteReader tells a follower that a consumer waits on its FollowerBounds.
func (r *Reads) NoteReader() { r.follower.lease.noteReader(r.applied.next) }

// AppendReadReplicas appends the nodes of the followers that a leader may send consumers to, ordered
// by replica. They hold a lease, and are not being moved away.
func (r *Reads) AppendReadReplicas(nodes []id.Node) []id.Node {
	if len(r.follower.holders) == 0 || !r.ready {
		return nodes
	}
	want := r.want.Replicas
	for _, p := range r.applied.nodes {
		h := r.follower.holders.find(p.Replica)
		if h != nil && h.flags&flagCurrent != 0 && (len(want) == 0 || wanted(want, p.Replica)) {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// serves reports whether the replica serves fetches as a follower.
func (f *followerReads) serves(now time.Duration) bool {
	return f.lease.lasts(now) && f.failure == nil && f.host.following() != 0 && f.complete()
}

// complete reports whether the log and the compacted or tiered segments hold exactly the applied
// records. They may not around a snapshot.
func (f *followerReads) complete() bool {
	c := f.compactor
	base, tiered := c.trimmer.base, f.applied.tier.End
	return c.snapshot == nil && max(c.manifest.Through, tiered) <= f.applied.next &&
		(base == nil || base.NextOffset <= max(c.firstDirty(), tiered))
}

// admit returns nil if the follower serves a fetch, or lets it wait.
func (f *followerReads) admit(q partitions.Fetch, now time.Duration) error {
	if !f.serves(now) || q.Offset < f.applied.logStart {
		return f.host.notLeader()
	}
	f.lease.noteReader(f.applied.next)
	return nil
}

// receiving is called with each message before Raft handles it.
func (f *followerReads) receiving(m Message) {
	switch kind := m.raft.GetType(); {
	case m.Term() != f.term:
	case kind == pb.MsgHeartbeat && m.From == f.host.following():
		f.lease.offered(m.raft, f.applied.index)
	case kind == pb.MsgHeartbeatResp && f.ready:
		f.holders.requested(m, f.peers.ticks)
	}
}

// sending is called with each message that Raft sends.
func (f *followerReads) sending(m *pb.Message) {
	switch m.GetType() {
	case pb.MsgHeartbeat:
		f.holders.offer(m, f.applied.index)
	case pb.MsgHeartbeatResp:
		if f.wanted() {
			f.lease.request(m, f.current())
		}
	}
}

// wanted reports whether the replica asks for a lease while it follows.
func (f *followerReads) wanted() bool {
	return f.options.FollowerReads != nil && f.stateMachine == nil && f.options.FollowerReads()
}

// current reports whether the follower asks for consumers: see flagCurrent.
func (f *followerReads) current() bool { return f.serves(f.lease.now + ReadLease/2) }

// tick forgets silent followers, and ends the waits at a follower that no longer serves.
func (f *followerReads) tick(now time.Duration) {
	f.holders = slices.DeleteFunc(f.holders, func(h leaseHolder) bool { return f.peers.ticks-h.tick > partitions.ElectionTicks })
	f.advance(now)
}

// advance is the follower's part of tick.
func (f *followerReads) advance(now time.Duration) {
	f.lease.tick(now, f.applied.next)
	if f.lease.held && !f.serves(now) {
		f.endLease()
	}
}

// reset is called when the term or the role changes, and when a snapshot replaces the log.
func (f *followerReads) reset() {
	f.holders = nil
	f.endLease()
}

func (f *followerReads) endLease() {
	if f.lease.held { // so the replica does not lead, and every parked fetch waits at a follower
		f.reads.unpark(f.host.notLeader())
	}
	f.lease.revoke()
}
