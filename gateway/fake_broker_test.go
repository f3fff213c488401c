package gateway

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	testNode    = id.Node(0xa1)
	testCluster = id.Cluster(0xc1)
	testStart   = id.Timestamp(1_700_000_000_000)
)

// fakeBroker gives a server's connections something to wait for: it stores batches and parks fetches.
// Completions run at once, or after hold, at release. The tests of single requests are in package native.
type fakeBroker struct {
	exchange.Broker // nil, for the requests that no test sends

	mu        sync.Mutex
	now       partitions.Moment
	fold      *catalog.StateMachine
	offset    id.Offset // of the next catalog command
	logs      map[id.Partition]*fakeLog
	unapplied []catalog.Command // applied to the catalog by the next refresh

	streams atomic.Uint64

	holding bool
	held    []func()
	calls   []string // every call to a partition, in order
}

type fakeLog struct {
	batches [][]byte
	end     id.Offset
	parked  []*fakeFetch
}

type fakeFetch struct {
	request partitions.Fetch
	done    func(partitions.FetchAnswer)
}

func newFakeBroker(t testing.TB, topics ...catalog.CreateTopic) *fakeBroker {
	b := &fakeBroker{now: partitions.Moment{Time: testStart, Elapsed: time.Hour}, fold: catalog.NewStateMachine(), logs: map[id.Partition]*fakeLog{}}
	b.apply(catalog.Bootstrap{Cluster: testCluster, Node: testNode, At: testStart})
	for _, c := range topics {
		c.Placements, c.At = catalog.PlaceOn(c.Partitions, testNode), testStart
		if r := b.apply(c); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return b
}

// topic is a CreateTopic for newFakeBroker.
func topic(name string, partitions int32) catalog.CreateTopic {
	return catalog.CreateTopic{Name: id.Topic(name), Partitions: partitions}
}

func (b *fakeBroker) apply(c catalog.Command) catalog.Result {
	r := b.fold.Apply(b.offset, catalog.Batch(c, b.now.Time)).(catalog.Result)
	b.offset++
	return r
}

func (b *fakeBroker) Catalog() *catalog.State {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.fold.State()
}

// Down reports a cluster of one broker, which is up.
func (b *fakeBroker) Down() (down, of int) {
	for node, known := range b.Catalog().Nodes {
		if known.State == catalog.Gone {
			continue
		}
		of++
		if node != testNode {
			down++
		}
	}
	return down, of
}

func (b *fakeBroker) Now() partitions.Moment {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.now
}

// After calls f at once, or at release.
func (b *fakeBroker) After(d time.Duration, f func()) {
	b.complete(func() {
		b.advance(int(d.Milliseconds()))
		f()
	})
}

func (b *fakeBroker) NewStream() uint64 { return b.streams.Add(1) }

// complete runs completions now, or defers them after hold. It is called without the lock.
func (b *fakeBroker) complete(completions ...func()) {
	b.mu.Lock()
	if b.holding {
		b.held = append(b.held, completions...)
		completions = nil
	}
	b.mu.Unlock()
	for _, c := range completions {
		c()
	}
}

// hold defers completions until release.
func (b *fakeBroker) hold() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.holding = true
}

// release runs the deferred completions, newest first: the gateway must not rely on their order.
func (b *fakeBroker) release() {
	b.mu.Lock()
	held := b.held
	b.holding, b.held = false, nil
	b.mu.Unlock()
	for i := len(held) - 1; i >= 0; i-- {
		held[i]()
	}
}

// log returns a partition's log. The caller holds the lock.
func (b *fakeBroker) log(p id.Partition) *fakeLog {
	if b.logs[p] == nil {
		b.logs[p] = &fakeLog{}
	}
	return b.logs[p]
}

func (l *fakeLog) append(data []byte) id.Offset {
	data = bytes.Clone(data)
	base := l.end
	batch.Stamp(data, base, 7)
	h, err := batch.Verify(data)
	if err != nil {
		panic(err)
	}
	l.batches = append(l.batches, data)
	l.end = h.NextOffset()
	return base
}

// wake unparks the fetches for which f is true, and returns their completions.
func (l *fakeLog) wake(f func(*fakeFetch) bool) []func() {
	var completions []func()
	kept := l.parked[:0:0]
	for _, w := range l.parked {
		if !f(w) {
			kept = append(kept, w)
			continue
		}
		a := l.read(w.request)
		completions = append(completions, func() { w.done(a) })
	}
	l.parked = kept
	return completions
}

