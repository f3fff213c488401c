package exchange

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// endlessBroker responds to every read with the partition's batch.
type endlessBroker struct {
	unwatched
	state   *catalog.State
	batches [][]byte // by partition number
	read    int      // bytes
	soon    []func() // from After, without a delay
	timers  []func() // the others
}

func (b *endlessBroker) After(d time.Duration, f func()) {
	if d == 0 {
		b.soon = append(b.soon, f)
	} else {
		b.timers = append(b.timers, f)
	}
}

func (b *endlessBroker) Timer(d time.Duration, f func()) (cancel func()) {
	b.After(d, f)
	return func() {}
}

// fire calls and forgets a broker's functions.
func fire(calls *[]func()) {
	due := *calls
	*calls = nil
	for _, f := range due {
		f()
	}
}

// exhaust leaves only free bytes in a budget, and no turn to exceed it.
func (b *Budget) exhaust(free int) *Hold {
	h := b.Account("others").Hold()
	h.Try(b.limit - free)
	b.overdrawn = h
	return h
}

func (b *endlessBroker) Catalog() *catalog.State { return b.state }

func (b *endlessBroker) Fetch(p id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	b.read += len(b.batches[p.Number])
	done(partitions.FetchAnswer{Batches: b.batches[p.Number:][:1], HighWatermark: 1})
	return func() {}
}

func batchOf(t *testing.T, codec batch.Codec, value []byte, times ...id.Timestamp) []byte {
	t.Helper()
	builder := batch.NewBuilder(codec)
	for _, at := range times {
		builder.Append(at, nil, value, nil)
	}
	b, err := builder.Build(7, 1, 40)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// fetchAll reads all of the broker's partitions of a topic, and returns those that had records.
func (b *endlessBroker) fetchAll(t *testing.T, parking *Parking, topic id.TopicID) (served []int) {
	t.Helper()
	limits := Limits{}.WithDefaults()
	r := FetchRequest{MaxBytes: limits.FetchBytes, Hold: parking.shared.Bytes.Hold(), Reserved: limits.FetchReserve(limits.FetchBytes)}
	defer r.Hold.Release()
	r.Hold.Try(r.Reserved)
	for n := range b.batches {
		r.Parts = append(r.Parts, FetchPart{Partition: id.Partition{Topic: topic, Number: int32(n)}, MostBytes: 1 << 20})
	}
	b.read = 0
	Start(b, parking, r, func(f *Fetch, err error) {
		if used := parking.shared.Bytes.Used(); err != nil || used < f.Total() {
			t.Errorf("%d bytes were read and %d are accounted for: %v", f.Total(), used, err)
		}
		f.Cut()
		for n := range f.Parts {
			if len(f.Parts[n].Batches) > 0 {
				served = append(served, n)
			}
		}
	})
	return served
}

func newTestParking() *Parking {
	limits := Limits{}.WithDefaults()
	return NewParking(NewShared(limits, 1), limits)
}

// A large batch behind a busy partition gets its turn, even if the client always asks in one order.
func TestLargeBatchIsNotStarved(t *testing.T) {
	b := &endlessBroker{state: &catalog.State{}, batches: [][]byte{
		batchOf(t, batch.None, []byte("small"), 1), batchOf(t, batch.None, make([]byte, 10<<20), 1),
	}}
	parking := newTestParking()
	for i, want := range [][]int{{0}, {1}, {0}, {1}} {
		if got := b.fetchAll(t, parking, 1); !slices.Equal(got, want) {
			t.Errorf("fetch %d served partitions %v, want %v", i, got, want)
		}
	}
}

// Once a connection has met large batches, it reads no more of them than it sends.
func TestLargeBatchesAreReadOneAtATime(t *testing.T) {
	large := batchOf(t, batch.None, make([]byte, 10<<20), 1)
	b := &endlessBroker{state: &catalog.State{}, batches: slices.Repeat([][]byte{large}, 20)}
	parking := newTestParking()
	b.fetchAll(t, parking, 1)
	if served := b.fetchAll(t, parking, 1); len(served) != 1 || b.read != len(large) {
		t.Errorf("read %d bytes to serve %d batches of %d", b.read, len(served), len(large))
	}
}

func TestLargeBatchIsNotReadAgainWithoutMemory(t *testing.T) {
	large := batchOf(t, batch.None, make([]byte, 20<<20), 1)
	b, parking := &endlessBroker{state: &catalog.State{}, batches: [][]byte{large}}, newTestParking()
	budget := parking.shared.Bytes
	others := budget.exhaust(10 << 20)
	for range 3 {
		r := FetchRequest{MaxBytes: 1 << 20, Hold: budget.Hold(), Parts: []FetchPart{{Partition: id.Partition{Topic: 1}, MostBytes: 1 << 20}}}
		Start(b, NewParking(parking.shared, Limits{}.WithDefaults()), r, func(_ *Fetch, err error) {
			if err != ErrBytesInAll || b.read != len(large) {
				t.Errorf("got %v after reading %d bytes", err, b.read)
			}
		})
	}
	fire(&b.timers)
	others.Release()
	if served := b.fetchAll(t, parking, 1); len(served) != 1 {
		t.Error("the batch is not served once there is memory")
	}
}

func TestManyLargeBatchesAreNotReadAgainWithoutMemory(t *testing.T) {
	large := batchOf(t, batch.None, make([]byte, 20<<20), 1)
	b, shared := &endlessBroker{state: &catalog.State{}, batches: slices.Repeat([][]byte{large}, 100)}, newTestParking().shared
	shared.Bytes.exhaust(10 << 20)
	for n := range int32(2 * len(b.batches)) {
		part := FetchPart{Partition: id.Partition{Topic: 1, Number: n % 100}, MostBytes: 1 << 20}
		r := FetchRequest{MaxBytes: 1 << 20, Hold: shared.Bytes.Hold(), Parts: []FetchPart{part}}
		Start(b, NewParking(shared, Limits{}.WithDefaults()), r, func(*Fetch, error) {})
	}
	if reads := b.read / len(large); reads != len(b.batches) {
		t.Errorf("%d reads of %d batches", reads, len(b.batches))
	}
}

// The first fetch of a topic that allows large batches reads no more than a window of ordinary ones.
func TestWindowFollowsMaxMessageBytes(t *testing.T) {
	fold := catalog.NewStateMachine()
	for i, c := range []catalog.Command{
		catalog.Bootstrap{Cluster: 1, Node: 1, At: 1},
		catalog.Raise{Level: catalog.MinLevel},
		catalog.CreateTopic{
			Name: "large", Partitions: 20, Placements: catalog.PlaceOn(20, 1), At: 1,
			Settings: map[string]string{"max.message.bytes": "16MiB"},
		},
	} {
		fold.Apply(id.Offset(i), catalog.Batch(c, 1))
	}
	large := batchOf(t, batch.None, make([]byte, 10<<20), 1)
	b := &endlessBroker{state: fold.State(), batches: slices.Repeat([][]byte{large}, 20)}
	b.fetchAll(t, newTestParking(), b.state.Topic("large").ID)
	if b.read != 4*len(large) {
		t.Errorf("read %d batches, want 4", b.read/len(large))
	}
}
