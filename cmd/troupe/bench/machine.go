package bench

import (
	"fmt"
	"strings"
)

// Machine is what a machine did during a measurement, all its programs together.
type Machine struct {
	Load   float64 `json:"load_average_1m"` // at the end, the measurement's own part included
	Stolen float64 `json:"stolen_share"`    // of the processors' time, by other machines on the same hardware; 0 where that is not told
}

// Watch begins to look at the machine; what it returns ends that.
func Watch() func() Machine {
	stolen, all := ticks()
	return func() Machine {
		stolenSince, allSince := ticks()
		return Machine{Load: Observe("").LoadAverage, Stolen: (stolenSince - stolen) / max(allSince-all, 1)}
	}
}

// String is for people.
func (m Machine) String() string {
	return fmt.Sprintf("load average %.1f, CPU steal %.1f %%", m.Load, 100*m.Stolen)
}

// ticks reads the processors' time since the machine started: what was stolen, and all.
func ticks() (stolen, all float64) {
	line, _, _ := strings.Cut(string(readSome("/proc/stat")), "\n") // nothing on other systems
	const first, stolenField, fields = 1, 8, 9                      // behind the word "cpu"; what follows them is counted in them already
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
