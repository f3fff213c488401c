package console

import (
	"fmt"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestKeptRecords(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c := b.Client(t)
	_, err := c.CreateQueue(t.Context(), "mail", []string{"jobs"}, map[string]string{catalog.QueueDeliveryLimit: "1"})
	must(t, err)
	q, err := c.Queue(t.Context(), "mail", nil)
	must(t, err)
	for i := range 3 {
		must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "jobs", Value: fmt.Appendf(nil, "job %d.", i)}))
		taken, err := q.Acquire(t.Context(), 1, testTimeout)
		must(t, err)
		must(t, q.Acknowledge(t.Context(), client.Ack{Delivery: taken[0], Type: client.AckRelease, Reason: "timeout"})[0])
	}
	_, s := serveWith(t, b, Options{Local: true})
	page, chosen, topic := s+"/queue?name=mail", s+"/queue/letters?name=mail", uint64(b.Inside().Catalog().Topic("jobs").ID)
	expectPage(t, page, nil, 200, "3 kept", "keeps dead records", "timeout", "job 2.", `"/topics/jobs/records/0-2"`,
		fmt.Sprintf(`value="%d.0-2"`, topic), "Redrive all dead records")
	expectPage(t, page+fmt.Sprintf("&letters=%d.0:1-3", topic), nil, 200, "!job 0.", "job 1.")
	expectPost(t, chosen, fmt.Sprintf("letter=%d.0-0&step=discard&typed=mail", topic), nil, 200, "Discarded 1 record.", "!job 0.")
	expectPost(t, chosen, fmt.Sprintf("letter=%d.0-1&step=redrive", topic), nil, 200, "Redrove 1 record.", "!job 1.", "1 kept")

	addUser(t, b, "ann", "read,describe-configs group:mail", "describe topic:jobs")
	expectPage(t, page, as("ann"), 200, "Cannot list dead records", "!job 2.", "!timeout<")
	expectPost(t, chosen, fmt.Sprintf("letter=%d.0-2&step=discard&typed=mail", topic), as("ann"), 403)
}
