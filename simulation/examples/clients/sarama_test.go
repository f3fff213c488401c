package clients

import (
	"net"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

// Sarama's metrics start a global goroutine that never ends.
func init() { metrics.UseNilMetrics = true }

func TestSarama(t *testing.T) { atLeastOnce(t, produceWithSarama, consumeWithSarama) }

// Sarama takes a custom dialer as a proxy.
type saramaDialer struct{ *simtest.Process }

func (d saramaDialer) Dial(network, address string) (net.Conn, error) {
	return d.Process.Dial(d.Context(), network, address)
}

func saramaConfig(p *simtest.Process) *sarama.Config {
	c := sarama.NewConfig()
	c.Net.Proxy.Enable, c.Net.Proxy.Dialer = true, saramaDialer{p}
	c.Producer.Return.Successes, c.Producer.RequiredAcks = true, sarama.WaitForAll
	c.Consumer.Offsets.Initial = sarama.OffsetOldest
	c.Consumer.Group.Session.Timeout, c.Consumer.Group.Heartbeat.Interval = fixture.Session, time.Second
	return c
}

func produceWithSarama(p *simtest.Process) {
	var producer sarama.SyncProducer
	if !fixture.Retry(p, func() (err error) {
		producer, err = sarama.NewSyncProducer(p.Brokers(), saramaConfig(p))
		return err
	}) {
		return
	}
	defer producer.Close()
	fixture.Place(p, func(order []byte) {
		fixture.Retry(p, func() error {
			value := sarama.ByteEncoder(order)
			_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Key: value, Value: value})
			return err
		})
	})
}

func consumeWithSarama(p *simtest.Process, billed *fixture.Ledger) {
	group, err := sarama.NewConsumerGroup(p.Brokers(), "billing", saramaConfig(p))
	if err != nil {
		return
	}
	defer group.Close()
	for err == nil && p.Context().Err() == nil {
		err = group.Consume(p.Context(), []string{"orders"}, saramaHandler{p, billed})
	}
}

type saramaHandler struct {
	process *simtest.Process
	billed  *fixture.Ledger
}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for order := range claim.Messages() {
		h.billed.Add(h.process, order.Value)
		h.process.Processed(order.Topic, order.Partition, order.Offset)
		session.MarkMessage(order, "")
	}
	return nil
}
