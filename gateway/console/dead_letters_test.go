package console

import (
	"context"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

// expectPost submits a form, and checks the response as expectPage does.
func expectPost(t testing.TB, address, form string, header []string, status int, texts ...string) {
	t.Helper()
	got, body, _ := request(t, http.MethodPost, address, form, header...)
	if got != status {
		t.Errorf("POST %s %s returned %d, want %d\n%s", address, form, got, status, body)
	}
	for _, text := range texts {
		if text, never := strings.CutPrefix(text, "!"); strings.Contains(body, text) == never {
			t.Errorf("POST %s %s: contains %q is %t\n%s", address, form, text, never, body)
		}
	}
}

// rejectAll creates the queue mail on the topic jobs, with n rejected records. It returns a worker.
func rejectAll(t *testing.T, c *client.Client, n int) *client.Queue {
	t.Helper()
	for i := range n {
		must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "jobs", Value: fmt.Appendf(nil, "job %d.", i)}))
	}
	_, err := c.CreateQueue(t.Context(), "mail", []string{"jobs"}, map[string]string{catalog.QueueDeadLetterTopic: "jobs.dead"})
	must(t, err)
	q, err := c.Queue(t.Context(), "mail", []string{"jobs"})
	must(t, err)
	for range n { // one at a time, so that the dead letters are in order
		taken, err := q.Acquire(t.Context(), 1, testTimeout)
		must(t, err)
		reason := fmt.Sprintf("<no address %d>", taken[0].Offset)
		must(t, q.Acknowledge(t.Context(), client.Ack{Delivery: taken[0], Type: client.AckReject, Reason: reason})[0])
	}
	return q
}

func TestRedriveChosenRecords(t *testing.T) {
	t.Parallel()
	const dead = lettersShown + 2
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c := b.Client(t)
	worker := rejectAll(t, c, dead)
	_, s := serveWith(t, b, Options{Local: true})
	page, chosen, all := s+"/queue?name=mail", s+"/queue/letters?name=mail", s+"/queue/redrive?name=mail"
	awaitPage(t, page, nil, fmt.Sprintf("<dt>Dead letters</dt><dd>%d</dd>", dead))
	expectPage(t, page, nil, 200, "jobs/0@0<", "&lt;no address 49&gt;", "job 49.", "!job 50.", `"/topics/jobs.dead/records/0-3"`)
	_, body, _ := get(t, page)
	more := regexp.MustCompile(`href="([^"#]*)#dead" rel="next"`).FindStringSubmatch(body)
	if more == nil {
		t.Fatalf("no link to the second page in\n%s", body)
	}
	expectPage(t, s+html.UnescapeString(more[1]), nil, 200, "job 50.", "job 51.", "!job 49.", "!More dead records")
	expectPage(t, page+"&letters=x", nil, 200, "invalid position")

	const two = "letter=0-7&letter=0-3"
	expectPost(t, chosen, "copy=", nil, 400, "select 1 to 50")
	expectPost(t, chosen, "letter=x", nil, 400, "selection is invalid")
	expectPost(t, chosen, two, nil, 200, "retry the original", "Redrive 2 records", "!job 4.",
		"--dry-run --record jobs/0@3 --record jobs/0@7")
	expectPost(t, all, "step=preview", nil, 200, "retry the original</span> (52 records)", "<dt>Redriven</dt><dd>0</dd>")
	expectPost(t, chosen, two+"&step=redrive", nil, 200, "Redrove 2 records.", "!job 3.", "!job 7.", "job 4.")
	for _, want := range []string{"job 3.", "job 7."} {
		taken, err := worker.Acquire(t.Context(), 1, testTimeout)
		must(t, err)
		if got := string(taken[0].Value); got != want {
			t.Errorf("the worker got %q, want %q", got, want)
		}
	}
	expectPost(t, chosen, two, nil, 200, "Left out: 2 selected records", "!troupe queue redrive")
	expectPost(t, chosen, "letter=0-4&step=discard&typed=male", nil, 400, "nothing was discarded", "job 4.")
	expectPost(t, chosen, "letter=0-4&step=discard&typed=mail", nil, 200, "Discarded 1 record.", "!job 4.",
		"<dt>Redriven</dt><dd>2</dd>")

	addUser(t, b, "ann", "describe,describe-configs group:mail", "describe topic:jobs topic:jobs.dead")
	addUser(t, b, "ben", "read group:mail topic:jobs topic:jobs.dead")
	expectPage(t, page, as("ben"), 200, "Settings hidden", "job 5.", "Preview redrive of selected")
	expectPage(t, page, as("ann"), 200, "Cannot list dead records", "!job 5.", "!no address")
	expectPost(t, chosen, "letter=0-5", as("ann"), 403, "!job 5.")
	expectPost(t, chosen, "letter=0-5&step=redrive", as("ann"), 403)
}

func TestDeadLettersAreDecoded(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	c, n := b.Client(t), len(fillPets(t, b))+1
	long := encoded(t, registryOf(t, b), "pets-value", "", `{"name":"Max`+strings.Repeat("x", partBytes)+`","age":9}`)
	produceAll(t, b, "pets", &client.Record{Value: long})
	_, err := c.CreateQueue(t.Context(), "mail", []string{"pets"},
		map[string]string{catalog.QueueDeadLetterTopic: "dead"})
	must(t, err)
	q, err := c.Queue(t.Context(), "mail", nil)
	must(t, err)
	reject := func(context.Context, *client.Delivery) error { return client.Reject("no") }
	must(t, q.Work(t.Context(), 1, reject, client.WorkLimit(int64(n))))
	_, s := serveWith(t, b, Options{Local: true})
	for _, text := range []string{`{"name":"Maxx`, `{"name":"Rex`, `{"name":"Tom"`, `"ann"`, "00000003e7ff", "--decode"} {
		awaitPage(t, s+"/queue?name=mail", nil, html.EscapeString(text))
	}
}
