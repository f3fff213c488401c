package streams

import (
	"fmt"
	"slices"
	"sync"
	"time"
)

// progress records when each task's count reached a new maximum. A record that is processed again,
// after an abort or by a new owner, is no progress.
type progress struct {
	mu    sync.Mutex
	tasks [tasks]taskProgress
}

type taskProgress struct {
	count    int64
	instance int // which reached count
	times    []time.Time
}

func (p *progress) add(instance, task int, count int64, at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if t := &p.tasks[task]; count > t.count {
		t.count, t.instance, t.times = count, instance, append(t.times, at)
	}
}

// checkCounts returns an error unless every task's count is in a range.
func (p *progress) checkCounts(low, high int64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, t := range p.tasks {
		if t.count < low || t.count > high {
			return fmt.Errorf("task %d has counted %d records, want %d to %d", i, t.count, low, high)
		}
	}
	return nil
}

// checkBalanced returns an error unless each of n instances was the last to advance its share of
// the tasks.
func (p *progress) checkBalanced(n int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	owned := make([]int, n)
	for _, t := range p.tasks {
		if t.count > 0 {
			owned[t.instance]++
		}
	}
	if slices.Min(owned) < tasks/n {
		return fmt.Errorf("the instances run %v tasks", owned)
	}
	return nil
}

// pauses returns, for each task, the longest time between two advances that ended after since. The
// result is sorted.
func (p *progress) pauses(since time.Time) []time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	longest := make([]time.Duration, tasks)
	for task, t := range p.tasks {
		for i := 1; i < len(t.times); i++ {
			if t.times[i].After(since) {
				longest[task] = max(longest[task], t.times[i].Sub(t.times[i-1]))
			}
		}
	}
	slices.Sort(longest)
	return longest
}
