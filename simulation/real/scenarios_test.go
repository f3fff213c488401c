package real

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

func invariantOf(v *oracle.Violation) string {
	if v == nil {
		return ""
	}
	return v.Invariant
}

// storedRecords returns a partition with the given values at consecutive offsets.
func storedRecords(values ...oracle.Value) (all []client.Record) {
	for offset, value := range values {
		all = append(all, client.Record{Offset: client.Offset(offset), Value: value.Encode(0)})
	}
	return all
}

// TestLedgerIsChecked has two acknowledged records, and a third with an unknown outcome.
func TestLedgerIsChecked(t *testing.T) {
	for _, test := range []struct {
		name          string
		earlier, read []oracle.Value
		want          string
	}{
		{"without the unknown record", nil, []oracle.Value{0, 1}, ""},
		{"with the unknown record", []oracle.Value{0, 1}, []oracle.Value{0, 1, 2}, ""},
		{"empty", nil, nil, "lost-write"},
		{"the last is lost", nil, []oracle.Value{0}, "lost-write"},
		{"at other offsets", nil, []oracle.Value{2, 0, 1}, "lost-write"},
		{"lost after it was read", []oracle.Value{0, 1, 2}, []oracle.Value{0, 1}, "lost-write"},
		{"stored twice", nil, []oracle.Value{0, 1, 2, 2}, "duplicate"},
		{"never sent", nil, []oracle.Value{0, 1, 3}, "damage-served"},
	} {
		l := ledger{entries: []ledgerEntry{
			{Offset: 0, Acknowledged: time.Unix(1, 0)}, {Offset: 1, Acknowledged: time.Unix(2, 0)},
			{Offset: client.NoOffset},
		}}
		if test.earlier != nil {
			if v := l.check(storedRecords(test.earlier...)); v != nil {
				t.Fatalf("%s: %v", test.name, v)
			}
		}
		if got := invariantOf(l.check(storedRecords(test.read...))); got != test.want {
			t.Errorf("%s: violation %q, want %q", test.name, got, test.want)
		}
	}
}

func TestScheduleIsChecked(t *testing.T) {
	var q scheduledQueue
	due := time.Unix(100, 0)
	record := q.add(0, due)
	q.add(0, due) // not acknowledged, so it need not arrive
	q.entries[0].Acknowledged = due.Add(-time.Minute)
	if got := invariantOf(q.deliver(record, due.Add(-time.Millisecond))); got != "delivered-early" {
		t.Errorf("violation %q for an early delivery", got)
	}
	if err := q.checkDelivered(); !errors.Is(err, errNotDelivered) {
		t.Errorf("error %v before the delivery", err)
	}
	if v := q.deliver(record, due); v != nil {
		t.Error(v)
	}
	if err := q.checkDelivered(); err != nil {
		t.Error(err)
	}
}

// TestIdleTopicIsChecked has two acknowledged records, of which the consumer gets only the first.
func TestIdleTopicIsChecked(t *testing.T) {
	c := newChronicle(func() {})
	topic := idleTopic{load: &workload{chronicle: c}}
	for offset := range id.Offset(2) {
		c.settle(c.send(1, 0, int32(offset)), offset, nil)
	}
	next := c.poll(firstScenarioClient, c.now(), 0, &client.Fetched{HighWatermark: 1, Records: storedRecords(1)})
	if s := topic.unread([]id.Offset{next}); s == nil || s.Base != 1 {
		t.Errorf("unread record %+v, want the one at offset 1", s)
	}
	if s := topic.unread([]id.Offset{next + 1}); s != nil {
		t.Errorf("unread record %+v at the end", s)
	}
	if topic.check(false); c.broken != nil {
		t.Errorf("violation before the final read: %v", c.broken)
	}
	if topic.check(true); invariantOf(c.broken) != "unseen" {
		t.Errorf("violation %v, want unseen", c.broken)
	}
}

func TestOtherTopicsDoNotCountAsSleeping(t *testing.T) {
	scrape := func(sleeping, busyEnd int) string {
		const series = "troupe_partitions_high_watermark_offset{partition=\"0\",topic=%q} %d\n"
		return fmt.Sprintf("# HELP text\ntroupe_partitions_sleeping %d\n"+series+series+series,
			sleeping, "busy", busyEnd, "quiet", 5, idleName, 5)
	}
	const others = 1 + undeletedPartitions
	for _, want := range []int{0, 4} {
		scrapes := [][2]string{{scrape(0, 1), scrape(others, 2)}, {scrape(0, 1), scrape(want, 1)}, {}}
		if got := sleepingIn(scrapes); got != want {
			t.Errorf("%d partitions sleep, want %d", got, want)
		}
	}
}

func TestOnlyFullDiskExcusesPurge(t *testing.T) {
	const log = `{"msg":"deleted topic purged","id":"t21","reason":"the disk of broker n2 is nearly full"}
{"msg":"deleted topic purged","id":"t22","reason":"it has no records"}
`
	for topic, want := range map[id.TopicID]bool{21: true, 22: false, 2: false} {
		if got := purgedForSpace([]byte(log), topic); got != want {
			t.Errorf("%v: purged for space is %v, want %v", topic, got, want)
		}
	}
}

func TestLongRunMustCoverScenarios(t *testing.T) {
	for _, report := range []interface{ checkCoverage() error }{
		&Idling{Spells: 9, Acknowledged: 200}, &Scheduling{Acknowledged: 9, Delivered: 9}, &Undeletions{Purged: 1},
		&Counting{Acknowledged: 9, Repeated: 1},
	} {
		if err := report.checkCoverage(); !errors.Is(err, errNotCovered) {
			t.Errorf("error %v for %+v", err, report)
		}
	}
}
