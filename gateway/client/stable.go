package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// A BlockedPartition has an open transaction that hides later records from read_committed readers.
type BlockedPartition struct {
	Partition int32
	// StableOffset is the last stable offset. No record from there on can be read yet.
	StableOffset Offset
	// Transaction is the oldest open transaction. Its ID is empty if the user may not describe it,
	// and it is zero if the partition could not be described in time.
	Transaction OpenTransaction
}

// String names the transaction and the partition.
func (b BlockedPartition) String() string {
	name := "an open transaction"
	if t := b.Transaction; t.ID != "" {
		name = fmt.Sprintf("the open transaction of %q", t.ID)
	} else if t.Producer > 0 {
		name = fmt.Sprintf("the open transaction of producer %d", t.Producer)
	}
	return fmt.Sprintf("%s holds back partition %d at offset %d", name, b.Partition, b.StableOffset)
}

// A BlockedError reports that a call such as [Table.Sync] stopped waiting for open
// transactions. The call can be retried, and succeeds once they have ended.
type BlockedError struct {
	Topic      string
	Partitions []BlockedPartition // never empty
	cause      error              // the context's error, or nil after the request timeout
}

// Error names the transaction that blocks the first partition.
func (e *BlockedError) Error() string {
	text := fmt.Sprintf("read topic %s: cannot read the newest records: %v", e.Topic, e.Partitions[0])
	if n := len(e.Partitions); n > 1 {
		text += fmt.Sprintf(" (%d partitions are blocked)", n)
	}
	if e.cause != nil {
		text += ": " + e.cause.Error()
	}
	return text
}

// Unwrap returns the context's error if that ended the wait.
func (e *BlockedError) Unwrap() error { return e.cause }

const (
	// stableInspectAfter is the number of polls before a blocked partition is inspected. Most
	// transactions have ended by then.
	stableInspectAfter = 2
	// stableMaxBackoff limits the exponent of the backoff between polls, to 160 ms.
	stableMaxBackoff = 4
	// stableInspectBytes limits how much of a partition is read to find out what a transaction hides.
	stableInspectBytes = 1 << 20
)

// stableWait waits until no open transaction hides a record that was committed before the wait
// began. Transactions that begin later do not prolong it.
type stableWait struct {
	client  *Client
	topic   *topic
	pending []*pendingPartition
}

type pendingPartition struct {
	BlockedPartition
	end       *protocol.ListedOffset // the caller's; updated by every poll
	barrier   Offset                 // the log end when the wait began
	inspected bool                   // at the current StableOffset
}

// AwaitTransactions waits until every record that was committed before the call can be read, in the
// given partitions of a topic or in all. An open transaction hides the later records of its partitions.
// If one still does after maxWait, the error is a [*BlockedError]. See [Table.Sync] for the details.
func (c *Client) AwaitTransactions(ctx context.Context, topic string, maxWait time.Duration, partitions ...int32) error {
	_, err := c.awaitTransactions(ctx, topic, maxWait, partitions)
	return err
}

// awaitTransactions also returns the topic, at least with a nil error or a *BlockedError.
func (c *Client) awaitTransactions(ctx context.Context, name string, maxWait time.Duration, partitions []int32) (*topic, error) {
	t, err := c.topics.learn(ctx, name)
	if err != nil {
		return nil, err
	}
	for _, n := range partitions {
		if n < 0 || int(n) >= len(t.producers) {
			return nil, wrapError("read topic "+name, protocol.NewError(protocol.CodeUnknownTopic,
				"partition %d of topic %s does not exist (the partition count is %d)", n, name, len(t.producers)))
		}
	}
	ends, err := c.listOffsetsAs(ctx, protocol.ReadCommitted, t, FromEnd(), t.numbers(partitions))
	if err != nil {
		return nil, err
	}
	return t, c.awaitStable(ctx, t, ends, maxWait)
}

// awaitStable waits for open transactions, at most for maxWait. ends must have been listed with
// read_committed, and is updated in place. If the result is nil, every record that was committed
// when ends was first listed is then below its partition's end.
func (c *Client) awaitStable(ctx context.Context, t *topic, ends []protocol.ListedOffset, maxWait time.Duration) error {
	w := &stableWait{client: c, topic: t}
	for i := range ends {
		if end := &ends[i]; end.Err == nil && end.StableOffset < end.LogEnd {
			blocked := BlockedPartition{Partition: end.Partition, StableOffset: end.StableOffset}
			w.pending = append(w.pending, &pendingPartition{BlockedPartition: blocked, end: end, barrier: end.LogEnd})
		}
	}
	waiting, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	for attempt := 0; len(w.pending) > 0; attempt++ {
		err := wait(waiting, c.closing, backoff(min(attempt, stableMaxBackoff), nil))
		if err == nil {
			err = w.poll(waiting)
		}
		switch {
		case err != nil && contextErr(waiting) != nil:
			w.inspect(ctx) // to name the transactions
			return w.blocked(contextErr(ctx))
		case err != nil:
			return err
		case attempt >= stableInspectAfter:
			w.inspect(waiting)
		}
	}
	return nil
}

