package queues

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

func scheduled(c *Config) { c.Scheduled = true }

// produceIn appends a batch with a record for each delay. A value is its offset, with padding.
func (r *rig) produceIn(codec batch.Codec, padding int, delays ...time.Duration) {
	b := batch.NewBuilder(codec)
	for i, d := range delays {
		value := fmt.Appendf(nil, "%d %s", r.view.HighWatermark+id.Offset(i), strings.Repeat("v", padding))
		b.Append(r.view.Time+id.Timestamp(d.Milliseconds()), nil, value, nil)
	}
	built, err := b.Build(batch.NoProducer, -1, -1)
	if err != nil {
		r.t.Fatal(err)
	}
	r.append(bytes.Clone(built))
}

func (r *rig) schedule(delays ...time.Duration) {
	r.produceIn(batch.None, 0, delays...)
	r.settle()
}

// finish takes and accepts records, and compares them with a text as from spans.
func (r *rig) finish(want string) {
	r.t.Helper()
	r.acceptAll(r.take(100, want))
}

func (r *rig) acceptAll(a Answer) {
	r.t.Helper()
	req := Request{Op: OpAcknowledge}
	for _, s := range a.Acquired {
		req.Acks = append(req.Acks, Ack{Span: s.Span, Type: AckAccept, Lock: a.Lock})
	}
	if err := ackError(r.do(req)); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) cachedBytes() int { return r.leader.CachedBytes() + r.leader.queues[0].schedule.bytes }

func (r *rig) wantScheduled(waiting, scheduled int64) {
	r.t.Helper()
	if s := r.status(); s.Waiting != waiting || s.Schedule.Scheduled != scheduled {
		r.t.Fatalf("%d records are waiting and %d scheduled, want %d and %d", s.Waiting, s.Schedule.Scheduled, waiting, scheduled)
	}
}

// Also covers Pulsar's #10169 (early), and NATS's #8423, where the last record was due first.
func TestRecordsAreDeliveredWhenDue(t *testing.T) {
	r := newRig(t, scheduled)
	began := r.view.Time
	r.schedule(3*time.Hour, 0, 2*time.Hour, -time.Hour, time.Hour)
	r.wantScheduled(2, 3)
	r.finish("1 3")
	if s := r.status(); s.Start > 0 || s.Lag() != 0 || s.Schedule.NextDue != began+3_600_000 {
		t.Errorf("status %+v, schedule %+v", s, s.Schedule)
	}
	for _, want := range []string{"4", "2", "0"} {
		r.pass(time.Hour - time.Millisecond)
		r.take(1, "")
		r.pass(time.Millisecond)
		r.finish(want)
		r.elect()
	}
	if s := r.status(); s.Start != 5 || len(s.Schedule.Zones) != 0 || s.Totals.Delivered != 5 {
		t.Errorf("status %+v, schedule %+v", s, s.Schedule)
	}
}

// Pulsar's #25996: nothing but the timer may be needed.
func TestWaitingWorkerGetsARecordOnAQuietTopic(t *testing.T) {
	r := newRig(t, scheduled)
	r.schedule(90 * time.Minute)
	due := r.view.Now + 90*time.Minute
	n := r.send(Request{Op: OpAcquire, MaxRecords: 1, Until: r.view.Now + 2*time.Hour})
	entries, timers := r.entries, 0
	for r.settle(); len(r.responses) == 0; timers++ {
		if at, _ := r.leader.Schedule(); r.entries != entries || due-r.view.Now < loadLead && at != due {
			t.Fatalf("%d entries while waiting; the release is at %v, want %v", r.entries-entries, at, due)
		}
		r.pass(r.leader.WakeAt() - r.view.Now)
	}
	if got := spans(r.responses[n]); got != "0" || r.view.Now != due || timers > 100 {
		t.Errorf("got %q, %v after the due time and %d timers", got, r.view.Now-due, timers)
	}
}

