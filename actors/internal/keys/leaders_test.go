package keys

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

// laggingRouter has a leader of partition 1 that learns of the setting at a given time.
type laggingRouter struct {
	now, learns time.Duration
	timers      map[time.Duration][]func()
}

func (r *laggingRouter) After(d time.Duration, f func()) {
	r.timers[r.now+d] = append(r.timers[r.now+d], f)
}

func (r *laggingRouter) Keys(p id.Partition, _ keyindex.Request, done func(keyindex.Response)) {
	if p.Number == 1 && r.now < r.learns {
		done(keyindex.Response{Err: partitions.ErrNotReady})
		return
	}
	done(keyindex.Response{})
}

func TestAwaitLeaders(t *testing.T) {
	for _, learns := range []time.Duration{0, time.Second, time.Hour} {
		r := &laggingRouter{learns: learns, timers: map[time.Duration][]func(){}}
		var ended []time.Duration
		AwaitLeaders(r, &catalog.Topic{Partitions: make([]catalog.Assignment, 3)}, func() { ended = append(ended, r.now) })
		for ; r.now < 2*leaderWait; r.now += leaderRetry {
			for _, f := range r.timers[r.now] {
				f()
			}
			delete(r.timers, r.now)
		}
		if len(ended) != 1 || ended[0] != min(learns, leaderWait) || len(r.timers) > 0 {
			t.Errorf("a leader that learns after %v: ended at %v, with %d timers left", learns, ended, len(r.timers))
		}
	}
}
