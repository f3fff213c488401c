package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// queueing is a broker whose queue requests the test completes.
type queueing struct {
	*fakeBroker
	requests []queues.Request
	resp     func(queues.Answer)
}

func (b *queueing) Queue(_ id.Partition, r queues.Request, done func(queues.Answer)) func() {
	b.requests, b.resp = append(b.requests, r), done
	return func() {}
}

func (b *queueing) ChangeQueues(c catalog.QueueCommand, done func(error)) { done(b.apply(c).Err) }

func TestQueueDoesNotStartAtTheEndWithoutALeader(t *testing.T) {
	b := leaderless{newFakeBroker(t, topic("orders", 1))}
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	b.apply(catalog.OpenQueue{Name: "team"})
	c := newClientWithoutHello(t, b, exchange.Limits{})
	c.roundTrip(&protocol.HelloRequest{})
	a := c.roundTrip(&protocol.AlterQueueRequest{
		Queue: "team", AddTopics: []string{"orders"}, Settings: map[string]string{catalog.QueueOffsetReset: "latest"},
	})
	if codeOf(a.err) != protocol.CodeNotLeader || b.Catalog().GroupSettings.Len() != 0 {
		t.Errorf("%v, and %d groups have settings", a.err, b.Catalog().GroupSettings.Len())
	}
}

type leaderless struct{ *fakeBroker }

func (leaderless) ListOffsets(_ id.Partition, _ partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	done(partitions.OffsetAnswer{Err: partitions.ErrNotLeader})
}

func TestAcquireChecksPermissionsAgainAfterItsWait(t *testing.T) {
	rights := []permission{{catalog.OperationRead, catalog.ResourceTopic}, {catalog.OperationRead, catalog.ResourceGroup}}
	for _, revoked := range rights {
		b := &queueing{fakeBroker: newFakeBroker(t, topic("orders", 1))}
		b.apply(catalog.Raise{Level: catalog.NewestLevel})
		b.apply(catalog.OpenQueue{Name: "team", Topics: []id.TopicID{b.Catalog().Topic("orders").ID}})
		c := newClientWith(t, b.fakeBroker, rights...)
		c.session.queues = exchange.NewQueues(b, queues.StartEarliest)
		n := c.send(&protocol.AcquireRequest{Queue: "team", MaxRecords: 1, WaitMillis: 1000})

		denial := revoked.rule()
		denial.Permission = catalog.PermissionDeny
		b.apply(catalog.PutRules{Rules: []catalog.Rule{denial}})
		b.resp(queues.Answer{
			Acquired: []queues.Acquired{{Span: queues.Span{Next: 1}}}, Batches: [][]byte{batchOf(t, "v", 1, testStart)}, Lock: 7,
		})
		d := as[*protocol.AcquireResponse](t, c.must(n)).Deliveries[0]
		if codeOf(d.Err) != protocol.CodeNotAuthorized || len(d.Batches) > 0 {
			t.Errorf("without %v: %+v", revoked, d)
		}
		if acks := b.requests[len(b.requests)-1].Acks; len(acks) != 1 || acks[0].Type != queues.AckReturn || acks[0].Lock != 7 {
			t.Errorf("without %v, the record is not returned: %+v", revoked, acks)
		}
	}
}
