package exchange

import (
	"slices"
	"testing"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// turnRig has fetches in a budget whose memory another client holds.
type turnRig struct {
	*endlessBroker
	shared *Shared
	others *Hold
	ended  []*Fetch
	errs   []error
}

func newTurnRig(state *catalog.State, served []byte) *turnRig {
	shared := newTestParking().shared
	return &turnRig{
		endlessBroker: &endlessBroker{state: state, batches: [][]byte{served}}, shared: shared, others: shared.Bytes.exhaust(10 << 20),
	}
}

func (r *turnRig) fetch(topic id.TopicID, inflates bool) {
	part := FetchPart{Partition: id.Partition{Topic: topic}, MostBytes: 1 << 20}
	request := FetchRequest{MaxBytes: 1 << 20, Hold: r.shared.Bytes.Hold(), Parts: []FetchPart{part}, Inflates: inflates}
	Start(r.endlessBroker, NewParking(r.shared, Limits{}.WithDefaults()), request, func(f *Fetch, err error) {
		r.ended, r.errs = append(r.ended, f), append(r.errs, err)
	})
}

// passTurn lets the next request exceed the budget, which stays full.
func (r *turnRig) passTurn() {
	r.shared.Bytes.overdrawn = nil
	r.others.GiveBack(0)
	fire(&r.soon)
}

func TestLargeReadsTakeTurnsInAFullBudget(t *testing.T) {
	large := batchOf(t, batch.None, make([]byte, 20<<20), 1)
	r := newTurnRig(&catalog.State{}, large)
	for _, topic := range []id.TopicID{1, 1, 1, 2} {
		r.shared.large.note(id.Partition{Topic: topic}, [][]byte{large})
		r.fetch(topic, false)
	}
	r.passTurn()
	for i, topic := range []id.TopicID{1, 2, 1} {
		if len(r.ended) != i+1 || r.errs[i] != nil || r.ended[i].Parts[0].Partition.Topic != topic || r.read != (i+1)*len(large) {
			t.Fatalf("turn %d is not just for topic %d: %d bytes read, %v", i, topic, r.read, r.errs)
		}
		if i < 2 {
			r.ended[i].Hold.Release()
			fire(&r.soon)
		}
	}
	fire(&r.timers) // of all four
	if !slices.Equal(r.errs, []error{nil, nil, nil, ErrBytesInAll}) || r.shared.Bytes.Waiting() != 0 {
		t.Errorf("after the wait: %v", r.errs)
	}
}

func TestCompressedRecordKeepsItsTurnUntilItIsSent(t *testing.T) {
	r := newTurnRig(&catalog.State{}, batchOf(t, batch.None, []byte("packed"), 1))
	r.shared.NoteLargeRecord(id.Partition{Topic: 1}, 0, 20<<20)
	r.fetch(1, true)
	r.fetch(1, false) // takes the batch as it is
	r.passTurn()
	if len(r.ended) != 2 || !r.ended[1].Inflates || r.ended[1].Reserved != 20<<20 {
		t.Errorf("%d fetches have ended, with %v", len(r.ended), r.errs)
	}
}

func TestBatchOfUnknownSizeWaitsWhileOthersDo(t *testing.T) {
	fold := catalog.NewStateMachine()
	for i, c := range []catalog.Command{
		catalog.Bootstrap{Cluster: 1, Node: 1, At: 1},
		catalog.Raise{Level: catalog.MinLevel},
		catalog.CreateTopic{
			Name: "large", Partitions: 1, Placements: catalog.PlaceOn(1, 1), At: 1,
			Settings: map[string]string{"max.message.bytes": "16MiB"},
		},
	} {
		fold.Apply(id.Offset(i), catalog.Batch(c, 1))
	}
	r := newTurnRig(fold.State(), batchOf(t, batch.None, []byte("small"), 1))
	topic, budget := r.state.Topic("large").ID, r.shared.Bytes
	if r.fetch(topic, false); len(r.ended) != 1 {
		t.Fatal("a fetch waits although nobody else does")
	}
	frame := budget.enqueue(budget.bulkOf("", 20<<20), 20<<20)
	if r.fetch(topic, false); len(r.ended) != 1 {
		t.Fatal("a fetch reads without memory")
	}
	frame.leave()
	if r.passTurn(); len(r.ended) != 2 || r.errs[1] != nil || budget.overdrawn != nil || budget.bulk != 0 {
		t.Errorf("%v; a small response keeps %d bytes of bulk", r.errs, budget.bulk)
	}
}

func TestLargeReadLeavesTheLastQuarterToRequests(t *testing.T) {
	b := NewBudget(1000)
	slow, h := b.Account("slow").Hold(), b.Account("client").Hold()
	slow.admitRecords(0, 0)
	h.admitRecords(0, 0)
	slow.Try(700)
	b.overdrawn = slow
	if h.enqueueRead(readLane{}, 200, func() {}) == nil {
		t.Errorf("records hold %d bytes", b.records)
	}
}
