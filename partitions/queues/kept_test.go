package queues

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"troupe/partitions/id"
)

// keepingRig has a queue without a dead-letter topic, in which one failure exhausts a record.
func keepingRig(t *testing.T, change func(*Config)) *rig {
	r := newRig(t, func(c *Config) { c.KeepExhausted, c.DeliveryLimit = true, 1 })
	r.configure(change)
	return r
}

// exhaust fails the next n records.
func (r *rig) exhaust(n int32, want string) {
	r.t.Helper()
	a := r.take(n, want)
	for _, s := range a.Acquired {
		r.mustAck(a.Lock, s.First, s.Next-1, AckRelease)
	}
}

// wantKept checks the kept records under this leader and the next.
func (r *rig) wantKept(want string) {
	r.t.Helper()
	for range 2 {
		s, n := r.status(), 0
		for _, span := range s.KeptSpans {
			n += span.Len()
		}
		if got := fmt.Sprint(s.KeptSpans); got != want || s.Kept != int64(n) {
			r.t.Fatalf("the queue keeps %d records at %s, want %s", s.Kept, got, want)
		}
		r.elect()
	}
}

func TestExhaustedRecordsAreKept(t *testing.T) {
	r := keepingRig(t, func(c *Config) { c.KeyOrder, c.StoreKeys = true, true })
	r.produce("a", "b", "c", "d", "a")
	lock, died := r.take(9, "0-3").Lock, r.view.Time
	r.do(Request{Op: OpAcknowledge, Acks: []Ack{{Span: Span{0, 2}, Type: AckRelease, Lock: lock, Reason: "down"}}})
	r.mustAck(lock, 2, 2, AckReject)
	r.mustAck(r.take(9, "4").Lock, 4, 4, AckAccept) // a kept record does not hold back its key
	r.pass(time.Minute)
	r.wantKept("[{0 2} {3 4}]")
	if s := r.status(); s.Start != 5 || s.Lag() != 0 || r.table.States[0].Held() != 0 {
		t.Errorf("status %+v, held from %d", s, r.table.States[0].Held())
	}
	listed := r.do(Request{Op: OpListKept, Spans: []Span{{0, math.MaxInt64}}, MaxRecords: 1}).Kept
	if want := (Range{Span: Span{0, 1}, Phase: Dead, Cause: Exhausted, Count: 1, Until: died, Reason: "down"}); len(listed) != 1 || listed[0] != want {
		t.Errorf("listed %+v, want %+v", listed, want)
	}

	r.do(Request{Op: OpRedrive, Spans: []Span{{1, 2}}})
	r.wantKept("[{0 1} {3 4}]")
	if a := r.do(Request{Op: OpDiscardKept, Spans: []Span{{0, 3}}}); fmt.Sprint(a.Redriven) != "[{0 1}]" {
		t.Errorf("discarded %v, %v", a.Redriven, a.Err)
	}
	r.mustAck(r.take(9, "1").Lock, 1, 1, AckAccept)
	r.wantKept("[{3 4}]")
	r.view.LogStart = 4
	r.wantKept("[]")
	if s := r.status(); s.Totals.Trimmed != 1 || r.table.States[0].Held() != 5 {
		t.Errorf("status %+v, held from %d", s, r.table.States[0].Held())
	}
}

func TestFailedAcknowledgementsOfAMemberKeepNothing(t *testing.T) {
	r, member := keepingRig(t, nil), Holder{Member: 1, Session: 1}
	r.produceN(1)
	r.expect(Request{Op: OpAcquire, Holder: member, MaxRecords: 1}, "0")
	r.do(Request{Op: OpAcknowledge, Holder: member, Acks: []Ack{{Span: Span{0, 1}, Type: AckRelease}, {Span: Span{1, 2}}}})
	r.wantKept("[]")
}

func TestResetOfKeptRecords(t *testing.T) {
	r := keepingRig(t, nil)
	r.produceN(9)
	r.exhaust(4, "0-3")
	r.do(Request{Op: OpReset, Offset: End})
	r.wantKept("[{0 4}]")
	r.do(Request{Op: OpReset, Offset: 3, Spans: []Span{{0, 1}}})
	r.wantKept("[{1 3}]")
	r.do(Request{Op: OpReset, Offset: 8, Kept: []Span{{2, 5}, {7, 20}}})
	r.wantKept("[{1 5} {7 8}]")
	wantError(t, r.do(Request{Op: OpReset, Kept: []Span{{5, 6}, {1, 2}}}).Err, ErrInvalid)
	r.view.Mirror = true
	r.do(Request{Op: OpReset, Offset: 8, Kept: []Span{{4, 6}}})
	r.wantKept("[{4 6}]")
}

func TestKeptRecordsFollowTheDeadLetterTopic(t *testing.T) {
	r := keepingRig(t, func(c *Config) { c.DeadLetterTopic = "dead" })
	r.produceN(3)
	r.exhaust(3, "0-2")
	r.configure(func(c *Config) { c.DeadLetterTopic = "" })
	r.leader.DeadLettersDone(r.letters[0], 0, "the topic is missing")
	r.settle()
	r.wantKept("[{0 3}]")
	r.configure(func(c *Config) { c.DeadLetterTopic = "dead" })
	r.settle()
	r.leader.DeadLettersDone(r.letters[0], 2, "a problem")
	r.settle()
	r.wantKept("[{2 3}]")
	if n := r.status().Totals.DeadLettered; n != 2 {
		t.Errorf("%d dead letters, want 2", n)
	}
}

func TestNothingIsDroppedAtTheStateLimit(t *testing.T) {
	for _, scheduled := range []bool{false, true} {
		r := keepingRig(t, func(c *Config) { c.Scheduled, c.MaxLocks = scheduled, MaxLocks })
		const total = 4 * MaxLocks
		r.view.Time += 60_000
		for range total / 1000 {
			r.produceN(1000)
		}
		r.view.Time -= 60_000
		r.settle()
		r.pass(2 * time.Minute)
		var failed int64
		for a := r.do(Request{Op: OpAcquire, MaxRecords: 1000}); len(a.Acquired) > 0; a = r.do(Request{Op: OpAcquire, MaxRecords: 1000}) {
			var acks []Ack
			for _, s := range a.Acquired {
				for o := s.First; o < s.Next; o++ {
					reason := strings.Repeat(fmt.Sprint(o%2), MaxReasonBytes)
					acks = append(acks, Ack{Span: Span{o, o + 1}, Type: AckRelease, Lock: a.Lock, Reason: reason})
				}
			}
			r.do(Request{Op: OpAcknowledge, Acks: acks})
			failed += int64(len(acks))
		}
		if s := r.status(); failed == total || s.Kept != failed || s.Waiting != total-failed || s.Limit != keptLimit {
			t.Fatalf("scheduled %v: after %d failures: %+v", scheduled, failed, s)
		}
		if a := r.do(Request{Op: OpRedrive, Spans: []Span{{0, 1}}}); a.Err != nil {
			t.Fatal(a.Err)
		}
		r.take(1, "0")
		r.do(Request{Op: OpDiscardKept, Spans: []Span{{0, id.Offset(failed)}}})
		r.take(1, fmt.Sprint(failed))
	}
}