func TestFixedDelay(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Scheduled, c.Delay = true, time.Minute })
	r.schedule(0, time.Minute, -time.Duration(r.view.Time+1)*time.Millisecond)
	r.finish("2") // it has no timestamp
	r.pass(time.Minute)
	r.finish("0")
	r.configure(func(c *Config) { c.Delay = time.Hour })
	r.pass(time.Hour - time.Millisecond)
	r.take(1, "")
	r.pass(time.Millisecond)
	r.finish("1")
}

func TestLargestTimestampNeverFallsDue(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Scheduled, c.Delay = true, time.Minute })
	now := r.view.Time
	r.view.Time = math.MaxInt64
	r.produceN(1)
	r.view.Time = now
	r.pass(time.Hour)
	r.take(1, "")
	if s := r.status().Schedule; s.NextDue != math.MaxInt64 || r.leader.WakeAt() <= r.view.Now {
		t.Errorf("schedule %+v, next timer in %v", s, r.leader.WakeAt()-r.view.Now)
	}
}

func TestTurningSchedulingOffReleasesEverything(t *testing.T) {
	for _, keyOrder := range []bool{false, true} {
		r := newRig(t, scheduled)
		r.schedule(time.Hour, 2*time.Hour)
		r.configure(func(c *Config) { c.Scheduled, c.KeyOrder = false, keyOrder })
		r.finish("0-1")
		if s := r.status(); s.Schedule != nil || s.Start != 2 {
			t.Errorf("status %+v", s)
		}
	}
}

func TestClocks(t *testing.T) {
	r := newRig(t, scheduled)
	r.schedule(time.Second, time.Hour)
	r.view.Unconfirmed = true
	r.pass(time.Minute)
	r.schedule(0)
	if r.take(1, ""); r.status().Schedule.Blocked == "" {
		t.Error("an unconfirmed clock is not reported")
	}
	r.view.Unconfirmed = false
	r.view.Time, r.view.Ahead = r.view.Time+7_200_000, 7_200_000 // an earlier leader has left a time in the future
	r.finish("0")
	r.finish("2")

	// After the clock has gone back, a record can wait although a later one of the open zone was released.
	r.view.Time, r.view.Ahead = r.view.Time-7_200_000-600_000, 0
	r.schedule(time.Second)
	r.take(1, "")
	r.elect()
	r.pass(time.Second)
	r.finish("3")
	r.wantScheduled(0, 1)
}

// Pulsar's #16763: the index of delayed messages outgrew the memory.
func TestWaitingRecordsCostNoStateAndHoldBackNoJob(t *testing.T) {
	const records = 10 * MaxUnfinished
	r := newRig(t, scheduled)
	for range records / 1000 {
		r.produceIn(batch.None, 0, slices.Repeat([]time.Duration{24 * time.Hour}, 1000)...)
	}
	r.settle()
	r.wantScheduled(0, records)
	if size, cached := len(r.table.Encode()), r.cachedBytes(); size > 1000 || cached > 0 {
		t.Errorf("the state has %d bytes, and the cache %d", size, cached)
	}
	r.elect()
	r.cached, r.fetches = true, 0
	r.take(1, "")
	r.schedule(0)
	if r.finish(fmt.Sprint(records)); r.fetches > 0 {
		t.Errorf("a new leader has read the log %d times", r.fetches)
	}
}

// RabbitMQ's #72: delayed messages were days late behind a backlog.
func TestDueRecordPassesABacklog(t *testing.T) {
	r := newRig(t, scheduled)
	r.schedule(time.Second)
	r.pass(2 * time.Second)
	for range 50 {
		r.produceIn(batch.None, 0, make([]time.Duration, 1000)...)
	}
	r.settle()
	r.wantScheduled(50_001, 0)
	if got := r.view.Time - r.status().Schedule.NextDue; got != 1000 {
		t.Errorf("the queue is %d ms behind, want 1000", got)
	}
	r.take(1, "0")
}

