package overlay

import (
	"runtime"
	_ "unsafe" // for go:linkname
)

// state is shared with the overlaid runtime, which declares the same layout (see additions). The
// standard runtime does not know it.
//
//go:linkname state runtime.simState
var state struct {
	present bool // set by the overlaid runtime when the process starts
	on      bool
	seed    uint64
	now     int64 // the virtual time at which draws was last reset
	draws   [3]uint64
}

// Active reports whether this program was built with the overlay.
func Active() bool { return state.present }

// Seed makes the goroutines of synctest bubbles deterministic until restore is called. Call both
// outside any bubble. Without the overlay it does nothing.
//
// A garbage collection reorders runnable goroutines. The caller must turn automatic collection off,
// and collect only while all other goroutines of the bubble are blocked.
func Seed(seed uint64) (restore func()) {
	if !state.present {
		return func() {}
	}
	procs := runtime.GOMAXPROCS(1)
	state.seed, state.now, state.draws, state.on = seed, 0, [3]uint64{}, true
	return func() {
		state.on = false
		runtime.GOMAXPROCS(procs)
	}
}
