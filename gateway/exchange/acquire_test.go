package exchange

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// queueCluster is a QueueBroker on one goroutine. It only counts records, each of which has a batch
// of recordBytes. Requests are served by step, in random order.
type queueCluster struct {
	watchedBroker
	random  *rand.Rand
	queues  []fakeQueue
	pending []*fakeCall
	writes  int
	shared  *Shared
	parking *Parking
}

const recordBytes = 100

type fakeQueue struct {
	available, locked int
	next              id.Offset
	hangs             bool
	err               error
}

type fakeCall struct {
	queues.Request
	queue *fakeQueue
	done  func(queues.Answer)
}

func newQueueCluster(seed uint64, available ...int) *queueCluster {
	limits := Limits{ParkedFetches: 2}.WithDefaults()
	c := &queueCluster{random: rand.New(rand.NewPCG(seed, 1)), shared: NewShared(limits, 1)}
	c.now, c.parking = time.Second, NewParking(c.shared, limits)
	for _, n := range available {
		c.queues = append(c.queues, fakeQueue{available: n})
	}
	return c
}

func (c *queueCluster) ChangeQueues(catalog.QueueCommand, func(error)) { panic("the queue is open") }

func (c *queueCluster) Queue(p id.Partition, r queues.Request, done func(queues.Answer)) func() {
	call := &fakeCall{Request: r, queue: &c.queues[p.Number], done: done}
	c.pending = append(c.pending, call)
	return func() { call.Until = 0 }
}

// step serves one request that does not have to wait, and reports whether there was one.
func (c *queueCluster) step() bool {
	due := slices.DeleteFunc(slices.Clone(c.pending), func(r *fakeCall) bool {
		return r.queue.hangs || r.queue.err == nil && r.queue.available == 0 && r.Until > c.now
	})
	if len(due) == 0 {
		return false
	}
	r := due[c.random.IntN(len(due))]
	c.pending = without(c.pending, r)
	q, a := r.queue, queues.Answer{Acked: len(r.Acks) > 0}
	if q.err != nil {
		r.done(queues.Answer{Err: q.err})
		return true
	}
	for _, ack := range r.Acks {
		q.locked -= ack.Len()
		if ack.Type == queues.AckReturn {
			q.available += ack.Len()
		}
	}
	if n := min(q.available, int(r.MaxRecords), max(int(r.MaxBytes)/recordBytes, 1)); r.Op == queues.OpAcquire && n > 0 {
		a.Acquired = []queues.Acquired{{Span: queues.Span{First: q.next, Next: q.next + id.Offset(n)}, Count: 1}}
		a.Batches = [][]byte{make([]byte, n*recordBytes)}
		q.available, q.locked, q.next = q.available-n, q.locked+n, q.next+id.Offset(n)
	}
	if a.Acked || a.Acquired != nil {
		c.writes++
	}
	a.Ready = int32(q.available)
	r.done(a)
	return true
}

// run serves requests and timers for a while, or until stop reports true.
func (c *queueCluster) run(d time.Duration, stop func() bool) {
	for end := c.now + d; ; c.now += 10 * time.Millisecond {
		for _, t := range c.timers {
			if t.at <= c.now {
				c.timers = without(c.timers, t)
				t.fire()
			}
		}
		for !stop() && c.step() {
		}
		if stop() || c.now >= end {
			return
		}
	}
}

func never() bool { return false }

// fakeWorker sends one request at a time, and accepts its records with the next one.
type fakeWorker struct {
	*queueCluster
	rotation Rotation
	last     *Acquisition // nil while a request is in progress
	maxBytes int
}

func (c *queueCluster) worker() *fakeWorker { return &fakeWorker{queueCluster: c, maxBytes: 1 << 20} }

func (w *fakeWorker) send(maxRecords int, wait time.Duration) {
	r := AcquireRequest{
		Queue: "q", MaxRecords: maxRecords, MaxBytes: w.maxBytes, Until: w.now + wait, Rotation: &w.rotation,
		Parking: w.parking, Hold: w.shared.Bytes.Hold(),
	}
	for n := range w.queues {
		p := QueuePart{Partition: id.Partition{Topic: 16, Number: int32(n)}, Queue: 1}
		for i := 0; w.last != nil && i < len(w.last.Parts[n].Acquired); i++ {
			p.Acks = append(p.Acks, queues.Ack{Span: w.last.Parts[n].Acquired[i].Span, Type: queues.AckAccept})
		}
		r.Parts = append(r.Parts, p)
	}
	w.last = nil
	NewQueues(w.queueCluster, queues.StartEarliest).Acquire(r, func(a *Acquisition) {
		w.last = a
		a.Hold.Release()
	})
}

