package actors

import (
	"slices"
	"sync"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A fetch with partitions.Fetch.Follower is served by this broker's follower if that holds a read
// lease (partitions/replica/read_lease.go). The leader decides whatever the follower cannot:
//
//	the follower                                    the router
//	returns records, or none at or below its end    returns that
//	returns none, for an offset above its end       asks the leader whether the offset exists
//	returns any error                               forwards the fetch to the leader
//
// So a consumer gets no error that it would not get from the leader.

// followerState is what a replica publishes for reads from followers.
type followerState struct {
	served  servedBounds // of a follower; route.watches.mu guards it
	serves  atomic.Bool  // served.ok
	watched atomic.Bool  // a consumer has watched served since the actor's last turn
	// replicas are the followers to which a leader may send consumers, or nil.
	replicas atomic.Pointer[[]id.Node]
}

// followerReads reports whether this broker's followers ask for read leases.
func (s *shared) followerReads() bool {
	state := s.admitted()
	if state == nil {
		return false
	}
	self := state.Nodes[s.node]
	return self != nil && self.Rack != "" && self.Demotion.Cause == partitions.NotDemoted && !s.ownStartup().Delayed
}

// ReadReplicas returns the brokers whose followers serve fetches of a partition, and reports whether
// this broker leads it. Only then are they known. The slice is immutable.
func (r *Router) ReadReplicas(p id.Partition) (followers []id.Node, leads bool) {
	a := r.find(p)
	if !a.leading() {
		return nil, false
	}
	return a.follower.readReplicas(), true
}

func (s *followerState) readReplicas() []id.Node {
	if nodes := s.replicas.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

// Follows reports whether this broker's replica of a partition serves fetches as a follower.
func (r *Router) Follows(p id.Partition) bool { return r.find(p).following() }

// following is false for nil.
func (a *address) following() bool { return a != nil && a.follower.serves.Load() }

// WatchFollower is Watch for a consumer that may read from a follower. It also returns the bounds of
// a follower that serves fetches, and reports their changes.
func (r *Router) WatchFollower(p id.Partition, o partitions.Observer) (partitions.Bounds, bool, func()) {
	return r.watch(p, o, true)
}

// publishFollower publishes the replica's part in reads from followers. replica is nil if the
// partition does not serve. Only the partition's actor may call it.
func (a *address) publishFollower(replica *replica.Replica) {
	var (
		s        = &a.follower
		now      servedBounds
		buffer   [8]id.Node
		replicas []id.Node
	)
	if replica != nil {
		if s.watched.Load() && s.watched.Swap(false) {
			replica.Reads().NoteReader()
		}
		now.Bounds, now.ok = replica.Reads().FollowerBounds()
		replicas = replica.Reads().AppendReadReplicas(buffer[:0])
	}
	if !slices.Equal(replicas, s.readReplicas()) {
		s.replicas.Store(new(append([]id.Node(nil), replicas...)))
	}
	if now == s.served {
		return
	}
	a.route.watches.mu.Lock()
	s.served = now
	s.serves.Store(now.ok)
	a.route.watches.mu.Unlock()
	a.route.watches.notifyFollowers()
}

// followerFetch is a fetch that was passed to this broker's follower.
type followerFetch struct {
	router    *Router
	partition id.Partition
	request   partitions.Fetch
	done      func(partitions.FetchAnswer)

	mu     sync.Mutex
	over   bool   // endWait was called
	giveUp func() // ends the wait at the replica that has the fetch
}

func (r *Router) fetchFromFollower(a *address, q partitions.Fetch, done func(partitions.FetchAnswer)) (stop func()) {
	f := &followerFetch{router: r, partition: a.partition, request: q, done: done}
	q.Request = a.next()
	f.giveUp = func() { _ = a.queue.pushAlways(giveUp{of: q.Request}) } // a closed queue has rejected the fetch too
	a.submit(&fetchRequest{Fetch: q, done: f.responded})
	return f.endWait
}

func (f *followerFetch) endWait() {
	f.mu.Lock()
	giveUp, again := f.giveUp, f.over
	f.over = true
	f.mu.Unlock()
	if !again {
		giveUp()
	}
}

// responded handles the local replica's response.
func (f *followerFetch) responded(a partitions.FetchAnswer) {
	switch {
	case a.Err != nil:
		if a.Lease != nil {
			a.Lease.Release()
		}
		f.forward()
	case a.Follower && f.request.Offset > a.HighWatermark:
		f.router.ListOffsets(f.partition, partitions.ListOffsets{At: partitions.OffsetLatest}, f.confirmed)
	default:
		if a.Follower && len(a.Batches) > 0 {
			var served partitions.Counts
			for _, b := range a.Batches {
				served.FollowerBytes += int64(len(b))
			}
			f.router.shared.meter.Counted(served)
		}
		f.done(a)
	}
}

// forward sends the fetch to the leader.
func (f *followerFetch) forward() {
	q := f.request
	q.Follower = false
	giveUp := f.router.send(f.partition, &fetchRequest{Fetch: q, done: f.done})
	f.mu.Lock()
	over := f.over
	f.giveUp = giveUp
	f.mu.Unlock()
	if over {
		giveUp()
	}
}

// confirmed completes a fetch above the follower's end with the leader's bounds, which a quorum has
// confirmed. It fetches no records from the leader: the consumer would stay ahead of the follower.
func (f *followerFetch) confirmed(a partitions.OffsetAnswer) {
	if a.Err != nil {
		f.done(partitions.FetchAnswer{Err: a.Err})
		return
	}
	b := partitions.Bounds{LogStart: a.LogStart, HighWatermark: a.HighWatermark, Withheld: a.Withheld, Term: a.Term}
	var err error
	if offset := f.request.Offset; offset < b.LogStart || offset > b.HighWatermark {
		err = b.OutOfRange(offset)
	}
	f.done(b.FetchAnswer(0, err))
}
