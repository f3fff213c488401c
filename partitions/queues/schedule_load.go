package queues

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// zoneLoad reads the waiting records of a zone that are not in memory yet.
type zoneLoad struct {
	// These belong to the leader.
	zone     *zone
	expected int64     // how many records the zone's Count stands for
	logStart id.Offset // when the load began
	arrived  upcoming  // admitted meanwhile, at or above from
	done     bool

	// These do not change once the read is with the host.
	span   Span
	from   Cursor
	budget budget

	// These belong to run, until done.
	next   id.Offset // where it continues
	result upcoming
	found  int64
	first  id.Offset // of the first waiting record
}

// loadStepBytes is how much of the log a load asks for at a time.
const loadStepBytes = 256 << 10

// run is Read.Run for a load. After an error, another call continues it.
func (l *zoneLoad) run(fetch func(id.Offset, int) ([][]byte, error), lend func(func(*batch.Decompressor))) (err error) {
	var t timedRecords
	defer func() { l.result.add(t.records, l.budget) }()
	for l.next < l.span.Next {
		batches, err := fetch(l.next, int(min(loadStepBytes, 1<<10*int64(min(l.span.Next-l.next, 1<<10)))))
		if err != nil || len(batches) == 0 {
			return err
		}
		for i := 0; i < len(batches) && l.next < l.span.Next; i++ {
			if lend(func(d *batch.Decompressor) { err = l.scan(d, batches[i], &t) }); err != nil {
				return fmt.Errorf("%w at offset %d: %v", ErrUndecodable, l.next, err)
			}
		}
	}
	return nil
}

// scan collects the waiting records of the batch at l.next.
func (l *zoneLoad) scan(d *batch.Decompressor, b []byte, t *timedRecords) error {
	h, err := batch.ParseHeader(b)
	if err != nil || h.NextOffset() <= l.next {
		return batch.ErrMalformed
	}
	if h.Records > 0 && !h.Control() && h.MaxTimestamp >= l.from.Time {
		err = d.Scan(b, func(r batch.RawRecord) bool {
			at := Cursor{r.Timestamp, r.Offset}
			if r.Offset < l.next || r.Offset >= l.span.Next || at.less(l.from) {
				return true
			}
			l.found, l.first = l.found+1, min(l.first, r.Offset)
			if at.less(l.result.rest) {
				t.add(&h, &r, true)
			}
			if t.bytes >= maxLoadBytes {
				l.result.add(t.records, l.budget)
				*t = timedRecords{records: t.records[:0]}
			}
			return true
		})
	}
	if err == nil {
		l.next = h.NextOffset()
	}
	return err
}

// arrive notes records that were added to the zone behind the load's span. It keeps at most limit bytes, because the
// queue's share can shrink long before the load has its turn.
func (l *zoneLoad) arrive(records []timedRecord, limit int) {
	b := l.budget
	b.dueBytes, b.futureBytes = min(b.dueBytes, limit), min(b.futureBytes, limit)
	l.arrived.add(slices.DeleteFunc(slices.Clone(records), func(r timedRecord) bool { return r.less(l.from) }), b)
}

// limit returns how many bytes of upcoming records the queue may keep.
func (s *schedule) limit() int {
	l := s.queue.leader
	share := cmp.Or(l.view.CacheBytes, math.MaxInt) / max(l.caches, 1)
	if s.busy {
		return min(share, busyCacheBytes)
	}
	return min(share, idleCacheBytes)
}

func (s *schedule) room() int { return s.limit() - s.bytes }

// budget returns the budget of a zone that already has some bytes. Records that are not due share half
// of the memory equally, so that due ones find room.
func (s *schedule) budget(has int) budget {
	limit := min(has+s.room(), maxLoadBytes)
	return budget{cutoff: s.cutoff(), dueBytes: limit, futureBytes: min(limit, s.limit()/2/len(s.zones))}
}

// load starts the next loads, and returns when to call it again at the latest.
func (s *schedule) load() time.Duration {
	v, wakeAt := &s.queue.leader.view, Never
	if len(s.failed) > 0 && v.Now >= s.retryAt {
		for _, z := range s.failed {
			z.failed = false
			s.place(z)
		}
		s.failed = nil
	}
	if len(s.failed) > 0 {
		wakeAt = s.retryAt
	}
	if len(s.zones) == 0 {
		return wakeAt
	}
	if z := s.zones[0]; z.First < v.LogStart && !z.failed && s.loadOf(z) == nil {
		if s.unload(z); s.loaderOf(z).loading == nil {
			s.startLoad(z)
		}
	}
	for z := s.local.unloaded.top(); z != nil && z.First < v.Tiered; z = s.local.unloaded.top() {
		s.place(z) // it was uploaded meanwhile
	}
	return min(wakeAt, s.loadNext(&s.local), s.loadNext(&s.tiered))
}

