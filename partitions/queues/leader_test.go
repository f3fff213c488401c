package queues

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

var (
	memberA = Holder{Member: MemberHash("a"), Session: 1}
	memberB = Holder{Member: MemberHash("b"), Session: 2}
)

func withDeadLetters(c *Config) { c.DeadLetterTopic = "dead" }
func withKeyOrder(c *Config)    { c.KeyOrder = true }

func TestResponsesWaitForTheCommit(t *testing.T) {
	r := newRig(t, nil)
	r.cached = true
	r.produceN(2)
	n := r.send(Request{Op: OpAcquire, Holder: memberA, MaxRecords: 1})
	if len(r.responses) > 0 {
		t.Fatal("records left before their lock was committed")
	}
	r.commit()
	delete(r.responses, n)

	// The second acknowledgement lies below the start, but only if the first one commits.
	accept := Request{Op: OpAcknowledge, Holder: memberA, Acks: []Ack{{Span: Span{0, 1}, Type: AckAccept}}}
	first := r.send(accept)
	accept.Op = OpAcquire
	second := r.send(accept)
	r.uncommitted = nil
	r.elect()
	wantError(t, r.responses[first].Err, errUnknown)
	wantError(t, r.responses[second].Err, errNotDone)
	if r.responses[first].Acked || r.responses[second].Acked {
		t.Error("an uncommitted acknowledgement was confirmed")
	}
}

func TestCommittedAcksSurviveAFailedWait(t *testing.T) {
	r := newRig(t, nil)
	r.produceN(1)
	lock := r.take(1, "0").Lock
	n := r.send(Request{Op: OpAcquire, MaxRecords: 1, Until: Never, Acks: []Ack{{Span: Span{0, 1}, Type: AckAccept, Lock: lock}}})
	r.settle()
	r.elect()
	if a := r.responses[n]; !a.Acked || a.AckErrs != nil || a.Err != errNotDone {
		t.Errorf("got %+v", a)
	}
}

func TestAcquireModes(t *testing.T) {
	r := newRig(t, nil)
	for range 4 {
		r.produceN(20)
	}
	r.expect(Request{Op: OpAcquire, MaxRecords: 5, WholeBatches: true}, "0-19")
	if a := r.take(5, "20-24"); len(a.Batches) != 1 || a.Ready != 55 {
		t.Errorf("got %d batches and %d ready records", len(a.Batches), a.Ready)
	}
	r.expect(Request{Op: OpAcquire, MaxRecords: 100, MaxBytes: 1}, "25-39")
	r.configure(func(c *Config) { c.MaxLocks = 43 })
	r.take(100, "40-42")
	r.take(100, "")
	if s := r.status(); s.Limit != locksLimit || s.Locked != 43 || s.Lag() != 80 {
		t.Errorf("got %+v", s)
	}
}

func TestHeldRecordBlocksNothing(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		r := newRig(t, func(c *Config) { c.MaxLocks, c.KeyOrder = 101, ordered })
		r.produce("slow")
		r.take(1, "0")
		for next := id.Offset(1); next < 2*MaxUnfinished; next += 100 {
			r.batches = nil
			r.produceN(100)
			r.mustAck(r.take(100, fmt.Sprint(next, "-", next+99)).Lock, next, next+99, AckAccept)
		}
		if s := r.status(); s.Start != 0 || s.Lag() != 1 || len(r.table.States[0].Ranges) != 1 || r.leader.CachedBytes() > windowBytes {
			t.Errorf("got %+v with %d cached bytes", s, r.leader.CachedBytes())
		}
	}
}

func TestDeposedLeaderRefusesNoAck(t *testing.T) {
	r := newRig(t, nil)
	r.produceN(1)
	n := r.send(Request{Op: OpAcknowledge, Acks: []Ack{{Span: Span{0, 1}, Type: AckAccept, Lock: 9 << 32}}})
	r.elect()
	if a := r.responses[n]; a.Acked || a.Err != errNotDone {
		t.Errorf("got %+v, want a request that the next leader can decide", a)
	}
}

