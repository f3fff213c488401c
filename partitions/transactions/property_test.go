package transactions

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// TestRandomRequests sends current and outdated requests while proposals and markers fail and
// coordinators change. Each transaction must get one outcome, the acknowledged one, in every
// partition that was acknowledged, and no two transactions may overlap in a partition.
func TestRandomRequests(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		m := &model{
			harness: newHarness(t, Limits{FirstEpoch: MaxEpoch - 3}), seed: seed, writers: []Writer{NoWriter},
			outcomes: map[partitions.TransactionNumber]bool{}, open: map[id.Partition]partitions.TransactionNumber{},
			marked: map[id.Partition]partitions.TransactionNumber{}, sent: map[partitions.Request]Request{},
		}
		for range 400 {
			m.step(r)
			m.observe()
		}
		for range 5 {
			m.pass(time.Minute)
			for len(m.markers) > 0 {
				m.deliver(0, nil)
			}
			m.observe()
		}
		if len(m.sent)+len(m.open) > 0 {
			t.Fatalf("seed %d: unanswered requests %v, hanging transactions %v", seed, m.sent, m.open)
		}
	}
}

type model struct {
	*harness
	seed         uint64
	writers      []Writer
	sent         map[partitions.Request]Request
	outcomes     map[partitions.TransactionNumber]bool
	open, marked map[id.Partition]partitions.TransactionNumber
}

func (m *model) step(r *rand.Rand) {
	w := m.writers[len(m.writers)-1]
	if r.IntN(10) == 0 {
		w = m.writers[r.IntN(len(m.writers))]
	}
	var q Request
	switch n := r.IntN(100); {
	case n < 4:
		q = &Init{ID: "t", TimeoutMillis: 5000, Writer: []Writer{w, NoWriter}[r.IntN(2)]}
	case n < 20:
		q = &Enlist{ID: "t", Writer: w, Partitions: []id.Partition{{Topic: 16, Number: r.Int32N(3)}}, Add: r.IntN(3) > 0}
	case n < 30:
		q = &End{ID: "t", Writer: w, Commit: r.IntN(2) == 0, Bump: r.IntN(2) == 0, Stamp: AnyNumber, AwaitMarkers: r.IntN(2) == 0}
	case n < 31:
		q = &Abort{ID: "t"}
	case n < 33:
		for len(m.proposals) > 0 && r.IntN(2) == 0 {
			m.apply()
		}
		m.failOver()
	case n < 40:
		m.tick(time.Duration(r.IntN(1500)) * time.Millisecond)
	case n < 42 && len(m.proposals) > 0:
		number := m.proposals[0].Number
		m.proposals = m.proposals[1:]
		m.c.Concluded(number, partitions.ProduceAnswer{Err: partitions.ErrThrottled}, m.now)
		m.collect()
	case n < 80 && len(m.proposals) > 0:
		m.commitOne()
	case len(m.markers) > 0:
		m.deliver(r.IntN(len(m.markers)), []error{nil, nil, nil, partitions.ErrNotReady}[r.IntN(4)])
	}
	if q != nil {
		m.sent[m.send(q)] = q
	}
}

func (m *model) deliver(i int, err error) {
	d := m.markers[i]
	m.markers = slices.Delete(m.markers, i, i+1)
	m.decided(d.Marker.Number, d.Marker.Commit)
	if err == nil {
		m.marked[d.Partition] = max(m.marked[d.Partition], d.Marker.Number)
		if m.open[d.Partition] == d.Marker.Number {
			delete(m.open, d.Partition)
		}
	}
	m.c.Marked(partitions.MarkerAnswer{Request: d.Marker.Request, Err: err}, m.now)
	m.collect()
}

func (m *model) decided(number partitions.TransactionNumber, commit bool) {
	if was, known := m.outcomes[number]; known && was != commit && number != 0 {
		m.t.Fatalf("seed %d: transaction %d was both committed and aborted", m.seed, number)
	}
	m.outcomes[number] = commit
}

// observe acts on new answers as clients and partitions would.
func (m *model) observe() {
	for _, n := range sorted(m.sent) {
		a, q := m.answers[n], m.sent[n]
		if a == nil {
			continue
		}
		delete(m.sent, n)
		if a.Refused() != nil {
			continue
		}
		switch a := a.(type) {
		case *Initialized:
			m.writers = append(m.writers, a.Writer)
		case *Ended:
			end, byProducer := q.(*End)
			m.decided(a.Number, byProducer && end.Commit)
			m.writers = append(m.writers, a.Writer)
		case *Enlisted:
			p := q.(*Enlist).Partitions[0]
			if a.Number <= m.marked[p] {
				continue
			}
			if open := m.open[p]; open != 0 && open != a.Number {
				m.t.Fatalf("seed %d: transaction %d began in %v while %d was open", m.seed, a.Number, p, open)
			}
			m.open[p] = a.Number
		}
	}
}
