package replica_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/testenv"
)

// modelProducer is a transactional producer together with its state in the coordinator.
type modelProducer struct {
	id       id.Producer
	v2       bool
	epoch    int16
	sequence int32
	open     *modelTransaction
	ending   *modelTransaction // decided, and its marker is not acknowledged
	past     []*modelTransaction
}

type modelTransaction struct {
	number  partitions.TransactionNumber
	epoch   int16
	batches []partitions.Produce
	unacked []int // indexes into batches
	marker  partitions.Marker
}

// txnWorkload runs transactions on a group under faults. It delays, repeats and loses their
// requests.
type txnWorkload struct {
	*group
	producers []*modelProducer
	number    partitions.TransactionNumber
	late      []func() // messages between leaders and coordinators
	onSuccess map[partitions.Request]func()
	writers   map[string]*modelTransaction // by the value of a record
	acked     map[string]id.Offset

	log         map[id.Index]partitions.Entry // committed
	statuses    []partitions.Status
	checkpoints map[*partitions.Checkpoint]bool // live ones and bases
}

func TestRandomTransactions(t *testing.T) {
	seeds, commits := uint64(30), 0
	if testenv.Reduced() {
		seeds = 6
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newTxnWorkload(t, seed)
			w.injectFaults(3000)
			w.finish()
			commits += w.verify()
		})
	}
	t.Logf("%d records were committed", commits)
	if commits < int(seeds) {
		t.Error("the workload makes too little progress")
	}
}

func newTxnWorkload(t *testing.T, seed uint64) *txnWorkload {
	w := &txnWorkload{
		group: newGroup(t, seed+700, 3), onSuccess: map[partitions.Request]func(){}, writers: map[string]*modelTransaction{},
		acked: map[string]id.Offset{}, log: map[id.Index]partitions.Entry{}, checkpoints: map[*partitions.Checkpoint]bool{},
	}
	w.plain, w.observe, w.workload = true, w.take, w.step
	w.limits = replica.Limits{CheckpointBytes: 300, TailBytes: 200, UncommittedBytes: 4000, OpenTransactions: 4, Producers: 2 + int(seed%2)*8}
	for _, r := range w.order {
		w.start(r)
	}
	w.add(4, empty(4))
	w.add(5, empty(5))
	for p := range id.Producer(5) {
		w.producers = append(w.producers, &modelProducer{id: 1 + p, v2: p%2 == 0})
	}
	w.lead()
	return w
}

// take passes on a replica's responses and enlists, and records its state.
func (w *txnWorkload) take(r id.Replica, o *replica.Outbox) {
	for _, m := range o.Marked {
		o.Produced = append(o.Produced, partitions.ProduceAnswer{Request: m.Request, Err: m.Err})
	}
	o.Produced = slices.DeleteFunc(o.Produced, func(a partitions.ProduceAnswer) bool {
		done := w.onSuccess[a.Request]
		if done != nil && a.Err == nil {
			if value, ok := w.pending[a.Request]; ok {
				w.acked[value] = a.Base
			}
			done()
		}
		return done != nil
	})
	for _, e := range o.Enlists {
		w.late = append(w.late, func() { w.coordinate(r, e) })
	}
	m := w.members[r]
	s := m.replica.Status()
	if n := len(w.statuses); n == 0 || w.statuses[n-1].Applied != s.Applied {
		w.statuses = append(w.statuses, s)
	}
	w.checkpoints[o.Checkpoint], w.checkpoints[m.log.base] = true, true
	for _, e := range slices.Backward(m.log.entries) {
		if _, known := w.log[e.Index]; !known && len(m.unsaved) == 0 && e.Index <= s.Applied {
			w.log[e.Index] = e
		}
	}
}

// coordinate decides an Enlist now. The response arrives later, perhaps at a restarted replica.
func (w *txnWorkload) coordinate(r id.Replica, e partitions.Enlist) {
	p, a := w.producers[e.Producer-1], partitions.EnlistAnswer{Request: e.Request}
	switch {
	case w.random.IntN(10) == 0:
		a.Err = partitions.ErrOutcomeUnknown
	case e.Epoch != p.epoch:
		a.Err = partitions.ErrFencedProducer
	case p.open == nil:
		a.Err = partitions.ErrTransactionState
	default:
		a.Number = p.open.number
	}
	w.late = append(w.late, func() {
		if m := w.members[r]; m.replica != nil {
			m.replica.Enlisted(a, moment(w.now))
			w.collect(r)
		}
	})
}

