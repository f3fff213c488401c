package oracle

import (
	"testing"
	"time"

	"troupe/partitions/id"
)

// A record's timestamp must be one that a clock showed while the record was in flight: the true
// time, or that of a broker whose clock was wrong then.
func TestOracleKnowsWhatClocksShowed(t *testing.T) {
	const start id.Timestamp = 1_767_225_600_000
	wrong := []*WrongClock{{Since: 10 * time.Second, Until: 20 * time.Second, Ahead: time.Hour}, {Since: 40 * time.Second, Until: Never, Ahead: -time.Hour}}
	for _, test := range []struct {
		name          string
		stamp         time.Duration // the record's timestamp, relative to the start of the run
		sent, polled  time.Duration
		wantViolation bool
	}{
		{"the right time", 5 * time.Second, 5 * time.Second, 6 * time.Second, false},
		{"cut to milliseconds", 5 * time.Second, 5*time.Second + 900*time.Microsecond, 6 * time.Second, false},
		{"before it was sent", 4 * time.Second, 5 * time.Second, 6 * time.Second, true},
		{"after it was read", 7 * time.Second, 5 * time.Second, 6 * time.Second, true},
		{"an hour ahead while a clock was", time.Hour + 15*time.Second, 15 * time.Second, 30 * time.Second, false},
		{"an hour ahead, and no clock is any more", time.Hour + 25*time.Second, 25 * time.Second, 30 * time.Second, true},
		{"as the clock was that is right again", time.Hour + 20*time.Second, 25 * time.Second, 30 * time.Second, true},
		{"an hour behind", 50*time.Second - time.Hour, 45 * time.Second, 60 * time.Second, false},
	} {
		h := History{
			Sends: []*Send{acked(test.sent, test.sent+1, 0, 1)},
			Polls: []*Poll{poll(test.polled, test.polled, 0, 1, Seen{Offset: 0, Value: 1, Stamp: start + id.Timestamp(test.stamp/time.Millisecond)})},
		}
		o := New(&h, nil)
		o.Clocks = &Clocks{Start: start, Wrong: wrong}
		if v := o.Anomaly(true); (v != nil) != test.wantViolation || v != nil && v.Invariant != "time-astray" {
			t.Errorf("%s: %v", test.name, v)
		}
	}
}
