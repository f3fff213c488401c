package queues

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// TestStateAgainstModel compares a State with one that is kept per offset.
func TestStateAgainstModel(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 1))
		s, model := &State{Queue: 1}, []Range(nil)
		for range 100 {
			u := Update{Next: max(0, s.Next+below[id.Offset](random, 60)-10)}
			for offset := s.Next; offset < u.Next; offset++ {
				model = append(model, Range{Span: Span{offset, offset + 1}, Phase: Available})
			}
			model = model[:u.Next]
			stride := []id.Offset{3, 30, 600}[random.IntN(3)]
			for first := below(random, stride); first < u.Next; first += below(random, stride) {
				r := Range{Span: Span{first, min(u.Next, first+1+below[id.Offset](random, 4))}, Phase: below[Phase](random, 3)}
				for u.set(r); first < r.Next; first++ {
					model[first] = r.within(Span{first, first + 1})
				}
			}
			s.apply(&u)
			if err := (Table{States: []*State{s}}).Check(); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			for offset, want := range model {
				if got := s.at(id.Offset(offset)); got != want {
					t.Fatalf("seed %d: got %v, want %v", seed, got, want)
				}
			}
		}
	}
}

// workers run random operations against a rig, and check what they are given.
type workers struct {
	*rig
	random  *rand.Rand
	keys    map[id.Offset]string // of the records that exist
	held    []Ack
	pending map[uint64]Request
	// accepted has confirmed accepts, touched all offsets that may be finished by a request or a timeout.
	accepted, touched map[id.Offset]bool
	counts            map[id.Offset]int16
}

func (w *workers) step() {
	switch n := w.random.IntN(100); {
	case n < 8:
		keys := make([]string, 1+w.random.IntN(6))
		for i := range keys {
			keys[i] = []string{"", "a", "b", "c", "d"}[w.random.IntN(5)]
			w.keys[w.view.HighWatermark+id.Offset(i)] = keys[i]
		}
		w.produce(keys...)
	case n < 10:
		w.append(batch.NewMarker(batch.Marker{Producer: 1}, 0))
	case n < 30:
		w.request(Request{Op: OpAcquire + Op(w.random.IntN(4)/3), MaxRecords: 1 + w.random.Int32N(5), WholeBatches: n < 14,
			Until: w.view.Now + below(w.random, time.Second)})
	case n < 55 && len(w.held) > 0:
		i := w.random.IntN(len(w.held))
		a := w.held[i]
		a.Type = []AckType{AckAccept, AckAccept, AckRelease, AckReject, AckRenew}[w.random.IntN(5)]
		if a.Type != AckRenew {
			w.held = slices.Delete(w.held, i, i+1)
		}
		w.request(Request{Op: OpAcknowledge, Acks: []Ack{a}})
	case n < 78 && len(w.uncommitted) > 0:
		w.commit()
	case n < 88 && len(w.reads) > 0:
		w.read()
	case n < 91:
		w.writeLetters()
	case n < 95:
		w.tick(below(w.random, time.Second))
	case n == 95:
		w.uncommitted = w.uncommitted[:w.random.IntN(len(w.uncommitted)+1)]
		w.elect()
	case n == 96:
		w.leader.DropCache()
	case n == 97:
		victim := below(w.random, w.view.HighWatermark+1)
		w.compact(func(o id.Offset) bool { return o == victim })
		w.touched[victim] = true
	default:
		w.cached, w.dropProposals = w.random.IntN(2) == 0, w.random.IntN(8) == 0
	}
	w.turn()
	w.receive()
}

func (w *workers) request(req Request) { w.pending[w.send(req)] = req }

func (w *workers) writeLetters() {
	for _, job := range w.letters {
		for _, d := range job.Records {
			for offset := d.First; offset < d.Next; offset++ {
				w.touched[offset] = true
				if w.accepted[offset] {
					w.t.Fatalf("offset %d was accepted, and is dead", offset)
				}
			}
		}
		w.leader.DeadLettersDone(job, w.view.HighWatermark, "")
	}
	w.letters = nil
}

