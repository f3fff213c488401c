package engine

import (
	"slices"
	"time"
)

// Life is the lifetime of something that owns steps and timers, such as a broker instance or a
// connection. Once it is over, they are dropped, like those of a killed process.
type Life struct {
	over                bool
	panicked, unpowered bool
	// paused holds its steps until it resumes, like those of a stopped process.
	paused bool
	held   []step
	// pausedAt is when its last pause began. pauses lists those that have ended, in order.
	pausedAt time.Duration
	pauses   []pausePeriod
	// throttle, unless 0, stalls its steps for that long, lets them run for a quarter of it, and so on,
	// like a CPU quota.
	throttle time.Duration
}

// End ends l permanently.
func (l *Life) End() { l.over = true }

// Over reports whether l has ended.
func (l *Life) Over() bool { return l.over }

// Paused reports whether the steps of l are suspended.
func (l *Life) Paused() bool { return l.paused }

// SetThrottle stalls the steps of l for d at a time, or no longer if d is 0.
func (l *Life) SetThrottle(d time.Duration) { l.throttle = d }

// NotePanic records that a panic was injected into an actor of l.
func (l *Life) NotePanic() { l.panicked = true }

// Panicked reports whether NotePanic was called.
func (l *Life) Panicked() bool { return l.panicked }

// NotePowerLoss records that l ends because its machine loses power.
func (l *Life) NotePowerLoss() { l.unpowered = true }

// Unpowered reports whether NotePowerLoss was called.
func (l *Life) Unpowered() bool { return l.unpowered }

// LastRan returns at, or the start of the pause if l was paused then. A pause lasts slack longer.
func (l *Life) LastRan(at, slack time.Duration) time.Duration {
	for _, p := range slices.Backward(l.pauses) {
		if p.until+slack <= at {
			break
		}
		at = min(at, p.from)
	}
	return at
}

// Hold keeps a step, which belongs to of, until l resumes.
func (l *Life) Hold(of *Life, run func()) { l.held = append(l.held, step{of, run}) }

type pausePeriod struct{ from, until time.Duration }

// Ended returns a Life that is already over.
func Ended() *Life { return &Life{over: true} }
