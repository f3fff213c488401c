package queues

import (
	"testing"
	"time"
)

// TestPauseBeforeTheLastAttempt shows the pause. These are the cases that must not have it.
func TestNoPauseBeforeTheLastAttempt(t *testing.T) {
	for name, c := range map[string]struct {
		members []uint64 // of each delivery but the last; 0 is a native worker
		backoff time.Duration
	}{
		"one member":     {members: []uint64{1, 1, 1, 1}},
		"native worker":  {members: []uint64{1, 2, 1, 0}},
		"two deliveries": {members: []uint64{2}},
		"back-off":       {members: []uint64{1, 2, 1, 2}, backoff: time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, func(config *Config) {
				config.DeliveryLimit, config.Backoff, config.MaxBackoff = len(c.members)+1, c.backoff, c.backoff
			})
			r.produceN(2)
			r.expect(Request{Op: OpAcquire, Holder: Holder{Member: 1}, MaxRecords: 1}, "0")
			for _, member := range c.members {
				h := Holder{Member: member}
				a := r.do(Request{Op: OpAcquire, Holder: h, MaxRecords: 1})
				release := Ack{Span: Span{First: 1, Next: 2}, Lock: a.Lock, Type: AckRelease}
				if err := ackError(r.do(Request{Op: OpAcknowledge, Holder: h, Acks: []Ack{release}})); err != nil {
					t.Fatal(err)
				}
				r.pass(lastAttemptPause / 4)
			}
			if a := r.do(Request{Op: OpAcquire, MaxRecords: 1}); len(a.Acquired) != 1 {
				t.Error("the last delivery is delayed")
			}
		})
	}
}
