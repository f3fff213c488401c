package queues

import (
	"fmt"
	"testing"
	"time"

	"troupe/partitions/id"
)

// A sole replica that starts on an older copy of its log repeats its terms and offsets.
func TestLocksDoNotRepeatAfterARestore(t *testing.T) {
	for name, prepare := range map[string]func(*rig){
		"no lock before the copy": func(*rig) {},
		"locks have passed the term": func(r *rig) {
			r.table.States[0].LastLock = 100 << 32
		},
	} {
		t.Run(name, func(t *testing.T) {
			var earlier []Lock
			for start := range 200 {
				r := newRig(t, nil)
				prepare(r)
				// Either clock may show the same time at each start.
				if start%2 == 0 {
					r.view.Time += id.Timestamp(start)
				} else {
					r.view.Now += time.Duration(start)
				}
				r.elect()
				r.produceN(3)
				var locks []Lock
				for offset := range 3 {
					locks = append(locks, r.take(1, fmt.Sprint(offset)).Lock)
				}
				for _, old := range earlier {
					wantError(t, r.ack(old, 1, 1, AckAccept), ErrLockLost)
				}
				r.mustAck(locks[1], 1, 1, AckAccept)
				earlier = append(earlier, locks...)
			}
		})
	}
}

// A recovery can lose the end of the log, but it raises the term.
func TestLocksIncreaseWithTheTerm(t *testing.T) {
	var last Lock
	for term := range id.Term(200) {
		r := newRig(t, nil)
		r.term += term
		r.view.Now += time.Duration(term)
		r.elect()
		r.produceN(1)
		lock := r.take(1, "0").Lock
		if lock <= last+1<<31 {
			t.Fatalf("term %d begins with lock %d, and the previous one with %d", r.term, lock, last)
		}
		last = lock
	}
}

func TestLocksDoNotRepeatAfterAReset(t *testing.T) {
	r := newRig(t, nil)
	r.produceN(1)
	old := r.take(1, "0").Lock
	r.mustAck(old, 0, 0, AckRelease)
	for _, elects := range []bool{false, true} {
		wantError(t, r.do(Request{Op: OpReset}).Err, nil)
		if elects {
			r.elect()
		}
		lock := r.take(1, "0").Lock
		wantError(t, r.ack(old, 0, 0, AckAccept), ErrLockLost)
		r.mustAck(lock, 0, 0, AckAccept)
	}
}

// The partition of a recreated topic, or of a restored backup, begins with the same term and no state.
func TestLockOfAnotherLogFinishesNothing(t *testing.T) {
	lockAfter := func(d time.Duration) (*rig, Lock) {
		r := newRig(t, nil)
		r.pass(d)
		r.elect()
		r.produceN(1)
		return r, r.take(1, "0").Lock
	}
	_, old := lockAfter(0)
	r, current := lockAfter(time.Second)
	for _, kind := range []AckType{AckAccept, AckRelease, AckReject, AckRenew, AckReturn} {
		wantError(t, r.ack(old, 0, 0, kind), ErrLockLost)
	}
	r.mustAck(current, 0, 0, AckAccept)
}

// Kafka's acknowledgements have no lock number. After a restore, the offset can be another job.
func TestMemberDoesNotFinishAnotherWorkersJobAfterARestore(t *testing.T) {
	old := Holder{Member: MemberHash("old"), Session: 1}
	accept := Request{Op: OpAcknowledge, Holder: old, Acks: []Ack{{Span: Span{0, 1}, Type: AckAccept}}}
	for _, current := range []Holder{{}, {Member: MemberHash("new"), Session: 1}} {
		restored := newRig(t, nil)
		restored.produceN(1)
		wantError(t, ackError(restored.do(accept)), ErrInvalid)
		restored.expect(Request{Op: OpAcquire, Holder: current, MaxRecords: 1}, "0")
		wantError(t, ackError(restored.do(accept)), ErrLockLost)
	}
}
