package overlay

import (
	"fmt"
	"os"
	"runtime"
	"unsafe"
)

// version identifies what troupe-sim and a test binary must agree on: the layout of state and the
// meaning of the TROUPE_SIM_* variables. The edited runtime holds troupe-sim's number.
const version = 1

// state is shared with the edited runtime, which declares the same layout.
//
//go:linkname state runtime.simState
var state struct {
	version uint64 // 0 with the standard runtime; the first field in every version
	on      bool
	seed    uint64
	now     int64 // the virtual time at which draws was last reset
	draws   [4]uint64
}

func init() {
	if err := checkVersion(state.version); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// checkVersion returns an error if the runtime was edited by an incompatible troupe-sim.
func checkVersion(edited uint64) error {
	if edited == 0 || edited == version {
		return nil
	}
	return fmt.Errorf("troupe-sim and this module's package simtest come from incompatible versions of Troupe "+
		"(interface %d and %d); run `troupe-sim init` to use the source that came with troupe-sim", edited, version)
}

// Active reports whether this program was built with the overlay.
func Active() bool { return state.version == version }

// Seed makes the goroutines of synctest bubbles deterministic until restore is called. Call both
// outside any bubble. Without the overlay it does nothing.
//
// A garbage collection reorders runnable goroutines. The caller must turn automatic collection off,
// and collect only while all other goroutines of the bubble are blocked.
func Seed(seed uint64) (restore func()) {
	if !Active() {
		return func() {}
	}
	procs := runtime.GOMAXPROCS(1)
	fatal, handlers = handleFatal, map[unsafe.Pointer]func(any) bool{}
	// The runtime combines the seed with the time by XOR, so consecutive seeds must be far apart.
	state.seed, state.now, state.draws, state.on = seed*0x9e3779b97f4a7c15, 0, [4]uint64{}, true
	return func() {
		state.on, handlers = false, nil
		runtime.GOMAXPROCS(procs)
	}
}
