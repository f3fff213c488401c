package exchange

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// watchedBroker is a Watcher on one goroutine. Each record is a batch. Responses are built at once
// and delivered by settle, so they can be outdated when they arrive.
type watchedBroker struct {
	Broker
	record    []byte
	logs      []watchedLog
	now       time.Duration
	timers    []*testTimer
	responses []func()
	fetches   int // calls of Fetch
	read      int // batches returned
}

type watchedLog struct {
	partitions.Bounds
	remote    bool
	observers []*partitions.Observer
	parked    []*func()
}

type testTimer struct {
	at   time.Duration
	fire func()
}

func newWatchedBroker(t *testing.T, n int, remote bool, recordBytes int) *watchedBroker {
	b := &watchedBroker{record: batchOf(t, batch.None, make([]byte, recordBytes), 1), logs: make([]watchedLog, n)}
	for i := range b.logs {
		b.logs[i].Term, b.logs[i].remote = 1, remote
	}
	return b
}

func (b *watchedBroker) Catalog() *catalog.State { return &catalog.State{} }

func (b *watchedBroker) Now() partitions.Moment { return partitions.Moment{Elapsed: b.now} }

func (b *watchedBroker) Timer(d time.Duration, f func()) func() {
	t := &testTimer{b.now + d, f}
	b.timers = append(b.timers, t)
	return func() { b.timers = without(b.timers, t) }
}

func without[T comparable](all []T, one T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(other T) bool { return other == one })
}

func (b *watchedBroker) Watch(p id.Partition, o partitions.Observer) (partitions.Bounds, bool, func()) {
	l := &b.logs[p.Number]
	l.observers = append(l.observers, &o)
	cancel := func() { l.observers = without(l.observers, &o) }
	if l.remote {
		return partitions.Bounds{}, false, cancel
	}
	return l.Bounds, true, cancel
}

func (b *watchedBroker) Fetch(p id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	b.fetches++
	l := &b.logs[p.Number]
	end := func() id.Offset { return q.Isolation.End(l.HighWatermark, l.Withheld) }
	resp := func() {
		a := l.FetchAnswer(0, nil)
		for at := q.Offset; at < end() && (at == q.Offset || (len(a.Batches)+1)*len(b.record) <= q.MaxBytes); at++ {
			a.Batches = append(a.Batches, slices.Clone(b.record))
			batch.Stamp(a.Batches[len(a.Batches)-1], at, 1)
		}
		b.read += len(a.Batches)
		b.responses = append(b.responses, func() { done(a) })
	}
	if q.Offset < end() || q.Until <= b.now {
		resp()
		return func() {}
	}
	var check func()
	giveUp := func() {
		if slices.Contains(l.parked, &check) {
			l.parked = without(l.parked, &check)
			resp()
		}
	}
	check = func() {
		if q.Offset < end() {
			giveUp()
		}
	}
	l.parked = append(l.parked, &check)
	b.Timer(q.Until-b.now, giveUp)
	return giveUp
}

// change applies a change to a partition, and wakes what a broker would wake.
func (b *watchedBroker) change(n int, apply func(*watchedLog)) {
	l := &b.logs[n]
	term := l.Term
	apply(l)
	if !l.remote || l.Term != term {
		observers := l.observers
		l.observers = nil
		for _, o := range observers {
			(*o).Changed()
		}
	}
	for _, check := range l.parked {
		(*check)()
	}
}

func (b *watchedBroker) produce(n int) { b.change(n, func(l *watchedLog) { l.HighWatermark++ }) }

func (b *watchedBroker) deliver(i int) {
	resp := b.responses[i]
	b.responses = slices.Delete(b.responses, i, i+1)
	resp()
}

func (b *watchedBroker) settle() {
	for len(b.responses) > 0 {
		b.deliver(0)
	}
}

func (b *watchedBroker) pass(d time.Duration) {
	b.now += d
	for _, t := range b.timers {
		if t.at <= b.now && slices.Contains(b.timers, t) {
			b.timers = without(b.timers, t)
			t.fire()
		}
	}
}

// testConsumer reads all partitions of a watchedBroker, with a FetchSet or by listing them.
type testConsumer struct {
	t       *testing.T
	broker  *watchedBroker
	parking *Parking
	request FetchRequest
	entries []*FetchEntry
	next    []id.Offset
	ends    []id.Offset // the last high watermarks that it received
	waiting bool
	closed  bool
	last    *Fetch
}