func (w *txnWorkload) step() {
	p, leader := w.producers[w.random.IntN(len(w.producers))], w.leader()
	switch draw := w.random.IntN(100); {
	case draw < 15 && len(w.late) > 0:
		i := w.random.IntN(len(w.late))
		deliver := w.late[i]
		w.late = slices.Delete(w.late, i, i+1)
		deliver()
	case draw < 15 || leader == 0:
	case draw < 17 && len(p.past) > 0:
		// A delayed v1 batch can join the next transaction of its epoch, which is a stated limit.
		if old := p.past[w.random.IntN(len(p.past))]; draw == 15 && old.epoch < p.epoch {
			w.send(leader, old, w.random.IntN(len(old.batches)))
		} else {
			w.mark(leader, p, old)
		}
	case draw < 50:
		w.advance(leader, p)
	case draw < 52 && p.open != nil:
		w.decide(p, false)
	case draw == 52:
		w.settle()
	}
}

// advance takes a producer's next step.
func (w *txnWorkload) advance(leader id.Replica, p *modelProducer) {
	if p.ending != nil {
		w.mark(leader, p, p.ending)
		return
	}
	if p.open == nil {
		w.number++
		p.open = &modelTransaction{number: w.number, epoch: p.epoch}
	}
	switch x := p.open; {
	case len(x.unacked) > 0 && (len(x.unacked) == 3 || !p.v2 || w.random.IntN(4) > 0):
		w.send(leader, x, x.unacked[w.random.IntN(len(x.unacked))])
	case len(x.batches) > 0 && len(x.unacked) == 0 && w.random.IntN(3) > 0:
		w.decide(p, true)
	default:
		value := fmt.Sprintf("transaction %d, batch %d", x.number, len(x.batches))
		q := txnProduce(p.id, p.epoch, p.sequence, value)
		q.Transaction.Add = p.v2
		p.sequence++
		x.batches, x.unacked, w.writers[value] = append(x.batches, q), append(x.unacked, len(x.batches)), x
		w.send(leader, x, len(x.batches)-1)
	}
}

func (w *txnWorkload) send(leader id.Replica, x *modelTransaction, i int) {
	w.requests++
	q := x.batches[i]
	q.Request, w.pending[w.requests] = w.requests, valueAt(q.Batch, 0)
	w.onSuccess[q.Request] = func() { x.unacked = slices.DeleteFunc(x.unacked, func(u int) bool { return u == i }) }
	w.members[leader].replica.Produce(q, moment(w.now))
	w.collect(leader)
}

// decide ends the open transaction. A v1 producer keeps its epoch, unless a batch's outcome is
// unknown.
func (w *txnWorkload) decide(p *modelProducer, commit bool) {
	x := p.open
	if p.v2 || len(x.unacked) > 0 {
		p.epoch, p.sequence = p.epoch+1, 0
	}
	x.marker = partitions.Marker{Producer: p.id, Epoch: p.epoch, Number: x.number, Commit: commit}
	p.open, p.ending, p.past = nil, x, append(p.past, x)
}

func (w *txnWorkload) mark(leader id.Replica, p *modelProducer, x *modelTransaction) {
	w.requests++
	m := x.marker
	m.Request = w.requests
	w.onSuccess[m.Request] = func() {
		if p.ending == x {
			p.ending = nil
		}
	}
	w.members[leader].replica.Mark(m, moment(w.now))
	w.collect(leader)
}

// finish heals the group, ends all transactions, and then delivers the messages that are left.
func (w *txnWorkload) finish() {
	w.network, w.cut = nil, func(id.Replica, id.Replica) bool { return false }
	for _, r := range w.order {
		if w.members[r].replica == nil {
			w.start(r)
		}
	}
	w.tick(100)
	for _, p := range w.producers {
		if p.open != nil {
			w.decide(p, false)
		}
		for try := 0; p.ending != nil && try < 20; try++ {
			w.mark(w.lead(), p, p.ending)
			w.tick(5)
		}
	}
	for i := 0; i < len(w.late); i++ {
		w.late[i]()
	}
	w.tick(5)
	w.compare()
	if s := w.members[w.lead()].replica.Status(); s.OpenTransactions != 0 || s.Withheld.Unstable != 0 {
		w.t.Fatalf("%d transactions hang, the oldest is %+v", s.OpenTransactions, s.OldestTransaction)
	}
}

