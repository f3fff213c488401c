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

// expects holds, for each partition that ProduceExpect was called for, what makes its sends recognisable. They have nothing
// to do with partitionProducer: a batch that is refused because the partition ends elsewhere leaves no gap in anybody's sequence.
type expects struct {
	mu   sync.Mutex
	each map[id.Partition]*expect
}

// expect is one partition's. Whoever holds its token has the one batch in flight.
type expect struct {
	token    chan struct{} // capacity 1
	identity identity      // zero: to be asked for
	sequence int32         // of the next record
	used     lastUse
}

func (x *expects) of(p id.Partition) *expect {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.each == nil {
		x.each = make(map[id.Partition]*expect)
	}
	if x.each[p] == nil {
		x.each[p] = &expect{token: make(chan struct{}, 1)}
	}
	return x.each[p]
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
// the LogEnd of [Client.ListOffsets].
func (c *Client) ProduceExpect(ctx context.Context, topic string, partition int32, end id.Offset, records ...*Record) error {
	action := fmt.Sprintf("produce to %s/%d at offset %d", topic, partition, end)
	t, err := c.topics.get(ctx, topic)
	if err != nil {
		return err
	}
	if partition < 0 || int(partition) >= len(t.producers) {
		return explain(action, protocol.NewError(protocol.CodeUnknownTopic,
			"partition %d of topic %s does not exist (the partition count is %d)", partition, topic, len(t.producers)))
	}
	if end < 0 {
		return explain(action, protocol.NewError(protocol.CodeInvalidRequest,
			"invalid expected end offset %d: must not be negative", end))
	}
	builder := batch.NewBuilder(c.settings.codec)
	for i, r := range records {
		if refusal := c.refuse(r); refusal != nil {
			return explain(fmt.Sprintf("%s: record %d of %d", action, i, len(records)), refusal)
		}
		builder.Append(timestamp(r.Timestamp), r.Key, r.Value, r.Headers)
		if builder.Size() > c.settings.recordLimit() {
			return explain(action, protocol.NewError(protocol.CodeBatchTooLarge,
				"the records exceed the client's buffer of %d bytes; raise it with WithBufferBytes",
				c.settings.recordLimit()))
		}
	}
	ctx, cancel := context.WithTimeout(ctx, c.settings.deliveryTimeout)
	defer cancel()
	x := c.expects.of(id.Partition{Topic: t.id, Number: partition})
	select {
	case x.token <- struct{}{}:
		defer func() { <-x.token }()
	case <-ctx.Done():
		return explain(action, ctx.Err())
	case <-c.closing.Done():
		return explain(action, ErrClosed)
	}
	x.used.renew(&x.identity, &x.sequence)
	send := expected{client: c, expect: x, topic: t, number: partition, end: end, builder: builder}
	if err := send.persist(ctx, action); err != nil {
		return err
	}
	for i, r := range records {
		r.Partition, r.Offset = partition, end+id.Offset(i)
	}
	return nil
}

// expected is one call of ProduceExpect that has its turn.
type expected struct {
	client  *Client
	expect  *expect
	topic   *topic
	number  int32
	end     id.Offset
	builder *batch.Builder
	// maybe is set when a send ended without the broker's word that it is not done.
	maybe bool
	term  id.Term // of the leader that said last where the partition ends; 0: not told
}

// persist sends the batch until its fate is known, or there is no more time.
func (s *expected) persist(ctx context.Context, action string) error {
	for attempt := 0; ; attempt++ {
		err := s.once(ctx)
		s.maybe = s.maybe || mayHaveHappened(err)
		var refusal *protocol.Error
		errors.As(err, &refusal)
		switch {
		case err == nil:
			s.expect.sequence = batch.NextSequence(s.expect.sequence, int32(s.builder.Count()))
			return nil
		case errors.Is(err, protocol.CodeOffsetMismatch) && (!s.maybe || refusal.Details.LogEnd > s.end && s.confirmed(ctx)):
			// An earlier send would have been recognised, and one still on its way is refused too: ends only rise.
			return explain(action, err)
		case errors.Is(err, protocol.CodeOffsetMismatch) && refusal.Details.LogEnd > s.end, s.again(err, refusal):
			if wait(ctx, s.client.closing, backoff(attempt, err)) == nil {
				continue
			}
		}
		s.expect.identity = identity{} // what is still on its way must meet no other batch of its sequence
		switch {
		case s.maybe:
			return unknownOutcome(action, err)
		case topicIsGone(err):
			s.client.topics.gone(s.topic.name, s.topic.id, err)
		case !refused(err) && !errors.Is(err, errBuild) && !errors.Is(err, ErrClosed):
			err = fmt.Errorf("%w: %w", ErrDeliveryTimeout, err)
		}
		return explain(action, err)
	}
}

// confirmed tells whether the leader that said where the partition ends leads it. One that was deposed, and does not know, does not
// recognise what its successor has appended.
func (s *expected) confirmed(ctx context.Context) bool {
	listed, err := s.client.listOffsets(ctx, s.topic, FromEnd(), []int32{s.number}) // which a majority confirms
	return err == nil && listed[0].Err == nil && s.term != 0 && listed[0].Term == s.term
}

// again tells whether another send may do better. A partition that has forgotten the producer, or lost what came before, gets
// a new one, unless an earlier send may be in the log under the old one.
func (s *expected) again(err error, refusal *protocol.Error) bool {
	switch {
	case errors.Is(err, errBuild), errors.Is(err, ErrClosed), permanent(err):
		return false
	case refusal == nil, refusal.Retriable, refusal.Code == protocol.CodeOutcomeUnknown:
		return true
	case refusal.Code == protocol.CodeUnknownProducer, refusal.Code == protocol.CodeOutOfOrderSequence:
		s.expect.identity = identity{}
		return !s.maybe
	}
	return false
}

// errBuild marks batches that cannot be built, or that no broker would take.
var errBuild = errors.New("cannot build the batch")

// once sends the batch once and waits for the answer.
func (s *expected) once(ctx context.Context) error {
	x := s.expect
	if x.identity == (identity{}) {
		fresh, err := s.client.newIdentity(ctx)
		if refused(err) {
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
	var answer protocol.ProduceResponse
	request := &protocol.ProduceRequest{Topic: s.topic.name, TopicID: s.topic.id, Acks: protocol.AcksQuorum,
		Partitions: []protocol.ProducePartition{{Partition: s.number, Batch: data, ExpectEnd: s.end}}}
	err = s.client.cluster.request(ctx, forProduce, s.topic.leader(s.number), request, &answer)
	var term id.Term
	switch {
	case err != nil:
	case len(answer.Partitions) != 1:
		err = fmt.Errorf("expected 1 partition in the response, got %d: %w", len(answer.Partitions), errLost)
	case answer.Partitions[0].Err == nil, answer.Partitions[0].Err.Code == protocol.CodeDuplicate:
		term = answer.Partitions[0].Term
	default:
		p := &answer.Partitions[0]
		err = p.Err
		if p.Err.Code == protocol.CodeOffsetMismatch && p.Term != 0 {
			if s.topic.stale(s.number, p.Term) {
				return staleAnswer
			}
			s.term = p.Term
			s.client.topics.noteLeader(s.topic, s.number, p.Term, nil)
		}
	}
	s.client.topics.noteLeader(s.topic, s.number, term, err)
	return err
}
