package troupetest_test

import (
	"fmt"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/queues"
)

func TestNewNativeQueuesRetryPatiently(t *testing.T) {
	t.Parallel()
	for level, want := range map[bool]string{true: "1000 12", false: " "} {
		options := []troupetest.Option{troupetest.WithTopic("jobs", 1)}
		if !level {
			options = append(options, troupetest.WithFeatureLevel(catalog.SafeDefaults-1))
		}
		b := troupetest.Start(t, options...)
		queueAt(t, b, "created").create("jobs", nil)
		roundTrip[*protocol.AcquireResponse](queueAt(t, b, "opened"),
			&protocol.AcquireRequest{Queue: "opened", Topics: []string{"jobs"}, MaxRecords: 1})
		for _, name := range []string{"created", "opened"} {
			stored := b.Inside().Catalog().Stored(catalog.ScopeGroup, name)
			if got := stored[catalog.QueueBackoff] + " " + stored[catalog.QueueDeliveryLimit]; got != want {
				t.Errorf("queue %s has the settings %v, want %q", name, stored, want)
			}
		}
	}
}

func TestKeptRecordsAreListedInSteps(t *testing.T) {
	t.Parallel()
	const total = queues.MaxListedKept + 5
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, q := b.Client(t), queueAt(t, b, "mail")
	q.produce("jobs", 0, total, noHeaders)
	q.create("jobs", map[string]string{catalog.QueueDeliveryLimit: "1"})
	q.settle(protocol.AckRelease, q.take(total)...)
	all := deadLetters(t, c, "mail", client.MissingKeep)
	for i, l := range all {
		if int(l.Offset) != i || l.Topic != "jobs" || l.Copy != "complete" || l.Outcome != protocol.RedriveOriginal || l.Deliveries != 1 {
			t.Fatalf("dead record %d is %+v", i, l)
		}
	}
	if len(all) != total {
		t.Fatalf("listed %d records, want %d", len(all), total)
	}

	// A position in a dead-letter topic must not be taken for a kept record, or the reverse.
	q.wantRejected(&protocol.ListDeadLettersRequest{Queue: "mail", Cursor: []protocol.RedriveRange{{End: 5}}},
		protocol.CodeInvalidRequest, "list the dead records again")
	if n, err := c.DiscardLetters(t.Context(), "mail", all[:2]); n != 2 || err != nil {
		t.Errorf("discarded %d records, %v", n, err)
	}
	r, err := c.RedriveQueue(t.Context(), "mail", client.MissingKeep)
	if p := q.describe()[0]; err != nil || fmt.Sprint(r.Redriven, p.Waiting, p.Kept) != fmt.Sprint(total-2, total-2, 0) {
		t.Errorf("the redrive returns %+v and %v, and leaves %+v", r, err, p)
	}
}
