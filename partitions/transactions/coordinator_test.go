package transactions

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestCommitIsAnsweredBeforeItsMarkers(t *testing.T) {
	h := newHarness(t, Limits{})
	w := h.init()
	if w.Epoch != 0 || w.Producer < FirstProducer {
		t.Fatalf("an unused id got %+v", w)
	}
	number := h.begin(w, p1, p0, p1)
	n := h.send(&End{ID: "t", Writer: w, Commit: true, Bump: true})
	if len(h.markers) > 0 || h.answers[n] != nil {
		t.Fatal("a marker or the answer preceded the decision")
	}
	h.commit()
	if got, want := answer[*Ended](h, n, nil).Writer, (Writer{w.Producer, 1}); got != want {
		t.Errorf("got next writer %+v, want %+v", got, want)
	}
	h.expectState(PrepareCommit)
	want := []Delivery{{Partition: p0}, {Partition: p1}}
	for i := range want {
		want[i].Marker = partitions.Marker{
			Request: partitions.Request(i + 1), Producer: w.Producer, Epoch: 1, Number: number, Commit: true, CoordinatorTerm: 1,
		}
	}
	if diff := cmp.Diff(want, h.mark(nil)); diff != "" {
		t.Error(diff)
	}
	h.expectState(CompleteCommit)
	if got := h.c.Counts(); got != (Counts{Committed: 1}) {
		t.Errorf("got counts %+v", got)
	}
}

func TestNextTransactionWaitsForMarkers(t *testing.T) {
	h := newHarness(t, Limits{})
	w := h.init()
	first := h.begin(w, p0)
	h.send(&End{ID: "t", Writer: w, Commit: true})
	add := h.send(&Enlist{ID: "t", Writer: w, Partitions: []id.Partition{p0}, Add: true})
	h.commit()
	check := h.send(&Enlist{ID: "t", Writer: w, Partitions: []id.Partition{p0}})
	h.mark(partitions.ErrUnknownTopic) // does not prove that the topic is gone
	if h.answers[add] != nil || h.answers[check] != nil {
		t.Fatal("an Enlist was answered while a marker was due")
	}
	h.pass(time.Second)
	h.mark(nil)
	if a, b := answer[*Enlisted](h, add, nil), answer[*Enlisted](h, check, nil); a.Number <= first || a.Number != b.Number {
		t.Errorf("got numbers %d and %d after %d", a.Number, b.Number, first)
	}
	ask[*Enlisted](h, &Enlist{ID: "t", Writer: w, Partitions: []id.Partition{p1}}, partitions.ErrTransactionState)
}

func TestWaitForMarkersIsBounded(t *testing.T) {
	h := newHarness(t, Limits{})
	w := h.init()
	number := h.begin(w, p0)
	end := h.send(&End{ID: "t", Writer: w, Commit: true, AwaitMarkers: true})
	h.commit()
	abort := h.send(&Abort{ID: "t", Number: number})
	init := h.send(&Init{ID: "t", TimeoutMillis: 1, Writer: NoWriter})
	h.pass(MaxWait - 1)
	if h.answers[end] != nil {
		t.Fatal("End did not wait for its marker")
	}
	h.pass(1)
	answer[*Ended](h, end, nil)
	answer[*Ended](h, abort, partitions.ErrTransactionBusy) // not ErrTransactionState, which means an orphan
	answer[*Initialized](h, init, partitions.ErrTransactionBusy)
}

func TestDeletedTopicNeedsNoMarker(t *testing.T) {
	h := newHarness(t, Limits{})
	w := h.init()
	h.begin(w, p0)
	h.send(&End{ID: "t", Writer: w, Commit: true})
	h.commit()
	h.c.Know(&catalog.State{NextTopic: p0.Topic}) // from before the topic's creation
	h.mark(partitions.ErrUnknownTopic)
	h.expectState(PrepareCommit)
	h.c.Know(&catalog.State{NextTopic: p0.Topic + 1})
	h.pass(time.Second)
	h.mark(partitions.ErrUnknownTopic)
	h.expectState(CompleteCommit)
}

