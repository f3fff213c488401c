package main

import (
	"runtime/debug"

	"troupe/simulation"
	"troupe/simulation/timeline"
)

// softLimit is where the garbage collector starts to work harder, so that garbage alone never fails a
// run. The rest of simulation.MaxRunBytes is for real files.
const softLimit = simulation.MaxRunBytes * 5 / 8

// doWithinLimit is like do, but measures the memory and calls exceeded if the job uses too much.
func (j job) doWithinLimit(recorder *timeline.Recorder, exceeded func()) (*result, error) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(min(debug.SetMemoryLimit(-1), softLimit)))
	stop := simulation.MeasureMemory(exceeded)
	r, err := j.do(recorder)
	if peak := stop(); err == nil {
		r.Memory = peak
	}
	return r, err
}

// memory prints the peak memory of a run, or the highest of a set.
func (p printer) memory(peak int64) {
	p.line("memory", "%d MiB at the peak; the limit is %d MiB", peak>>20, simulation.MaxRunBytes>>20)
}
