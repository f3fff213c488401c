package console

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

// fillQueue creates a queue that has rejected the first of a topic's records, delays the next two, and
// has locked the fourth. It returns a function that accepts that one.
func fillQueue(t testing.TB, c *client.Client, name, topic string) (finish func()) {
	t.Helper()
	_, err := c.CreateQueue(t.Context(), name, []string{topic}, map[string]string{
		catalog.QueueDeadLetterTopic: topic + ".dead", catalog.QueueLockDuration: "3600000",
	})
	must(t, err)
	q, err := c.Queue(t.Context(), name, []string{topic})
	must(t, err)
	var taken []*client.Delivery
	for len(taken) < 4 {
		more, err := q.Acquire(t.Context(), 4-len(taken), testTimeout)
		must(t, err)
		if len(more) == 0 {
			t.Fatalf("the queue delivers only %d records", len(taken))
		}
		taken = append(taken, more...)
	}
	acknowledge := func(acks ...client.Ack) {
		for _, err := range q.Acknowledge(t.Context(), acks...) {
			must(t, err)
		}
	}
	acknowledge(client.Ack{Delivery: taken[0], Type: client.AckReject, Reason: hostile[0]},
		client.Ack{Delivery: taken[1], Type: client.AckRelease, Delay: time.Hour},
		client.Ack{Delivery: taken[2], Type: client.AckRelease, Delay: time.Hour})
	return func() { acknowledge(client.Ack{Delivery: taken[3], Type: client.AckAccept}) }
}

func TestScheduledQueue(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, due := b.Client(t), time.Now().Add(50*time.Minute)
	_, s := serveWith(t, b, Options{Local: true})
	_, err := c.CreateQueue(t.Context(), "mail", []string{"jobs"}, map[string]string{catalog.QueueSchedule: "timestamp"})
	must(t, err)
	must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "jobs", Timestamp: due}))
	awaitPage(t, s+"/queue?name=mail", nil, "<dt>Next due</dt><dd>"+due.UTC().Format(time.DateTime))
	expectPage(t, s+"/queues", nil, 200, "and 1 scheduled")
	must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "jobs", Timestamp: time.Now().Add(-time.Hour)}))
	awaitPage(t, s+"/queue?name=mail", nil, "<dt>Overdue since</dt>")
	expectPage(t, s+"/queues", nil, 200, "overdue")
}

func TestQueues(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 2))
	c := b.Client(t)
	_, s := serveWith(t, b, Options{Local: true})
	expectPage(t, s+"/queues", nil, 200, "No queues yet")
	expectPage(t, s+"/queue?name=mail", nil, 404)
	produceTo(t, c, "jobs", 1, 10)
	finish, page := fillQueue(t, c, "mail", "jobs"), s+"/queue?name=mail"
	awaitPage(t, page, nil, "<dt>Dead letters</dt><dd>1</dd>")

	const counts = `<td class="n">6</td><td class="n">1</td><td class="n">2</td><td class="n">1</td>`
	expectPage(t, page, nil, 200, counts, "working", "drained", `href="/topics/jobs.dead"`, "1 h</td><td>queue override")
	expectPage(t, s+"/queues", nil, 200, counts, `href="/queue?name=mail"`)
	expectPage(t, s+"/queues?q=x", nil, 200, "No queue name contains")
	expectPage(t, s+"/topics/jobs", nil, 200, counts, `href="/queue?name=mail"`)
	expectPage(t, s+"/topics/jobs.dead", nil, 200, `dead letters of <a href="/queue?name=mail"`, "!"+counts)

	post := func(action, form, want string, header ...string) {
		t.Helper()
		_, body, resp := request(t, http.MethodPost, s+"/queue/"+action+"?name=mail", form, header...)
		if got := resp.Header.Get("Location") + resp.Status + body; !strings.Contains(got, want) {
			t.Errorf("%s with %s: no %q in\n%s", action, form, want, got)
		}
	}
	post("reset", "to=end&typed=mail", "400 Bad Request") // a record is locked
	post("delete", "typed=mail", "400 Bad Request")
	finish()
	post("redrive", "typed=male", "does not match")
	post("redrive", "typed=mail", "Redrove 1 record.")
	post("reset", "to=end&partitions=1", "select a topic")
	post("reset", "to=end&topic=jobs&partitions=x", "invalid partitions")
	post("reset", "to=7&topic=jobs&partitions=1", `<td class="n">0</td><td class="n"><strong>7</strong>`)
	expectPage(t, page, nil, 200, "<dt>Waiting</dt><dd>7</dd>")
	post("reset", "to=7&topic=jobs&partitions=1&typed=mail", "done=queue-reset")
	expectPage(t, page, nil, 200, "<dt>Waiting</dt><dd>3</dd>", "<dt>Delayed</dt><dd>0</dd>")

	addUser(t, b, "ann", "describe group:mail topic:jobs")
	addUser(t, b, "ben", "read topic:jobs")
	addUser(t, b, "cat", "all group:mail topic:jobs")
	expectPage(t, page, as("ann"), 200, "<dt>Waiting</dt><dd>3</dd>", "Settings hidden", "!jobs.dead",
		"!/queue/reset", "!/queue/redrive", "!/queue/delete")
	for _, action := range []string{"reset", "redrive", "delete"} {
		post(action, "to=start&typed=mail", "403 Forbidden", as("ann")...)
	}
	expectPage(t, page, as("ben"), 403)
	expectPage(t, s+"/queues", as("ben"), 200, "!name=mail")
	expectPage(t, s+"/topics/jobs", as("ben"), 200, "!name=mail")
	post("delete", "typed=male", "does not match", as("cat")...)
	post("delete", "typed=mail", "done=queue-deleted", as("cat")...)
	expectPage(t, page, as("cat"), 404)
}

func TestQueueSumOfOneTopic(t *testing.T) {
	partitions := []protocol.QueuePartition{{Topic: "a", Waiting: 1}, {Topic: "b", Waiting: 2}, {Topic: "a", Waiting: 4}}
	for topic, want := range map[string]int64{"a": 5, "b": 2, "": 7} {
		if got := sumQueue(partitions, topic).Waiting; got != want {
			t.Errorf("topic %q: %d waiting, want %d", topic, got, want)
		}
	}
}

func TestQueueStateIsThatOfItsWorstPartition(t *testing.T) {
	var partitions []protocol.QueuePartition
	for _, step := range []struct {
		protocol.QueuePartition
		want string
	}{
		{protocol.QueuePartition{}, "not started"},
		{protocol.QueuePartition{Started: true}, "drained"},
		{protocol.QueuePartition{Delayed: 1}, "waiting"},
		{protocol.QueuePartition{Locked: 1}, "working"},
		{protocol.QueuePartition{Limit: "x"}, "at a limit"},
		{protocol.QueuePartition{Problem: "x"}, "dead letters blocked"},
		{protocol.QueuePartition{Err: protocol.NewError(protocol.CodeUnavailable, "x")}, "unavailable"},
	} {
		partitions = append([]protocol.QueuePartition{step.QueuePartition}, partitions...)
		if got := sumQueue(partitions, "").State().Word; got != step.want {
			t.Errorf("got %q, want %q", got, step.want)
		}
	}
}
