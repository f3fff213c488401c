package real

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/partitions/id"
)

func (l *txnLoad) kafkaOptions(ctx context.Context, more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.WithContext(ctx), kgo.SeedBrokers(l.listeners...), kgo.ClientID("torture"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(250*time.Millisecond), kgo.DialTimeout(2*time.Second), kgo.RequestTimeoutOverhead(3*time.Second),
		kgo.ProduceRequestTimeout(3*time.Second), kgo.FetchMaxWait(time.Second))
}

func (c *txnClient) kafkaOptions(ctx context.Context, more ...kgo.Opt) []kgo.Opt {
	return c.load.kafkaOptions(ctx, append(more, kgo.TransactionalID(c.transactionalID()), kgo.TransactionTimeout(c.load.timeout))...)
}

// writeKafka is a session of a writer. It ends at the first error.
func (c *txnClient) writeKafka(ctx context.Context) error {
	kafka, err := kgo.NewClient(c.kafkaOptions(ctx)...)
	if err != nil {
		return err
	}
	defer kafka.Close()
	end := func(ctx context.Context, try kgo.TransactionEndTry) (bool, error) {
		return try == kgo.TryCommit, kafka.EndTransaction(ctx, try)
	}
	for c.pause(ctx) {
		if err := kafka.BeginTransaction(); err != nil {
			return err
		}
		if over, err := c.transactKafka(ctx, kafka, c.beginWrites(), end); over {
			return err
		}
	}
	return nil
}

// copyKafka is a session of a copier. It ends at the first error.
func (c *txnClient) copyKafka(ctx context.Context) error {
	session, err := kgo.NewGroupTransactSession(c.kafkaOptions(ctx, kgo.ConsumerGroup(c.group), kgo.ConsumeTopics(txnSourceTopic),
		kgo.SessionTimeout(copierSession), kgo.RebalanceTimeout(copierSession), kgo.HeartbeatInterval(time.Second))...)
	if err != nil {
		return err
	}
	defer session.Close()
	// This aborts the previous session's transaction, whose pending offsets would delay the first poll.
	if _, _, err := session.Client().ProducerID(ctx); err != nil {
		return err
	}
	for c.pause(ctx) {
		fetches := session.PollFetches(ctx)
		if fetches.NumRecords() == 0 {
			if err := fetches.Err(); err != nil {
				return err
			}
			continue
		}
		if err := session.Begin(); err != nil {
			return err
		}
		if over, err := c.transactKafka(ctx, session.Client(), c.beginCopies(kafkaRecords(fetches)), session.End); over {
			return err
		}
	}
	return nil
}

// transactKafka writes and ends a transaction that has begun, and reports whether the session is
// over. A commit that franz-go does not confirm has an unknown outcome, whatever the error.
func (c *txnClient) transactKafka(ctx context.Context, kafka *kgo.Client, t *txn,
	end func(context.Context, kgo.TransactionEndTry) (committed bool, err error)) (over bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, txnClientTimeout)
	defer cancel()
	plan, hold := c.plan()
	if err := produceKafka(ctx, kafka, t); err != nil || plan == txnAbandoned {
		c.finish(t, txnAbandoned)
		return true, err
	}
	sleep(ctx, hold)
	if plan == txnAborted {
		c.finish(t, txnAborted)
		_, err := end(ctx, kgo.TryAbort)
		return err != nil, err
	}
	c.load.history.set(t, txnUnknown)
	committed, err := end(ctx, kgo.TryCommit)
	if committed && err == nil {
		c.finish(t, txnCommitted)
	}
	return err != nil, err
}

// produceKafka returns nil if all records of a transaction were acknowledged.
func produceKafka(ctx context.Context, kafka *kgo.Client, t *txn) error {
	var failure atomic.Pointer[error]
	for _, w := range t.Writes {
		r := &kgo.Record{Topic: w.Topic, Partition: w.Partition, Key: []byte(w.Key), Value: w.value()}
		kafka.Produce(ctx, r, func(_ *kgo.Record, err error) {
			if err != nil {
				failure.CompareAndSwap(nil, &err)
			}
		})
	}
	if err := kafka.Flush(ctx); err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}

func kafkaRecords(fetches kgo.Fetches) (records []txnRecord) {
	for r := range fetches.RecordsAll() {
		records = append(records, txnRecord{topicPartition{r.Topic, r.Partition}, id.Offset(r.Offset), r.Key, r.Value})
	}
	return records
}

// tailKafka follows all topics until ctx is done.
func (l *txnLoad) tailKafka(ctx context.Context) {
	kafka, err := kgo.NewClient(l.kafkaOptions(ctx, kgo.ConsumeTopics(txnTopics...))...)
	if err != nil {
		panic(err) // the options are constant
	}
	defer kafka.Close()
	for ; ctx.Err() == nil; sleep(ctx, 2*beat) {
		for _, r := range kafkaRecords(kafka.PollFetches(ctx)) {
			l.history.read(kafkaTail, r)
		}
	}
}