// loadNext is load for one loader.
func (s *schedule) loadNext(l *loader) time.Duration {
	z, lead := l.unloaded.top(), loadLead
	if z == nil || l.loading != nil || s.room() <= 0 && (!s.busy || s.dueZone() != nil) {
		return Never
	}
	if s.shrunk && s.busy && len(s.queue.waiting) == 0 {
		return Never
	}
	if s.room() <= 0 {
		lead = 0
	}
	if at := s.reaches(z.rest.Time, lead); at > s.queue.leader.view.Now {
		return at
	}
	s.startLoad(z)
	return Never
}

func (s *schedule) loaders() [2]*loader { return [...]*loader{&s.local, &s.tiered} }

func (s *schedule) loaderOf(z *zone) *loader {
	if z.tiered {
		return &s.tiered
	}
	return &s.local
}

// loadOf returns the load of a zone, or nil.
func (s *schedule) loadOf(z *zone) *zoneLoad {
	if l := s.loaderOf(z).loading; l != nil && l.zone == z {
		return l
	}
	return nil
}

func (s *schedule) startLoad(z *zone) {
	q, l := s.queue, s.queue.leader
	if z.Next > q.end() { // the isolation level was changed; the end of the transaction calls Serve
		return
	}
	span := Span{max(z.First, l.view.LogStart), z.Next}
	load := &zoneLoad{
		zone: z, expected: z.Count - int64(len(z.records)), logStart: l.view.LogStart, arrived: newUpcoming(lastCursor),
		span: span, from: z.rest, budget: s.loadBudget(), next: span.First, result: newUpcoming(lastCursor), first: span.Next - 1,
	}
	s.loaderOf(z).loading = load
	s.place(z)
	l.readInTurn(&Read{
		ReadCommitted: q.config.ReadCommitted, Until: q.end(), queue: q.Queue, spans: []Span{span}, load: load,
		begin: func() {
			if len(s.zones) > 0 { // the queue's share may have shrunk during the wait
				load.budget = s.loadBudget()
			}
		},
	})
}

func (s *schedule) loadBudget() budget {
	b := s.budget(0)
	if b.minRecords = 1; s.busy {
		b.dueBytes = min(max(s.limit()/2, minLoadBytes), maxLoadBytes)
	}
	return b
}

// awaitsLoad reports whether a due record is about to be in memory.
func (s *schedule) awaitsLoad() bool {
	for _, l := range s.loaders() {
		z := l.unloaded.top()
		if l.loading != nil && l.loading.from.Time <= s.cutoff() || z != nil && z.rest.Time <= s.cutoff() {
			return true
		}
	}
	return false
}

// loadDone takes the outcome of a load's Read. A zone that cannot be read holds back no other.
func (s *schedule) loadDone(l *zoneLoad, err error, logStart id.Offset) {
	if l != s.loadOf(l.zone) {
		return
	}
	if l.done = err == nil; l.done {
		return
	}
	z := l.zone
	if s.loaderOf(z).loading = nil; l.span.First >= logStart {
		if len(s.failed) == 0 {
			s.retryAt = s.queue.leader.view.Now + readRetry
		}
		z.failed, s.failed = true, append(s.failed, z)
		s.problem = fmt.Sprintf("cannot read the scheduled records at offsets %d to %d: %v", z.First, z.Next-1, err)
	}
	s.place(z)
}

// finishLoad adds the result of a load to its zone, and corrects the zone's count and cursor.
func (s *schedule) finishLoad(from *loader) error {
	l := from.loading
	if l == nil || !l.done {
		return nil
	}
	z, u := l.zone, s.queue.update()
	if from.loading = nil; len(s.failed) == 0 {
		s.problem = ""
	}
	if z.rest != l.from { // the records between the two are not in memory
		s.place(z)
		return nil
	}
	if z.First < max(l.logStart, s.rewritten) { // a trim or compaction may have removed waiting records
		u.Totals.Trimmed = max(l.expected-l.found, 0)
	}
	if z.First < l.logStart {
		z.First = l.first
	}
	l.result.rest, l.result.refillBelow = minCursor(l.result.rest, l.arrived.rest), min(l.result.refillBelow, l.arrived.refillBelow)
	l.result.add(l.arrived.records, l.budget)
	z.records, z.bytes = append(z.records, l.result.records...), z.bytes+l.result.bytes
	z.rest, z.refillBelow = l.result.rest, l.result.refillBelow
	if z.Count += l.found - l.expected; z.first() == z.Cursor && z.Zone == s.queue.Zones[s.queue.searchZones(z.First)] {
		s.place(z)
		return nil
	}
	s.change(z)
	return s.commit(&u)
}

// trim removes the zones that were deleted from the log. One that has lost only its beginning releases
// nothing until a load has counted what is left.
func (s *schedule) trim() error {
	logStart, u := s.queue.leader.view.LogStart, s.queue.update()
	for _, z := range s.zones {
		if z.First >= logStart {
			break
		}
		if l := s.loadOf(z); l == nil || l.logStart != logStart {
			s.unload(z)
		}
		if z.Next <= logStart {
			u.Totals.Trimmed, z.rest = u.Totals.Trimmed+z.Count, lastCursor
			s.change(z)
		}
	}
	if len(s.changed) == 0 {
		return nil
	}
	return s.commit(&u)
}
