package broker

import (
	"os"
	"runtime"
	"sync"
)

// maxSpareProcessors limits the extra processors. With many cores, one is almost always unblocked.
const maxSpareProcessors = 4

// spareProcessors raises GOMAXPROCS above the number of CPUs. A thread that blocks in a file system
// call, especially fsync, keeps its processor for up to 10 ms before the runtime hands it off, so
// on two cores two fsyncs stall everything else. GOMAXPROCS in the environment takes precedence.
// After this call, Go no longer follows changes of the CPU limit.
func spareProcessors() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(threads())
	}
}

// usableCores returns GOMAXPROCS as it was before spareProcessors. Go derives it from the CPU affinity
// and the cgroup's limit.
var usableCores = sync.OnceValue(func() int { return runtime.GOMAXPROCS(0) })

// threads returns a broker's GOMAXPROCS.
func threads() int {
	if os.Getenv("GOMAXPROCS") != "" {
		return usableCores()
	}
	return withSpare(usableCores())
}

// withSpare returns the GOMAXPROCS for a number of cores.
func withSpare(cores int) int { return cores + min(cores, maxSpareProcessors) }
