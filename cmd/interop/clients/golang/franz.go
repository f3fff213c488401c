package main

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// franz is the franz-go library.
type franz struct{ config }

func (f franz) newClient(opts ...kgo.Opt) (*kgo.Client, error) {
	logger := kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, func() string { return time.Now().Format(time.StampMilli) })
	opts = append(opts, kgo.SeedBrokers(f.brokers...), kgo.WithLogger(logger))
	if f.metadataAge > 0 {
		opts = append(opts, kgo.MetadataMaxAge(f.metadataAge))
	}
	return kgo.NewClient(opts...)
}

func (f franz) newProducer() (func(string, []byte), error) {
	client, err := f.newClient()
	if err != nil {
		return nil, err
	}
	return func(key string, value []byte) {
		record := &kgo.Record{Topic: f.topic, Key: []byte(key), Value: value}
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { reportSend(key, err) })
	}, nil
}

func (f franz) consume(ctx context.Context, member string) error {
	client, err := f.newClient(kgo.ConsumerGroup(f.topic), kgo.ConsumeTopics(f.topic))
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, partition int32, err error) { log.Printf("partition %d: %v", partition, err) })
		fetches.EachRecord(func(r *kgo.Record) { reportRecord(member, r.Partition, r.Offset, r.Key) })
	}
	return nil
}
