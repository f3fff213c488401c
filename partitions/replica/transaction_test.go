package replica_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// txnGroup drives the leader of a group as producers and their coordinators would.
type txnGroup struct {
	*group
	lead      id.Replica
	enlists   []partitions.Enlist // without a response yet
	responses map[partitions.Request]partitions.ProduceAnswer
	search    *replica.Survey
}

func newTxnGroup(t *testing.T, replicas int, limits replica.Limits) *txnGroup {
	g := &txnGroup{group: newGroup(t, 1, replicas), responses: map[partitions.Request]partitions.ProduceAnswer{}}
	g.plain, g.limits = true, limits
	g.observe = func(_ id.Replica, o *replica.Outbox) {
		g.enlists = append(g.enlists, o.Enlists...)
		for _, m := range o.Marked {
			o.Produced = append(o.Produced, partitions.ProduceAnswer{Request: m.Request, Err: m.Err})
		}
		for _, a := range o.Produced {
			if _, twice := g.responses[a.Request]; twice {
				t.Fatalf("request %d is answered twice", a.Request)
			}
			g.responses[a.Request] = a
		}
		o.Produced = nil
		if o.Survey != nil {
			g.search = o.Survey
		}
	}
	g.restart()
	return g
}

func (g *txnGroup) restart() {
	g.now++
	for _, r := range g.order {
		g.crash(r)
		g.start(r)
	}
	g.lead = g.group.lead()
}

func (g *txnGroup) replica() *replica.Replica { return g.members[g.lead].replica }

// txnProduce returns the request for a batch of one record, whose value is given. The transactional id
// is made from the producer id.
func txnProduce(p id.Producer, epoch int16, sequence int32, value string) partitions.Produce {
	b := batch.NewBuilder(batch.None)
	b.Append(1, nil, []byte(value), nil)
	data, _ := b.BuildTransactional(p, epoch, sequence)
	return partitions.Produce{
		Batch: data, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation, AnySequence: true,
		Transaction: partitions.Transactional{ID: fmt.Sprint("id-", p), Add: true},
	}
}

type option func(*partitions.Produce)

func v1(p *partitions.Produce) { p.Transaction.Add = false }

func idempotent(p *partitions.Produce) {
	h, _ := batch.ParseHeader(p.Batch)
	b := batch.NewBuilder(batch.None)
	b.Append(1, nil, nil, nil)
	p.Batch, _ = b.Build(h.Producer, h.Epoch, h.FirstSequence)
	p.Transaction = partitions.Transactional{}
}

func linked(number, after uint64) option {
	return func(p *partitions.Produce) {
		p.Link = partitions.Link{Stream: partitions.StreamID{Number: 1}, Number: number, After: after}
	}
}

func (g *txnGroup) send(p id.Producer, epoch int16, sequence int32, options ...option) partitions.Request {
	q := txnProduce(p, epoch, sequence, "v")
	g.requests++
	q.Request = g.requests
	for _, o := range options {
		o(&q)
	}
	g.replica().Produce(q, moment(g.now))
	clear(q.Batch) // the caller may reuse it
	g.collect(g.lead)
	return q.Request
}

// grant responds to the oldest Enlist.
func (g *txnGroup) grant(n partitions.TransactionNumber, err error) {
	g.t.Helper()
	if len(g.enlists) == 0 {
		g.t.Fatalf("the leader has not asked the coordinator; answers: %v", g.responses)
	}
	g.replica().Enlisted(partitions.EnlistAnswer{Request: g.enlists[0].Request, Number: n, Err: err}, moment(g.now))
	g.enlists = g.enlists[1:]
	g.collect(g.lead)
}

func (g *txnGroup) mark(p id.Producer, epoch int16, n partitions.TransactionNumber, commit bool) partitions.Request {
	g.requests++
	g.replica().Mark(partitions.Marker{Request: g.requests, Producer: p, Epoch: epoch, Number: n, Commit: commit}, moment(g.now))
	g.collect(g.lead)
	return g.requests
}

// open writes the first batch of a transaction.
func (g *txnGroup) open(p id.Producer, epoch int16, n partitions.TransactionNumber) {
	g.t.Helper()
	q := g.send(p, epoch, 0)
	g.grant(n, nil)
	g.expect(nil, q)
}

// expect settles the group, and checks the responses to requests.
func (g *txnGroup) expect(want error, requests ...partitions.Request) {
	g.t.Helper()
	g.settle()
	for _, q := range requests {
		if a, ok := g.responses[q]; !ok || !errors.Is(a.Err, want) {
			g.t.Fatalf("request %d: answered %v with %v, want %v", q, ok, a.Err, want)
		}
	}
}