func newTestConsumer(t *testing.T, b *watchedBroker, withSet bool) *testConsumer {
	c := &testConsumer{t: t, broker: b, parking: newTestParking(), request: FetchRequest{MinBytes: 1, MaxBytes: 6 << 20}}
	c.next, c.ends = make([]id.Offset, len(b.logs)), make([]id.Offset, len(b.logs))
	if withSet {
		c.request.Set = NewFetchSet(b)
		for n := range b.logs {
			c.entries = append(c.entries, c.request.Set.Add(testPartition(n), 0, 1<<20, n))
		}
	}
	return c
}

func testPartition(n int) id.Partition { return id.Partition{Topic: 1, Number: int32(n)} }

// fetch starts a fetch. Its response must not show less than was acknowledged before it began, and
// must not be empty if there were records.
func (c *testConsumer) fetch(wait time.Duration) {
	r, before := c.request, slices.Clone(c.broker.logs)
	r.Hold = c.parking.shared.Bytes.Hold()
	if wait > 0 {
		r.Until = c.broker.now + wait
	}
	for n := 0; r.Set == nil && n < len(c.next); n++ {
		r.Parts = append(r.Parts, FetchPart{Partition: testPartition(n), Offset: c.next[n], MostBytes: 1 << 20})
	}
	c.waiting = true
	Start(c.broker, c.parking, r, func(f *Fetch, err error) {
		defer r.Hold.Release()
		c.waiting, c.last = false, f
		if c.closed && r.Set != nil {
			return // a closed set has no partitions to report on
		}
		f.Cut()
		for n, l := range before {
			if f.Total() == 0 && c.next[n] < r.Isolation.End(l.HighWatermark, l.Withheld) || err != nil {
				c.t.Fatalf("partition %d has records, and the response is empty: %v", n, err)
			}
		}
		for _, p := range f.Parts {
			n := p.Partition.Number
			if p.HighWatermark == NotTold && f.Total() > 0 {
				continue
			}
			c.ends[n] = p.HighWatermark
			if p.HighWatermark < before[n].HighWatermark || p.Offset != c.next[n] {
				c.t.Fatalf("partition %d ended at %d, and returned %+v", n, before[n].HighWatermark, p)
			}
			c.next[n] = p.Next
			if r.Set != nil && p.Next != p.Offset {
				c.entries[n].Seek(p.Next, 1<<20)
			}
		}
	})
}

func (c *testConsumer) close() {
	c.closed = true
	if c.request.Set != nil {
		c.request.Set.Close()
	}
	c.parking.Close()
	c.broker.settle()
	for n, l := range c.broker.logs {
		if len(l.observers)+len(l.parked) > 0 || c.waiting || c.parking.shared.idleEntries.Load() != 0 {
			c.t.Fatalf("partition %d still has %d observers and %d parked fetches", n, len(l.observers), len(l.parked))
		}
	}
}

func TestFetchCostIsIndependentOfIdlePartitions(t *testing.T) {
	for _, test := range []struct {
		withSet, remote bool
		perRecord       int // calls of the broker
	}{{true, false, 1}, {false, false, 1}, {true, true, 5}, {false, true, 5}} {
		b := newWatchedBroker(t, 200, test.remote, 1)
		c := newTestConsumer(t, b, test.withSet)
		const warmUp, records = 2, 50
		for n := range warmUp + records {
			if n == warmUp {
				b.fetches = 0
			}
			c.fetch(time.Second)
			b.settle()
			b.produce(n)
			b.settle()
			if c.waiting || c.next[n] != 1 {
				t.Fatalf("%+v: record %d was not delivered", test, n)
			}
			if test.withSet && n > warmUp && len(c.last.Parts) > 3 {
				t.Fatalf("%+v: a fetch of one record has %d parts", test, len(c.last.Parts))
			}
		}
		if b.fetches > test.perRecord*records {
			t.Errorf("%+v: %d records took %d reads", test, records, b.fetches)
		}
		c.close()
	}
}

