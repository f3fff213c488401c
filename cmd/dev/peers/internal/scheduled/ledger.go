package scheduled

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"troupe/gateway/tools/task"
)

// stallTimeout is how long await waits without a delivery. It exceeds both systems' locks of 30 s.
const stallTimeout = time.Minute

// A ledger has the times of a queue's jobs by their number, in Unix microseconds.
type ledger struct {
	mu                       sync.Mutex
	due, arrived             []int64 // arrived is 0 until the first delivery
	latest                   int64   // of both
	missing, early, repeated int
}

// add returns the number of a new job.
func (l *ledger) add(due time.Time) uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.due, l.arrived, l.latest = append(l.due, due.UnixMicro()), append(l.arrived, 0), max(l.latest, due.UnixMicro())
	l.missing++
	return uint32(len(l.due) - 1)
}

// deliver notes a delivery. A number that add did not return, such as neverDue, counts as early.
func (l *ledger) deliver(number uint32, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case int(number) >= len(l.due):
		l.early++
	case l.arrived[number] != 0:
		l.repeated++
	default:
		l.arrived[number], l.latest = at, max(l.latest, at)
		l.missing--
		if at < l.due[number] {
			l.early++
		}
	}
}

func (l *ledger) counts() (missing, early, repeated int, latest time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.missing, l.early, l.repeated, time.UnixMicro(l.latest)
}

// await waits for all jobs, and returns an error if one is missing or was early.
func (l *ledger) await(ctx context.Context, stallTimeout time.Duration) error {
	for began := time.Now(); ; {
		missing, early, _, latest := l.counts()
		if missing == 0 && early == 0 {
			return nil
		}
		if missing == 0 || min(time.Since(began), time.Since(latest)) > stallTimeout {
			return fmt.Errorf("%d records are missing, and %d were early", missing, early)
		}
		if err := task.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
	}
}

// summary describes the first deliveries of some jobs.
type summary struct {
	p50, p99, worst float64 // lateness in milliseconds
	first, last     time.Time
}

// since summarizes the jobs that have arrived, of those that were due at or after a time.
func (l *ledger) since(t time.Time) summary {
	l.mu.Lock()
	defer l.mu.Unlock()
	var late, times []int64
	for i, at := range l.arrived {
		if at != 0 && l.due[i] >= t.UnixMicro() {
			late, times = append(late, at-l.due[i]), append(times, at)
		}
	}
	if len(late) == 0 {
		return summary{}
	}
	slices.Sort(late)
	rank := func(percent int) float64 { return float64(late[(len(late)*percent+99)/100-1]) / 1e3 }
	return summary{rank(50), rank(99), rank(100), time.UnixMicro(slices.Min(times)), time.UnixMicro(slices.Max(times))}
}

// scheduled yields n new jobs that are due at random whole milliseconds within spread after from.
func (l *ledger) scheduled(n int, from time.Time, spread time.Duration) jobs {
	return func(yield func(uint32, time.Time) bool) {
		for range n {
			if due := from.Add(rand.N(spread + 1)).Truncate(time.Millisecond); !yield(l.add(due), due) {
				return
			}
		}
	}
}

// plain yields n new jobs that are due at once, with a pause before each.
func (l *ledger) plain(n int, pause time.Duration) jobs {
	return func(yield func(uint32, time.Time) bool) {
		for range n {
			if time.Sleep(pause); !yield(l.add(time.Now()), time.Time{}) {
				return
			}
		}
	}
}