func (g *txnGroup) expectOffsets(stable, end id.Offset, open int) {
	g.t.Helper()
	s := g.replica().Status()
	if got := s.Withheld.StableOffset(s.HighWatermark); got != stable || s.HighWatermark != end || s.OpenTransactions != open {
		g.t.Fatalf("stable offset %d, high watermark %d, %d open; want %d, %d, %d",
			got, s.HighWatermark, s.OpenTransactions, stable, end, open)
	}
}

func TestTransactionEnlistsOnceAndBeginsInOneWrite(t *testing.T) {
	g := newTxnGroup(t, 3, replica.Limits{})
	first, second, retry := g.send(7, 0, 0, linked(1, 0)), g.send(7, 0, 1, linked(2, 1)), g.send(7, 0, 0)
	g.expect(partitions.ErrPredecessor, g.send(8, 0, 0, idempotent, linked(3, 2)))
	g.expect(partitions.ErrTransactionState, g.send(7, 0, 2, idempotent))
	if len(g.enlists) != 1 || g.enlists[0].ID != "id-7" || !g.enlists[0].Add || len(g.responses) != 2 {
		t.Fatalf("enlists %+v, answers %+v", g.enlists, g.responses)
	}
	g.grant(10, nil)
	if w := g.members[g.lead].unsaved; len(w) != 1 || len(w[0].Entries) != 3 || w[0].Entries[0].Type != partitions.EntryBegin {
		t.Fatalf("got the writes %+v", w)
	}
	g.expect(nil, first, second, retry, g.send(7, 0, 2, linked(4, 2)))
	if a := g.responses; a[first].Base != 0 || a[second].Base != 1 || a[retry].Base != 0 || !a[retry].Duplicate {
		t.Fatalf("got the answers %+v", a)
	}
	g.expect(partitions.ErrTransactionState, g.send(7, 0, 3, idempotent))
	g.expect(partitions.ErrProducerMismatch, g.send(7, 0, 3, func(p *partitions.Produce) { p.Transaction.ID = "other" }))

	g.restart()
	g.expect(nil, g.send(7, 0, 3))
	g.expectOffsets(0, 4, 1)
	scan, _ := g.replica().ScanProducers()
	oldest := g.replica().Status().OldestTransaction
	if p := scan.Run(g.members[g.lead].log); len(p) != 1 || p[0].Open != oldest || oldest.ID != "id-7" || oldest.Number != 10 {
		t.Fatalf("producers %+v, oldest transaction %+v", p, oldest)
	}
	g.expect(nil, g.mark(7, 1, 10, true))
	g.expectOffsets(5, 5, 0)
	scan, _ = g.replica().ScanProducers()
	if p := scan.Run(g.members[g.lead].log); p[0] != (partitions.ActiveProducer{Producer: 7, Epoch: 1, LastSequence: -1, LastTime: -1}) {
		t.Fatalf("producers after the marker: %+v", p)
	}
}

func TestTransactionSequences(t *testing.T) {
	g := newTxnGroup(t, 1, replica.Limits{})
	g.expect(partitions.ErrUnknownProducer, g.send(7, 0, 1))
	g.open(7, 0, 10)
	g.expect(nil, g.mark(7, 1, 10, true))
	g.expect(partitions.ErrFencedProducer, g.send(7, 0, 1))
	g.expect(partitions.ErrOutOfOrderSequence, g.send(7, 1, 1))
	g.open(7, 1, 11)

	// v1 keeps its epoch and its sequence, and an unknown producer may start anywhere.
	q := g.send(8, 0, 5, v1)
	g.grant(0, partitions.ErrNotLeader)
	g.expect(partitions.ErrThrottled, q)
	g.expect(partitions.ErrOutOfOrderSequence, g.send(8, 0, 6, v1))
	q = g.send(8, 0, 5, v1)
	g.grant(12, nil)
	g.expect(nil, q, g.mark(8, 0, 12, true))
	next := g.send(8, 0, 6, v1)
	g.expect(nil, g.send(8, 0, 5, v1)) // a duplicate does not wait for the coordinator
	g.grant(13, nil)
	g.expect(nil, next)
}

func TestFailedEnlistWritesNothing(t *testing.T) {
	g := newTxnGroup(t, 1, replica.Limits{})
	for from, want := range map[error]error{
		partitions.ErrFencedProducer: partitions.ErrFencedProducer, partitions.ErrTransactionBusy: partitions.ErrTransactionBusy,
		partitions.ErrOutcomeUnknown: partitions.ErrThrottled, &partitions.NotLeaderError{Leader: 9}: partitions.ErrThrottled,
	} {
		first, second := g.send(7, 0, 0), g.send(7, 0, 1)
		g.grant(0, from)
		g.expect(want, first, second)
		if from != want && errors.Is(g.responses[first].Err, from) {
			t.Errorf("the coordinator's error is passed on as the partition's: %v", g.responses[first].Err)
		}
	}

	// Rejecting one epoch does not affect the next one.
	old, current := g.send(7, 0, 0), g.send(7, 1, 0)
	g.grant(0, partitions.ErrFencedProducer)
	g.expect(partitions.ErrFencedProducer, old)
	g.tick(5)
	if g.replica().Idle() {
		t.Error("a replica that holds a batch needs ticks")
	}
	g.tick(int(replica.EnlistTimeout.Milliseconds() / partitions.TickMillis))
	g.expect(partitions.ErrThrottled, current)
	g.grant(10, nil)
	g.expectOffsets(0, 0, 0)
}

