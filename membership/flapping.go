package membership

import (
	"time"

	"troupe/partitions/id"
)

// A member that fails repeatedly is flapping. A view shows it as alive only after it has stayed
// alive for a hold time, which doubles with each failure, so that leadership does not move back and
// forth with it. The first failure causes no hold, and a graceful leave is not a failure.
const (
	flapHold    = time.Second
	maxFlapHold = 32 * time.Second
	flapMemory  = 5 * time.Minute // after which failures are forgotten
)

// flapping tracks how often each member has failed. The zero value is ready to use.
type flapping struct {
	of map[id.Node]*flaps
}

type flaps struct {
	alive     bool
	failures  int
	failed    time.Time // the last failure
	recovered time.Time // the last return to alive
}

// steady reports whether a view should show m as alive. If m is alive but held back, again is when
// the hold ends.
func (f *flapping) steady(m Member, now time.Time) (shown bool, again time.Time) {
	if f.of == nil {
		f.of = map[id.Node]*flaps{}
	}
	of := f.of[m.Node]
	if of == nil {
		of = &flaps{alive: m.Alive}
		f.of[m.Node] = of
	}
	if now.Sub(of.failed) > flapMemory {
		of.failures = 0
	}
	switch {
	case of.alive && !m.Alive && !m.Left:
		of.failures++
		of.failed = now
	case !of.alive && m.Alive:
		of.recovered = now
	}
	of.alive = m.Alive
	if !m.Alive || of.failures < 2 {
		return m.Alive, time.Time{}
	}
	if until := of.recovered.Add(min(flapHold<<min(of.failures-2, 10), maxFlapHold)); now.Before(until) {
		return false, until
	}
	return true, time.Time{}
}

// forget drops the members that are no longer known.
func (f *flapping) forget(known func(id.Node) bool) {
	for node := range f.of {
		if !known(node) {
			delete(f.of, node)
		}
	}
}
