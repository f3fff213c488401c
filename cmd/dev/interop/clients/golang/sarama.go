package main

import (
	"context"
	"log"
	"sync"
	"time"

	"github.com/IBM/sarama"
)

// saramaLibrary is the Sarama library.
type saramaLibrary struct{ *config }

func newSarama(cfg *config) saramaLibrary {
	sarama.Logger = log.Default()
	return saramaLibrary{cfg}
}

func (s saramaLibrary) newConfig() *sarama.Config {
	cfg := sarama.NewConfig()
	cfg.Producer.Return.Successes = true // Only makes acknowledgements visible.
	if s.metadataAge > 0 {
		cfg.Metadata.RefreshFrequency = s.metadataAge
	}
	if s.clientID != "" {
		cfg.ClientID = s.clientID
	}
	if s.readCommitted {
		cfg.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	if s.noRetries {
		cfg.Producer.Retry.Max = 0
	}
	return cfg
}

func (s saramaLibrary) newProducer() (func(key, value []byte), error) {
	producer, err := sarama.NewAsyncProducer(s.brokers, s.newConfig())
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			select {
			case message := <-producer.Successes():
				reportSend(message.Metadata.([]byte), nil)
			case failure := <-producer.Errors():
				reportSend(failure.Msg.Metadata.([]byte), failure.Err)
			}
		}
	}()
	return func(key, value []byte) {
		message := &sarama.ProducerMessage{Topic: s.topic, Value: sarama.ByteEncoder(value), Metadata: key}
		if key != nil {
			message.Key = sarama.ByteEncoder(key)
		}
		producer.Input() <- message
	}, nil
}

// consume calls Consume in a loop, as Sarama requires: it returns at every rebalance.
func (s saramaLibrary) consume(ctx context.Context, member string) error {
	group, err := sarama.NewConsumerGroup(s.brokers, s.group, s.newConfig())
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{s.topic}, saramaMember(member)); err != nil {
			log.Print(err)
			time.Sleep(time.Second)
		}
	}
	return group.Close()
}

func (s saramaLibrary) read(ctx context.Context, reader string, offsets []int64) error {
	consumer, err := sarama.NewConsumer(s.brokers, s.newConfig())
	if err != nil {
		return err
	}
	var partitions sync.WaitGroup
	for partition, offset := range offsets {
		messages, err := consumer.ConsumePartition(s.topic, int32(partition), offset)
		if err != nil {
			return err
		}
		context.AfterFunc(ctx, messages.AsyncClose)
		partitions.Go(func() {
			for m := range messages.Messages() {
				reportRecord(reader, m.Partition, m.Offset, m.Key, m.Value)
			}
		})
	}
	partitions.Wait()
	return consumer.Close()
}

// saramaMember handles the claims of the group member with this name.
type saramaMember string

func (saramaMember) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaMember) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (m saramaMember) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case message, ok := <-claim.Messages():
			if !ok {
				return nil
			}
			reportRecord(string(m), message.Partition, message.Offset, message.Key, message.Value)
			session.MarkMessage(message, "")
		case <-session.Context().Done():
			return nil
		}
	}
}
