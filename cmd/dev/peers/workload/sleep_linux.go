package workload

import (
	"syscall"
	"time"
)

// sleepUntil uses nanosleep, because Go's timers fire up to 1 ms late in an idle process.
func sleepUntil(t time.Time) {
	for d := time.Until(t); d > 0; d = time.Until(t) {
		rest := syscall.NsecToTimespec(int64(d))
		_ = syscall.Nanosleep(&rest, nil) // a signal may end it early
	}
}
