package simulation

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// followerProbe fetches from a follower that offers to serve although it has lagged for longer than a
// read lease. Consumers rarely fetch in such a moment. checkFollowerRead judges the response.
type followerProbe struct {
	world *World
	lags  map[placement]*followerLag
}

// placement identifies a broker's replica of a partition.
type placement struct {
	partition id.Partition
	node      id.Node
}

// followerLag is how long a replica has been trying to reach an index.
type followerLag struct {
	applied, goal id.Index
	since         time.Duration // when goal was committed, or later
}

func newFollowerProbe(w *World) *followerProbe {
	return &followerProbe{world: w, lags: map[placement]*followerLag{}}
}

// applied records the progress of one replica, and examines all replicas of its partition. f is nil
// in a run without racks.
func (f *followerProbe) applied(at placement, index, committed id.Index) {
	if f == nil {
		return
	}
	if f.lags[at] == nil {
		f.lags[at] = new(followerLag)
	}
	f.lags[at].applied = index
	now := f.world.scheduler.Now()
	for _, b := range f.world.cluster.brokers {
		switch lag := f.lags[placement{at.partition, b.identity}]; {
		case lag == nil:
		case lag.applied >= lag.goal:
			lag.goal, lag.since = committed, now
		case now-lag.since > replica.ReadLease && b.Up() && !b.instance.Paused() && b.node.Router().Follows(at.partition):
			f.world.scheduler.At(b.instance, 0, func() { fetchAtEnd(b, at.partition) })
		}
	}
}

// fetchAtEnd fetches at the end of a broker's replica, without waiting.
func fetchAtEnd(b *Broker, p id.Partition) {
	router := readRecorder{b.router(), b}
	bounds, local, cancel := router.WatchFollower(p, nil)
	cancel()
	if !local {
		return
	}
	router.Fetch(p, partitions.Fetch{Offset: bounds.HighWatermark, MaxBytes: 1, Follower: true}, func(a partitions.FetchAnswer) {
		if a.Lease != nil {
			a.Lease.Release()
		}
	})
}
