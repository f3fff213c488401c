package bench

import (
	"fmt"
	"strings"
)

// Machine describes the load of the whole machine during a measurement.
type Machine struct {
	Load   float64 `json:"load_average_1m"` // at the end, including the benchmark itself
	Stolen float64 `json:"stolen_share"`    // CPU steal as a share of all CPU time; 0 if not reported
}

// Watch starts observing the machine. The returned function reports on the time since.
func Watch() func() Machine {
	stolen, all := ticks()
	return func() Machine {
		stolenSince, allSince := ticks()
		return Machine{Load: Observe("").LoadAverage, Stolen: (stolenSince - stolen) / max(allSince-all, 1)}
	}
}

// String formats the load average and CPU steal.
func (m Machine) String() string {
	return fmt.Sprintf("load average %.1f, CPU steal %.1f %%", m.Load, 100*m.Stolen)
}

// ticks returns the stolen and the total CPU time since boot.
func ticks() (stolen, all float64) {
	line, _, _ := strings.Cut(string(readSome("/proc/stat")), "\n") // empty without /proc
	const first, stolenField, fields = 1, 8, 9                      // later fields are already included in these
	words := strings.Fields(line)
	for i := first; i < min(len(words), fields); i++ {
		var n float64
		if _, err := fmt.Sscan(words[i], &n); err != nil {
			return 0, 0
		}
		all += n
		if i == stolenField {
			stolen = n
		}
	}
	return stolen, all
}
