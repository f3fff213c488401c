package clients

import (
	"testing"

	"example.com/shop/fixture"
	"troupe/gateway/client"
	"troupe/simulation/simtest"
)

func TestNative(t *testing.T) { atLeastOnce(t, produceNatively, consumeNatively) }

func connect(p *simtest.Process) *client.Client {
	return fixture.Must(client.New(client.WithBroker(p.NativeBrokers()...), client.WithDialer(p.Dial)))
}

func produceNatively(p *simtest.Process) {
	c := connect(p)
	defer c.Close()
	fixture.Place(p, func(order []byte) {
		fixture.Retry(p, func() error {
			return c.ProduceSync(p.Context(), &client.Record{Topic: "orders", Key: order, Value: order})
		})
	})
}

func consumeNatively(p *simtest.Process, billed *fixture.Ledger) {
	c := connect(p)
	defer c.Close()
	group, err := c.Group(p.Context(), "billing", []string{"orders"}, client.GroupSession(fixture.Session))
	if err != nil {
		return
	}
	defer group.Close()
	for order, err := range group.Records(p.Context()) {
		if err != nil {
			return
		}
		billed.Add(p, order.Value)
		p.Processed(order.Topic, order.Partition, int64(order.Offset))
	}
}