func (b *fakeBroker) Fetch(p id.Partition, r partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	b.mu.Lock()
	b.calls = append(b.calls, fmt.Sprintf("fetch %v", p))
	l := b.log(p)
	if r.Offset != l.end || r.Until <= b.now.Elapsed {
		a := l.read(r)
		b.mu.Unlock()
		b.complete(func() { done(a) })
		return func() {}
	}
	w := &fakeFetch{request: r, done: done}
	l.parked = append(l.parked, w)
	b.mu.Unlock()
	return func() {
		b.mu.Lock()
		completions := l.wake(func(f *fakeFetch) bool { return f == w })
		b.mu.Unlock()
		b.complete(completions...)
	}
}

// advance moves the clock and ends expired waits.
func (b *fakeBroker) advance(ms int) {
	b.mu.Lock()
	b.now.Time += id.Timestamp(ms)
	b.now.Elapsed += time.Duration(ms) * time.Millisecond
	var completions []func()
	for _, l := range b.logs {
		completions = append(completions, l.wake(func(f *fakeFetch) bool { return f.request.Until <= b.now.Elapsed })...)
	}
	b.mu.Unlock()
	b.complete(completions...)
}

// parked counts the fetches that wait.
func (b *fakeBroker) parked() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := 0
	for _, l := range b.logs {
		n += len(l.parked)
	}
	return n
}

// seen returns the calls so far.
func (b *fakeBroker) seen() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return append([]string(nil), b.calls...)
}

func (b *fakeBroker) Self() id.Node                                   { return 0 }
func (b *fakeBroker) Brokers() partitions.ClusterView                 { return b.Cluster() }
func (b *fakeBroker) ServeClientReports(func([]byte) ([]byte, error)) {}

// Watch returns bounds that contain no offset, so every fetch reads the partition.
func (b *fakeBroker) Watch(id.Partition, partitions.Observer) (partitions.Bounds, bool, func()) {
	return partitions.Bounds{LogStart: 1}, true, func() {}
}

// Timer never fires: no partition rests, so each read ends at its deadline by itself.
func (b *fakeBroker) Timer(time.Duration, func()) (cancel func()) { return func() {} }

func (b *fakeBroker) Refresh(done func(error)) {
	b.complete(func() {
		b.mu.Lock()
		for _, c := range b.unapplied {
			b.apply(c)
		}
		b.unapplied = nil
		b.mu.Unlock()
		done(nil)
	})
}

func (b *fakeBroker) Cluster() partitions.ClusterView {
	return partitions.ClusterView{Cluster: testCluster, Self: testNode, Nodes: []partitions.NodeView{{Node: testNode, Alive: true}}}
}

func (b *fakeBroker) Leader(id.Partition) (id.Node, id.Term) { return testNode, 7 }

func (b *fakeBroker) ChangeSecurity(c catalog.SecurityCommand, done func(error)) {
	b.mu.Lock()
	err := b.apply(c).Err
	b.mu.Unlock()
	b.complete(func() { done(err) })
}

func (b *fakeBroker) Produce(p id.Partition, r partitions.Produce, done func(partitions.ProduceAnswer)) {
	b.mu.Lock()
	b.calls = append(b.calls, fmt.Sprintf("produce %v", p))
	l := b.log(p)
	a := partitions.ProduceAnswer{AppendTime: -1}
	a.Base = l.append(r.Batch)
	a.HighWatermark, a.Term = l.end, 7
	woken := l.wake(func(f *fakeFetch) bool { return f.request.Offset < l.end })
	b.mu.Unlock()
	b.complete(append(woken, func() { done(a) })...)
}

func (l *fakeLog) read(f partitions.Fetch) (a partitions.FetchAnswer) {
	a.HighWatermark, a.Term = l.end, 7
	size := 0
	for _, b := range l.batches {
		h, err := batch.ParseHeader(b)
		if err != nil {
			panic(err)
		}
		if h.NextOffset() <= f.Offset {
			continue
		}
		if size += len(b); size > f.MaxBytes && len(a.Batches) > 0 {
			break
		}
		a.Batches = append(a.Batches, b)
	}
	return a
}

func (b *fakeBroker) Describe(p id.Partition, done func(partitions.Status)) {
	b.complete(func() {
		done(partitions.Status{Partition: p, Node: testNode, Role: partitions.RoleLeader, Ready: true})
	})
}
