package replica

import (
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions/id"
)

// A follower serves fetches only while it holds a read lease. Its applied records are always
// committed, so the lease only bounds how old they are. Without it, a follower that is catching up,
// or whose responses are lost, would keep its consumers waiting, and could serve compacted values
// whose tombstones are gone.
//
// The lease travels in fields of heartbeats that Raft does not use. They are 0 unless
// Options.FollowerReads is true on the follower:
//
//	                  log term              index                   reject hint
//	heartbeat reply   0                     the follower's clock    flags: 1 current, 2 has readers
//	heartbeat         that clock, echoed    leader's applied index  0
//
// The leader sends a heartbeat after the time that it echoes. So once the follower has applied that
// index, it has everything that the leader had acknowledged by then, and the lease runs from there.
// Only the follower's own monotonic clock is compared, which keeps running while it is paused.
// The beats between brokers echo a clock in the same way, and renew the lease of a sleeping follower.

// ReadLease bounds how far a follower that serves fetches may trail its leader.
const ReadLease = 2 * time.Second

// readerLinger is how long new records may stay unread before a follower has no readers.
const readerLinger = 10 * time.Second

const (
	// flagCurrent asks for consumers. It needs half of the lease to be left, so that a follower
	// that barely keeps up gets none.
	flagCurrent = 1
	// flagReaders asks for each new commit index at once: see onlyAdvancesCommit.
	flagReaders = 2
)

// readLease is a follower's side of the protocol.
type readLease struct {
	opened, now time.Duration // monotonic time at which the replica opened, and of its last tick

	held  bool
	since time.Duration // the lease's start, if held
	// next is the renewal that waits for its index to be applied. A later one does not replace it,
	// or a follower under constant load might never reach one.
	next renewal

	hasReaders bool
	readEnd    id.Offset     // the high watermark at the last read
	readAt     time.Duration // the last time at which there was nothing new for readers
}

type renewal struct {
	index id.Index // 0 if there is none
	since time.Duration
}

// offered handles a heartbeat of the current leader.
func (l *readLease) offered(m *pb.Message, applied id.Index) {
	since := time.Duration(m.GetLogTerm())
	if m.GetIndex() == 0 || since < l.opened || since > l.now { // an earlier process had another clock
		return
	}
	if index := id.Index(m.GetIndex()); l.next.index == 0 || index <= applied {
		l.next = renewal{index, since}
	}
	l.applied(applied)
}

// applied renews the lease if the follower has reached the index that it waits for.
func (l *readLease) applied(index id.Index) {
	if l.next.index == 0 || index < l.next.index {
		return
	}
	if !l.held || l.next.since > l.since {
		l.held, l.since = true, l.next.since
	}
	l.next = renewal{}
}

// extend renews a lease that is held, from a time at which the follower lacked nothing.
func (l *readLease) extend(since time.Duration) { l.since = max(l.since, since) }

func (l *readLease) revoke() { l.held, l.next = false, renewal{} }

// lasts reports whether the lease is valid at a time.
func (l *readLease) lasts(until time.Duration) bool { return l.held && until-l.since < ReadLease }

// tick advances the clock. end is the high watermark.
func (l *readLease) tick(now time.Duration, end id.Offset) {
	l.now = now
	if end == l.readEnd {
		l.readAt = now
	}
	l.hasReaders = l.hasReaders && now-l.readAt < readerLinger
}

func (l *readLease) noteReader(end id.Offset) { l.hasReaders, l.readEnd, l.readAt = true, end, l.now }

// request fills in a heartbeat reply. current is the value of flagCurrent.
func (l *readLease) request(m *pb.Message, current bool) {
	fields := &[2]uint64{uint64(l.now), 0}
	if current {
		fields[1] |= flagCurrent
	}
	if l.hasReaders {
		fields[1] |= flagReaders
	}
	m.Index, m.RejectHint = &fields[0], &fields[1]
}

// leaseHolders is the leader's side: the last heartbeat reply of each follower that wants a lease.
// It is cleared when the term or the role changes.
type leaseHolders []leaseHolder

type leaseHolder struct {
	replica      id.Replica
	clock, flags uint64
	tick         int // peers.ticks when the reply arrived
}

func (all leaseHolders) find(r id.Replica) *leaseHolder {
	for i := range all {
		if all[i].replica == r {
			return &all[i]
		}
	}
	return nil
}

func (all *leaseHolders) remove(r id.Replica) {
	*all = slices.DeleteFunc(*all, func(h leaseHolder) bool { return h.replica == r })
}

// requested records a heartbeat reply.
func (all *leaseHolders) requested(m Message, tick int) {
	now := leaseHolder{replica: m.From, clock: m.raft.GetIndex(), flags: m.raft.GetRejectHint(), tick: tick}
	if known := all.find(m.From); known != nil {
		*known = now
	} else if now.clock != 0 {
		*all = append(*all, now)
	}
}

// offer fills in a heartbeat.
func (all leaseHolders) offer(m *pb.Message, applied id.Index) {
	if h := all.find(id.Replica(m.GetTo())); h != nil && h.clock != 0 {
		fields := &[2]uint64{h.clock, uint64(applied)}
		m.LogTerm, m.Index = &fields[0], &fields[1]
	}
}

// hasReaders reports whether consumers read from a follower.
func (all leaseHolders) hasReaders(r id.Replica) bool {
	h := all.find(r)
	return h != nil && h.flags&flagReaders != 0
}