func TestEnlistAnswerOfAnotherTermIsIgnored(t *testing.T) {
	g := newTxnGroup(t, 3, replica.Limits{})
	q, deposed := g.send(7, 0, 0), g.lead
	g.cut = func(from, to id.Replica) bool { return from == deposed || to == deposed }
	g.tick(60)
	g.expect(partitions.ErrNotLeader, q)
	g.grant(10, nil)
	g.expectOffsets(0, 0, 0)

	g = newTxnGroup(t, 1, replica.Limits{})
	g.send(7, 0, 0)
	g.restart()
	q = g.send(8, 0, 0)
	g.grant(10, nil)
	g.grant(0, partitions.ErrFencedProducer)
	g.expect(partitions.ErrFencedProducer, q)
}

func TestBeginCannotFollowItsMarker(t *testing.T) {
	for _, marker := range []string{"proposed", "applied", "forgotten"} {
		g := newTxnGroup(t, 3, replica.Limits{Producers: 1})
		q := g.send(7, 0, 0, v1)
		m := g.mark(7, 0, 10, false)
		if marker != "proposed" {
			g.expect(nil, m)
		}
		if marker == "forgotten" {
			g.expect(nil, g.send(8, 0, 0, idempotent))
		}
		g.grant(10, nil)
		g.expect(partitions.ErrTransactionState, q)
		if g.replica().Status().OpenTransactions != 0 {
			t.Errorf("marker %s: a transaction hangs", marker)
		}
	}
}

func TestMarkerIsIdempotent(t *testing.T) {
	g := newTxnGroup(t, 3, replica.Limits{})
	g.open(7, 3, 10)
	first, repeat := g.mark(7, 0, 10, true), g.mark(7, 0, 10, true) // no epoch is too low
	if _, responded := g.responses[repeat]; responded {
		t.Fatal("a repeated marker succeeds before the first one is applied")
	}
	g.expect(nil, first, repeat)
	q := g.send(7, 3, 1)
	g.grant(11, nil)
	g.expect(nil, q, g.mark(7, 9, 10, false))
	g.expectOffsets(2, 3, 1)
	g.expect(partitions.ErrInvalidBatch, g.mark(7, 3, 0, true))

	g.cut = func(id.Replica, id.Replica) bool { return true }
	first, repeat = g.mark(7, 3, 11, true), g.mark(7, 3, 11, true)
	g.tick(60)
	g.expect(partitions.ErrOutcomeUnknown, first, repeat)
}

func TestOrphanEndsByItsMarkerOrTheNextBegin(t *testing.T) {
	g := newTxnGroup(t, 1, replica.Limits{})
	g.open(7, 0, 10)
	g.open(8, 0, 11)
	g.expect(nil, g.mark(7, 0, 20, true), g.mark(8, 0, 21, true))
	g.expectOffsets(0, 4, 2)
	g.expect(nil, g.mark(7, 0, 10, false))
	g.expectOffsets(1, 5, 1)
	q := g.send(8, 0, 1, v1)
	g.grant(22, nil)
	g.expect(nil, q)
	g.expectOffsets(5, 6, 1)
}

func TestTransactionLimits(t *testing.T) {
	g := newTxnGroup(t, 1, replica.Limits{OpenTransactions: 2, Producers: 1})
	g.open(7, 0, 10)
	second, third := g.send(8, 0, 0), g.send(9, 0, 0)
	g.expect(partitions.ErrThrottled, g.send(10, 0, 0))
	for range 2*replica.WindowBatches - 1 {
		g.send(8, 0, 0)
	}
	g.expect(partitions.ErrThrottled, g.send(8, 0, 0))
	g.grant(11, nil)
	g.grant(12, nil)
	g.expect(nil, second)
	g.expect(partitions.ErrTooManyTransactions, third, g.send(10, 0, 0))

	// The table of one producer keeps both that have open transactions.
	g.expect(nil, g.send(20, 0, 0, idempotent), g.send(21, 0, 0, idempotent))
	g.expect(nil, g.send(7, 0, 1), g.mark(8, 1, 11, true))
	g.open(9, 0, 12)
	if n := g.replica().Status().Producers; n != 2 {
		t.Errorf("the table has %d producers, want 2", n)
	}
}