func TestDueRecordsAreCutOutOfTheirBatches(t *testing.T) {
	for _, codec := range []batch.Codec{batch.None, batch.Zstd} {
		r, random := newRig(t, scheduled), rand.New(rand.NewPCG(1, 1))
		began, delays := r.view.Time, make([]time.Duration, 30_000)
		for i := range delays {
			delays[i] = time.Hour + below(random, 300*time.Second).Truncate(time.Millisecond)
		}
		for part := range slices.Chunk(delays, 5000) {
			r.produceIn(codec, 100, part...)
		}
		r.pass(time.Hour)
		r.fetches = 0
		delivered, sent := 0, 0
		for range 301 {
			a := r.do(Request{Op: OpAcquire, MaxRecords: 1000})
			for _, b := range a.Batches {
				records, err := batch.Decode(nil, b, 1<<20)
				if sent += len(b); err != nil {
					t.Fatal(err)
				}
				for _, record := range records {
					due := began + id.Timestamp(delays[record.Offset].Milliseconds())
					if delivered++; record.Timestamp != due || due > r.view.Time || due < r.view.Time-1000 ||
						!bytes.HasPrefix(record.Value, fmt.Appendf(nil, "%d v", record.Offset)) {
						t.Fatalf("at %d got %+v, which is due at %d", r.view.Time, record, due)
					}
				}
			}
			r.acceptAll(a)
			r.leader.DropCache() // as on a busy broker
			r.pass(time.Second)
		}
		if delivered != len(delays) || sent > 200*delivered || r.fetches > 60 {
			t.Errorf("%v: %d records took %d bytes and %d reads", codec, delivered, sent, r.fetches)
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	const records = 60_000
	r := newRig(t, scheduled)
	for range records / 500 {
		r.produceIn(batch.Zstd, 1000, slices.Repeat([]time.Duration{time.Second}, 500)...)
	}
	r.pass(time.Second)
	for delivered := 0; delivered < records; {
		a := r.do(Request{Op: OpAcquire, MaxRecords: 2000})
		if n := r.cachedBytes(); len(a.Acquired) == 0 || n > cmp.Or(r.view.CacheBytes, busyCacheBytes)+2*maxLoadBytes+windowBytes {
			t.Fatalf("after %d records got %q, with %d bytes in the cache", delivered, spans(a), n)
		}
		r.acceptAll(a)
		if delivered = int(r.status().Totals.Accepted); delivered > records/4 {
			r.view.CacheBytes = 2 << 20 // other partitions need the memory
		}
	}
	if r.pass(time.Minute); r.cachedBytes() > 0 {
		t.Errorf("an empty queue keeps %d bytes", r.cachedBytes())
	}
}

func TestLoadForAWorkerIsNotKeptWithoutRoom(t *testing.T) {
	r := newRig(t, scheduled)
	r.view.CacheBytes = 8 << 10
	r.produceIn(batch.None, 1000, slices.Repeat([]time.Duration{time.Minute}, 1000)...)
	r.pass(2 * time.Minute)
	delivered := 0
	for range 20 {
		a := r.do(Request{Op: OpAcquire, MaxRecords: 20})
		r.acceptAll(a)
		if n := r.leader.queues[0].schedule.bytes; n > r.view.CacheBytes {
			t.Fatalf("%d bytes of upcoming records", n)
		}
		delivered = int(r.status().Totals.Accepted)
	}
	if delivered < 200 {
		t.Errorf("20 requests got only %d records", delivered)
	}
}

// Pulsar's #21898: records expired before they were due, and nothing said so.
func TestTrimCountsOnlyWaitingRecordsAsLost(t *testing.T) {
	r := newRig(t, scheduled)
	for _, d := range []time.Duration{time.Second, 0, time.Hour, time.Second, 2 * time.Hour, 3 * time.Hour} {
		r.schedule(d)
	}
	r.pass(time.Second)
	r.finish("0-1 3")
	for _, step := range []struct{ logStart, lost, start int64 }{{2, 0, 2}, {4, 1, 4}, {5, 2, 5}, {6, 3, 6}} {
		r.view.LogStart = id.Offset(step.logStart)
		r.settle()
		if s := r.status(); s.Totals.Trimmed != step.lost || s.Schedule.Scheduled != 3-step.lost || int64(s.Start) != step.start {
			t.Fatalf("with the log start at %d: status %+v, schedule %+v", step.logStart, s, s.Schedule)
		}
	}
}

func TestCompactedRecordsCountAsLost(t *testing.T) {
	r := newRig(t, scheduled)
	r.schedule(time.Second, time.Second, time.Second)
	r.compact(func(offset id.Offset) bool { return offset < 2 })
	r.view.Rewritten = 3
	r.pass(time.Second)
	if r.finish("2"); r.status().Totals.Trimmed != 2 {
		t.Errorf("totals %+v", r.status().Totals)
	}
}

func TestBackgroundReadsTakeTurns(t *testing.T) {
	l := &Leader{view: View{Tiered: 10}}
	var reads []*Read
	for _, from := range []id.Offset{10, 11, 5, 12} {
		reads = append(reads, &Read{spans: []Span{{from, 20}}})
		l.readInTurn(reads[len(reads)-1])
	}
	for _, step := range []struct {
		started []*Read
		done    int
	}{{[]*Read{reads[0], reads[2]}, 2}, {nil, 0}, {reads[1:2], 1}, {reads[3:], 3}} {
		if got := l.Output().Reads; !slices.Equal(got, step.started) {
			t.Fatalf("before read %d is done, %d have started, want %d", step.done, len(got), len(step.started))
		}
		l.ReadDone(reads[step.done], nil, 0)
	}
}

func TestReadsForWorkersTakeTurns(t *testing.T) {
	l := &Leader{}
	for range 3 {
		(&queue{leader: l, config: &Config{}}).startRead([]Span{{1, 2}}, largeReadBytes)
	}
	if n := len(l.Output().Reads); n != 1 {
		t.Errorf("%d reads have started", n)
	}
}

func TestUnreadableZoneHoldsBackNoOther(t *testing.T) {
	r := newRig(t, scheduled)
	for range 2 {
		r.schedule(time.Hour)
		r.elect()
	}
	r.tick(time.Hour)
	r.leader.ReadDone(r.reads[0], errors.New("the bucket is down"), 0)
	r.reads = nil
	r.finish("1")
	if blocked := r.status().Schedule.Blocked; !strings.Contains(blocked, "the bucket is down") {
		t.Errorf("the status says %q", blocked)
	}
	r.pass(readRetry)
	if r.finish("0"); r.status().Schedule.Blocked != "" {
		t.Error("the problem is still reported")
	}
}

func TestHangingDownloadHoldsBackNoLocalZone(t *testing.T) {
	r := newRig(t, scheduled)
	for range 3 {
		r.schedule(time.Hour)
		r.elect()
	}
	r.turn()
	r.view.Tiered = 2
	r.tick(time.Hour)
	r.reads = slices.DeleteFunc(r.reads, func(read *Read) bool { return read.From() < r.view.Tiered })
	r.finish("2")
}

func TestAvailableRecordsBecomeOverdue(t *testing.T) {
	r := newRig(t, scheduled)
	r.do(Request{Op: OpAcquire, MaxRecords: 1})
	r.produceIn(batch.None, 0, 0, 0, time.Hour)
	r.acceptAll(r.take(1, "0"))
	r.pass(time.Minute)
	if got := r.view.Time - r.status().Schedule.NextDue; got != 60_000 {
		t.Errorf("the queue is %d ms behind, want a minute", got)
	}
	if r.finish("1"); r.status().Schedule.NextDue < r.view.Time {
		t.Error("the queue is still behind")
	}
}

func TestResetRestoresZones(t *testing.T) {
	source := newRig(t, scheduled)
	source.schedule(time.Second, time.Hour, 0)
	source.schedule(2*time.Hour, 3*time.Hour)
	source.pass(time.Second)
	source.finish("0 2")
	s := source.status()

	r := newRig(t, scheduled)
	r.view.Mirror, r.view.Time = true, source.view.Time
	r.append(source.batches[0]) // the copy lacks the last batch
	r.do(Request{Op: OpReset, Offset: s.Next, Zones: s.Schedule.Zones})
	r.view.Mirror = false
	r.schedule(0)
	r.finish("3")
	r.pass(3 * time.Hour)
	r.finish("1")
	r.wantScheduled(0, 0)

	wantError(t, r.do(Request{Op: OpReset, Offset: End, Zones: []Zone{{Span: Span{0, 1}, Count: 2}}}).Err, ErrInvalid)
}

// scheduleModel runs random operations against a scheduled queue, and checks what it delivers.
type scheduleModel struct {
	*rig
	random   *rand.Rand
	due      map[id.Offset]id.Timestamp
	accepted map[id.Offset]bool
	removed  map[id.Offset]bool // by a trim or by compaction
	// damages makes replicas lose entries, after which records may be repeated.
	damages bool
	applied [][]byte
}

func (m *scheduleModel) step() {
	switch n := m.random.IntN(100); {
	case n < 20:
		delays := make([]time.Duration, 1+m.random.IntN(6))
		for i := range delays {
			delays[i] = below(m.random, []time.Duration{time.Second, 5 * time.Second, 5 * time.Minute}[m.random.IntN(3)]) - time.Second
			m.due[m.view.HighWatermark+id.Offset(i)] = m.view.Time + id.Timestamp(delays[i].Milliseconds()+m.config.Delay.Milliseconds())
		}
		m.produceIn(batch.Snappy*batch.Codec(m.random.IntN(2)), 0, delays...)
	case n < 22:
		m.append(batch.NewMarker(batch.Marker{Producer: 1}, 0))
	case n < 40:
		m.send(Request{Op: OpAcquire + Op(m.random.IntN(4)/3), MaxRecords: 1 + m.random.Int32N(8), WholeBatches: n < 25,
			Until: m.view.Now + below(m.random, 3*time.Second)})
	case n < 60 && len(m.uncommitted) > 0:
		for range 1 + m.random.IntN(len(m.uncommitted)) {
			m.commit()
		}
	case n < 75 && len(m.reads) > 0:
		m.read()
	case n < 90:
		m.tick(below(m.random, time.Second))
	case n == 90:
		m.replaceLeader()
	case n == 91:
		m.leader.DropCache()
		m.view.CacheBytes = []int{0, 1, 200, 2000}[m.random.IntN(4)]
	case n == 92:
		victim := below(m.random, m.view.HighWatermark+1)
		m.compact(func(o id.Offset) bool { return o == victim })
		m.removed[victim] = true
		m.view.Rewritten++
	case n == 93:
		for end := min(m.view.LogStart+below[id.Offset](m.random, 8), m.view.HighWatermark); m.view.LogStart < end; m.view.LogStart++ {
			m.removed[m.view.LogStart] = true
		}
	case n == 95:
		m.view.Tiered = min(m.view.Tiered+below[id.Offset](m.random, 60), m.view.HighWatermark)
	case n == 94:
		m.view.Time -= below[id.Timestamp](m.random, 3000)
		m.leader.Serve(m.view)
	default:
		m.cached, m.dropProposals = m.random.IntN(2) == 0, m.random.IntN(8) == 0
	}
	m.turn()
	m.receive()
}

// replaceLeader elects a leader, which lacks the last entries or, after damage, earlier ones.
func (m *scheduleModel) replaceLeader() {
	kept := m.random.IntN(len(m.uncommitted) + 1)
	m.applied = m.applied[:len(m.applied)-len(m.uncommitted)+kept]
	m.uncommitted = m.uncommitted[:kept]
	if m.damages {
		lost := 1 + m.random.IntN(len(m.applied))
		m.applied = slices.Delete(m.applied, lost, min(lost+m.random.IntN(4), len(m.applied)))
		m.table, m.uncommitted = Table{}, slices.Clone(m.applied)
	}
	m.elect()
}

// receive accepts what was delivered. A record counts as accepted from then on, because an acknowledgement
// that is lost only repeats it.
func (m *scheduleModel) receive() {
	for len(m.responses) > 0 {
		n := slices.Min(slices.Collect(maps.Keys(m.responses)))
		a, req := m.responses[n], Request{Op: OpAcknowledge}
		delete(m.responses, n)
		var records []batch.Record
		for _, b := range a.Batches {
			records, _ = batch.Decode(records, b, 1<<20)
		}
		for i := 1; i < len(records); i++ {
			if records[i].Offset <= records[i-1].Offset {
				m.t.Fatalf("offset %d follows %d", records[i].Offset, records[i-1].Offset)
			}
		}
		for _, s := range a.Acquired {
			req.Acks = append(req.Acks, Ack{Span: s.Span, Type: AckAccept, Lock: a.Lock})
			for offset := s.First; offset < s.Next; offset++ {
				m.check(offset, s.Count, records)
			}
		}
		if len(req.Acks) > 0 {
			m.send(req)
		}
	}
}

func (m *scheduleModel) check(offset id.Offset, count int16, records []batch.Record) {
	i := slices.IndexFunc(records, func(r batch.Record) bool { return r.Offset == offset })
	switch {
	case i < 0 || !bytes.Equal(records[i].Value, fmt.Appendf(nil, "%d ", offset)):
		m.t.Fatalf("offset %d came without its record", offset)
	case m.due[offset] > m.latest:
		m.t.Fatalf("offset %d came %d ms early", offset, m.due[offset]-m.latest)
	case m.accepted[offset] && count == 1 && !m.damages:
		m.t.Fatalf("offset %d was released twice", offset)
	}
	m.accepted[offset] = true
}

func (m *scheduleModel) drain() {
	m.dropProposals = false
	for round := 0; ; round++ {
		m.send(Request{Op: OpAcquire, MaxRecords: 100})
		m.settle()
		m.receive()
		m.pass(5 * time.Second)
		if s := m.status(); s.Lag() == 0 && len(s.Schedule.Zones) == 0 {
			break
		} else if round > 300 {
			m.t.Fatalf("the queue is stuck: %+v", s)
		}
	}
	for _, offset := range slices.Sorted(maps.Keys(m.due)) {
		if !m.accepted[offset] && !m.removed[offset] {
			m.t.Errorf("offset %d was skipped", offset)
		}
	}
	if s := m.leader.queues[0].schedule; s.bytes != 0 || len(s.zones)+s.loaded.Len()+s.local.unloaded.Len()+s.tiered.unloaded.Len() > 0 {
		m.t.Errorf("the leader still has %+v", s)
	}
}

// Also covers Pulsar's #26230 (skipped after lazy loading) and RabbitMQ's #133 (not replicated).
func TestRandomSchedules(t *testing.T) {
	for seed := range uint64(150) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &scheduleModel{
				random: rand.New(rand.NewPCG(seed, 3)), damages: seed%3 == 0,
				due: map[id.Offset]id.Timestamp{}, accepted: map[id.Offset]bool{}, removed: map[id.Offset]bool{},
			}
			m.rig = newRig(t, func(c *Config) {
				c.Scheduled, c.Delay = true, time.Duration(seed%2)*time.Second
				c.LockDuration, c.DeliveryLimit, c.MaxLocks = 3*time.Second, MaxDeliveries, 16
			})
			m.applied = [][]byte{(&Update{Queue: testQueue}).AppendTo(nil)}
			m.onPropose = func(payload []byte) { m.applied = append(m.applied, payload) }
			for range 1000 {
				m.step()
			}
			m.drain()
		})
	}
}

func TestWaitingLoadKeepsNoMoreThanThePresentShare(t *testing.T) {
	l := &zoneLoad{from: firstCursor, arrived: newUpcoming(lastCursor), budget: budget{dueBytes: maxLoadBytes, futureBytes: maxLoadBytes}}
	var records []timedRecord
	for offset := range id.Offset(100) {
		records = append(records, timedRecord{Cursor: Cursor{Offset: offset}, fields: make([]byte, 1000)})
	}
	if l.arrive(records, 5000); len(l.arrived.records) != 4 || l.arrived.rest.Offset != 4 {
		t.Errorf("it keeps %d records, and the rest begins at %v", len(l.arrived.records), l.arrived.rest)
	}
}
