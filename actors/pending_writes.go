package actors

import (
	"slices"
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
	running []*writeTimer // in any order
	late    int           // consecutive checks that found a late write
	hangs   bool
	// backlogAt is when a backlog last made progress. No commit counts as older than that.
	backlogAt time.Duration

	ended     int           // commits that have ended since the last sample
	took      time.Duration // their total duration
	durations demotion.Window
}

// writeTimer is a group commit in progress. It can be used again once that has ended.
type writeTimer struct {
	began time.Duration // monotonic
	at    int           // its position in pendingWrites.running
}

// writeBegins records the start of a group commit.
func (r *diskSpace) writeBegins(t *writeTimer, now time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t.began, t.at = now, len(r.writes.running)
	r.writes.running = append(r.writes.running, t)
}

// writeEnds records the end of a group commit.
func (r *diskSpace) writeEnds(t *writeTimer, now time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w, took := &r.writes, now-t.began
	if len(w.running) >= backlogWrites && took >= backlogWait {
		w.backlogAt = now
	}
	last := len(w.running) - 1
	w.running[t.at], w.running[last].at = w.running[last], t.at
	w.running = slices.Delete(w.running, last, last+1)
	w.ended++
	w.took += took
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
		for _, t := range w.running {
			recent = max(recent, now-t.began)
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
	for _, t := range w.running {
		late = late || now-max(t.began, w.backlogAt) > hangTime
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
