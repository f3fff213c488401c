package groups

import (
	"container/heap"
	"time"
)

// timers is a heap of timers on the monotonic clock. Extending a timer, as every heartbeat does,
// only records the new deadline. The heap is fixed when the old deadline arrives.
type timers struct {
	set    []*timer // a heap by heapKey, then number
	number uint64
}

// timer is one scheduled call. It must always be used with the same timers.
type timer struct {
	call    func()
	due     time.Duration // never before heapKey
	heapKey time.Duration // the deadline by which the heap orders it
	number  uint64        // breaks ties, for determinism
	heapPos int           // counted from 1; 0: not set
}

// start sets a timer, or moves it.
func (t *timers) start(x *timer, due time.Duration) {
	x.due = due
	switch {
	case x.heapPos == 0:
		t.number++
		x.heapKey, x.number = due, t.number
		heap.Push(t, x)
	case due < x.heapKey:
		x.heapKey = due
		heap.Fix(t, x.heapPos-1)
	}
}

// stop cancels a timer.
func (t *timers) stop(x *timer) {
	if x.heapPos > 0 {
		heap.Remove(t, x.heapPos-1)
	}
}

// delay postpones all timers by d.
func (t *timers) delay(d time.Duration) {
	for _, x := range t.set {
		x.due += d
	}
}

// fire calls the timers that are due.
func (t *timers) fire(now time.Duration) {
	for len(t.set) > 0 && t.set[0].heapKey <= now {
		x := t.set[0]
		if x.due > now {
			x.heapKey = x.due
			heap.Fix(t, 0)
			continue
		}
		heap.Pop(t)
		x.call()
	}
}

// Len, Less, Swap, Push and Pop are heap.Interface.
func (t *timers) Len() int { return len(t.set) }

func (t *timers) Less(i, j int) bool {
	a, b := t.set[i], t.set[j]
	return a.heapKey < b.heapKey || a.heapKey == b.heapKey && a.number < b.number
}

func (t *timers) Swap(i, j int) {
	t.set[i], t.set[j] = t.set[j], t.set[i]
	t.set[i].heapPos, t.set[j].heapPos = i+1, j+1
}

func (t *timers) Push(x any) {
	added := x.(*timer)
	t.set = append(t.set, added)
	added.heapPos = len(t.set)
}

func (t *timers) Pop() any {
	last := t.set[len(t.set)-1]
	t.set[len(t.set)-1] = nil
	t.set = t.set[:len(t.set)-1]
	last.heapPos = 0
	return last
}
