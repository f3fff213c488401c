package exchange

import (
	"sync"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
)

// queued fails the test unless n frames are waiting once all goroutines are blocked.
func (b *Budget) queued(t *testing.T, n int) {
	t.Helper()
	synctest.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiting != n {
		t.Fatalf("%d frames wait for room, want %d", b.waiting, n)
	}
}

// Frames get memory in order of arrival. Neither a smaller frame nor a response overtakes them.
func TestBudgetIsFair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(10)
		first := b.Hold()
		if !first.Try(8) || b.Hold().Try(3) {
			t.Fatal("8 of 10 are taken, and then 3 more")
		}
		var order []int
		var mu sync.Mutex
		var all sync.WaitGroup
		for i, n := range []int{9, 9, 2} {
			all.Go(func() {
				h := b.Hold()
				if !h.Wait(n, nil) {
					t.Error("gave up")
				}
				mu.Lock()
				order = append(order, i)
				mu.Unlock()
				h.Release()
			})
			b.queued(t, i+1)
		}
		if b.used != 8 || b.Hold().Try(1) {
			t.Error("a response overtook the frames that wait")
		}
		first.Release()
		all.Wait()
		if diff := cmp.Diff([]int{0, 1, 2}, order); diff != "" || b.used != 0 {
			t.Errorf("%d bytes are held by nobody; let in: %s", b.used, diff)
		}
	})
}

// Partly read frames finish one after the other, although no two fit into the budget. Only one at a
// time exceeds it.
func TestBudgetDoesNotLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(100)
		var frames [5]*Hold
		for i := range frames {
			frames[i] = b.Hold()
			frames[i].Try(20)
		}
		finished := make(chan *Hold)
		for _, h := range frames {
			go func() {
				if !h.Wait(30, nil) || !h.Wait(50, nil) {
					t.Error("gave up")
				}
				finished <- h
			}()
		}
		b.queued(t, 4)
		for range frames {
			h := <-finished
			b.mu.Lock()
			if b.used > 100+80 || b.overdrawn != nil && b.overdrawn != h {
				t.Errorf("%d bytes are held, and another frame overdraws", b.used)
			}
			b.mu.Unlock()
			h.Release()
		}
		if b.used != 0 {
			t.Errorf("%d bytes are held by nobody", b.used)
		}
	})
}

// A frame that stops waiting leaves the queue.
func TestBudgetForgetsWhoGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(10)
		first, gone, given := b.Hold(), make(chan struct{}), make(chan bool)
		first.Try(5)
		go func() { given <- b.Hold().Wait(9, gone) }()
		b.queued(t, 1)
		go func() { given <- b.Hold().Wait(2, nil) }()
		b.queued(t, 2)
		close(gone)
		if one, other := <-given, <-given; one == other {
			t.Errorf("got %v and %v", one, other)
		}
		if b.used != 7 {
			t.Errorf("%d bytes are held", b.used)
		}
	})
}