// await returns the response, and how long it took.
func (w *fakeWorker) await(t *testing.T) (*Acquisition, time.Duration) {
	t.Helper()
	began := w.now
	w.run(time.Minute, func() bool { return w.last != nil })
	if w.last == nil {
		t.Fatal("the request never completes")
	}
	return w.last, w.now - began
}

func (w *fakeWorker) acquire(t *testing.T, maxRecords int, wait time.Duration) (*Acquisition, time.Duration) {
	t.Helper()
	w.send(maxRecords, wait)
	return w.await(t)
}

// Whatever partitions hang, fail or fill, a response stays within its budgets, and in the end exactly
// the records of responses are locked.
func TestAcquireLosesNoLock(t *testing.T) {
	for seed := range uint64(300) {
		c := newQueueCluster(seed, make([]int, 1+seed%20)...)
		w, held := c.worker(), 0
		for range 12 {
			for range 3 {
				q := &c.queues[c.random.IntN(len(c.queues))]
				q.available += c.random.IntN(2) * c.random.IntN(30)
				q.hangs = len(c.queues) > 1 && c.random.IntN(4) == 0
			}
			budget := 1 + c.random.IntN(25)
			w.maxBytes = recordBytes * (1 + c.random.IntN(30))
			w.send(budget, time.Duration(c.random.IntN(3))*200*time.Millisecond)
			c.run(time.Duration(c.random.IntN(400))*time.Millisecond, func() bool { return w.last != nil })
			c.queues[c.random.IntN(len(c.queues))].hangs = false
			a, _ := w.await(t)
			held = 0
			for i := range a.Parts {
				held += countAcquired(a.Parts[i].Acquired)
			}
			if held > budget || held != a.Records() || a.Bytes() > w.maxBytes {
				t.Fatalf("seed %d: %d records (%d) of %d, %d bytes of %d", seed, held, a.Records(), budget, a.Bytes(), w.maxBytes)
			}
		}
		locked := 0
		for i := range c.queues {
			c.queues[i].hangs = false
		}
		c.run(0, never)
		for _, q := range c.queues {
			locked += q.locked
		}
		if locked != held || len(c.pending)+len(c.timers)+c.shared.Parked()+c.shared.Bytes.Used() != 0 {
			t.Fatalf("seed %d: %d locked, %d held; left over: %d calls, %d timers, %d parked, %d bytes", seed, locked, held,
				len(c.pending), len(c.timers), c.shared.Parked(), c.shared.Bytes.Used())
		}
	}
}

func TestBusyWorkerPaysOneWritePerRequest(t *testing.T) {
	for partitions, limit := range map[int]int{1: 80, 6: 90} { // a change of partition costs one more
		c := newQueueCluster(1, slices.Repeat([]int{1000}, partitions)...)
		w := c.worker()
		for range 80 {
			if a, _ := w.acquire(t, 10, time.Second); a.Records() != 10 {
				t.Fatalf("%d records", a.Records())
			}
		}
		if c.writes > limit {
			t.Errorf("%d partitions: %d writes for 80 requests", partitions, c.writes)
		}
	}
}

func TestNoPartitionStarves(t *testing.T) {
	c := newQueueCluster(1, 1e6, 0, 1e6, 0)
	w := c.worker()
	for i := range 60 {
		c.now += 10 * time.Millisecond
		if i == 10 {
			c.queues[3].available = 1
		}
		w.acquire(t, 1, time.Second)
	}
	if q := c.queues; q[0].next < 20 || q[2].next < 20 || q[3].next != 1 {
		t.Errorf("the partitions gave %d, %d and %d records", q[0].next, q[2].next, q[3].next)
	}
}

