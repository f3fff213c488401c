package clients

import (
	"testing"
	"time"

	"github.com/segmentio/kafka-go"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

func TestKafkaGo(t *testing.T) { atLeastOnce(t, produceWithKafkaGo, consumeWithKafkaGo) }

func produceWithKafkaGo(p *simtest.Process) {
	transport := &kafka.Transport{Dial: p.Dial}
	defer transport.CloseIdleConnections()
	w := &kafka.Writer{
		Addr: kafka.TCP(p.Brokers()...), Transport: transport, Topic: "orders", Balancer: &kafka.Hash{},
		RequiredAcks: kafka.RequireAll, BatchSize: 1,
	}
	defer w.Close()
	fixture.Place(p, func(order []byte) {
		fixture.Retry(p, func() error { return w.WriteMessages(p.Context(), kafka.Message{Key: order, Value: order}) })
	})
}

func consumeWithKafkaGo(p *simtest.Process, billed *fixture.Ledger) {
	r := kafka.NewReader(kafka.ReaderConfig{
		Brokers: p.Brokers(), Dialer: &kafka.Dialer{DialFunc: p.Dial, Timeout: 5 * time.Second},
		GroupID: "billing", Topic: "orders", SessionTimeout: fixture.Session, HeartbeatInterval: time.Second,
		MaxWait: time.Second,
	})
	defer r.Close()
	for {
		order, err := r.FetchMessage(p.Context())
		if err != nil {
			return
		}
		billed.Add(p, order.Value)
		p.Processed(order.Topic, int32(order.Partition), order.Offset)
		if r.CommitMessages(p.Context(), order) != nil {
			return
		}
	}
}
