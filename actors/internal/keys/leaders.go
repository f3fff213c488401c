package keys

import (
	"sync/atomic"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

// AwaitLeaders asks a leader every leaderRetry, for up to leaderWait.
const (
	leaderRetry = 20 * time.Millisecond
	leaderWait  = 5 * time.Second
)

// Router is what AwaitLeaders needs of a broker.
type Router interface {
	After(d time.Duration, f func())
	Keys(p id.Partition, q keyindex.Request, done func(keyindex.Response))
}

// AwaitLeaders calls done once the leader of each partition knows a topic's key.index, and so accepts no misplaced
// key. It gives up on a partition that stays unavailable.
func AwaitLeaders(r Router, t *catalog.Topic, done func()) {
	var (
		left  atomic.Int64
		ended atomic.Bool
		ask   func(id.Partition)
	)
	end := func() {
		if !ended.Swap(true) {
			done()
		}
	}
	ask = func(p id.Partition) {
		r.Keys(p, keyindex.Request{Op: keyindex.OpDescribe, Placement: t.KeyPlacement()}, func(resp keyindex.Response) {
			switch {
			case ended.Load():
			case resp.Err != nil:
				r.After(leaderRetry, func() { ask(p) })
			case left.Add(-1) == 0:
				end()
			}
		})
	}
	left.Store(int64(len(t.Partitions)))
	r.After(leaderWait, end)
	for n := range t.Partitions {
		ask(id.Partition{Topic: t.ID, Number: int32(n)})
	}
}
