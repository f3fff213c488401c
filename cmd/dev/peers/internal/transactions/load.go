package transactions

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
)

const (
	txnTopic       = "transactions"
	txnRecordBytes = 100
	// retryPause is the lowest MetadataMinAge that franz-go accepts.
	retryPause = 10 * time.Millisecond
	// verifyTime limits the read of the whole topic.
	verifyTime = 2 * time.Minute
)

// The first byte of a value is its transaction's planned outcome.
const (
	valueCommitted = iota
	valueAborted
	valueLast // committed, and the last record of its partition
)

// txnProducers are franz-go clients, each with its own transactional id and connections.
type txnProducers struct {
	partitions int32
	clients    []*kgo.Client
	committed  atomic.Int64 // records with valueCommitted
}

// connect creates the clients and initializes their transactional ids.
func (p *txnProducers) connect(ctx context.Context, address string, n int) error {
	for i := range n {
		c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.TransactionalID(fmt.Sprint("producer-", i)),
			kgo.DefaultProduceTopic(txnTopic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
			kgo.ProducerBatchCompression(kgo.NoCompression()),
			// A busy Kafka returns a retriable error if the previous transaction's markers are late. With its
			// defaults franz-go would then pause for up to 5 s, and that would dominate Kafka's result.
			kgo.MetadataMinAge(retryPause), kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }),
			kgo.RequestRetries(int(rig.StartTimeout/retryPause)))
		if err != nil {
			return err
		}
		p.clients = append(p.clients, c)
		if _, _, err := c.ProducerID(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (p *txnProducers) close() {
	for _, c := range p.clients {
		c.Close()
	}
	p.clients = nil
}

// run has the first n clients run one transaction after another, and returns their latencies. Before
// each one it calls next with the number of earlier calls.
func (p *txnProducers) run(ctx context.Context, n int, next func(int64) (more, commit bool)) ([]time.Duration, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var running sync.WaitGroup
	var calls atomic.Int64
	latencies := make([][]time.Duration, n)
	for i, c := range p.clients[:n] {
		running.Go(func() {
			value := make([]byte, txnRecordBytes)
			_, _ = rand.Read(value) // never fails
			for partition := int32(i); ctx.Err() == nil; partition++ {
				more, commit := next(calls.Add(1) - 1)
				if !more {
					return
				}
				value[0] = valueAborted
				if commit {
					value[0] = valueCommitted
					p.committed.Add(1)
				}
				began := time.Now()
				if err := transact(ctx, c, partition%p.partitions, value); err != nil {
					fail(err)
				}
				latencies[i] = append(latencies[i], time.Since(began))
			}
		})
	}
	running.Wait()
	return slices.Concat(latencies...), context.Cause(ctx)
}

// transact writes one record, waits for its acknowledgement, and ends the transaction as the value says.
func transact(ctx context.Context, c *kgo.Client, partition int32, value []byte) error {
	if err := c.BeginTransaction(); err != nil {
		return err
	}
	// ProduceSync would wait for ever for a record that was sent to a server that has crashed.
	result := make(chan error, 1)
	c.Produce(ctx, &kgo.Record{Partition: partition, Value: value}, func(_ *kgo.Record, err error) { result <- err })
	select {
	case err := <-result:
		if err != nil {
			return fmt.Errorf("produce: %w", err)
		}
	case <-ctx.Done():
		return ctx.Err()
	}
	return c.EndTransaction(ctx, value[0] != valueAborted)
}

// verify checks that a read_committed consumer gets as many records as were committed, and none that
// was aborted.
func (p *txnProducers) verify(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, verifyTime)
	defer cancel()
	for partition := range p.partitions {
		if err := transact(ctx, p.clients[0], partition, []byte{valueLast}); err != nil {
			return err
		}
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics(txnTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer c.Close()
	var read [valueLast + 1]int64
	for read[valueLast] < int64(p.partitions) {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("read committed records: %w", err)
		}
		for r := range fetches.RecordsAll() {
			if len(r.Value) == 0 || r.Value[0] > valueLast {
				return errors.New("read a record that no producer wrote")
			}
			read[r.Value[0]]++
		}
	}
	if read[valueCommitted] != p.committed.Load() || read[valueAborted] > 0 {
		return fmt.Errorf("read %d of %d committed records and %d aborted records",
			read[valueCommitted], p.committed.Load(), read[valueAborted])
	}
	return nil
}
