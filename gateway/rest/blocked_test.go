package rest

import (
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestBlockedDiffersFromFinished(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	p, producer := listen(t, b.Inside()), b.Client(t, client.WithTransactionalID("tx"))
	const blocked, acquire = `"blocked":[{"topic":"t","partition":0,"offset":0}]`, "POST /v1/queues/q/acquire?topic=t&wait=0"
	p.want(200, `"records":[`, acquire, "")
	var s *eventStream
	check(t, producer.Transact(t.Context(), func(tx *client.Tx) error {
		check(t, tx.Produce(t.Context(), &client.Record{Topic: "t", Value: []byte("open")}))
		check(t, tx.Flush(t.Context()))
		p.want(200, "", post, "behind")
		p.want(200, `"end":true,`+blocked, get, "")
		p.want(200, blocked, acquire, "")
		s = p.stream("")
		s.next("cursor")
		if got := s.next("blocked"); !strings.Contains(got, blocked) {
			t.Errorf("the event has %s", got)
		}
		return nil
	}))
	s.value()
	s.value()
	if got := s.next("blocked"); got != `{"blocked":[]}` {
		t.Errorf("after the commit, the event has %s", got)
	}
	p.want(200, `"end":true}`, get, "")
}
