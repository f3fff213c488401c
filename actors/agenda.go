package actors

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// An unchanged partition checks its retention, compaction, tiering and queues at least every
	// maxChorePause. Unless it knows when that is due, it does so after every 1/choreShare of the time
	// since its last change.
	choreShare    = 16
	maxChorePause = time.Minute
)

// schedule is the ticker's state for one partition. Only the ticker uses the fields that are not atomic.
type schedule struct {
	listed  atomic.Bool // the partition is in the agenda, or on its way there
	changed atomic.Bool // something has happened that may give it a chore
	// retainAt is the monotonic time at which records may expire if it does not change, or 0 if unknown.
	// retainsOnly is set if it is neither compacted nor tiered, and so needs no retain before then.
	retainAt    atomic.Int64
	retainsOnly atomic.Bool

	changedAt, retainedAt, tendedAt time.Duration // monotonic
	cached                          int64         // address.cached, as tailCaches has counted it
	queued                          bool          // in the linkWatch
}

// noteChange makes the next chores come soon.
func (s *schedule) noteChange() {
	if !s.changed.Load() {
		s.changed.Store(true)
	}
}

// choreDue reports whether a chore that last ran at *last is due, and then updates that.
func (s *schedule) choreDue(last *time.Duration, now time.Duration) bool {
	if *last > s.changedAt && now-*last < min((now-s.changedAt)/choreShare, maxChorePause) {
		return false
	}
	*last = now
	return true
}

// retainDue is choreDue for retain.
func (s *schedule) retainDue(now time.Duration) bool {
	if at := time.Duration(s.retainAt.Load()); at != 0 && s.retainedAt > s.changedAt {
		if now >= at {
			s.retainedAt = 0
		} else if s.retainsOnly.Load() {
			return false
		}
	}
	if !s.choreDue(&s.retainedAt, now) {
		return false
	}
	s.retainAt.Store(0)
	return true
}

// agenda lists the partitions that the ticker visits at every tick: those that have just taken a turn,
// and those that need ticks now or soon. So a tick costs nothing for the rest.
type agenda struct {
	mu    sync.Mutex
	added []*address

	// Only the ticker uses these.
	view   *routingView
	listed []*address // all in view
	visit  []*address // the last result of next
}

// add lists a partition from the next tick on. Any goroutine may call it.
func (g *agenda) add(a *address) {
	if a.schedule.listed.Load() || a.schedule.listed.Swap(true) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.added = append(g.added, a)
}

// next returns the partitions to visit in this tick, and keeps those that need a tick before horizon.
// If the view is new, it reports that and returns them all.
func (g *agenda) next(view *routingView, horizon time.Duration) (visit []*address, renewed bool) {
	g.mu.Lock()
	g.listed = append(g.listed, g.added...)
	fresh := len(g.added)
	clear(g.added)
	g.added = g.added[:0]
	g.mu.Unlock()

	if renewed = view != g.view; renewed {
		fresh = len(g.listed)
	}
	g.view = view
	clear(g.visit)
	g.visit = g.visit[:0]
	kept, old := g.listed[:0], len(g.listed)-fresh
	for i, a := range g.listed {
		switch {
		case i >= old && view.find(a.partition) != a: // the view that has it will be new
			a.schedule.listed.Store(false)
		case a.needsTicker(horizon) || !a.unlist(horizon):
			kept = append(kept, a)
		default:
			g.visit = append(g.visit, a)
		}
	}
	clear(g.listed[len(kept):])
	g.listed = kept
	if !renewed {
		g.visit = append(g.visit, kept...)
		return g.visit, false
	}
	for _, a := range view.addresses() {
		if a.needsTicker(horizon) && !a.schedule.listed.Swap(true) {
			g.listed = append(g.listed, a)
		}
	}
	return view.addresses(), true
}

// needsTicker reports whether the partition has to stay in the agenda.
func (a *address) needsTicker(horizon time.Duration) bool {
	at := a.sleep.wakeAt.Load()
	return a.ticking.Load() || at != 0 && time.Duration(at) <= horizon || a.unindexed.Load()
}

// unlist takes the partition out of the agenda. It returns false if that has to be undone, because
// its actor has published a need while it still saw itself listed.
func (a *address) unlist(horizon time.Duration) bool {
	a.schedule.listed.Store(false)
	return !a.needsTicker(horizon) || a.schedule.listed.Swap(true)
}
