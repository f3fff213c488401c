package bench

import (
	"runtime"
	"syscall"
	"time"
)

// punctual makes the calling goroutine's naps accurate until release is called. In an idle process,
// Go's timers are up to a millisecond late, because the runtime waits in epoll, which counts in
// milliseconds. At 1,000 records per second, that would be most of the measured latency. Linux also
// allows 50 us of timer slack per thread by default (PR_SET_TIMERSLACK in prctl(2)), so the
// goroutine is locked to its thread.
func punctual() (release func()) {
	runtime.LockOSThread()
	slack(1)
	return func() {
		slack(0) // restores the default
		runtime.UnlockOSThread()
	}
}

// slack sets this thread's timer slack in nanoseconds. A failure shows in generator_late.
func slack(nanoseconds uintptr) {
	const setTimerSlack = 29
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, setTimerSlack, nanoseconds, 0)
}

// nap sleeps for about d.
func nap(d time.Duration) {
	rest := syscall.NsecToTimespec(int64(d))
	_ = syscall.Nanosleep(&rest, nil) // a signal may end it early; the caller checks the clock
}
