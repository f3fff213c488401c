package queues

import (
	"testing"
	"time"
)

func TestLowerBackoffAppliesToDelayedRecords(t *testing.T) {
	backoff := func(d time.Duration) func(*Config) { return func(c *Config) { c.Backoff, c.MaxBackoff = d, d } }
	r := newRig(t, backoff(4*time.Hour))
	r.produceN(3)
	lock := r.do(Request{Op: OpAcquire, MaxRecords: 3}).Lock
	wantError(t, ackError(r.do(Request{Op: OpAcknowledge, Acks: []Ack{
		{Span: Span{0, 1}, Lock: lock, Type: AckRelease},
		{Span: Span{1, 2}, Lock: lock, Type: AckRelease, Delay: 4 * time.Hour},
		{Span: Span{2, 3}, Lock: lock, Type: AckRelease, Delay: time.Hour},
	}})), nil)
	for _, d := range []time.Duration{time.Hour, 3 * time.Minute} {
		r.configure(backoff(d))
		r.pass(time.Minute)
		r.take(3, "")
		r.elect()
		r.take(3, "")
	}
	r.pass(time.Minute + time.Second)
	r.mustAck(r.take(3, "0#2").Lock, 0, 0, AckRelease)
	r.configure(backoff(0))
	r.take(3, "0#3")
}
