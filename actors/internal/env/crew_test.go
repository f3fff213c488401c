package env

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// Actors that block, and were scheduled in one burst, leave the last worker to the others.
func TestBlockedActorsDoNotStallTheCrew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const others = 1000
		crew, gate := NewCrew(), make(chan struct{})
		defer crew.Stop()
		defer close(gate)
		crew.mu.Lock()
		for range crew.maxWorkers - 1 {
			crew.queue.push(func() { <-gate })
		}
		var ran atomic.Int32
		for range others {
			crew.queue.push(func() { ran.Add(1) })
		}
		crew.wakeAndUnlock()
		synctest.Wait()
		if got := ran.Load(); got != others {
			t.Errorf("%d actors ran, want %d", got, others)
		}
	})
}

// synctest fails the test if a goroutine of the crew is still blocked at its end.
func TestStoppedCrewLeavesNoGoroutinesAndStillRunsWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		crew := NewCrew()
		burst := func() {
			var running sync.WaitGroup
			gate := make(chan struct{})
			for range 2 * crew.maxWorkers {
				running.Add(1)
				crew.Schedule(func() { <-gate; running.Done() })
			}
			close(gate)
			running.Wait()
			synctest.Wait()
		}
		burst()
		crew.Stop()
		burst()
		if crew.workers != 0 {
			t.Errorf("%d goroutines are left", crew.workers)
		}
	})
}