func TestMarkersUseTheDiskReserve(t *testing.T) {
	g := newTxnGroup(t, 1, replica.Limits{})
	g.open(7, 0, 10)
	g.replica().SetDiskFull(partitions.ErrDiskFull)
	g.expect(partitions.ErrDiskFull, g.send(7, 0, 1))
	g.expect(nil, g.mark(7, 1, 10, false), g.send(8, 0, 0, idempotent, func(p *partitions.Produce) { p.Reserve = true }))
	g.expectOffsets(3, 3, 0)
}

func TestClientsCannotWriteMarkers(t *testing.T) {
	g := newTxnGroup(t, 1, replica.Limits{})
	marker := func(producer id.Producer) option {
		return func(p *partitions.Produce) {
			p.Batch = batch.NewMarker(batch.Marker{Producer: producer, Number: 10}, 1)
			copy(p.Batch[batch.HeaderSize-8:], []byte{0, 0, 0, 0}) // a valid sequence
		}
	}
	restore := func(p *partitions.Produce) { p.ExpectEnd, p.Restore.Next = 0, 1 }
	noID := func(p *partitions.Produce) { p.Transaction = partitions.Transactional{} }
	withID := func(p *partitions.Produce) { p.Transaction.ID = "id" }
	g.expect(partitions.ErrInvalidBatch,
		g.send(7, 0, 0, marker(7)), g.send(7, 0, 0, marker(7), noID), g.send(7, 0, 0, marker(-1), noID, restore),
		g.send(-1, 0, 0, noID, restore), g.send(7, 0, 0, noID), g.send(-1, 0, 0), g.send(7, 0, 0, idempotent, withID))
	g.plain = false
	g.restart()
	g.expect(partitions.ErrInvalidBatch, g.send(7, 0, 0), g.mark(7, 0, 10, true))
}

func TestRetentionStopsAtTheStableOffset(t *testing.T) {
	for _, retention := range []partitions.Retention{{ByAge: true, Millis: 100}, {BySize: true, Bytes: 1}} {
		g := newTxnGroup(t, 1, replica.Limits{})
		g.replica().Configure(partitions.Settings{MaxBatchBytes: 1 << 20, Retention: retention})
		retain := func() id.Offset {
			for range 3 {
				g.now += 1000
				g.replica().Retain(moment(g.now), true)
				g.collect(g.lead)
				if g.search != nil {
					_ = g.search.Run(g.members[g.lead].log)
					g.replica().Surveyed(g.search, moment(g.now))
					g.search = nil
					g.collect(g.lead)
					g.settle()
				}
			}
			return g.replica().Status().LogStart
		}
		g.expect(nil, g.send(8, 0, 0, idempotent))
		g.open(7, 0, 10)
		g.expect(nil, g.send(7, 0, 1), g.send(8, 0, 1, idempotent), g.send(8, 0, 2, idempotent))
		if start := retain(); start != 1 {
			t.Errorf("%+v: the log starts at %d while a transaction is open at 1", retention, start)
		}

		// DeleteRecords may pass the stable offset, as in Kafka. The transaction stays open.
		g.replica().DeleteRecords(partitions.DeleteRecords{Before: 2}, moment(g.now))
		g.collect(g.lead)
		g.settle()
		g.expectOffsets(2, 5, 1)
		g.expect(nil, g.mark(7, 1, 10, true))
		if retain() < 5 {
			t.Errorf("%+v: retention does not continue after the commit", retention)
		}
	}
}

func TestRecoveryAbortsOpenTransactions(t *testing.T) {
	g := newTxnGroup(t, 3, replica.Limits{})
	g.open(7, 0, 10)
	survivor := g.members[g.lead].log
	inheritance, err := partitions.Inherit(survivor.Recovered(), placed(9)[0])
	if err != nil {
		t.Fatal(err)
	}
	taken, err := inheritance.Take(survivor.entries)
	end, state, endErr := inheritance.End()
	if err != nil || endErr != nil {
		t.Fatal(err, endErr)
	}
	base, _ := inheritance.Birth()
	heir := &memoryLog{replica: 9, base: base, checkpoint: inheritance.Newest(), entries: slices.Concat(taken, end), state: state}
	_ = heir.Sync()
	g.order, g.network = nil, nil
	g.add(9, heir)
	g.lead = g.group.lead()
	g.expectOffsets(1+partitions.InheritedOffsets, 1+partitions.InheritedOffsets, 0)

	// The producer learns of it with its next batch, and the coordinator's marker succeeds.
	q := g.send(7, 0, 1)
	g.grant(10, nil)
	g.expect(partitions.ErrTransactionState, q)
	g.expect(nil, g.mark(7, 1, 10, false))
	g.open(7, 1, 11)
}
