package broker

import (
	"os"
	"runtime"
)

// maxSpareProcessors limits the extra processors. With many cores, one is almost always unblocked.
const maxSpareProcessors = 4

// spareProcessors raises GOMAXPROCS above the number of CPUs. A thread that blocks in a file system
// call, especially fsync, keeps its processor for up to 10 ms before the runtime hands it off, so
// on two cores two fsyncs stall everything else. GOMAXPROCS in the environment takes precedence.
// After this call, Go no longer follows changes of the CPU limit.
func spareProcessors() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(withSpare(runtime.GOMAXPROCS(0)))
	}
}

// withSpare returns the GOMAXPROCS for a number of cores.
func withSpare(cores int) int { return cores + min(cores, maxSpareProcessors) }
