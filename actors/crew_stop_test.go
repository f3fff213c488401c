package actors

import (
	"sync"
	"testing"
	"testing/synctest"
)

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
