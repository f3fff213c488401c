package main

import (
	"context"
	"sync"

	"github.com/IBM/sarama"
)

func (s saramaLibrary) copy(output string) error {
	cfg := s.newConfig()
	cfg.Producer.Transaction.ID = s.group
	// Sarama requires these three settings for transactions.
	cfg.Producer.Idempotent, cfg.Producer.RequiredAcks, cfg.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
	cfg.Consumer.IsolationLevel = sarama.ReadCommitted
	cfg.Consumer.Offsets.AutoCommit.Enable, cfg.Consumer.Offsets.Initial = false, sarama.OffsetOldest
	producer, err := sarama.NewSyncProducer(s.brokers, cfg)
	if err != nil {
		return err
	}
	defer producer.Close()
	group, err := sarama.NewConsumerGroup(s.brokers, s.group, cfg)
	if err != nil {
		return err
	}
	defer group.Close()
	ctx, fail := context.WithCancelCause(context.Background())
	defer fail(nil)
	copier := &saramaCopier{group: s.group, output: output, fail: fail, producer: producer}
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{s.topic}, copier); err != nil {
			fail(err)
		}
	}
	return context.Cause(ctx)
}

// saramaCopier copies the claims of a group member.
type saramaCopier struct {
	saramaMember
	group, output string
	fail          context.CancelCauseFunc // It ends the session.

	mu       sync.Mutex // The claims share the producer.
	producer sarama.SyncProducer
}

func (c *saramaCopier) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for first := range claim.Messages() {
		batch := []*sarama.ConsumerMessage{first}
		for len(batch) < transactionRecords && len(claim.Messages()) > 0 {
			batch = append(batch, <-claim.Messages())
		}
		c.copyBatch(session, batch)
	}
	return nil
}

// copyBatch repeats a transaction until it commits or the session ends.
func (c *saramaCopier) copyBatch(session sarama.ConsumerGroupSession, batch []*sarama.ConsumerMessage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for committed := false; !committed && session.Context().Err() == nil; {
		var err error
		if committed, err = c.transact(session, batch); err != nil {
			c.fail(err)
			return
		}
		reportOutcome(committed)
	}
}

func (c *saramaCopier) transact(session sarama.ConsumerGroupSession, batch []*sarama.ConsumerMessage) (bool, error) {
	if err := c.producer.BeginTxn(); err != nil {
		return false, err
	}
	var messages []*sarama.ProducerMessage
	for _, m := range batch {
		messages = append(messages,
			&sarama.ProducerMessage{Topic: c.output, Key: sarama.ByteEncoder(m.Key), Value: sarama.ByteEncoder(m.Value)})
	}
	if err := c.producer.SendMessages(messages); err != nil {
		return false, err
	}
	member := sarama.NewConsumerGroupMetadataFromSession(session, c.group, nil)
	if err := c.producer.AddMessageToTxnWithGroupMetadata(batch[len(batch)-1], member, nil); err != nil {
		return false, err
	}
	if prepared() {
		return true, c.producer.CommitTxn()
	}
	return false, c.producer.AbortTxn()
}
