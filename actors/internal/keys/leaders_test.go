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
	state       catalog.State
}

func (r *laggingRouter) Catalog() *catalog.State { return &r.state }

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
	for _, c := range []struct {
		learns, ends time.Duration
		changes      uint64 // since the one that is awaited
		err          error
	}{{0, 0, 0, nil}, {time.Second, time.Second, 0, nil}, {time.Hour, leaderWait, 0, errLeaderUnaware}, {time.Hour, 0, 1, nil}} {
		r := &laggingRouter{learns: c.learns, timers: map[time.Duration][]func(){}}
		r.state.Topics = r.state.Topics.With(16, &catalog.Topic{KeyIndexChanges: c.changes})
		calls := 0
		AwaitLeaders(r, &catalog.Topic{ID: 16, Partitions: make([]catalog.Assignment, 3)}, func(err error) {
			if calls++; r.now != c.ends || err != c.err {
				t.Errorf("%+v: ended at %v with %v", c, r.now, err)
			}
		})
		for ; r.now < 2*leaderWait; r.now += leaderRetry {
			for _, f := range r.timers[r.now] {
				f()
			}
			delete(r.timers, r.now)
		}
		if calls != 1 || len(r.timers) > 0 {
			t.Errorf("%+v: ended %d times, with %d timers left", c, calls, len(r.timers))
		}
	}
}