// blocked returns a *BlockedError, or nil if no partition is pending.
func (w *stableWait) blocked(cause error) error {
	if len(w.pending) == 0 {
		return nil
	}
	e := &BlockedError{Topic: w.topic.name, cause: cause}
	for _, p := range w.pending {
		e.Partitions = append(e.Partitions, p.BlockedPartition)
	}
	return e
}

// poll lists the offsets again, and releases the partitions that are stable up to their barrier.
func (w *stableWait) poll(ctx context.Context) error {
	numbers := make([]int32, len(w.pending))
	for i, p := range w.pending {
		numbers[i] = p.Partition
	}
	listed, err := w.client.listOffsetsAs(ctx, protocol.ReadCommitted, w.topic, FromEnd(), numbers)
	if err != nil {
		return err
	}
	for i, p := range w.pending {
		if listed[i].Err != nil {
			return wrapError("read topic "+w.topic.name, listed[i].Err)
		}
		*p.end = listed[i]
		if p.StableOffset != p.end.StableOffset {
			p.StableOffset, p.Transaction, p.inspected = p.end.StableOffset, OpenTransaction{}, false
		}
	}
	w.pending = slices.DeleteFunc(w.pending, func(p *pendingPartition) bool { return p.StableOffset >= p.barrier })
	return nil
}

// inspect identifies the blocking transactions, and releases the partitions in which one hides
// nothing but its own uncommitted records. A program can therefore sync inside its own transaction.
// After an error, the partition keeps waiting.
func (w *stableWait) inspect(ctx context.Context) {
	var numbers []int32
	for _, p := range w.pending {
		if !p.inspected {
			numbers = append(numbers, p.Partition)
		}
	}
	if len(numbers) == 0 {
		return
	}
	resp, err := w.client.describe(ctx, protocol.DescribeTopicRequest{Topic: w.topic.name, TopicID: w.topic.id}, numbers)
	if err != nil {
		return
	}
	described := map[int32]*protocol.PartitionTransactions{}
	for i := range resp.Partitions {
		described[resp.Partitions[i].Partition] = resp.Partitions[i].Transactions
	}
	w.pending = slices.DeleteFunc(w.pending, func(p *pendingPartition) bool {
		t := described[p.Partition]
		if t == nil || t.Open == 0 || t.StableOffset != p.StableOffset {
			return false
		}
		p.Transaction, p.inspected = t.Oldest, true
		return t.Open == 1 && w.hidesOnlyOwnRecords(ctx, p) && w.isUndecided(ctx, p.Transaction)
	})
}

// hidesOnlyOwnRecords reports whether the blocking transaction wrote every record from the last
// stable offset to the barrier.
func (w *stableWait) hidesOnlyOwnRecords(ctx context.Context, p *pendingPartition) bool {
	for next, size := p.StableOffset, 0; next < p.barrier; {
		req := &protocol.FetchRequest{
			Isolation: protocol.ReadUncommitted, MaxBytes: stableInspectBytes,
			Partitions: []protocol.FetchPartition{
				{Topic: w.topic.name, TopicID: w.topic.id, Partition: p.Partition, Offset: next},
			},
		}
		resp := new(protocol.FetchResponse)
		if size >= stableInspectBytes || w.client.cluster.query(ctx, "fetch", req, resp) != nil ||
			len(resp.Partitions) != 1 || resp.Partitions[0].Err != nil || resp.Partitions[0].NextOffset <= next {
			return false
		}
		for _, b := range resp.Partitions[0].Batches {
			h, err := batch.ParseHeader(b)
			own := h.Transactional() && h.Producer == p.Transaction.Producer
			if err != nil || h.BaseOffset < p.barrier && h.Records > 0 && !own {
				return false
			}
			size += len(b)
		}
		next = resp.Partitions[0].NextOffset
	}
	return true
}

// isUndecided reports whether the coordinator confirms that a transaction is not committed. A
// partition considers a committed transaction open until its marker arrives.
func (w *stableWait) isUndecided(ctx context.Context, t OpenTransaction) bool {
	if t.ID == "" {
		return false
	}
	described, err := w.client.DescribeTransaction(ctx, t.ID)
	return err == nil && described.Number == t.Number && described.State == "Ongoing"
}
