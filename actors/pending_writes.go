package actors

import "time"

// hangTime is how long a write may take before the disk counts as stalled. A leader on such a disk
// can acknowledge nothing, while replicas on other brokers could.
const hangTime = 5 * time.Second

// pendingWrites tracks the group commits in progress. The lock of diskSpace guards it.
type pendingWrites struct {
	next  int
	began map[int]time.Duration // monotonic start times
	late  int                   // consecutive checks that found a late write
	hangs bool
}

// writeBegins records the start of a group commit, and returns a function that records its end.
func (r *diskSpace) writeBegins(now time.Duration) (ends func()) {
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
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(w.began, n)
	}
}

// watchWrites checks for late writes, and reports whether the disk has stalled or recovered. A
// stall needs two consecutive checks, because one may come right after the whole process was
// paused.
func (r *diskSpace) watchWrites(now time.Duration) (changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	w, late := &r.writes, false
	for _, began := range w.began { // any order: one is enough
		late = late || now-began > hangTime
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