func TestSparsePartitionsShareARequest(t *testing.T) {
	c := newQueueCluster(1, 0, 0, 0, 0)
	w := c.worker()
	for i := range c.queues {
		c.queues[i].available = 3
	}
	w.acquire(t, 1, 0)
	c.run(0, never)
	if a, _ := w.acquire(t, 100, 0); a.Records() != 11 {
		t.Errorf("%d records, want all 11", a.Records())
	}
}

func TestHangingPartitionDelaysOthersBriefly(t *testing.T) {
	c := newQueueCluster(1, 100, 0)
	w := c.worker()
	w.acquire(t, 1, 0)
	c.queues[0].hangs, c.queues[1].available = true, 100
	a, took := w.acquire(t, 1, 30*time.Second)
	if a.Records() != 1 || took > StallTime+writeTimeout || !errors.Is(a.Parts[0].AckResult(0), partitions.ErrOutcomeUnknown) {
		t.Errorf("%d records after %v, acknowledgement: %v", a.Records(), took, a.Parts[0].AckResult(0))
	}
	for range 20 {
		if a, took := w.acquire(t, 1, 30*time.Second); a.Records() != 1 || took > 0 {
			t.Fatalf("later: %d records after %v", a.Records(), took)
		}
	}
}

func TestStalledPartitionCannotExceedTheBudget(t *testing.T) {
	c := newQueueCluster(1, 100, 0)
	w := c.worker()
	w.acquire(t, 1, 0)
	c.queues[0].hangs, c.queues[1].available = true, 3
	w.send(5, 30*time.Second)
	c.run(time.Second, func() bool { return c.queues[1].locked > 0 })
	c.queues[0].hangs = false
	a, _ := w.await(t)
	c.run(0, never)
	if a.Records() != 5 || c.queues[0].locked != 2 || c.queues[1].locked != 3 {
		t.Errorf("%d records; locked: %d and %d", a.Records(), c.queues[0].locked, c.queues[1].locked)
	}
}

func TestFailedPartitionIsAskedAgainDuringTheWait(t *testing.T) {
	c := newQueueCluster(1, 1, 0)
	c.queues[0].err = partitions.ErrNotLeader
	w := c.worker()
	w.send(1, 30*time.Second)
	c.run(time.Second, never)
	c.queues[0].err = nil
	if a, took := w.await(t); a.Records() != 1 || a.Parts[0].Err != nil || took > retryInterval {
		t.Errorf("%d records after %v: %v", a.Records(), took, a.Parts[0].Err)
	}
	c.queues[1].err = queues.ErrUnknown
	if a, took := w.acquire(t, 1, 30*time.Second); took > 0 || !errors.Is(a.Parts[1].Err, queues.ErrUnknown) {
		t.Errorf("a deleted queue: %v after %v", a.Parts[1].Err, took)
	}
}

func TestRecordsOfAClosedConnectionAreReturned(t *testing.T) {
	for partitions := 1; partitions <= 2; partitions++ {
		c := newQueueCluster(1, make([]int, partitions)...)
		w := c.worker()
		w.send(5, 30*time.Second)
		c.run(time.Second, never)
		c.queues[0].available = 3
		c.run(0, func() bool { return c.pending[len(c.pending)-1].Op == queues.OpAcquire })
		c.parking.Close()
		a, took := w.await(t)
		c.run(0, never)
		if q := c.queues[0]; a.Records() != 0 || took > 0 || q.next != 3 || q.available != 3 || c.shared.Parked() != 0 {
			t.Errorf("%d partitions: %d records after %v, %+v", partitions, a.Records(), took, q)
		}
	}
}

func TestAcquireKeepsTheGatewaysLimits(t *testing.T) {
	c := newQueueCluster(1, 0, 0)
	c.worker().send(1, time.Second)
	c.worker().send(1, time.Second)
	if a, _ := c.worker().acquire(t, 1, time.Second); a.Refusal != errParked {
		t.Errorf("a third waiting request: %v", a.Refusal)
	}
	c.run(2*time.Second, never)

	c.queues[1].available, c.shared.Bytes = 5, NewBudget(recordBytes)
	a, _ := c.worker().acquire(t, 5, 0)
	c.run(0, never)
	if a.Refusal != ErrBytesInAll || a.Records() != 0 || c.queues[1].available != 5 {
		t.Errorf("without memory: %v, %d records, %+v", a.Refusal, a.Records(), c.queues[1])
	}
}
