package main

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// franzMetadataMinAge is the library's default. It must not exceed the max age.
const franzMetadataMinAge = 5 * time.Second

// franz is the franz-go library.
type franz struct{ *config }

func (f franz) newClient(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(f.options(opts...)...)
}

func (f franz) options(opts ...kgo.Opt) []kgo.Opt {
	logger := kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, func() string { return time.Now().Format(time.StampMilli) })
	opts = append(opts, kgo.SeedBrokers(f.brokers...), kgo.WithLogger(logger))
	if f.metadataAge > 0 {
		minAge := min(f.metadataAge, franzMetadataMinAge)
		opts = append(opts, kgo.MetadataMaxAge(f.metadataAge), kgo.MetadataMinAge(minAge))
	}
	if f.clientID != "" {
		opts = append(opts, kgo.ClientID(f.clientID))
	}
	if f.readCommitted {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if f.noRetries {
		opts = append(opts, kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
	}
	return append(opts, f.franzLogin...)
}

func (f franz) newProducer() (func(key, value []byte), error) {
	client, err := f.newClient()
	if err != nil {
		return nil, err
	}
	return func(key, value []byte) {
		record := &kgo.Record{Topic: f.topic, Key: key, Value: value}
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) { reportSend(key, err) })
	}, nil
}

func (f franz) consume(ctx context.Context, member string) error {
	return f.poll(ctx, member, kgo.ConsumerGroup(f.group), kgo.ConsumeTopics(f.topic))
}

func (f franz) read(ctx context.Context, reader string, offsets []int64) error {
	from := map[int32]kgo.Offset{}
	for partition, offset := range offsets {
		from[int32(partition)] = kgo.NewOffset().At(offset)
	}
	return f.poll(ctx, reader, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{f.topic: from}))
}

func (f franz) poll(ctx context.Context, member string, opts ...kgo.Opt) error {
	client, err := f.newClient(opts...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(_ string, partition int32, err error) { log.Printf("partition %d: %v", partition, err) })
		fetches.EachRecord(func(r *kgo.Record) { reportRecord(member, r.Partition, r.Offset, r.Key, r.Value) })
	}
	return nil
}

// copy uses a GroupTransactSession, which adds the offsets when it commits, and rewinds after an abort.
func (f franz) copy(output string) error {
	session, err := kgo.NewGroupTransactSession(f.options(kgo.TransactionalID(f.group), kgo.ConsumerGroup(f.group),
		kgo.ConsumeTopics(f.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return err
	}
	defer session.Close()
	for ctx := context.Background(); ; {
		fetches := session.PollRecords(ctx, transactionRecords)
		for _, e := range fetches.Errors() {
			if !isRefusedJoin(e.Err) {
				return e.Err
			}
			log.Print(e.Err)
		}
		if fetches.NumRecords() == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return err
		}
		var records []*kgo.Record
		for r := range fetches.RecordsAll() {
			records = append(records, &kgo.Record{Topic: output, Key: r.Key, Value: r.Value})
		}
		if err := session.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		committed, err := session.End(ctx, kgo.TransactionEndTry(prepared()))
		if isRefusedOffsetCommit(err) {
			log.Print(err)
		} else if err != nil {
			return err
		}
		reportOutcome(committed)
	}
}

// isRefusedOffsetCommit reports whether the client asked only a broker that is down for the group's
// coordinator. The session has then aborted the transaction and rewound, as after a rebalance.
func isRefusedOffsetCommit(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) && strings.HasPrefix(err.Error(), "unable to commit transaction offsets")
}

// isRefusedJoin reports whether the client tried to join its group at a broker that is down. The
// library reports that in a poll, and joins again by itself.
func isRefusedJoin(err error) bool {
	return errors.As(err, new(*kgo.ErrGroupSession)) && errors.Is(err, syscall.ECONNREFUSED)
}
