package backup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
)

// work acquires n records, and acknowledges each as decide says, or keeps it locked.
func work(t *testing.T, c *client.Client, queue string, n int, decide func(id.Offset) client.Ack) (got []string) {
	t.Helper()
	q := must(c.Queue(t.Context(), queue, []string{"jobs"}))
	var acks []client.Ack
	for len(got) < n {
		deliveries := must(q.Acquire(t.Context(), n-len(got), 30*time.Second))
		if len(deliveries) == 0 {
			t.Fatalf("got only %v", got)
		}
		for _, d := range deliveries {
			got = append(got, fmt.Sprintf("%d/%d", d.Partition, d.Offset))
			if ack := decide(d.Offset); ack.Type != client.AckRenew {
				ack.Delivery = d
				acks = append(acks, ack)
			}
		}
	}
	for _, err := range q.Acknowledge(t.Context(), acks...) {
		check(err)
	}
	slices.Sort(got)
	return got
}

func accept(id.Offset) client.Ack { return client.Ack{Type: client.AckAccept} }

// awaitLag waits until a queue has n unfinished records, and none awaits its dead letter.
func awaitLag(t *testing.T, c *client.Client, queue string, n int64) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; {
		var lag, dead int64
		for _, p := range must(c.DescribeQueue(t.Context(), queue)).Partitions {
			lag, dead = lag+p.Waiting+p.Locked+p.Delayed, dead+p.Dead
		}
		switch {
		case lag != n || time.Now().After(deadline):
			t.Fatalf("queue %s has %d unfinished and %d dead records, want %d and 0", queue, lag, dead, n)
		case dead == 0:
			return
		}
	}
}

func TestQueuesSurviveARestore(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	from := troupetest.Start(t, troupetest.WithTopic("jobs", 1)).Client(t)
	produce(t, from, "jobs", 0, 2)
	set := must(from.CreateQueue(ctx, "mail", []string{"jobs"}, settings{
		"errors.deadletterqueue.topic.name": "jobs.dead", "share.delivery.count.limit": "7",
	})).Settings
	check(from.RestoreQueue(ctx, "unstarted", []string{"jobs"}))
	reject := func(id.Offset) client.Ack { return client.Ack{Type: client.AckReject} }
	work(t, from, "mail", 1, reject)
	awaitLag(t, from, "mail", 19)
	must(from.RedriveQueue(ctx, "mail", client.MissingKeep))
	work(t, from, "mail", 17, func(offset id.Offset) client.Ack {
		switch offset {
		case 2, 5, 6:
			return client.Ack{Type: client.AckRenew}
		case 9:
			return reject(offset)
		}
		return accept(offset)
	})
	awaitLag(t, from, "mail", 6)
	if m, _ := create(t, from, dir); m.Format != queueFormat || CountQueues(m.Queues) != 2 {
		t.Fatalf("format %d, queues %+v", m.Format, m.Queues)
	}

	to := troupetest.Start(t, troupetest.WithTopic("other", 1)).Client(t) // so that the topics get other IDs
	done := must(restore(ctx, to, dir, RestoreOptions{Selection: Selection{Topics: []string{"jobs", "jobs.dead"}}}))
	if diff := cmp.Diff(set, must(to.DescribeQueue(ctx, "mail")).Settings); diff != "" || done.Queues != 2 || done.Groups != 0 {
		t.Errorf("restored %+v; settings (-source +restored):\n%s", done, diff)
	}
	awaitLag(t, to, "unstarted", 20)
	awaitLag(t, to, "mail", 6)
	if got := strings.Join(work(t, to, "mail", 6, accept), " "); got != "0/17 0/18 0/19 0/2 0/5 0/6" {
		t.Errorf("the restored queue delivers %s", got)
	}
	if r := must(to.RedriveQueue(ctx, "mail", client.MissingKeep)); r.Redriven != 1 || r.Missing != 0 {
		t.Fatalf("redrive: %+v", r)
	}
	if got := work(t, to, "mail", 1, accept); got[0] != "0/9" {
		t.Errorf("the redrive has brought back %s", got)
	}
}

