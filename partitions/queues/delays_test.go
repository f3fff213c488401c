package queues

import (
	"testing"
	"time"

	"troupe/partitions/id"
)

func TestResetRestoresDelays(t *testing.T) {
	source, target := newRig(t, func(*Config) {}), newRig(t, func(*Config) {})
	source.produceN(4)
	target.produceN(5)
	lock := source.take(3, "0-2").Lock
	source.do(Request{Op: OpAcknowledge, Acks: []Ack{
		{Span: Span{0, 1}, Type: AckRelease, Lock: lock, Delay: time.Minute},
		{Span: Span{1, 2}, Type: AckRelease, Lock: lock, Delay: time.Hour},
	}})
	s := source.status()
	target.pass(2 * time.Minute)
	reset := Request{Op: OpReset, Offset: s.Next, Spans: s.Unfinished, Delays: append(s.Delays, Delay{Span{4, 9}, 1, 1 << 50})}
	wantError(t, target.do(reset).Err, nil)
	target.elect()
	target.mustAck(target.take(9, "0 2-4").Lock, 0, 0, AckAccept)
	if got := target.status().Delays; len(got) != 1 || got[0].Span != (Span{1, 2}) || got[0].Until-s.Delays[1].Until > 2 {
		t.Errorf("delays %v, want the second of %v", got, s.Delays)
	}
	target.pass(58*time.Minute - time.Second)
	target.take(9, "2-4#2")
	target.pass(2 * time.Second)
	target.take(9, "1#2")

	reset.Delays = []Delay{{Span: Span{0, 1}, Count: -1}}
	wantError(t, target.do(reset).Err, ErrInvalid)
}

func TestLowerBackoffShortensARestoredOne(t *testing.T) {
	r := newRig(t, func(c *Config) { c.Backoff, c.MaxBackoff = time.Hour, time.Hour })
	r.produceN(2)
	in := func(d time.Duration) id.Timestamp { return r.view.Time + id.Timestamp(d.Milliseconds()) }
	delays := []Delay{{Span{0, 1}, 1, in(time.Minute)}, {Span{1, 2}, 1, in(2 * time.Hour)}}
	wantError(t, r.do(Request{Op: OpReset, Offset: 2, Spans: []Span{{0, 2}}, Delays: delays}).Err, nil)
	r.take(9, "")
	r.configure(func(c *Config) { c.Backoff = 0 })
	r.take(9, "0#2")
}