func TestAckErrors(t *testing.T) {
	r := newRig(t, nil)
	r.produceN(10)
	r.expect(Request{Op: OpAcquire, Holder: memberA, MaxRecords: 6}, "0-5")
	other := r.expect(Request{Op: OpAcquire, Holder: memberB, MaxRecords: 2}, "6-7").Lock
	member := func(acks ...Ack) error {
		return ackError(r.do(Request{Op: OpAcknowledge, Holder: memberA, Acks: acks}))
	}
	accept := func(first, next id.Offset) Ack { return Ack{Span: Span{first, next}, Type: AckAccept} }

	wantError(t, member(accept(0, 1), accept(3, 4)), nil)
	wantError(t, member(accept(0, 2)), nil) // the start is cut off
	wantError(t, member(accept(2, 4)), ErrFinished)
	wantError(t, member(accept(2, 3), accept(5, 7)), ErrLockLost)
	wantError(t, member(accept(5, 1<<62)), ErrInvalid)
	wantError(t, member(accept(5, 6), accept(4, 5)), ErrInvalid)
	wantError(t, r.ack(0, 6, 6, AckAccept), ErrInvalid)
	if diff := cmp.Diff([]Span{{2, 3}, {4, 10}}, r.status().Unfinished); diff != "" {
		t.Errorf("a failed request had an effect:\n%s", diff)
	}

	// A native worker's acknowledgements are independent.
	a := r.do(Request{Op: OpAcknowledge, Acks: []Ack{{Span{6, 7}, AckAccept, other + 1, 0, ""}, {Span{7, 8}, AckAccept, other, 0, ""}}})
	wantError(t, a.AckErrs[0], ErrLockLost)
	wantError(t, a.AckErrs[1], nil)
	r.configure(func(c *Config) { c.Renew = false })
	wantError(t, r.ack(other, 6, 6, AckRenew), ErrInvalid)
}

func TestExpiryRenewalAndLateAck(t *testing.T) {
	r := newRig(t, nil)
	r.produceN(2)
	old := r.take(2, "0-1").Lock
	r.pass(20 * time.Second)
	r.mustAck(old, 1, 1, AckRenew)
	r.pass(10*time.Second - 1)
	r.take(2, "")
	r.pass(1)
	r.take(2, "0#2")
	wantError(t, r.ack(old, 0, 0, AckAccept), ErrLockLost)
	r.mustAck(old, 1, 1, AckReturn)
	r.take(2, "1")
}

func TestBackoffDoubles(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Backoff, c.MaxBackoff = time.Second, 5*time.Second })
	r.produceN(1)
	lock := r.take(1, "0").Lock
	for i, seconds := range []time.Duration{1, 2, 4, 5} {
		r.mustAck(lock, 0, 0, AckRelease)
		r.pass(seconds*time.Second - 1)
		r.take(1, "")
		r.pass(1)
		lock = r.take(1, fmt.Sprint("0#", i+2)).Lock
	}
	r.mustAck(lock, 0, 0, AckRelease)
	if s := r.status(); s.Lag() != 0 || s.Totals != (Totals{Delivered: 5, Released: 5, Exhausted: 1}) || r.leader.WakeAt() != Never {
		t.Errorf("got %+v", s)
	}
}

func TestNewLeaderContinuesTimers(t *testing.T) {
	for _, c := range []struct {
		name           string
		outage, remain time.Duration
		clock          id.Timestamp // how far the new leader's clock is off
	}{
		{"remainder", 10 * time.Second, 20 * time.Second, 0},
		{"grace", time.Minute, takeoverGrace, 0},
		{"clock behind", 10 * time.Second, 30 * time.Second, -3_600_000},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newRig(t, nil)
			r.produceN(1)
			r.take(1, "0")
			r.view.Time += c.clock + id.Timestamp(c.outage.Milliseconds())
			r.view.Now = 0
			r.elect()
			r.pass(c.remain - 1)
			r.take(1, "")
			r.pass(3 * time.Millisecond)
			r.take(1, "0#2")
		})
	}
}