func TestDelayedEndDoesNotEndTheNextTransaction(t *testing.T) {
	h := newHarness(t, Limits{})
	w := h.init()
	first := h.begin(w, p0)
	ask[*Ended](h, &End{ID: "t", Writer: w}, nil) // the first transaction of an epoch needs no stamp
	second := h.begin(w, p0)
	for _, stamp := range []partitions.TransactionNumber{0, first} {
		if a := ask[*Ended](h, &End{ID: "t", Writer: w, Stamp: stamp}, partitions.ErrTransactionBusy); a.Number != second {
			t.Errorf("got stamp %d, want %d", a.Number, second)
		}
	}
	h.expectState(Ongoing)
	ask[*Ended](h, &End{ID: "t", Writer: w, Commit: true, Stamp: second}, nil)
	h.expectState(CompleteCommit)
}

func TestEndWithoutAnOpenTransaction(t *testing.T) {
	commit := func(h *harness, w Writer) { ask[*Ended](h, &End{ID: "t", Writer: w, Commit: true, Bump: true}, nil) }
	expire := func(h *harness, _ Writer) { h.pass(time.Minute); h.mark(nil) }
	fence := func(h *harness, _ Writer) { h.init() }
	operator := func(h *harness, _ Writer) { ask[*Ended](h, &Abort{ID: "t"}, nil) }
	commitAndFence := func(h *harness, w Writer) { commit(h, w); h.init() }
	state, fenced := partitions.ErrTransactionState, partitions.ErrFencedProducer
	for _, first := range []int16{0, MaxEpoch} {
		for name, test := range map[string]struct {
			end                                  func(*harness, Writer)
			v1Commit, v1Abort, v2Commit, v2Abort error
		}{
			"committed":            {commit, nil, state, nil, state},
			"committed, then init": {commitAndFence, nil, fenced, nil, fenced},
			"timed out":            {expire, fenced, fenced, fenced, nil},
			"operator":             {operator, fenced, fenced, fenced, nil},
			"fenced":               {fence, fenced, fenced, fenced, fenced},
		} {
			t.Run(fmt.Sprint(name, " at epoch ", first), func(t *testing.T) {
				h := newHarness(t, Limits{FirstEpoch: first})
				w := h.init()
				h.begin(w, p0)
				test.end(h, w)
				h.failOver()
				ask[*Ended](h, &End{ID: "t", Writer: w, Commit: true}, test.v1Commit)
				ask[*Ended](h, &End{ID: "t", Writer: w}, test.v1Abort)
				ask[*Ended](h, &End{ID: "t", Writer: w, Commit: true, Bump: true}, test.v2Commit)
				ask[*Ended](h, &End{ID: "t", Writer: w, Bump: true}, test.v2Abort)
			})
		}
	}
	h := newHarness(t, Limits{})
	w := h.init()
	ask[*Ended](h, &End{ID: "t", Writer: w, Commit: true, Bump: true}, state)
	ask[*Ended](h, &End{ID: "t", Writer: Writer{w.Producer + 1, 0}}, partitions.ErrProducerMismatch)
	ask[*Ended](h, &End{ID: "other", Writer: w}, partitions.ErrProducerMismatch)
	for range 2 {
		if a := ask[*Ended](h, &End{ID: "t", Writer: w, Bump: true}, nil); a.Epoch != 1 {
			t.Errorf("an empty abort returned epoch %d, want 1", a.Epoch)
		}
	}
}

func TestInitFencesAndRepeats(t *testing.T) {
	h := newHarness(t, Limits{FirstEpoch: MaxEpoch})
	old := h.init()
	h.begin(old, p0)
	recover := &Init{ID: "t", TimeoutMillis: 1000, Writer: old}
	n := h.send(recover)
	h.commit()
	if m := h.mark(nil)[0].Marker; m.Commit || m.Producer != old.Producer || m.Epoch != MaxEpoch+1 {
		t.Errorf("got marker %+v", m)
	}
	next := answer[*Initialized](h, n, nil).Writer
	if again := ask[*Initialized](h, recover, nil).Writer; again != next || next.Producer == old.Producer {
		t.Errorf("after %+v got %+v, and then %+v", old, next, again)
	}
	h.init()
	ask[*Initialized](h, recover, partitions.ErrFencedProducer)
	ask[*Initialized](h, &Init{ID: "t", TimeoutMillis: 1000, Writer: next}, partitions.ErrFencedProducer)
}

