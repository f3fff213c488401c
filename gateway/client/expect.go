package client

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// expectStates holds the idempotence state of each partition that ProduceExpect was called for. It
// is separate from partitionProducer, so that a batch rejected with OFFSET_MISMATCH leaves no gap
// in the sequence numbers of Produce.
type expectStates struct {
	mu          sync.Mutex
	byPartition map[id.Partition]*expectState
}

// expectState is the state of one partition. Only the holder of the token may have a batch in
// flight.
type expectState struct {
	token    chan struct{} // capacity 1
	identity identity      // zero until one is requested
	sequence int32         // of the next record
	used     lastUse
}

func (x *expectStates) of(p id.Partition) *expectState {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byPartition == nil {
		x.byPartition = make(map[id.Partition]*expectState)
	}
	if x.byPartition[p] == nil {
		x.byPartition[p] = &expectState{token: make(chan struct{}, 1)}
	}
	return x.byPartition[p]
}

// ProduceExpect atomically appends records to a partition, but only if the partition's end offset
// equals end. Use it for optimistic concurrency control. It waits for the result and, on success,
// sets each record's Partition and Offset. If the end offset differs, it fails with
// OFFSET_MISMATCH, and Cause.Details.LogEnd of the [*Error] holds the actual end offset.
//
// ProduceExpect always uses [AcksQuorum]. It retries, without creating duplicates, until it gets a
// response, ctx is done or the delivery timeout expires. Calls for the same partition run one at a
// time and are not ordered with respect to [Client.Produce].
//
// In a partition that transactions write to, end must count their markers and aborted records: use
// the LogEnd of [Client.ListOffsets]. It includes the records of open transactions, which readers
// may not have seen, unless StableOffset equals it.
func (c *Client) ProduceExpect(ctx context.Context, topic string, partition int32, end id.Offset, records ...*Record) error {
	action := fmt.Sprintf("produce to %s/%d at offset %d", topic, partition, end)
	t, err := c.topics.get(ctx, topic)
	if err != nil {
		return err
	}
	if partition < 0 || int(partition) >= len(t.producers) {
		return wrapError(action, protocol.NewError(protocol.CodeUnknownTopic,
			"partition %d of topic %s does not exist (the partition count is %d)", partition, topic, len(t.producers)))
	}
	if end < 0 {
		return wrapError(action, protocol.NewError(protocol.CodeInvalidRequest,
			"invalid expected end offset %d: must not be negative", end))
	}
	builder := batch.NewBuilder(c.settings.codec)
	for i, r := range records {
		if invalid := c.validateRecord(r); invalid != nil {
			return wrapError(fmt.Sprintf("%s: record %d of %d", action, i, len(records)), invalid)
		}
		builder.Append(timestamp(r.Timestamp), r.Key, r.Value, r.Headers)
		if builder.Size() > c.settings.recordLimit() {
			return wrapError(action, protocol.NewError(protocol.CodeBatchTooLarge,
				"the records exceed the client's buffer of %d bytes; raise it with WithBufferBytes",
				c.settings.recordLimit()))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.settings.deliveryTimeout)
	defer cancel()
	x := c.expectStates.of(id.Partition{Topic: t.id, Number: partition})
	select {
	case x.token <- struct{}{}:
		defer func() { <-x.token }()
	case <-ctx.Done():
		return wrapError(action, ctx.Err())
	case <-c.closing.Done():
		return wrapError(action, ErrClosed)
	}
	x.used.renew(&x.identity, &x.sequence)
	send := expectCall{client: c, expect: x, topic: t, number: partition, end: end, builder: builder}
	if err := send.sendWithRetry(ctx, action); err != nil {
		return err
	}
	for i, r := range records {
		r.Partition, r.Offset = partition, end+id.Offset(i)
	}
	return nil
}

// expectCall is a call of ProduceExpect that holds its partition's token.
type expectCall struct {
	client  *Client
	expect  *expectState
	topic   *topic
	number  int32
	end     id.Offset
	builder *batch.Builder
	// maybeAppended is set once an attempt has ended with an unknown outcome.
	maybeAppended bool
	term          id.Term // term of the leader that last reported the end offset; 0 if none has
}

// sendWithRetry sends the batch until its outcome is known or ctx is done.
func (s *expectCall) sendWithRetry(ctx context.Context, action string) error {
	for attempt := 0; ; attempt++ {
		err := s.sendOnce(ctx)
		s.maybeAppended = s.maybeAppended || mayHaveHappened(err)
		var brokerErr *protocol.Error
		errors.As(err, &brokerErr)
		switch {
		case err == nil:
			s.expect.sequence = batch.NextSequence(s.expect.sequence, int32(s.builder.Count()))
			return nil
		case errors.Is(err, protocol.CodeOffsetMismatch) && (!s.maybeAppended || brokerErr.Details.LogEnd > s.end && s.confirmed(ctx)):
			// An earlier attempt would have been detected as a duplicate. One that is still in
			// transit will be rejected too, because the end offset only grows.
			return wrapError(action, err)
		case errors.Is(err, protocol.CodeOffsetMismatch) && brokerErr.Details.LogEnd > s.end, s.shouldRetry(err, brokerErr):
			if wait(ctx, s.client.closing, backoff(attempt, err)) == nil {
				continue
			}
		}
		s.expect.identity = identity{} // an attempt in transit must not share its sequence numbers with a later batch
		switch {
		case s.maybeAppended:
			return unknownOutcome(action, err)
		case topicIsGone(err):
			s.client.topics.gone(s.topic.name, s.topic.id, err)
		case !isFatal(err) && !errors.Is(err, errBuild) && !errors.Is(err, ErrClosed):
			err = fmt.Errorf("%w: %w", ErrDeliveryTimeout, err)
		}
		return wrapError(action, err)
	}
}

// confirmed reports whether the leader that reported the end offset is the current one. A deposed
// leader cannot detect a duplicate of a batch that its successor has appended.
func (s *expectCall) confirmed(ctx context.Context) bool {
	listed, err := s.client.listOffsets(ctx, s.topic, FromEnd(), []int32{s.number}) // confirmed by a quorum
	return err == nil && listed[0].Err == nil && s.term != 0 && listed[0].Term == s.term
}

// shouldRetry reports whether another attempt may succeed. If the partition has forgotten the
// producer or lost its earlier batches, the retry uses a new identity, unless an earlier attempt
// may have been appended under the old one.
func (s *expectCall) shouldRetry(err error, brokerErr *protocol.Error) bool {
	switch {
	case errors.Is(err, errBuild), errors.Is(err, ErrClosed), permanent(err):
		return false
	case brokerErr == nil, brokerErr.Retriable, brokerErr.Code == protocol.CodeOutcomeUnknown:
		return true
	case brokerErr.Code == protocol.CodeUnknownProducer, brokerErr.Code == protocol.CodeOutOfOrderSequence:
		s.expect.identity = identity{}
		return !s.maybeAppended
	}
	return false
}

// errBuild marks a batch that cannot be built, or that no broker would accept.
var errBuild = errors.New("cannot build the batch")

// sendOnce sends the batch and waits for the response.
func (s *expectCall) sendOnce(ctx context.Context) error {
	x := s.expect
	if x.identity == (identity{}) {
		fresh, err := s.client.newIdentity(ctx)
		if isFatal(err) {
			return err
		}
		if err != nil {
			return notSent(err)
		}
		x.identity, x.sequence = fresh, 0
	}
	data, err := s.builder.Build(x.identity.producer, x.identity.epoch, x.sequence)
	if err != nil {
		return fmt.Errorf("%w: %w", errBuild, err)
	}
	var resp protocol.ProduceResponse
	request := &protocol.ProduceRequest{Topic: s.topic.name, TopicID: s.topic.id, Acks: protocol.AcksQuorum,
		Partitions: []protocol.ProducePartition{{Partition: s.number, Batch: data, ExpectEnd: s.end}}}
	err = s.request(ctx, request, &resp)
	var term id.Term
	switch {
	case err != nil:
	case len(resp.Partitions) != 1:
		err = fmt.Errorf("expected 1 partition in the response, got %d: %w", len(resp.Partitions), errLost)
	case resp.Partitions[0].Err == nil, resp.Partitions[0].Err.Code == protocol.CodeDuplicate:
		term = resp.Partitions[0].Term
	default:
		p := &resp.Partitions[0]
		err = p.Err
		if p.Err.Code == protocol.CodeOffsetMismatch && p.Term != 0 {
			if s.topic.stale(s.number, p.Term) {
				return errStaleLeader
			}
			s.term = p.Term
			s.client.topics.noteLeader(s.topic, s.number, p.Term, nil)
		}
	}
	s.client.topics.noteLeader(s.topic, s.number, term, err)
	return err
}

// request sends a produce request, unless the broker's cluster did not issue the identity.
func (s *expectCall) request(ctx context.Context, m, resp protocol.Message) error {
	conn, err := s.client.cluster.connect(ctx, forProduce, s.topic.leader(s.number))
	if err != nil {
		return err
	}
	if err := s.expect.identity.checkCluster(conn); err != nil {
		return err
	}
	return s.client.cluster.requestOn(ctx, conn, m, resp)
}