func TestSessions(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Backoff = time.Minute })
	r.produceN(2)
	r.expect(Request{Op: OpAcquire, Holder: memberA, MaxRecords: 1}, "0")
	r.expect(Request{Op: OpAcquire, Holder: memberB, MaxRecords: 1}, "1")
	moved := Holder{memberA.Member, 3}
	r.expect(Request{Op: OpAcquire, Holder: moved, MaxRecords: 9}, "0#2")
	r.do(Request{Op: OpReleaseAll, Holder: memberA})
	r.take(9, "")

	waiting := r.send(Request{Op: OpAcquire, Holder: moved, MaxRecords: 9, Until: Never})
	r.do(Request{Op: OpReleaseAll, Holder: Holder{Member: memberA.Member}})
	if a, ok := r.responses[waiting]; !ok || a.Acquired != nil {
		t.Errorf("the wait of a closed session: %+v, %v", a, ok)
	}
	r.take(9, "0#3")
}

func TestPauseBeforeTheLastAttempt(t *testing.T) {
	r := newRig(t, nil)
	r.produceN(1)
	for i, want := range []string{"0", "0#2", "0#3", "0#4"} {
		h := Holder{Member: uint64(i + 1)}
		r.expect(Request{Op: OpAcquire, Holder: h, MaxRecords: 1}, want)
		r.do(Request{Op: OpReleaseAll, Holder: h})
	}
	r.take(1, "")
	r.pass(lastAttemptPause)
	r.take(1, "0#5")
}

func TestFailingRecordsAreIsolated(t *testing.T) {
	r := newRig(t, nil)
	r.produceN(20)
	fetch := Request{Op: OpAcquire, Holder: memberA, MaxRecords: 500, WholeBatches: true}
	for _, want := range [][]string{{"0-19"}, {"0-19#2"}, {"0-19#3"}, {"0-9#4", "10-19#4"}} {
		for _, w := range want {
			r.expect(fetch, w)
		}
		r.do(Request{Op: OpReleaseAll, Holder: memberA})
	}
	r.produceN(1)
	r.expect(fetch, "0#5")
	r.expect(fetch, "1#5")
	r.take(100, "2-19#5 20")
}

func TestAwaitWakesOnlyAsManyAsThereAreRecords(t *testing.T) {
	r := newRig(t, nil)
	for range 5 {
		r.send(Request{Op: OpAwait, MaxRecords: 2, Until: Never})
	}
	r.produceN(3)
	entries := r.entries
	r.settle()
	if len(r.responses) != 2 || r.entries != entries {
		t.Fatalf("woke %d requests with %d entries", len(r.responses), r.entries-entries)
	}
	r.take(2, "0-1")
	if len(r.responses) != 2 {
		t.Fatalf("woke %d requests", len(r.responses))
	}
	r.pass(PromiseTime)
	if len(r.responses) != 3 {
		t.Fatalf("woke %d requests after one did not return", len(r.responses))
	}
}

func TestWorkersShareReads(t *testing.T) {
	r := newRig(t, nil)
	for range 300 {
		r.produceN(100)
	}
	late := 0
	for next := id.Offset(0); next < 30_000; next += 50 {
		n := r.send(Request{Op: OpAcquire, MaxRecords: 50})
		if len(r.uncommitted) == 0 {
			late++
		}
		r.settle()
		r.mustAck(r.responses[n].Lock, next, next+49, AckAccept)
	}
	if r.fetches > 4 || late != 1 || r.leader.CachedBytes() != 0 {
		t.Errorf("%d reads, %d requests waited for one, %d bytes are left", r.fetches, late, r.leader.CachedBytes())
	}
}

func TestOffsetsWithoutRecords(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		r := newRig(t, func(c *Config) { c.KeyOrder = ordered })
		r.produce("a", "b", "c", "d", "e")
		r.append(batch.NewMarker(batch.Marker{Producer: 1, Commit: true}, 0))
		r.view.HighWatermark += id.RecoveryGap
		r.produceN(1)
		r.append(batch.Hole(0, 3))
		r.compact(func(o id.Offset) bool { return o == 1 })
		if lag := r.status().Lag(); lag != 10 {
			t.Errorf("lag %d", lag)
		}
		lock := r.take(9, fmt.Sprint("0 2-4 ", 6+id.RecoveryGap)).Lock
		r.mustAck(lock, 2, 4, AckRelease)
		r.compact(func(o id.Offset) bool { return o == 3 })
		r.elect()
		r.take(9, "2#2 4#2")
		if s := r.status(); s.Lag() != 4 || s.Waiting != 0 || s.Totals.Trimmed != 0 {
			t.Errorf("got %+v", s)
		}
	}
}