func TestTimeoutSurvivesFailover(t *testing.T) {
	for _, doubted := range []bool{false, true} {
		h := newHarness(t, Limits{})
		w := h.init()
		h.begin(w, p0)
		h.pass(40 * time.Second)
		h.failOver()
		h.c.DoubtClock(doubted)
		h.pass(19 * time.Second)
		h.expectState(Ongoing)
		h.pass(time.Second)
		if doubted {
			h.expectState(Ongoing)
			h.pass(40 * time.Second)
		}
		if got := h.expectState(PrepareAbort); got.Cause != ByTimeout {
			t.Errorf("got cause %v", got.Cause)
		}
		h.failOver()
		if len(h.mark(nil)) != 1 {
			t.Error("the new coordinator did not resume the marker")
		}
		ask[*Initialized](h, &Init{ID: "t", TimeoutMillis: 1000, Writer: w}, nil)
	}
}

func TestUnusedIDsExpire(t *testing.T) {
	h := newHarness(t, Limits{IDs: 1, Expiry: 2 * time.Hour})
	w := h.init()
	h.begin(w, p0)
	other := &Init{ID: "other", TimeoutMillis: 1, Writer: NoWriter}
	ask[*Initialized](h, other, partitions.ErrThrottled)
	h.pass(3 * time.Hour)
	h.pass(3 * time.Hour)
	h.expectState(PrepareAbort) // not with a marker due
	h.mark(nil)
	h.pass(time.Minute)
	h.pass(time.Minute)
	ask[*Described](h, &Describe{ID: "t"}, ErrUnknownID)
	other.ID = TemporaryPrefix + "1"
	ask[*Initialized](h, other, nil)
	h.pass(TemporaryExpiry - time.Minute)
	ask[*Described](h, &Describe{ID: other.ID}, nil)
	h.pass(time.Minute)
	ask[*Described](h, &Describe{ID: other.ID}, ErrUnknownID)
}

func TestInvalidRequests(t *testing.T) {
	h := newHarness(t, Limits{Waiting: 2})
	ask[*Initialized](h, &Init{TimeoutMillis: 1}, ErrInvalidID)
	ask[*Initialized](h, &Init{ID: strings.Repeat("x", MaxIDBytes+1), TimeoutMillis: 1}, ErrInvalidID)
	ask[*Initialized](h, &Init{ID: "t"}, ErrInvalidTimeout)
	ask[*Initialized](h, &Init{ID: "t", TimeoutMillis: 3_600_001}, ErrInvalidTimeout)
	ask[*Ended](h, &Abort{ID: "t"}, ErrUnknownID)
	valid := &Init{ID: "t", TimeoutMillis: 3_600_000, Writer: NoWriter}
	first, _ := h.send(valid), h.send(valid)
	answer[*Initialized](h, h.send(valid), partitions.ErrThrottled)
	h.failOver()
	answer[*Initialized](h, first, partitions.ErrOutcomeUnknown)
}

func TestOnlyDecisionsUseTheReserve(t *testing.T) {
	h := newHarness(t, Limits{})
	w := h.init()
	h.send(&Enlist{ID: "t", Writer: w, Partitions: []id.Partition{p0}, Add: true})
	h.send(&End{ID: "t", Writer: w})
	if h.proposals[0].Reserve || !h.proposals[1].Reserve {
		t.Errorf("got proposals %+v", h.proposals)
	}
}

func TestListPages(t *testing.T) {
	h := newHarness(t, Limits{})
	const ids = 1000
	for i := range ids {
		h.send(&Init{ID: fmt.Sprintf("%01000d", i), TimeoutMillis: 1, Writer: NoWriter})
	}
	h.begin(h.init(), p0)
	first := ask[*Listed](h, &List{States: []State{Empty}}, nil)
	second := ask[*Listed](h, &List{States: []State{Empty}, After: first.Transactions[len(first.Transactions)-1].ID}, nil)
	third := ask[*Listed](h, &List{States: []State{Empty}, After: second.Transactions[len(second.Transactions)-1].ID}, nil)
	if n := len(first.Transactions) + len(second.Transactions) + len(third.Transactions); n != ids || !first.More || third.More {
		t.Errorf("got %d ids, more: %v, %v, %v", n, first.More, second.More, third.More)
	}
}
