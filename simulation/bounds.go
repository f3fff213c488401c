package simulation

import (
	"time"
	"troupe/simulation/oracle"
)

// MaxRunBytes is the memory limit of a simulating process, including garbage and real files. Runs
// of the usual lengths use a tenth of it.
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
func (w *World) boundSteps(steps uint64) {
	limit := initialSteps + stepsPerSecond*uint64(w.scheduler.Now()/time.Second)
	if steps > limit && w.host == nil { // an application chooses its own load
		w.violate(oracle.NewViolation(invariantSteps,
			"the run took too many steps (%d in %v of simulated time): the limit is %d steps plus %d per simulated "+
				"second",
			steps, w.scheduler.Now(), initialSteps, stepsPerSecond))
	}
}

// OutOfMemory returns the violation for a run that exceeded MaxRunBytes. Such a run cannot be
// stopped and checked, because a single step may be using the memory. Its process must exit.
func OutOfMemory() *oracle.Violation {
	return oracle.NewViolation(invariantMemory, "the run uses more than %d MiB of memory", MaxRunBytes>>20)
}