func TestFetchWaitsForTheStableOffset(t *testing.T) {
	b := newWatchedBroker(t, 2, false, 1)
	c := newTestConsumer(t, b, true)
	c.request.Isolation = partitions.ReadCommitted
	c.fetch(0)
	c.fetch(time.Second)
	b.change(1, func(l *watchedLog) { l.HighWatermark, l.Withheld.Unstable = 1, 1 })
	b.pass(999 * time.Millisecond)
	if !c.waiting {
		t.Fatal("an open transaction ended the wait")
	}
	b.pass(time.Millisecond)
	if c.waiting || len(c.last.Parts) != 1 || c.ends[1] != 1 || b.fetches != 0 {
		t.Fatalf("after %d reads, the high watermarks are %v", b.fetches, c.ends)
	}
	c.fetch(time.Second)
	b.change(1, func(l *watchedLog) { l.Withheld.Unstable = 0 })
	b.settle()
	if c.next[1] != 1 {
		t.Error("the commit did not wake the fetch")
	}
}

// A consumer that lags on more partitions than fit into a response is served all of them in turn,
// and the broker reads little more than it sends.
func TestFullResponsesTakeTurns(t *testing.T) {
	for _, withSet := range []bool{true, false} {
		b := newWatchedBroker(t, 30, false, 100<<10)
		for n := range b.logs {
			b.logs[n].HighWatermark = 1000
		}
		c := newTestConsumer(t, b, withSet)
		c.request.MaxBytes = 1 << 20
		c.fetch(0) // learns the size of responses
		b.settle()
		b.read = 0
		for range 6 {
			c.fetch(0)
			b.settle()
		}
		if slices.Min(c.next) == 0 || slices.Min(c.ends) != 1000 || b.read > 6*10 {
			t.Errorf("set %v: read %d batches, up to offsets %v of %v", withSet, b.read, c.next, c.ends)
		}
	}
}

func TestFetchEndsTheSetsPreviousFetch(t *testing.T) {
	b := newWatchedBroker(t, 2, false, 1)
	c := newTestConsumer(t, b, true)
	ended := false
	r := c.request
	r.Hold, r.Until = c.parking.shared.Bytes.Hold(), time.Second
	Start(b, c.parking, r, func(*Fetch, error) { ended = true })
	c.fetch(time.Second)
	b.produce(1)
	b.settle()
	if !ended || c.next[1] != 1 {
		t.Errorf("the first fetch ended: %v; the second read up to %v", ended, c.next)
	}
	c.fetch(time.Second)
	c.close()
}

// The late response to a fetch that was replaced stops the long poll on which its successor rests.
func TestLateAnswerWakesTheNextFetch(t *testing.T) {
	b := newWatchedBroker(t, 1, true, 1)
	c := newTestConsumer(t, b, true)
	for range minBusy {
		c.fetch(0)
		b.settle()
	}
	r := c.request
	r.Hold, r.Until = c.parking.shared.Bytes.Hold(), time.Second
	Start(b, c.parking, r, func(*Fetch, error) {})
	b.produce(0)        // completes the poll
	b.pass(time.Second) // the fetch asks the leader to confirm that there is nothing
	c.fetch(time.Second)
	b.deliver(1)
	b.settle()
	if c.next[0] != 1 {
		t.Error("the second fetch did not get the record")
	}
}

// Whatever the order of records, responses, timeouts and leader changes, a fetch never keeps
// waiting once it could have MinBytes.
func TestNoWakeUpIsLost(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		b := newWatchedBroker(t, 5, seed&1 == 0, 1)
		c := newTestConsumer(t, b, seed&2 == 0)
		minRecords := 1 + random.IntN(3)
		c.request.MinBytes, c.request.MaxBytes = minRecords*len(b.record), (minRecords+random.IntN(4))*len(b.record)
		for step := range 400 {
			switch n, draw := random.IntN(len(b.logs)), random.IntN(100); {
			case draw < 10:
				b.produce(n)
			case draw < 12:
				b.change(n, func(l *watchedLog) { l.Term, l.remote = l.Term+1, random.IntN(2) == 0 })
			case draw < 22:
				b.pass(time.Duration(random.IntN(800)) * time.Millisecond)
			case draw < 50 && !c.waiting:
				c.fetch(time.Duration(random.IntN(5)) * time.Second)
			case draw < 85 && len(b.responses) > 0:
				b.deliver(random.IntN(len(b.responses)))
			case draw >= 85:
				b.settle()
				lag := 0
				for n, l := range b.logs {
					lag += int(l.HighWatermark - c.next[n])
				}
				if c.waiting && lag >= minRecords {
					t.Fatalf("seed %d, step %d: the fetch waits although there are %d records", seed, step, lag)
				}
			}
		}
		c.close()
	}
}
