package main

import (
	"context"
	"errors"
	"log"
	"sync"
	"time"

	"github.com/segmentio/kafka-go"
)

// kafkaGo is Segment's kafka-go library.
type kafkaGo struct{ *config }

func (k kafkaGo) newProducer() (func(key, value []byte), error) {
	if k.defaultAcks {
		return k.newDefaultProducer(), nil
	}
	writer := &kafka.Writer{
		Addr:         kafka.TCP(k.brokers...),
		Topic:        k.topic,
		RequiredAcks: kafka.RequireAll, // With the default, acks=0, no send has a result.
		Async:        true,
		Transport:    &kafka.Transport{ClientID: k.clientID, MetadataTTL: k.metadataAge},
		ErrorLogger:  log.Default(),
		Completion: func(messages []kafka.Message, err error) {
			for _, m := range messages {
				reportSend(m.Key, err)
			}
		},
	}
	if k.noRetries {
		// Without the default delay of one second, batches are in flight when the leader moves.
		writer.MaxAttempts, writer.BatchTimeout = 1, time.Millisecond
	}
	return func(key, value []byte) {
		if err := writer.WriteMessages(context.Background(), kafka.Message{Key: key, Value: value}); err != nil {
			reportSend(key, err)
		}
	}, nil
}

// newDefaultProducer uses a writer without settings. Each call of it blocks for up to a second, so the
// calls are concurrent.
func (k kafkaGo) newDefaultProducer() func(key, value []byte) {
	writer := &kafka.Writer{Addr: kafka.TCP(k.brokers...), Topic: k.topic}
	return func(key, value []byte) {
		go func() {
			reportSend(key, writer.WriteMessages(context.Background(), kafka.Message{Key: key, Value: value}))
		}()
	}
}

func (k kafkaGo) readerConfig() kafka.ReaderConfig {
	dialer := *kafka.DefaultDialer
	dialer.ClientID = k.clientID
	cfg := kafka.ReaderConfig{Brokers: k.brokers, Topic: k.topic, Dialer: &dialer, ErrorLogger: log.Default()}
	if k.readCommitted {
		cfg.IsolationLevel = kafka.ReadCommitted
	}
	return cfg
}

func (k kafkaGo) consume(ctx context.Context, member string) error {
	cfg := k.readerConfig()
	cfg.GroupID = k.group
	// By default, a group never looks for new partitions.
	cfg.WatchPartitionChanges, cfg.PartitionWatchInterval = k.metadataAge > 0, k.metadataAge
	reader := kafka.NewReader(cfg)
	for ctx.Err() == nil {
		// ReadMessage would drop the record if its commit failed.
		m, err := reader.FetchMessage(ctx)
		if err == nil {
			reportMessage(member, m)
			err = reader.CommitMessages(ctx, m)
		}
		if err != nil {
			log.Print(err)
		}
	}
	return reader.Close()
}

func (k kafkaGo) read(ctx context.Context, member string, offsets []int64) error {
	var partitions sync.WaitGroup
	defer partitions.Wait()
	for partition, offset := range offsets {
		cfg := k.readerConfig()
		cfg.Partition = partition
		reader := kafka.NewReader(cfg)
		must(offset, reader.SetOffset(offset))
		partitions.Go(func() {
			defer reader.Close()
			for ctx.Err() == nil {
				if m, err := reader.FetchMessage(ctx); err != nil {
					log.Print(err)
				} else {
					reportMessage(member, m)
				}
			}
		})
	}
	return nil
}

// reportMessage reports a message unless it is a transaction marker. kafka-go delivers markers like
// records, so applications recognize them by their key: version 0, and type 0 or 1.
func reportMessage(member string, m kafka.Message) {
	if key := string(m.Key); key != "\x00\x00\x00\x00" && key != "\x00\x00\x00\x01" {
		reportRecord(member, int32(m.Partition), m.Offset, m.Key, m.Value)
	}
}

func (kafkaGo) copy(string) error { return errors.New("kafka-go has no transactional producer") }
