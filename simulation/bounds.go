package simulation

import (
	"runtime/metrics"
	"time"
	"troupe/simulation/oracle"
)

// MaxRunBytes is how much memory the heap of a process may take while it simulates, garbage included. The runs of the usual lengths take
// a tenth of it.
const MaxRunBytes = 1 << 30

// A run may take initialSteps, and stepsPerSecond of them for each second that it simulates. The runs of the usual lengths take a
// tenth of that.
const (
	initialSteps   = 2_000_000
	stepsPerSecond = 50_000
)

// The names of the bounds in a report, beside those of the promises.
const (
	invariantMemory = "bound-memory"
	invariantSteps  = "bound-steps"
)

// boundSteps breaks off a run that does not get on: much happens in it, and little time passes.
func (w *World) boundSteps() {
	most := initialSteps + stepsPerSecond*uint64(w.scheduler.Now()/time.Second)
	if w.trace.steps > most {
		w.violate(oracle.NewViolation(invariantSteps,
			"the run took too many steps (%d in %v of simulated time): the limit is %d steps plus %d per simulated "+
				"second",
			w.trace.steps, w.scheduler.Now(),
			initialSteps, stepsPerSecond))
	}
}

// OutOfMemory is the verdict on a run that met MaxRunBytes. Such a run cannot be broken off and judged, because a single step of it may be
// what takes the memory: its process has to end.
func OutOfMemory() *oracle.Violation {
	return oracle.NewViolation(invariantMemory, "the run uses more than %d MiB of memory", MaxRunBytes>>20)
}

// WatchMemory calls exceeded once, from a goroutine of its own, when the process's heap takes more than MaxRunBytes. It sees nothing of
// the run and changes nothing in it. After stop has returned exceeded is not called any more.
func WatchMemory(exceeded func()) (stop func()) {
	const interval = 50 * time.Millisecond // some 20 MiB at the rate at which a run without an end was seen to grow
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
			if metrics.Read(heap); heap[0].Value.Uint64() > MaxRunBytes {
				exceeded()
				return
			}
		}
	}()
	return func() { close(ended); <-gone }
}
