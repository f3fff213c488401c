package actors

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestPeriodRestartsDespiteAnOldClock(t *testing.T) {
	was := catalog.DeletedTopic{Topic: &catalog.Topic{ID: 16}, At: 1000}
	after := func(d time.Duration) partitions.Moment { return partitions.Moment{Time: 1e9, Elapsed: time.Hour + d} }
	for _, at := range []id.Timestamp{was.At, was.At + 1} {
		d := was
		d.At, d.Restarted = at, true
		w := newDeletion(&was, &d, time.Hour)
		if w == nil || w.expired(at, time.Minute, after(time.Minute-1), true) {
			t.Fatalf("a restart at time %d does not keep the topic for a whole period", at)
		}
		if !w.expired(at, time.Minute, after(time.Minute), true) {
			t.Error("the restarted period does not end")
		}
		if !newDeletion(nil, &d, time.Hour).expired(at, time.Minute, after(0), true) {
			t.Error("a broker's start extends the period")
		}
	}
}

func TestExpiryIsConditionalUntilTheCatalogAdvances(t *testing.T) {
	var w deletion
	for _, c := range []struct{ version, want id.Offset }{{7, 7}, {7, 7}, {8, partitions.NoExpectation}} {
		if got := w.expectedEnd(c.version); got != c.want {
			t.Errorf("at version %d: got %d, want %d", c.version, got, c.want)
		}
	}
}
