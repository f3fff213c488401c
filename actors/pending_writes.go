package actors

import (
	"time"

	"troupe/actors/internal/demotion"
)

// hangTime is how long a write may take before the disk counts as stalled. A leader on such a disk
// can acknowledge nothing, while replicas on other brokers could.
const hangTime = 5 * time.Second

// While backlogWrites commits are pending and old ones end, the others only wait for their turn. That is
// no stall: moving leadership would add a write for every replica.
const (
	backlogWrites = 500
	backlogWait   = time.Second
)

// pendingWrites tracks the group commits in progress. The lock of diskSpace guards it.
type pendingWrites struct {
	next  int
	began map[int]time.Duration // monotonic start times
	late  int                   // consecutive checks that found a late write
	hangs bool
	// backlogAt is when a backlog last made progress. No commit counts as older than that.
	backlogAt time.Duration

	ended     int           // commits that have ended since the last sample
	took      time.Duration // their total duration
	durations demotion.Window
}

// writeBegins records the start of a group commit, and returns a function that records its end.
func (r *diskSpace) writeBegins(clock Clock) (ends func()) {
	now := clock.Now().Elapsed
	r.mu.Lock()
	defer r.mu.Unlock()
	w := &r.writes
	if w.began == nil {
		w.began = map[int]time.Duration{}
	}
	n := w.next
	w.next++
	w.began[n] = now
	return func() {
		took := clock.Now().Elapsed - now
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(w.began) >= backlogWrites && took >= backlogWait {
			w.backlogAt = now + took
		}
		delete(w.began, n)
		w.ended++
		w.took += took
	}
}

// sampleWrites takes the mean duration of the commits since the last call as a sample. It returns how
// long commits have recently taken, or 0 if there were none.
func (r *diskSpace) sampleWrites(now time.Duration) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := &r.writes
	if w.ended > 0 {
		w.durations.AddLasting(w.took/time.Duration(w.ended), now)
		w.ended, w.took = 0, 0
	}
	recent := w.durations.High(now)
	if recent == 0 { // a commit may take longer than the window
		for _, began := range w.began { // any order: a maximum
			recent = max(recent, now-began)
		}
	}
	return recent
}

// watchWrites checks for late writes, and reports whether the disk has stalled or recovered. A
// stall needs two consecutive checks, because one may come right after the whole process was
// paused.
func (r *diskSpace) watchWrites(now time.Duration) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w, late := &r.writes, false
	for _, began := range w.began { // any order: one is enough
		late = late || now-max(began, w.backlogAt) > hangTime
	}
	w.late++
	if !late {
		w.late = 0
	}
	before := w.hangs
	w.hangs = w.late > 1
	return w.hangs != before
}

// hangs reports whether the disk is stalled.
func (r *diskSpace) hangs() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.writes.hangs
}