func (w *workers) receive() {
	for _, n := range slices.Sorted(maps.Keys(w.responses)) {
		if req, a := w.pending[n], w.responses[n]; len(req.Acks) > 0 && req.Acks[0].Type == AckAccept {
			offset := req.Acks[0].First
			w.accepted[offset] = w.accepted[offset] || ackError(a) == nil
			w.touched[offset] = w.touched[offset] || ackError(a) == nil || a.Err == errUnknown
		}
	}
	for _, n := range slices.Sorted(maps.Keys(w.responses)) {
		w.checkDelivery(w.responses[n])
		delete(w.pending, n)
	}
	clear(w.responses)
}

func (w *workers) checkDelivery(a Answer) {
	var records []batch.Record
	for _, b := range a.Batches {
		records, _ = batch.Decode(records, b, 1<<20)
	}
	for _, s := range a.Acquired {
		for offset := s.First; offset < s.Next; offset++ {
			key, exists := w.keys[offset]
			if !exists || !slices.ContainsFunc(records, func(r batch.Record) bool { return r.Offset == offset }) {
				w.t.Fatalf("offset %d came without a record", offset)
			}
			if w.accepted[offset] || s.Count <= w.counts[offset] || int(s.Count) > w.config.DeliveryLimit {
				w.t.Fatalf("offset %d came with count %d after %d; accepted: %v", offset, s.Count, w.counts[offset], w.accepted[offset])
			}
			for earlier := range offset {
				if w.config.KeyOrder && key != "" && w.keys[earlier] == key && !w.touched[earlier] {
					w.t.Fatalf("offset %d came before offset %d was finished", offset, earlier)
				}
			}
			w.counts[offset] = s.Count
			w.held = append(w.held, Ack{Span: Span{offset, offset + 1}, Lock: a.Lock})
		}
	}
}

// drain accepts everything, and checks that nothing was skipped.
func (w *workers) drain() {
	w.dropProposals = false
	for round := 0; w.status().Lag() > 0; round++ {
		if round > 1000 {
			w.t.Fatalf("the queue is stuck: %+v", w.status())
		}
		w.request(Request{Op: OpAcquire, MaxRecords: 100})
		w.pass(time.Second)
		w.receive()
		for _, a := range w.held {
			a.Type = AckAccept
			w.request(Request{Op: OpAcknowledge, Acks: []Ack{a}})
		}
		w.held = nil
		w.writeLetters()
		w.settle()
		w.receive()
	}
	w.pass(2 * time.Second)
	w.receive()
	for _, offset := range slices.Sorted(maps.Keys(w.keys)) {
		if !w.touched[offset] {
			w.t.Errorf("offset %d was skipped", offset)
		}
	}
	if q := w.leader.queues[0]; len(w.pending) > 0 || q.keys != nil && len(q.keys.links)+len(q.keys.newest)+len(q.keys.free) > 0 {
		w.t.Errorf("requests or keys are left: %v, %+v", w.pending, q.keys)
	}
}

func TestRandomWorkers(t *testing.T) {
	for seed := range uint64(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := &workers{
				random: rand.New(rand.NewPCG(seed, 2)), keys: map[id.Offset]string{}, pending: map[uint64]Request{},
				accepted: map[id.Offset]bool{}, touched: map[id.Offset]bool{}, counts: map[id.Offset]int16{},
			}
			w.rig = newRig(t, func(c *Config) {
				c.KeyOrder, c.Backoff = seed%2 == 0, time.Duration(seed%3)*time.Second
				c.StoreKeys = seed%4 == 0
				c.LockDuration, c.DeliveryLimit, c.MaxLocks, c.DeadLetterTopic = 3*time.Second, 3, 8, "dead"
			})
			w.view.Transactional = seed%5 < 3
			for range 1000 {
				w.step()
			}
			w.drain()
		})
	}
}

func below[T ~uint8 | ~int64](random *rand.Rand, n T) T { return T(random.Int64N(int64(n))) }
