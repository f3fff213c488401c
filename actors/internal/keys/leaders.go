package keys

import (
	"fmt"
	"sync/atomic"
	"time"

	"troupe/partitions"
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
	Catalog() *catalog.State
	After(d time.Duration, f func())
	Keys(p id.Partition, q keyindex.Request, done func(keyindex.Response))
}

var errLeaderUnaware = fmt.Errorf("key.index is set, but a partition is unavailable, and its leader may still accept "+
	"misplaced keys; repeat the change once `troupe topic describe` shows all leaders: %w", partitions.ErrOutcomeUnknown)

// AwaitLeaders calls done once the leader of each partition knows a topic's key.index, and so accepts no misplaced
// key, or a later change has replaced it.
func AwaitLeaders(r Router, t *catalog.Topic, done func(error)) {
	var (
		left  atomic.Int64
		ended atomic.Bool
		ask   func(id.Partition)
	)
	end := func(err error) {
		if !ended.Swap(true) {
			done(err)
		}
	}
	ask = func(p id.Partition) {
		r.Keys(p, keyindex.Request{Op: keyindex.OpDescribe, Placement: t.KeyPlacement()}, func(resp keyindex.Response) {
			switch now := r.Catalog().Topics.At(t.ID); {
			case ended.Load():
			case now == nil || now.KeyIndexChanges > t.KeyIndexChanges:
				end(nil)
			case resp.Err != nil:
				r.After(leaderRetry, func() { ask(p) })
			case left.Add(-1) == 0:
				end(nil)
			}
		})
	}
	left.Store(int64(len(t.Partitions)))
	r.After(leaderWait, func() { end(errLeaderUnaware) })
	for n := range t.Partitions {
		ask(id.Partition{Topic: t.ID, Number: int32(n)})
	}
}
