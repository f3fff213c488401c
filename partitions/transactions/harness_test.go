package transactions

import (
	"errors"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

var (
	p0 = id.Partition{Topic: 16}
	p1 = id.Partition{Topic: 16, Number: 1}
)

// harness hosts a coordinator on a log that commits when the test says so.
type harness struct {
	t         testing.TB
	limits    Limits
	machine   *StateMachine
	c         *Coordinator
	now       partitions.Moment
	term      id.Term
	end       id.Offset
	requests  partitions.Request
	proposals []Proposal
	markers   []Delivery // sent and not answered
	answers   map[partitions.Request]Answer
}

func newHarness(t testing.TB, l Limits) *harness {
	h := &harness{t: t, limits: l, machine: NewStateMachine(l.FirstEpoch), answers: map[partitions.Request]Answer{}}
	h.now = partitions.Moment{Time: 1_700_000_000_000, Elapsed: time.Second}
	h.failOver()
	return h
}

// failOver replaces the coordinator with one on a restored snapshot. Work in flight is lost.
func (h *harness) failOver() {
	if h.c != nil {
		h.c.Resign(partitions.ErrNotLeader)
		h.collect()
	}
	restored := NewStateMachine(h.limits.FirstEpoch)
	if err := restored.Restore(h.machine.Snapshot()); err != nil {
		h.t.Fatal(err)
	}
	h.machine, h.proposals, h.markers = restored, nil, nil
	h.c = NewCoordinator(h.machine, h.limits)
	h.term++
	h.c.Lead(h.term, h.now)
	h.collect()
}

func (h *harness) collect() {
	out := h.c.Outbox()
	h.proposals, h.markers = append(h.proposals, out.Proposals...), append(h.markers, out.Markers...)
	for _, a := range out.Answers {
		if h.answers[a.Request] != nil {
			h.t.Fatalf("request %d was answered twice", a.Request)
		}
		h.answers[a.Request] = a.Answer
	}
}

// apply commits the oldest proposal, and returns its result without reporting it.
func (h *harness) apply() (uint64, any) {
	p := h.proposals[0]
	h.proposals = h.proposals[1:]
	batch.Stamp(p.Batch, h.end, h.term)
	result := h.machine.Apply(h.end, p.Batch)
	h.end += id.Offset(len(result.([]Answer)))
	return p.Number, result
}

func (h *harness) commitOne() {
	number, result := h.apply()
	h.c.Concluded(number, partitions.ProduceAnswer{Result: result}, h.now)
	h.collect()
}

func (h *harness) commit() {
	for len(h.proposals) > 0 {
		h.commitOne()
	}
}

// mark answers all markers in flight, and returns them.
func (h *harness) mark(err error) []Delivery {
	sent := h.markers
	h.markers = nil
	for _, m := range sent {
		h.c.Marked(partitions.MarkerAnswer{Request: m.Marker.Request, Err: err}, h.now)
	}
	h.collect()
	h.commit()
	return sent
}

func (h *harness) tick(d time.Duration) {
	h.now.Time, h.now.Elapsed = h.now.Time+id.Timestamp(d.Milliseconds()), h.now.Elapsed+d
	h.c.Tick(h.now)
	h.collect()
}

// pass ticks and commits.
func (h *harness) pass(d time.Duration) {
	h.tick(d)
	h.commit()
}

// send passes a request through its wire format.
func (h *harness) send(q Request) partitions.Request {
	decoded, err := DecodeRequest(EncodeRequest(q))
	if err != nil {
		h.t.Fatal(err)
	}
	h.requests++
	h.c.Ask(h.requests, decoded, h.now)
	h.collect()
	return h.requests
}

// ask sends a request, writes all commands and markers, and checks the answer's error.
func ask[A Answer](h *harness, q Request, want error) A {
	h.t.Helper()
	n := h.send(q)
	h.commit()
	for len(h.markers) > 0 {
		h.mark(nil)
	}
	return answer[A](h, n, want)
}

func answer[A Answer](h *harness, n partitions.Request, want error) A {
	h.t.Helper()
	a := h.answers[n]
	if a == nil || !errors.Is(a.Refused(), want) {
		h.t.Fatalf("request %d: got answer %+v, want error %v", n, a, want)
	}
	return a.(A)
}

func (h *harness) init() Writer {
	h.t.Helper()
	return ask[*Initialized](h, &Init{ID: "t", TimeoutMillis: 60_000, Writer: NoWriter}, nil).Writer
}

func (h *harness) begin(w Writer, some ...id.Partition) partitions.TransactionNumber {
	h.t.Helper()
	return ask[*Enlisted](h, &Enlist{ID: "t", Writer: w, Partitions: some, Add: true}, nil).Number
}

func (h *harness) expectState(want State) Transaction {
	h.t.Helper()
	got := answer[*Described](h, h.send(&Describe{ID: "t"}), nil).Transaction
	if got.State != want {
		h.t.Fatalf("got %+v, want state %v", got, want)
	}
	return got
}
