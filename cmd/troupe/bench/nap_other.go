//go:build !linux

package bench

import "time"

// punctual does nothing here: naps are as accurate as Go's timers.
func punctual() (release func()) { return func() {} }

// nap sleeps for about d.
func nap(d time.Duration) { time.Sleep(d) }
