package real

import (
	"context"
	"errors"
	"fmt"

	"troupe/gateway/client"
)

var (
	errPlannedAbort = errors.New("planned abort")
	errAbandoned    = errors.New("abandoned")
)

func (l *txnLoad) nativeClient(options ...client.Option) *client.Client {
	c, err := client.New(append(options, client.WithBroker(l.gateways...), client.WithClientName("torture"))...)
	if err != nil {
		panic(err) // the options are constant
	}
	return c
}

func (c *txnClient) nativeClient() *client.Client {
	return c.load.nativeClient(client.WithTransactionalID(c.transactionalID()), client.WithTransactionTimeout(c.load.timeout),
		client.WithDeliveryTimeout(txnClientTimeout), client.WithRequestTimeout(txnClientTimeout/4))
}

// writeNative is a session of a writer. It continues after every error that the client library
// calls retriable, and after an unknown outcome.
func (c *txnClient) writeNative(ctx context.Context) error {
	native := c.nativeClient()
	defer native.Close()
	for c.pause(ctx) {
		var t *txn
		err := native.Transact(ctx, func(tx *client.Tx) error {
			t = c.beginWrites()
			return c.fillNative(ctx, native, tx, t)
		})
		if over, err := c.finishNative(t, err); over {
			return err
		}
	}
	return nil
}

// copyNative is a session of a copier.
func (c *txnClient) copyNative(ctx context.Context) error {
	native := c.nativeClient()
	defer native.Close()
	group, err := native.Group(ctx, c.group, []string{txnSourceTopic},
		client.GroupSession(copierSession), client.GroupRebalance(copierSession))
	if err != nil {
		return err
	}
	defer group.Close()
	for c.pause(ctx) {
		var t *txn
		var fetchErr error
		err := group.Transact(ctx, func(tx *client.Tx, fetches client.Fetches) error {
			t, fetchErr = c.beginCopies(nativeRecords(fetches)), fetches.Err()
			return c.fillNative(ctx, native, tx, t)
		})
		if over, err := c.finishNative(t, err); over {
			return err
		}
		if fetchErr != nil && !client.Retriable(fetchErr) {
			return fetchErr
		}
	}
	return nil
}

// fillNative is the body of a transaction.
func (c *txnClient) fillNative(ctx context.Context, native *client.Client, tx *client.Tx, t *txn) error {
	for _, w := range t.Writes {
		r := &client.Record{Topic: w.Topic, Key: []byte(w.Key), Value: w.value()}
		if err := tx.Produce(ctx, r.ToPartition(w.Partition)); err != nil {
			return err
		}
	}
	end, hold := c.plan()
	// Some aborts race with their records.
	if end == txnAbandoned || hold > 0 || c.random.IntN(4) > 0 {
		if err := tx.Flush(ctx); err != nil {
			return err
		}
	}
	sleep(ctx, hold)
	switch end {
	case txnAborted:
		return errPlannedAbort
	case txnAbandoned:
		native.Close() // so that Transact cannot send the abort
		return errAbandoned
	}
	c.load.history.set(t, txnUnknown)
	return nil
}

// finishNative records the result of Transact, and reports whether the session is over. t is nil if
// the transaction did not begin.
func (c *txnClient) finishNative(t *txn, err error) (over bool, _ error) {
	switch {
	case t == nil:
	case err == nil:
		c.finish(t, txnCommitted)
	case errors.Is(err, errAbandoned):
		c.finish(t, txnAbandoned)
		return true, nil
	case errors.Is(err, client.ErrAborted), errors.Is(err, client.ErrFenced):
		c.finish(t, txnAborted)
	}
	if err == nil || errors.Is(err, errPlannedAbort) {
		return false, nil
	}
	c.lastError.Store(&err)
	return !client.Retriable(err) && !errors.Is(err, client.ErrOutcomeUnknown), err
}

func nativeRecords(fetches client.Fetches) (records []txnRecord) {
	for r := range fetches.Records() {
		records = append(records, txnRecord{topicPartition{r.Topic, r.Partition}, r.Offset, r.Key, r.Value})
	}
	return records
}

// tailNative follows all topics until ctx is done.
func (l *txnLoad) tailNative(ctx context.Context) {
	c := l.nativeClient()
	defer c.Close()
	next, consuming := map[topicPartition]client.Offset{}, map[topicPartition]bool{}
	for ; ctx.Err() == nil; sleep(ctx, 2*beat) {
		for _, topic := range txnTopics {
			for n := range int32(txnPartitions) {
				if p := (topicPartition{topic, n}); !consuming[p] {
					consuming[p] = c.Consume(ctx, topic, client.FromOffset(next[p]), n) == nil
				}
			}
		}
		polling, cancel := context.WithTimeout(ctx, pollTimeout)
		fetches := c.Poll(polling)
		cancel()
		for _, r := range nativeRecords(fetches) {
			l.history.read(nativeTail, r)
			next[r.topicPartition] = r.offset + 1
		}
		for _, f := range fetches.Partitions {
			if f.Err != nil && !client.Retriable(f.Err) {
				consuming[topicPartition{f.Topic, f.Partition}] = false
			}
		}
	}
}

// readTopic reads a topic from its start to its current end.
func (l *txnLoad) readTopic(ctx context.Context, c *client.Client, reader txnReader, topic string) error {
	return readToEnd(ctx, c, topic, func(fetches client.Fetches) {
		for _, r := range nativeRecords(fetches) {
			l.history.read(reader, r)
		}
	})
}

// readToEnd passes a topic to read, from offset 0 to the ends that it has now.
func readToEnd(ctx context.Context, c *client.Client, topic string, read func(client.Fetches)) error {
	listed, err := c.ListOffsets(ctx, topic, client.FromEnd())
	if err != nil {
		return err
	}
	ends := map[int32]client.Offset{} // of the partitions that are not finished
	for _, p := range listed {
		if p.Err != nil {
			return p.Err
		}
		if p.Offset > 0 {
			ends[p.Partition] = p.Offset
		}
	}
	if err := c.Consume(ctx, topic, client.FromOffset(0)); err != nil {
		return err
	}
	defer c.Forget(topic)
	for len(ends) > 0 {
		if ctx.Err() != nil {
			return fmt.Errorf("%s was not read to its end offsets %v: %w", topic, ends, ctx.Err())
		}
		fetches := c.Poll(ctx)
		read(fetches)
		for _, f := range fetches.Partitions {
			if f.Err != nil && !client.Retriable(f.Err) {
				return f.Err
			}
			if f.Next >= ends[f.Partition] {
				delete(ends, f.Partition)
			}
		}
	}
	return nil
}
