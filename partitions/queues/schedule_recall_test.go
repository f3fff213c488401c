package queues

import (
	"testing"
	"time"

	"troupe/partitions/id"
)

// A worker that takes one record makes the rest of its batch available.
func TestTurningSchedulingOnHoldsBackAvailableRecords(t *testing.T) {
	for _, elects := range []bool{false, true} {
		r := newRig(t, nil)
		r.schedule(0, time.Hour, 0, 2*time.Hour)
		r.acceptAll(r.take(1, "0"))
		r.configure(scheduled)
		if elects { // this leader has never seen the queue without a schedule
			r.elect()
		}
		r.finish("2")
		r.wantScheduled(0, 2)
		r.schedule(30 * time.Minute)
		for _, want := range []string{"4", "1", "", "3"} {
			r.pass(30*time.Minute - time.Millisecond)
			r.take(1, "")
			r.pass(time.Millisecond)
			r.finish(want)
		}
		if s := r.status(); s.Start != id.Offset(5) || len(s.Schedule.Zones) > 0 || s.Totals.Accepted != 5 {
			t.Errorf("status %+v, schedule %+v", s, s.Schedule)
		}
	}
}

func TestRaisedDelayHoldsBackAvailableRecords(t *testing.T) {
	r := newRig(t, scheduled)
	r.schedule(0, 0)
	r.acceptAll(r.take(1, "0"))
	r.configure(func(c *Config) { c.Delay = time.Hour })
	r.take(1, "")
	r.pass(time.Hour)
	r.finish("1")
}
