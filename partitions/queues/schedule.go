package queues

import (
	"cmp"
	"container/heap"
	"math"
	"slices"
	"time"

	"troupe/partitions/id"
)

// A scheduled queue delivers a record once its timestamp, plus Config.Delay, has passed.
//
//	        due ┌──────────────────────────────────────────────┐
//	Next ───────┤                                              ├──► available
//	      other └──► waits in a Zone ──► upcoming, in memory ──┘
//	           admit                 load                 release
//
// Records are released only for a worker that wants them, and before new ones are admitted. A backlog
// that no worker takes is parked in zones too. So it is delivered roughly in the order of its due times,
// and the lowest cursor shows how late the queue is.

const (
	// A zone ends with the batch that reaches one of these.
	maxZoneLogBytes = 2 << 20
	maxZoneOffsets  = 20_000

	// loadLead is how long before its due time a record is loaded.
	loadLead = 10 * time.Second
	// A load keeps the records that are due within cacheHorizon, and at least distantRecords.
	cacheHorizon   = time.Minute
	distantRecords = 64
	// busyCacheBytes bounds the upcoming records of a queue with workers, and idleCacheBytes those of another,
	// which only serve to count the due ones. A load keeps at most maxLoadBytes. If workers wait for it, it
	// may keep minLoadBytes even without room, until they have taken their records: see Leader.boundCaches.
	minLoadBytes   = 256 << 10
	maxLoadBytes   = 4 << 20
	busyCacheBytes = 32 << 20
	idleCacheBytes = 1 << 20

	// parkAfter is how long workers get to take a backlog before it is parked.
	parkAfter = time.Second
	// readRetry is the pause after a failed read.
	readRetry = time.Second
	// maxScheduleTimer bounds the timers, which do not follow a change of the wall clock.
	maxScheduleTimer = time.Minute
	// clockRetry is how often a queue checks whether the clock has been confirmed.
	clockRetry = 100 * time.Millisecond
)

// schedule is a Leader's state for the zones of a queue. Its methods change it ahead of their update,
// and rebuild it from State.Zones if that cannot be proposed.
type schedule struct {
	queue *queue

	zones []*zone // as State.Zones
	// loaded has the zones with upcoming records, by cursor.
	loaded zoneHeap
	// Local and tiered zones are loaded independently, so that a slow object store delays no local record.
	local, tiered loader
	changed       []*zone // since the last update
	bytes         int     // of all upcoming records
	filledUnder   int     // the highest limit under which they may have been loaded
	// shrunk is set from a shrink until the partition has room again. The queue then loads only for a waiting request.
	shrunk bool

	// open is the last zone while it can grow. A new leader starts another, because floor is not stored.
	// From the zone's first offset to State.Next, floor is at or above every record that does not wait, and
	// logBytes is the size of the batches. floor is below the zone's cursor.
	open     *zone
	floor    Cursor
	logBytes int

	failed  []*zone // their loads are retried at retryAt
	retryAt time.Duration
	problem string // of the last read

	// released has batches with only released records, until those are delivered.
	released window
	// Since the time untakenSince, unless that is 0, records have been available, and Totals.Delivered has
	// stayed at delivered.
	untakenSince id.Timestamp
	delivered    int64

	busy      bool          // the queue had workers in the last serve
	parkAt    time.Duration // when the backlog is parked; Never without one
	rewritten id.Offset     // View.Rewritten when the upcoming records were last dropped
	releaseAt time.Duration // when a waiting request can get a record; may be Never
}

// loader reads one zone at a time.
type loader struct {
	// unloaded has the zones whose next records are worth a read, by upcoming.rest.
	unloaded zoneHeap
	loading  *zoneLoad
}

// zone is a Zone with the leader's state for it.
type zone struct {
	Zone
	upcoming
	stored  Cursor // as of the last update
	counted int    // upcoming.bytes, as it is in schedule.bytes
	slots   [2]int // its index in each heap, plus 1
	tiered  bool   // it belongs to schedule.tiered
	changed bool
	failed  bool
}

func newSchedule(q *queue) *schedule {
	s := &schedule{queue: q}
	s.rebuild()
	return s
}

// rebuild forgets everything that is not in the queue's state.
func (s *schedule) rebuild() {
	q := s.queue
	*s = schedule{
		queue: q, parkAt: Never, releaseAt: Never, rewritten: q.leader.view.Rewritten,
		untakenSince: s.untakenSince, delivered: s.delivered,
	}
	s.local.unloaded.slot, s.tiered.unloaded.slot = 1, 1
	for _, stored := range q.Zones {
		z := &zone{Zone: stored, upcoming: newUpcoming(stored.Cursor), stored: stored.Cursor}
		s.zones = append(s.zones, z)
		s.place(z)
	}
}

// unload drops a zone's upcoming records, and abandons its load.
func (s *schedule) unload(z *zone) {
	z.upcoming = newUpcoming(z.Cursor)
	if s.loadOf(z) != nil {
		s.loaderOf(z).loading = nil
	}
	s.place(z)
}

