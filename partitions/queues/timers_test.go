package queues

import (
	"testing"
	"time"

	"troupe/partitions/id"
)

// A lock of 30 s passes to another leader after 10 s.
func TestWrongClocksShortenNoLock(t *testing.T) {
	const day id.Timestamp = 24 * 3600 * 1000
	type change = func(v *View)
	same := func(*View) {}
	for name, c := range map[string]struct {
		locked, elected, later change
		remain                 time.Duration
	}{
		"the new leader is ahead": {same, func(v *View) { v.Time, v.Doubted = v.Time+day, true }, same, 30 * time.Second},
		"the new leader is confirmed late": {
			same, func(v *View) { v.Doubted = true }, func(v *View) { v.Doubted = false }, 20 * time.Second,
		},
		"the old leader was behind": {
			func(v *View) { v.Doubted = true }, func(v *View) { v.Time, v.Doubted = v.Time+day, false }, same,
			30 * time.Second,
		},
		"the log is ahead": {same, func(v *View) { v.Time, v.Ahead = v.Time+day, day }, same, 20 * time.Second},
		"redated back": {
			func(v *View) { v.Time += day }, func(v *View) { v.Time -= day; v.Redated = v.Time - 5000 }, same,
			25 * time.Second,
		},
		"redated forward": {same, func(v *View) { v.Time += day; v.Redated = v.Time - 5000 }, same, 25 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, nil)
			r.produceN(1)
			c.locked(&r.view)
			r.take(1, "0")
			r.view.Time, r.view.Now = r.view.Time+10_000, 0
			c.elected(&r.view)
			r.elect()
			c.later(&r.view)
			r.take(1, "")
			r.pass(c.remain - 1)
			r.take(1, "")
			r.pass(3 * time.Millisecond)
			r.take(1, "0#2")
		})
	}
}