func TestJobsInAGapCountAsLost(t *testing.T) {
	for _, scheduled := range []bool{false, true} {
		r := newRig(t, func(c *Config) { c.Scheduled = scheduled })
		r.produceN(1)
		r.view.HighWatermark += 10
		r.produceN(1)
		r.view.HighWatermark += 5
		r.take(9, "0 11")
		r.take(9, "")
		if lost := r.status().Totals.Trimmed; lost != 15 {
			t.Errorf("scheduled %v: %d jobs count as lost, want 15", scheduled, lost)
		}
	}
}

func TestReadCommittedStopsAtTheStableOffset(t *testing.T) {
	r := newRig(t, func(c *Config) { c.ReadCommitted = true })
	r.produceN(2)
	r.produceN(2)
	r.view.Stable = 2
	r.take(9, "0-1")
	n := r.send(Request{Op: OpAcquire, MaxRecords: 9, Until: Never})
	r.view.Stable = 4
	r.settle()
	if spans(r.responses[n]) != "2-3" {
		t.Errorf("got %+v", r.responses[n])
	}
}

func TestRetention(t *testing.T) {
	r := newRig(t, withDeadLetters)
	r.produceN(4)
	lock := r.take(3, "0-2").Lock
	r.mustAck(lock, 0, 0, AckReject)
	r.produceN(5)
	r.view.LogStart = 7
	r.mustAck(lock, 1, 1, AckAccept)
	r.mustAck(lock, 2, 2, AckRelease)
	r.take(9, "7-8")
	if s := r.status(); s.Dead != 1 || s.Totals.Trimmed != 5 || s.Totals.Accepted != 1 {
		t.Errorf("got %+v", s)
	}
}

func TestDeadLetterSteps(t *testing.T) {
	r := newRig(t, withDeadLetters)
	r.produceN(3)
	lock := r.take(3, "0-2").Lock
	r.send(Request{Op: OpAcknowledge, Acks: []Ack{{Span{0, 3}, AckReject, lock, 0, "x" + strings.Repeat("é", 500)}}})
	if len(r.letters) > 0 {
		t.Fatal("letters were requested before the rejection was committed")
	}
	r.settle()
	if d := r.letters[0].Records[0]; d.Span != (Span{0, 3}) || d.Cause != Rejected || len(d.Reason) != 255 || !utf8.ValidString(d.Reason) {
		t.Fatalf("got %+v", d)
	}
	r.leader.DeadLettersDone(r.letters[0], 1, "the topic is missing")
	r.settle()
	if s := r.status(); s.Dead != 2 || s.Problem == "" || len(r.letters) != 1 {
		t.Fatalf("got %+v and %d jobs", s, len(r.letters))
	}
	r.pass(deadLetterRetry)
	r.dropProposals = true
	r.leader.DeadLettersDone(r.letters[1], 3, "")
	r.pass(time.Minute)
	r.dropProposals = false
	r.pass(time.Minute)
	if s := r.status(); s.Lag() != 0 || s.Problem != "" || s.Totals.DeadLettered != 3 || len(r.letters) != 2 {
		t.Fatalf("got %+v and %d jobs", s, len(r.letters))
	}
}

