package troupetest_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/testenv"
)

func deadLetters(t *testing.T, c *client.Client, queue string, missing client.Missing) (all []client.DeadLetter) {
	t.Helper()
	for l, err := range c.DeadLetters(t.Context(), queue, client.DeadLetterOptions{Missing: missing, ValueBytes: 2}) {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, l)
	}
	return all
}

func TestChosenDeadLettersAreRedrivenOnce(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, q := b.Client(t), queueAt(t, b, "mail")
	enqueue(t, c, "jobs", 0, "a", "b", "c", "d", "eee")
	q.create("jobs", deadLettersTo("dead"))
	q.settle(protocol.AckReject, q.take(5)...)
	q.awaitDeadLetters()
	roundTrip[*protocol.DeleteRecordsResponse](q, &protocol.DeleteRecordsRequest{
		Partitions: []protocol.DeletePartition{{Topic: "jobs", Before: 1}},
	})
	list := func(missing client.Missing, want ...string) []client.DeadLetter {
		t.Helper()
		var got []string
		all := deadLetters(t, c, "mail", missing)
		for _, l := range all {
			got = append(got, fmt.Sprintf("%d %s/%d %v", l.Offset, l.Value, l.ValueSize, l.Outcome))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("dead letters (-want +got):\n%s", diff)
		}
		return all
	}
	all := list(client.MissingCopy, "0 a/1 copy", "1 b/1 redrive", "2 c/1 redrive", "3 d/1 redrive", "4 ee/3 redrive")
	if p := q.describe()[0]; p.Waiting != 0 || b.Inside().Catalog().Queue(catalog.RedrivePrefix+"mail") != nil {
		t.Fatalf("the list has changed something: %+v", p)
	}
	for _, want := range []int64{1, 0} {
		if r, err := c.RedriveLetters(t.Context(), "mail", all[3:4], client.MissingKeep); err != nil || r.Redriven != want {
			t.Fatalf("%+v, %v", r, err)
		}
	}
	jobs := q.take(1)
	wantJobs(t, jobs, "d")
	q.settle(protocol.AckAccept, jobs...)
	if n, err := c.DiscardLetters(t.Context(), "mail", all[1:2]); n != 1 || err != nil {
		t.Fatalf("discarded %d: %v", n, err)
	}
	b.Restart(t)
	q = queueAt(t, b, "mail")
	list(client.MissingKeep, "0 a/1 missing", "2 c/1 redrive", "4 ee/3 redrive")
	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: 2, Missing: 1})
	wantJobs(t, q.take(2), "c", "eee")
	list(client.MissingKeep, "0 a/1 missing")

	backwards := []protocol.RedriveRange{{Next: 3, End: 4}, {Next: 0, End: 1}}
	q.wantRejected(&protocol.RedriveLettersRequest{Queue: "mail", Cursor: backwards}, protocol.CodeInvalidRequest, "ascending")
}

// finishedWithLetters gives a queue n finished records. Their dead letters have the same offsets,
// except where foreign is true.
func finishedWithLetters(q *queueConn, b *troupetest.Broker, n int, foreign func(int) bool) {
	q.produce("jobs", 0, n, noHeaders)
	q.create("jobs", deadLettersTo("dead"))
	roundTrip[*protocol.ResetQueueResponse](q, &protocol.ResetQueueRequest{Queue: q.queue, To: protocol.ResetLatest})
	state, topic := b.Inside().Catalog(), q.describe()[0].TopicID
	const perBatch = 500
	for first := 0; first < n; first += perBatch {
		q.produce("dead", 0, min(perBatch, n-first), func(i int) []batch.RecordHeader {
			d := queues.DeadLetter{Topic: "jobs", TopicID: topic, Offset: id.Offset(first + i), Queue: q.queue}
			d.Cluster, d.QueueID = state.Cluster, state.QueueID(q.queue, topic)
			if foreign(first + i) {
				d.Queue = "other"
			}
			return d.AppendHeaders(nil)
		})
	}
}

// Whatever is chosen, each letter is either listed or redriven, and none is redriven twice.
func TestRandomChoicesOfDeadLetters(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, q, random := b.Client(t), queueAt(t, b, "mail"), rand.New(rand.NewPCG(4, 2))
	finishedWithLetters(q, b, 5000, func(i int) bool { return i%7 == 0 })
	all := deadLetters(t, c, "mail", client.MissingKeep)
	pending := slices.Clone(all)
	for _, oneIn := range []int{2000, 300, 20, 2, 3} {
		var chosen []client.DeadLetter
		taken := map[id.Offset]bool{}
		for _, l := range all {
			if random.IntN(oneIn) == 0 {
				chosen, taken[l.Offset] = append(chosen, l), true
			}
		}
		before := len(pending)
		pending = slices.DeleteFunc(pending, func(l client.DeadLetter) bool { return taken[l.Offset] })
		r, err := c.RedriveLetters(t.Context(), "mail", chosen, client.MissingKeep)
		if err != nil || int(r.Redriven) != before-len(pending) || r.Skipped != 0 {
			t.Fatalf("want %d redriven, got %+v, %v", before-len(pending), r, err)
		}
		if diff := cmp.Diff(protocol.LetterRanges(pending),
			protocol.LetterRanges(deadLetters(t, c, "mail", client.MissingKeep))); diff != "" {
			t.Fatalf("pending letters (-want +got):\n%s", diff)
		}
	}
	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: int64(len(pending))})
	if waiting := q.describe()[0].Waiting; int(waiting) != len(all) || len(all) != 5000-715 {
		t.Errorf("%d records are waiting for %d dead letters", waiting, len(all))
	}
}

func TestChosenDeadLettersInALargeBacklog(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const letters = queues.MaxUnfinished + 2000
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, q := b.Client(t), queueAt(t, b, "mail")
	finishedWithLetters(q, b, letters, func(int) bool { return false })
	r, err := c.RedriveLetters(t.Context(), "mail", []client.DeadLetter{{LetterOffset: letters - 1}}, client.MissingKeep)
	if err != nil || r.Redriven != 1 {
		t.Fatalf("%+v, %v", r, err)
	}
	var alternate []client.DeadLetter
	for offset := id.Offset(0); offset < letters-1; offset += 2 {
		alternate = append(alternate, client.DeadLetter{LetterOffset: offset})
	}
	r, err = c.RedriveLetters(t.Context(), "mail", alternate, client.MissingKeep)
	if !errors.Is(err, client.CodeQueueLimit) || r.Redriven < 7000 || q.describe()[0].Waiting != r.Redriven+1 {
		t.Fatalf("too many ranges: %+v, %v", r, err)
	}
	roundTrip[*protocol.ResetQueueResponse](q, &protocol.ResetQueueRequest{Queue: "mail", To: protocol.ResetLatest})
	q.wantRedrive(protocol.MissingKeep, redriven{Redriven: letters - 1 - r.Redriven})
}