// dropCache frees the records in memory.
func (s *schedule) dropCache() {
	for s.loaded.Len() > 0 {
		s.unload(s.loaded.top())
	}
	s.released = window{}
}

// shrink drops the last upcoming records until about keep bytes remain. Each zone keeps its first, or it would be
// loaded again at once.
func (s *schedule) shrink(keep int) {
	for _, z := range s.zones {
		if z.bytes > keep && len(z.records) > 1 {
			z.add(nil, budget{cutoff: s.cutoff(), dueBytes: keep, futureBytes: keep, minRecords: 1})
			s.place(z)
			s.shrunk = true
		}
		keep = max(keep-z.bytes, 0)
	}
}

// place updates the heaps and the total size after a zone has changed.
func (s *schedule) place(z *zone) {
	s.bytes, z.counted = s.bytes+z.bytes-z.counted, z.bytes
	loading := s.loadOf(z) != nil
	s.loaded.place(z, len(z.records) > 0)
	if !z.tiered && !loading && z.First < s.queue.leader.view.Tiered {
		s.local.unloaded.place(z, false)
		z.tiered = true
	}
	s.loaderOf(z).unloaded.place(z, z.rest != lastCursor && z.bytes <= z.refillBelow && !loading && !z.failed)
}

// change notes that a zone's waiting records have changed, for the next update.
func (s *schedule) change(z *zone) {
	if first := z.first(); first == lastCursor {
		z.Count = 0
	} else {
		z.Cursor, z.Count = first, min(max(z.Count, 1), int64(z.Len()))
	}
	if !z.changed {
		z.changed, s.changed = true, append(s.changed, z)
	}
	s.place(z)
}

// commit proposes an update together with the changes of zones.
func (s *schedule) commit(u *Update) error {
	slices.SortFunc(s.changed, func(a, b *zone) int { return cmp.Compare(a.First, b.First) })
	u.Zones = &ZoneUpdate{Changes: make([]ZoneChange, len(s.changed))}
	emptied := false
	for i, z := range s.changed {
		u.Zones.Changes[i] = ZoneChange{z.Zone, z.stored}
		z.stored, z.changed, emptied = z.Cursor, false, emptied || z.Count == 0
	}
	clear(s.changed)
	s.changed = s.changed[:0]
	if err := s.queue.commit(u, nil); err != nil {
		s.rebuild()
		return err
	}
	if emptied {
		s.zones = slices.DeleteFunc(s.zones, func(z *zone) bool { return z.Count == 0 })
	}
	if s.open != nil && s.open.Count == 0 {
		s.open = nil
	}
	return nil
}

// later adds a duration to a timestamp, without overflow.
func later(t id.Timestamp, d time.Duration) id.Timestamp {
	millis := id.Timestamp(d.Milliseconds())
	return min(t, math.MaxInt64-millis) + millis
}

// blind reports whether the leader cannot tell which records are due.
func (s *schedule) blind() bool { return s.queue.config.Scheduled && s.queue.leader.view.Unconfirmed }

// cutoff returns the timestamp up to which records are due.
func (s *schedule) cutoff() id.Timestamp {
	c, v := s.queue.config, &s.queue.leader.view
	if !c.Scheduled {
		return math.MaxInt64
	}
	return max(v.Time-v.Ahead-id.Timestamp(c.Delay.Milliseconds()), noTimestamp)
}

// noTimestamp is the timestamp of a record that has none. Such a record is always due.
const noTimestamp id.Timestamp = -1

// reaches returns the monotonic time at which a timestamp is due within lead, or an earlier one.
func (s *schedule) reaches(t id.Timestamp, lead time.Duration) time.Duration {
	now, from := s.queue.leader.view.Now, later(s.cutoff(), lead)
	if t <= from {
		return now
	}
	return now + time.Duration(min(t, later(from, maxScheduleTimer))-from)*time.Millisecond
}

// prepare brings the zones up to date with the log and the loads, before requests are served.
func (s *schedule) prepare() error {
	if v := &s.queue.leader.view; v.Rewritten != s.rewritten {
		s.dropCache()
		for _, l := range s.loaders() {
			if l.loading != nil {
				s.unload(l.loading.zone)
			}
		}
		s.rewritten = v.Rewritten
	}
	if err := s.trim(); err != nil {
		return err
	}
	if err := s.finishLoad(&s.local); err != nil {
		return err
	}
	return s.finishLoad(&s.tiered)
}