func TestResetAndRedrive(t *testing.T) {
	r := newRig(t, withDeadLetters)
	r.produceN(10)
	lock := r.take(2, "0-1").Lock
	wantError(t, r.do(Request{Op: OpReset}).Err, ErrInUse)
	r.mustAck(lock, 0, 0, AckRelease)
	r.mustAck(lock, 1, 1, AckReject)
	if s := r.do(Request{Op: OpReset, Offset: 99, Spans: []Span{{4, 6}}}).Status; s.Next != 10 || s.Dead != 1 || s.Waiting != 2 {
		t.Fatalf("got %+v", s)
	}
	r.do(Request{Op: OpStart})
	r.take(1, "4")
	if got := r.do(Request{Op: OpRedrive, Spans: []Span{{3, 7}, {9, 20}}}).Redriven; !cmp.Equal(got, []Span{{3, 4}, {6, 7}, {9, 10}}) {
		t.Errorf("redrove %v", got)
	}
	r.take(9, "3 5-6 9")
}

func TestRedriveOvertakesTheDeadLetter(t *testing.T) {
	r := newRig(t, withDeadLetters)
	r.produceN(1)
	r.mustAck(r.take(1, "0").Lock, 0, 0, AckReject)
	r.do(Request{Op: OpRedrive, Spans: []Span{{0, 1}}})
	r.mustAck(r.take(1, "0").Lock, 0, 0, AckReject)
	r.leader.DeadLettersDone(r.letters[0], 1, "")
	r.settle()
	if r.status().Dead != 1 || len(r.letters) != 2 {
		t.Errorf("the second rejection gets no letter: %+v", r.status())
	}
}

func TestKeyOrder(t *testing.T) {
	r := newRig(t, func(c *Config) { c.KeyOrder, c.DeadLetterTopic, c.Backoff = true, "dead", time.Second })
	r.produce("a", "a", "b", "", "")
	r.produce("b", "a", "c")
	lock := r.take(9, "0 2-4 7").Lock
	r.mustAck(lock, 0, 0, AckRelease)
	r.mustAck(lock, 2, 2, AckReject)
	r.elect()
	r.take(9, "")
	r.leader.DeadLettersDone(r.letters[0], 3, "")
	r.pass(2 * time.Second)
	r.mustAck(r.take(9, "0#2 5").Lock, 0, 0, AckAccept)
	r.mustAck(r.take(9, "1").Lock, 1, 1, AckAccept)
	r.take(9, "6")
}

func TestKeyOrderWaitsForARemovedRecord(t *testing.T) {
	for name, remove := range map[string]func(*rig){
		"compaction": func(r *rig) { r.compact(func(offset id.Offset) bool { return offset == 0 }) },
		"retention":  func(r *rig) { r.view.LogStart = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, withKeyOrder)
			r.produce("a", "a")
			lock := r.take(9, "0").Lock
			remove(r)
			r.elect()
			r.take(9, "")
			r.mustAck(lock, 0, 0, AckRelease)
			r.take(9, "1")
		})
	}
}

func TestKeyOrderIsTurnedOn(t *testing.T) {
	r := newRig(t, nil)
	r.produce("a", "a", "a", "a")
	lock := r.take(3, "0-2").Lock
	r.configure(withKeyOrder)
	r.take(9, "")
	r.mustAck(lock, 2, 2, AckAccept)
	r.mustAck(lock, 1, 1, AckRelease)
	r.take(9, "")
	r.mustAck(lock, 0, 0, AckAccept)
	r.mustAck(r.take(9, "1#2").Lock, 1, 1, AckAccept)
	r.take(9, "3")
}

func TestDeletedRecordInFlightKeepsKeyOrder(t *testing.T) {
	for name, remove := range map[string]func(*rig){
		"compaction": func(r *rig) { r.compact(func(o id.Offset) bool { return o == 0 }) },
		"retention":  func(r *rig) { r.view.LogStart = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, withKeyOrder)
			r.produce("a", "a", "b")
			lock := r.take(1, "0").Lock
			remove(r)
			r.pass(2 * idleTime)
			r.take(9, "2")
			r.elect()
			r.take(9, "")
			r.mustAck(lock, 0, 0, AckAccept)
			r.take(9, "1")
		})
	}
}