// verify replays the committed log from its start, and compares it with the model and with all
// states that the replicas had. It returns the number of committed records of transactions.
func (w *txnWorkload) verify() (commits int) {
	var entries []partitions.Entry
	for i := id.Index(2); w.log[i].Index != 0; i++ {
		entries = append(entries, w.log[i])
	}
	birth, _ := replica.Birth(placed(1, 2, 3))
	states, aborted := map[id.Index]*partitions.Checkpoint{}, []partitions.AbortedRange(nil)
	err := replica.Replay(&birth, w.limits.Producers, entries, func(c *partitions.Checkpoint, a []partitions.AbortedRange) {
		states[c.Index], aborted = c, append(aborted, a...)
	})
	if err != nil || len(entries) != len(w.log) {
		w.t.Fatalf("replayed %d of %d entries: %v", len(entries), len(w.log), err)
	}
	for c := range w.checkpoints {
		if c == nil || c.Index == birth.Index {
			continue
		}
		want := *states[c.Index]
		want.Configuration, want.Nodes = c.Configuration, c.Nodes // a snapshot may name its recipient early
		want.Aborted = c.Aborted                                  // each replica drops ranges in its own time
		if !bytes.Equal(want.AppendTo(nil), c.AppendTo(nil)) {
			w.t.Fatalf("checkpoint at entry %d (-replayed +replica):\n%s", c.Index, cmp.Diff(&want, c))
		}
	}
	var records []modelRecord
	for _, e := range entries {
		if e.Type == partitions.EntryBatch {
			records = append(records, w.record(e, aborted))
		}
	}
	for value, x := range w.writers {
		n := 0
		for offset, r := range records {
			if at, acked := w.acked[value]; r.value == value && (!acked || at == id.Offset(offset)) {
				n++
			} else if r.value == value {
				w.t.Fatalf("%q is at offset %d, and was acknowledged at %d", value, offset, at)
			}
		}
		if n > 1 || x.marker.Commit && n == 0 {
			w.t.Fatalf("%q is in the log %d times", value, n)
		} else if x.marker.Commit {
			commits++
		}
	}
	for _, s := range w.statuses {
		w.verifyStatus(s, records)
	}
	return commits
}

// modelRecord is the record at one offset. ended is the index from which on its outcome is known.
type modelRecord struct {
	value     string
	committed bool
	ended     id.Index
}

func (w *txnWorkload) record(e partitions.Entry, aborted []partitions.AbortedRange) modelRecord {
	h, _ := batch.ParseHeader(e.Payload)
	if h.Control() || !h.Transactional() {
		return modelRecord{committed: !h.Control()}
	}
	value := valueAt(e.Payload, h.BaseOffset)
	x := w.writers[value]
	inRange := slices.ContainsFunc(aborted, func(a partitions.AbortedRange) bool {
		return a.Producer == h.Producer && a.First <= h.BaseOffset && h.BaseOffset < a.Last
	})
	if inRange == x.marker.Commit {
		w.t.Fatalf("%q at offset %d: committed %v, in an aborted range %v", value, h.BaseOffset, x.marker.Commit, inRange)
	}
	return modelRecord{value, x.marker.Commit, w.markerAfter(e.Index, x.number)}
}

func (w *txnWorkload) markerAfter(index id.Index, n partitions.TransactionNumber) id.Index {
	for i := index; w.log[i].Index != 0; i++ {
		if m, err := batch.ParseMarker(w.log[i].Payload); err == nil && m.Number == int64(n) {
			return i
		}
	}
	w.t.Fatalf("no marker of transaction %d follows entry %d", n, index)
	return 0
}

// verifyStatus checks that only decided records are below the stable offset, that it is not held
// back without an open transaction, and that the readable end follows the last committed record.
func (w *txnWorkload) verifyStatus(s partitions.Status, records []modelRecord) {
	stable, readable := s.Withheld.StableOffset(s.HighWatermark), s.LogStart
	for offset := s.LogStart; offset < stable; offset++ {
		if records[offset].ended > s.Applied {
			w.t.Fatalf("after entry %d, the open record at %d is below the stable offset %d", s.Applied, offset, stable)
		} else if records[offset].committed {
			readable = offset + 1
		}
	}
	want := s.HighWatermark
	if s.OpenTransactions > 0 {
		want = max(s.LogStart, s.OldestTransaction.First)
	}
	if got := s.Withheld.ReadableEnd(s.HighWatermark); got != readable || stable != want || s.OpenTransactions > w.limits.OpenTransactions {
		w.t.Fatalf("after entry %d: readable end %d, stable offset %d, %d open; want %d and %d",
			s.Applied, got, stable, s.OpenTransactions, readable, want)
	}
}
