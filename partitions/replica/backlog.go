package replica

import (
	"errors"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions"
	"troupe/partitions/id"
)

// Raft reads its log synchronously. With Options.BackgroundReads it gets no applied entries from disk,
// and so sends a lagging follower only empty appends, which find the end of its log. The owner then
// reads the follower's backlog in the background, at its own pace, and Raft is prompted to send each part.
//
// Only applied entries are read that way. They never change, so a read cannot become wrong while it runs.

// Backlog is the progress of a follower that responds, and whose last entry the leader has found.
type Backlog struct {
	partitions.Placed
	Match id.Index // it has made the entries up to here durable
	Next  id.Index // the first entry that was not sent; it decreases after a loss
	// Readable is set if the entry at Next must be read from disk, and Raft would send it.
	Readable bool
	Priority ReadPriority
}

// ReadPriority says what waits for a read on behalf of another replica.
type ReadPriority uint8

// The priorities, lowest first.
const (
	ReadBulk   ReadPriority = iota // only that replica
	ReadPrompt                     // perhaps an election, or the users of an internal partition
	ReadUrgent                     // the partition's writes, so no throttle applies
)

func (r *Replica) readPriority(peer id.Replica) ReadPriority {
	switch {
	case r.catchUp.urgent() || r.node.BasicStatus().LeadTransferee == uint64(peer):
		return ReadUrgent
	case !r.ready || r.stateMachine != nil:
		return ReadPrompt
	}
	return ReadBulk
}

// HasBacklog reports whether a Backlog may be Readable. It is cheap.
func (r *Replica) HasBacklog() bool { return r.catchUp.missed }

// AppendBacklogs appends the followers' backlogs, if the replica leads.
func (r *Replica) AppendBacklogs(all []Backlog) []Backlog {
	r.catchUp.missed = false
	if r.failure != nil || r.role != partitions.RoleLeader {
		return all
	}
	r.node.WithProgress(func(peer uint64, _ raft.ProgressType, p tracker.Progress) {
		follower, next := id.Replica(peer), id.Index(p.Next)
		if p.State != tracker.StateReplicate || !r.peers.active(follower) {
			return
		}
		readable := !p.IsPaused() && r.log.first <= next && next < r.log.tail.first && next <= r.applied.index
		r.catchUp.missed = r.catchUp.missed || readable
		all = append(all, Backlog{
			Placed: partitions.Placed{Replica: follower, Node: r.nodeOf(follower)}, Match: id.Index(p.Match), Next: next,
			Readable: readable, Priority: r.readPriority(follower),
		})
	})
	return all
}

// BacklogRead reads the next part of a Backlog.
type BacklogRead struct {
	follower    id.Replica
	term        id.Term
	from, until id.Index
	maxBytes    int
	entries     []*pb.Entry
}

// ReadBacklog returns a read of about maxBytes, and at least one entry, of a Readable backlog. Run it in
// the background, and pass it to SendBacklog.
func (r *Replica) ReadBacklog(b Backlog, maxBytes int) *BacklogRead {
	// It reads into the tail, which moves on meanwhile. A busy partition's follower would never reach it otherwise.
	return &BacklogRead{
		follower: b.Replica, term: r.term, from: b.Next, until: r.applied.index + 1, maxBytes: min(maxBytes, maxAppendBytes),
	}
}

// Run reads the log. It may run on any goroutine.
func (b *BacklogRead) Run(log partitions.Log) error {
	read, err := log.Entries(b.from, b.until, b.maxBytes)
	b.entries = make([]*pb.Entry, len(read))
	for i, e := range read {
		b.entries[i] = toRaft(e)
	}
	return err
}

// SendBacklog takes a read and the error of its Run. It returns the last entry and the bytes that were
// sent, or zeros if the read is of no use anymore.
func (r *Replica) SendBacklog(b *BacklogRead, err error) (last id.Index, bytes int) {
	if r.drainPending(); r.failure != nil || r.term != b.term || b.from < r.log.first {
		return 0, 0
	}
	if err != nil {
		if !r.trimmer.pending || errors.Is(err, partitions.ErrDamaged) { // a trim may have removed the entries
			r.fail(err)
		}
		return 0, 0
	}
	r.catchUp.loaded = b.entries
	r.promptAppend(b.follower)
	taken := r.catchUp.loaded == nil
	if r.catchUp.loaded = nil; !taken {
		return 0, 0
	}
	return b.from + id.Index(len(b.entries)) - 1, dataBytes(b.entries)
}

// promptAppend makes a leader send a follower its next append. Raft has no call for that, so it gets a
// duplicate of a recent heartbeat response. That has no context, and so confirms no read.
func (r *Replica) promptAppend(follower id.Replica) {
	if r.failure != nil || r.role != partitions.RoleLeader || !r.peers.active(follower) {
		return
	}
	f := &messageFields{kind: pb.MsgHeartbeatResp, from: uint64(follower), to: uint64(r.options.Replica), term: uint64(r.term)}
	r.peers.probing = true
	r.deliver(f.link())
	r.drain()
	r.peers.probing = false
}

// takeLoaded returns the entries of a BacklogRead if they begin at lo. Otherwise it notes that one is needed.
func (p *catchUpReads) takeLoaded(lo uint64) (entries []*pb.Entry) {
	p.missed = true // also for the entries after these
	if len(p.loaded) > 0 && p.loaded[0].GetIndex() == lo {
		entries, p.loaded = p.loaded, nil
	}
	return entries
}
