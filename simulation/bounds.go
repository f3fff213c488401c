package simulation

import (
	"runtime/metrics"
	"time"
	"troupe/simulation/oracle"
)

// MaxRunBytes is the heap limit of a simulating process, garbage included. Runs of the usual
// lengths use a tenth of it.
const MaxRunBytes = 1 << 30

// A run may take initialSteps plus stepsPerSecond for each simulated second. Runs of the usual
// lengths take a tenth of that.
const (
	initialSteps   = 2_000_000
	stepsPerSecond = 50_000
)

// The invariant names under which an exceeded limit is reported.
const (
	invariantMemory = "bound-memory"
	invariantSteps  = "bound-steps"
)

// boundSteps fails a run that takes many steps while little simulated time passes.
func (w *World) boundSteps() {
	limit := initialSteps + stepsPerSecond*uint64(w.scheduler.Now()/time.Second)
	if w.trace.steps > limit && w.host == nil { // an application chooses its own load
		w.violate(oracle.NewViolation(invariantSteps,
			"the run took too many steps (%d in %v of simulated time): the limit is %d steps plus %d per simulated "+
				"second",
			w.trace.steps, w.scheduler.Now(),
			initialSteps, stepsPerSecond))
	}
}

// OutOfMemory returns the violation for a run that exceeded MaxRunBytes. Such a run cannot be
// stopped and checked, because a single step may be using the memory. Its process must exit.
func OutOfMemory() *oracle.Violation {
	return oracle.NewViolation(invariantMemory, "the run uses more than %d MiB of memory", MaxRunBytes>>20)
}

// WatchMemory calls exceeded once, on a separate goroutine, when the heap exceeds MaxRunBytes. It
// neither reads nor changes the run. After stop returns, exceeded is not called.
func WatchMemory(exceeded func()) (stop func()) {
	const interval = 50 * time.Millisecond // a runaway run grows by about 20 MiB in this time
	ended, gone := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(gone)
		heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
		ticks := time.NewTicker(interval)
		defer ticks.Stop()
		for {
			select {
			case <-ended:
				return
			case <-ticks.C:
			}
			metrics.Read(heap)
			if heap[0].Value.Uint64() > MaxRunBytes {
				exceeded()
				return
			}
		}
	}()
	return func() { close(ended); <-gone }
}