// serve does the work that no request waits for, and returns when to call it again at the latest.
func (s *schedule) serve() time.Duration {
	q, v := s.queue, &s.queue.leader.view
	busy := len(q.waiting) > 0 || q.used != 0 && v.Now-q.used < idleTime
	s.busy, s.releaseAt = busy, Never
	if limit := s.limit(); limit > s.filledUnder {
		s.filledUnder = limit
	} else if limit <= s.filledUnder/2 {
		if s.filledUnder = limit; s.bytes > limit {
			s.dropCache()
		}
	}
	s.dropDelivered()
	if q.records[Available] == 0 {
		s.untakenSince = 0
	} else if s.untakenSince == 0 || s.delivered != q.Totals.Delivered {
		s.untakenSince, s.delivered = v.Time-v.Ahead, q.Totals.Delivered
	}
	switch {
	case v.Mirror:
		return Never
	case s.blind():
		return v.Now + clockRetry
	}
	wakeAt := s.park()
	if z := s.loaded.top(); z != nil && len(q.waiting) > 0 && z.Cursor.Time > s.cutoff() {
		s.releaseAt = s.reaches(z.Cursor.Time, 0)
	}
	return min(wakeAt, s.load(), s.releaseAt)
}

// ScheduleStatus describes the zones of a queue in a partition.
type ScheduleStatus struct {
	// Scheduled counts the records that are not due yet. It can include due ones of a zone that is only
	// partly due, if the queue is far behind.
	Scheduled int64
	// NextDue is when the first record in a zone is due, or 0 if there is none. It is in the past if the
	// queue is behind, or if no worker takes its available records.
	NextDue id.Timestamp
	// Head is the lowest unfinished offset outside zones, and Delay is Config.Delay.
	Head  id.Offset
	Delay time.Duration
	// HeldBytes estimates the size of the log from the first zone on, which retention by age keeps.
	HeldBytes int64
	// Blocked says why due records cannot be released, or is empty.
	Blocked string
	// Zones is set with Request.Detail.
	Zones []Zone
}

// describe adds the zones to a status.
func (s *schedule) describe(status *Status, detail bool) {
	q, v := s.queue, &s.queue.leader.view
	d := &ScheduleStatus{Head: status.Start, Delay: q.config.Delay, Blocked: s.problem}
	status.Schedule = d
	if s.blind() {
		d.Blocked = "no majority of the brokers has confirmed the leader's clock"
	} else if v.Jumped && q.config.Scheduled {
		d.Blocked = "the leader's clock has jumped ahead, and is trusted only after 10 minutes"
	}
	if s.untakenSince != 0 && later(s.untakenSince, parkAfter) <= v.Time-v.Ahead {
		d.NextDue = s.untakenSince // they were due by then
	}
	if len(s.zones) == 0 {
		return
	}
	cutoff, first := s.cutoff(), lastCursor
	for _, z := range s.zones {
		due := z.Count
		if z.Latest > cutoff {
			due = int64(z.due(cutoff))
			if z.rest.Time <= cutoff {
				due = min(due+1, z.Count)
			}
		}
		status.Waiting, d.Scheduled = status.Waiting+due, d.Scheduled+z.Count-due
		first = minCursor(first, z.Cursor)
	}
	next := later(first.Time, d.Delay)
	if first.Time <= 0 { // the age is unknown
		next = v.Time - v.Ahead
	}
	d.NextDue = min(cmp.Or(d.NextDue, next), next)
	from := max(s.zones[0].First, v.LogStart)
	status.Start = min(status.Start, from)
	if from < v.HighWatermark {
		d.HeldBytes = int64(float64(v.LogBytes) * float64(v.HighWatermark-from) / float64(v.HighWatermark-v.LogStart))
	}
	if detail {
		d.Zones = slices.Clone(q.Zones)
	}
}

// zoneHeap is schedule.loaded or loader.unloaded. It implements heap.Interface.
type zoneHeap struct {
	zones []*zone
	slot  int // in zone.slots
}

func (h *zoneHeap) Len() int { return len(h.zones) }

func (h *zoneHeap) Less(i, j int) bool {
	if h.slot == 0 {
		return h.zones[i].Cursor.less(h.zones[j].Cursor)
	}
	return h.zones[i].rest.less(h.zones[j].rest)
}

func (h *zoneHeap) Swap(i, j int) {
	h.zones[i], h.zones[j] = h.zones[j], h.zones[i]
	h.zones[i].slots[h.slot], h.zones[j].slots[h.slot] = i+1, j+1
}

func (h *zoneHeap) Push(x any) {
	z := x.(*zone)
	h.zones = append(h.zones, z)
	z.slots[h.slot] = len(h.zones)
}

func (h *zoneHeap) Pop() any {
	last := len(h.zones) - 1
	z := h.zones[last]
	h.zones[last], h.zones, z.slots[h.slot] = nil, h.zones[:last], 0
	return z
}

// top returns the first zone, or nil.
func (h *zoneHeap) top() *zone {
	if len(h.zones) == 0 {
		return nil
	}
	return h.zones[0]
}

// place adds, moves or removes a zone.
func (h *zoneHeap) place(z *zone, member bool) {
	switch i := z.slots[h.slot] - 1; {
	case member && i >= 0:
		heap.Fix(h, i)
	case member:
		heap.Push(h, z)
	case i >= 0:
		heap.Remove(h, i)
	}
}