// The dead letters of two topics named jobs have the same offsets. Only the second topic is restored.
func TestRedriveAfterARestoreComparesTheOriginals(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	from := troupetest.Start(t, troupetest.WithTopic("jobs", 1)).Client(t)
	put := func(c *client.Client, values ...string) {
		for _, v := range values {
			check(c.ProduceSync(ctx, &client.Record{Topic: "jobs", Value: []byte(v)}))
		}
	}
	reject := func(id.Offset) client.Ack { return client.Ack{Type: client.AckReject} }
	put(from, "old 0", "old 1", "old 2")
	must(from.CreateQueue(ctx, "mail", []string{"jobs"}, settings{"errors.deadletterqueue.topic.name": "jobs.dead"}))
	work(t, from, "mail", 3, reject)
	awaitLag(t, from, "mail", 0)
	check(from.DeleteTopic(ctx, "jobs"))
	must(from.CreateTopic(ctx, "jobs", 1, nil))
	put(from, "accepted", "rejected")
	work(t, from, "mail", 1, accept)
	work(t, from, "mail", 1, reject)
	awaitLag(t, from, "mail", 0)
	create(t, from, dir)

	to := troupetest.Start(t).Client(t)
	must(restore(ctx, to, dir, RestoreOptions{}))
	if r := must(to.RedriveQueue(ctx, "mail", client.MissingKeep)); r.Redriven != 1 || r.Missing != 3 {
		t.Fatalf("redrive: %+v", r)
	}
	if got := work(t, to, "mail", 1, accept); got[0] != "0/1" {
		t.Errorf("the redrive has brought back %s", got)
	}

	// In the first cluster, only the topic is restored, and its dead-letter topic stays.
	check(from.DeleteTopic(ctx, "jobs"))
	must(restore(ctx, from, dir, RestoreOptions{Selection: Selection{Topics: []string{"jobs"}}}))
	if r := must(from.RedriveQueue(ctx, "mail", client.MissingKeep)); r.Redriven != 1 || r.Missing != 3 {
		t.Errorf("redrive with the original dead-letter topic: %+v", r)
	}
}

func TestQueuePositionIsMovedIntoThePartition(t *testing.T) {
	p := QueuePosition{Next: 100, Unfinished: [][2]id.Offset{{0, 5}, {8, 12}, {40, 60}, {70, 80}}}
	want := protocol.ResetQueueRequest{
		To: protocol.ResetOffset, Offset: 50, Unfinished: []protocol.OffsetSpan{{First: 10, Next: 12}, {First: 40, Next: 50}},
	}
	if diff := cmp.Diff(want, p.within(Partition{Start: 10, End: 50})); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if got := p.within(Partition{Start: 200, End: 300}); got.Offset != 200 || got.Unfinished != nil {
		t.Errorf("below the log start: %+v", got)
	}
}

func TestQueueFormat(t *testing.T) {
	manifest := func(queue string) []byte {
		return []byte(`{"format":2,"id":"1","topics":[{"name":"t","partitions":[{}]}],"queues":[` + queue + `]}`)
	}
	m := must(decodeManifest("m", manifest(`{"name":"q","topics":[{"topic":"t","partitions":[{"next":9,"unfinished":[[1,3]]}]}]}`)))
	want := []Queue{{Name: "q", Topics: []QueueTopic{{"t", []QueuePosition{{Next: 9, Unfinished: [][2]id.Offset{{1, 3}}}}}}}}
	if diff := cmp.Diff(want, m.Queues); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	for _, topic := range []string{
		`"topic":"u","partitions":[]`, `"topic":"t","partitions":[{},{}]`,
		`"topic":"t","partitions":[{"next":2,"unfinished":[[1,3]]}]`,
		`"topic":"t","partitions":[{"next":9,"unfinished":[[4,5],[1,3]]}]`,
	} {
		_, err := decodeManifest("m", manifest(`{"name":"q","topics":[{`+topic+`}]}`))
		wantError(t, err, `queue "q"`)
	}
}

func TestRestoredQueuesKeepTheirDefaults(t *testing.T) {
	t.Parallel()
	const limit = "share.delivery.count.limit"
	ctx, dir := t.Context(), t.TempDir()
	from := troupetest.Start(t, troupetest.WithTopic("jobs", 1)).Client(t)
	must(from.ClusterSettings(ctx, settings{"group." + limit: "50"}, nil))
	must(from.CreateQueue(ctx, "own", []string{"jobs"}, settings{limit: "7"}))
	check(from.RestoreQueue(ctx, "plain", []string{"jobs"}))
	check(from.RestoreQueue(ctx, "shared", []string{"jobs"}))
	create(t, from, dir)
	empty, used := troupetest.Start(t).Client(t), troupetest.Start(t, troupetest.WithTopic("other", 1)).Client(t)
	check(used.RestoreQueue(ctx, "shared", []string{"other"}))
	for to, want := range map[*client.Client][]string{empty: {"7/", "/50", "/50"}, used: {"7/", "50/", "/5"}} {
		must(restore(ctx, to, dir, RestoreOptions{}))
		var got []string
		for _, name := range []string{"own", "plain", "shared"} {
			q := must(to.DescribeQueue(ctx, name))
			got = append(got, q.Settings[limit]+"/"+q.Defaults[limit])
		}
		wantEqual(t, got, want)
	}
}
