package clients

import (
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"

	"example.com/shop/fixture"
	"troupe/simulation/simtest"
)

func TestWatermill(t *testing.T) { atLeastOnce(t, produceWithWatermill, consumeWithWatermill) }

func produceWithWatermill(p *simtest.Process) {
	var publisher *kafka.Publisher
	if !fixture.Retry(p, func() (err error) {
		publisher, err = kafka.NewPublisher(kafka.PublisherConfig{
			Brokers: p.Brokers(), Marshaler: kafka.DefaultMarshaler{}, OverwriteSaramaConfig: saramaConfig(p),
		}, nil)
		return err
	}) {
		return
	}
	defer publisher.Close()
	fixture.Place(p, func(order []byte) {
		m := message.NewMessage(watermill.NewUUID(), order)
		fixture.Retry(p, func() error { return publisher.Publish("orders", m) })
	})
}

func consumeWithWatermill(p *simtest.Process, billed *fixture.Ledger) {
	subscriber := fixture.Must(kafka.NewSubscriber(kafka.SubscriberConfig{
		Brokers: p.Brokers(), Unmarshaler: kafka.DefaultMarshaler{}, OverwriteSaramaConfig: saramaConfig(p),
		ConsumerGroup: "billing",
	}, nil))
	defer subscriber.Close()
	orders, err := subscriber.Subscribe(p.Context(), "orders")
	if err != nil {
		return
	}
	for order := range orders {
		partition, _ := kafka.MessagePartitionFromCtx(order.Context())
		offset, _ := kafka.MessagePartitionOffsetFromCtx(order.Context())
		billed.Add(p, order.Payload)
		p.Processed("orders", partition, offset)
		order.Ack()
	}
}