func TestHotKeyReachesTheLimit(t *testing.T) {
	r := newRig(t, withKeyOrder)
	r.produce(strings.Split(strings.Repeat("hot,", MaxUnfinished)+"cold", ",")...)
	lock := r.take(9, "0").Lock
	if s := r.status(); s.Limit != unfinishedLimit {
		t.Errorf("got %+v", s)
	}
	r.mustAck(lock, 0, 0, AckAccept)
	r.take(9, fmt.Sprint("1 ", MaxUnfinished))
	wantError(t, r.do(Request{Op: OpRedrive, Spans: []Span{{0, 1}}}).Err, ErrLimit)
}

func TestStateLimit(t *testing.T) {
	r := newRig(t, withDeadLetters)
	r.produceN(1)
	lock := r.take(1, "0").Lock
	r.produceN(1)
	r.leader.queues = append(r.leader.queues, newQueue(r.leader, State{Queue: testQueue + 1, reasonBytes: MaxStateBytes}))
	r.take(1, "")
	r.do(Request{Op: OpAcknowledge, Acks: []Ack{{Span{0, 1}, AckReject, lock, 0, "reason"}}})
	if s := r.status(); s.Limit != stateLimit || s.Dead != 1 || r.letters[0].Records[0].Reason != "" {
		t.Errorf("got %+v", s)
	}
}

func TestDeletedQueue(t *testing.T) {
	r := newRig(t, nil)
	n := r.send(Request{Op: OpAcquire, MaxRecords: 1, Until: Never})
	r.deleted = true
	r.leader.Serve(r.view)
	r.settle()
	wantError(t, r.responses[n].Err, ErrUnknown)
	if len(r.table.States) != 0 {
		t.Errorf("the state is left: %v", r.table)
	}
}

func TestDeletedQueueDoesNotRestartWithStaleCatalog(t *testing.T) {
	r := newRig(t, nil)
	r.deleted = true
	r.leader.Serve(r.view)
	r.settle()
	r.deleted = false
	for range 2 { // the leader that dropped the queue, and then one that starts from a checkpoint
		for _, op := range []Op{OpStart, OpReset, OpAcquire, OpDescribe} {
			n := r.send(Request{Op: op, MaxRecords: 1})
			r.settle()
			wantError(t, r.responses[n].Err, ErrUnknown)
		}
		if len(r.table.States) != 0 {
			t.Fatalf("the queue restarted in term %d", r.term)
		}
		r.elect()
	}
}

func TestTableKeepsTheLastDroppedIDs(t *testing.T) {
	var table Table
	for q := ID(maxDropped + 1); q > 0; q-- {
		if err := table.Apply((&Update{Queue: q, Drop: true}).AppendTo(nil)); err != nil {
			t.Fatal(err)
		}
	}
	table, err := ParseTable(table.Encode())
	if d := table.Dropped; err != nil || len(d) != maxDropped || d[0] != maxDropped || d[len(d)-1] != 1 {
		t.Errorf("got %v, %v; want the IDs from %d down to 1", d, err, maxDropped)
	}
}

func TestLostEntrySkipsNoRecord(t *testing.T) {
	r := newRig(t, nil)
	r.cached = true
	r.produceN(2)
	r.produceN(2)
	r.send(Request{Op: OpAcquire, MaxRecords: 2})
	r.send(Request{Op: OpAcquire, MaxRecords: 2})
	r.uncommitted = r.uncommitted[1:]
	r.elect()
	r.take(9, "0-1")
}

func BenchmarkAcquireAndAccept(b *testing.B) {
	for _, ordered := range []bool{false, true} {
		b.Run(fmt.Sprint("key order ", ordered), func(b *testing.B) {
			r := newRig(b, func(c *Config) { c.KeyOrder = ordered })
			r.cached = true
			keys := make([]string, 500)
			for i := range keys {
				keys[i] = fmt.Sprint(i)
			}
			r.produce(keys...)
			var acks []Ack
			b.ReportAllocs()
			for b.Loop() {
				a := r.do(Request{Op: OpAcquire, MaxRecords: 500, Acks: acks})
				acks = append(acks[:0], Ack{Span: a.Acquired[0].Span, Type: AckAccept, Lock: a.Lock})
				again := r.batches[0]
				r.batches = r.batches[:0]
				r.append(again)
			}
		})
	}
}
