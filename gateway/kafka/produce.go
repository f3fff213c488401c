package kafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// batchVersion is the first version of Produce whose records are the batches that a log holds. librdkafka compresses nothing for brokers that
// do not advertise the older ones too: they are, and each of their record sets is refused.
const batchVersion = 3

const (
	// leaderWait is how long a batch waits for its partition to elect a leader. It is short because
	// this broker may be the one that is cut off, and the client can try another.
	leaderWait = 3 * time.Second
	// minUnacknowledgedWait is the least time that a batch with acks=0 waits, for room or for a
	// leader. Its client never retries, and Kafka ignores the timeout of such a request.
	minUnacknowledgedWait = 30 * time.Second
)

// produced is a Produce on its way to its answer.
type produced struct {
	*call
	request  *kmsg.ProduceRequest
	answer   kmsg.ProduceResponse
	seen     exchange.CatalogView
	parts    int              // partitions of the request
	deadline time.Duration    // monotonic time until which its batches wait for busy partitions
	all      *exchange.Gather // of the partitions
	now      id.Timestamp     // when the request began
	elapsed  time.Duration    // the same in monotonic time

	// Memory for the response to the most common request, which has one partition.
	oneTopic     [1]kmsg.ProduceResponseTopic
	onePartition [1]kmsg.ProduceResponseTopicPartition
}

// writtenTopic caches the settings of the topic that a connection wrote to last. The catalog is
// immutable, so a topic with other settings is another pointer.
type writtenTopic struct {
	topic    *catalog.Topic
	settings partitions.Settings
}

func (w *writtenTopic) settingsOf(t *catalog.Topic) partitions.Settings {
	if w.topic != t {
		w.topic, w.settings = t, t.Effective()
	}
	return w.settings
}

var produceAPI = api{
	key: 0, name: "Produce", minVersion: 0, maxVersion: 13, flexible: 9,
	shape: []field{
		text.from(3), fixed(6), list(text.until(12), fixed(16).from(13), list(fixed(4), blob)),
	},
	needs: access.Needs{Topic: catalog.OperationWrite, Transaction: catalog.OperationWrite},
	allowed: checking(func(c *call, seen exchange.CatalogView, r *kmsg.ProduceRequest) bool {
		if name := orEmpty(r.TransactionID); name != "" && !allowedTransaction(seen, name) {
			return false
		}
		// If a stale catalog rejected this batch, the next one could overtake it.
		return allowedAll(r.Topics, func(t *kmsg.ProduceRequestTopic) bool {
			name, err := c.topicName(seen, t.Topic, t.TopicID)
			return err == nil && seen.CheckTopic(name) == nil &&
				allowedAll(t.Partitions, func(p *kmsg.ProduceRequestTopicPartition) bool {
					return seen.Knows(name, 0, p.Partition)
				})
		})
	}),
	ordering: appending,
	serve:    by((*Session).produce),
}

// produce checks every batch and hands it to its partition's leader. Partitions succeed and fail one by one; the answer leaves when the last
// is known. With acks=0 there is none: like Kafka's brokers, this one then closes the connection over a batch that it does not take.
// A busy partition makes its batches wait: see exchange.Pipeline.
func (s *Session) produce(c *call, r *kmsg.ProduceRequest) {
	seen := c.view(nil)
	now := s.terms.Broker.Now()
	p := &produced{call: c, request: r, seen: seen, now: now.Time, elapsed: now.Elapsed}
	answer, single := &p.answer, len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1
	answer.Version, answer.Topics = r.Version, p.oneTopic[:]
	if !single {
		answer.Topics = make([]kmsg.ProduceResponseTopic, len(r.Topics))
	}
	for i := range r.Topics { // before the first partition can complete: without any, the answer leaves at once
		asked, told := &r.Topics[i], &answer.Topics[i]
		told.Topic, _ = c.topicName(seen, asked.Topic, asked.TopicID)
		told.TopicID, told.Partitions = asked.TopicID, p.onePartition[:]
		if !single {
			told.Partitions = make([]kmsg.ProduceResponseTopicPartition, len(asked.Partitions))
		}
		p.parts += len(asked.Partitions)
	}
	timeout := requestTimeout(r.TimeoutMillis)
	if r.Acks == 0 {
		timeout = max(timeout, minUnacknowledgedWait)
	}
	p.deadline = now.Elapsed + timeout
	p.all = exchange.NewGatherParts(p.parts, p.end)
	for i := range r.Topics {
		asked, told := &r.Topics[i], &answer.Topics[i]
		var topic *catalog.Topic
		name, missing := c.topicName(seen, asked.Topic, asked.TopicID)
		if missing == nil {
			topic, missing = seen.ResolveWritable(name, 0)
		}
		for j := range asked.Partitions {
			err := missing
			if err == nil {
				err = seen.Serves(topic, asked.Partitions[j].Partition)
			}
			if err == nil && r.TransactionID != nil && seen.Level < catalog.Transactions {
				err = c.doubt // the level may have risen, and clients do not retry an invalid batch
			}
			p.append(topic, err, &asked.Partitions[j], &told.Partitions[j])
		}
	}
}

// end answers when every partition has.
func (p *produced) end(last exchange.Part) {
	if last.Copied {
		p.hold.RecycleFrame()
	}
	p.last, p.brief = last, p.parts <= exchange.BriefParts
	if p.request.Acks == 0 {
		p.turn.last = p.failed() // a later response would suggest that the batches were appended
		p.silence()
		return
	}
	p.session.hintProduced(p.seen, &p.answer)
	p.send(p.encodeAnswer)
}

// append appends the batch of one partition, unless err says that there is no such partition.
func (p *produced) append(topic *catalog.Topic, err error, asked *kmsg.ProduceRequestTopicPartition, told *kmsg.ProduceResponseTopicPartition) {
	told.Default()
	told.Partition, told.BaseOffset = asked.Partition, -1
	var admission exchange.Admission
	terms := &p.session.terms
	if err == nil {
		admission = terms.Shared.Admission(&terms.Limits, p.session.written.settingsOf(topic), p.now)
		admission.Limits.AllowTransactional = p.seen.Level >= catalog.Transactions
	}
	header, code, err := admit(p.call, p.request, &admission, err, asked)
	if err == nil && header.Transactional() {
		code, err = p.authorizeTransaction()
	}
	if err != nil {
		if p.request.Acks == 0 {
			p.endWith(err)
		}
		p.refuseBatch(topic, told, code, err)
		return
	}
	partition := id.Partition{Topic: topic.ID, Number: asked.Partition}
	if p.request.Acks != 0 { // a client with acks=0 would not learn of the refusal
		if err := p.session.redirector.admit(partition, header, p.elapsed); err != nil {
			if errors.Is(err, errWouldOvertake) {
				p.session.end(err)
			}
			told.LogStartOffset = -1
			p.refuse(told, p.code(err), err)
			return
		}
	}
	next := p.batch(partition, asked.Records, header)
	fence, transactional := next.Fence, header.Transactional()
	next.Done = func(a partitions.ProduceAnswer) {
		told.LogStartOffset = int64(a.LogStart)
		if a.Err != nil {
			if p.request.Acks == 0 || fence && exchange.Retriable(a.Err) {
				p.session.end(a.Err)
			}
			p.refuse(told, p.produceCode(a.Err, transactional), a.Err)
			return
		}
		told.BaseOffset, told.LogAppendTime = int64(a.Base), int64(a.AppendTime)
		p.all.DonePart(exchange.AppendedPart(string(topic.Name), asked.Partition, a))
	}
	if err := admission.Recompress(&next, p.hold, terms.Run); err != nil {
		next.Done(partitions.ProduceAnswer{Err: err, LogStart: -1})
		return
	}
	p.session.pipeline.Append(next)
}

// authorizeTransaction returns an error and its code if the request may not have transactional batches.
func (p *produced) authorizeTransaction() (int16, error) {
	name := p.request.TransactionID
	if name == nil {
		p.code(errNoTransactionalID)
		return deniedCodes[catalog.ResourceTransactionalID], errNoTransactionalID
	}
	err := p.checkTransaction(*name)
	if err == nil && *name == "" {
		err = errNoTransactionalID
	}
	return p.code(err), err
}

// needsFence reports whether only its connection keeps later batches behind a batch. Sequence numbers
// do that too, but only once the partition has a first one.
func needsFence(h batch.Header) bool { return !h.Idempotent() || h.FirstSequence == 0 }

// batch returns how a batch of the request is appended.
func (p *produced) batch(partition id.Partition, records []byte, header batch.Header) exchange.Append {
	a := exchange.Append{
		Partition: partition, Deadline: p.deadline, LeaderWait: leaderWait,
		Produce: partitions.Produce{Batch: records, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation},
		Fence:   needsFence(header),
	}
	// An older broker would report a batch below the producer's first as a duplicate.
	a.Produce.AnySequence = p.seen.Level >= catalog.KafkaParity
	if header.Transactional() {
		a.Produce.Transaction = partitions.Transactional{
			ID: *p.request.TransactionID, Add: p.request.Version >= produceAddsVersion,
		}
	}
	if a.Fence && p.request.Acks != 0 {
		// If the leader moves while the batch is queued, nothing else keeps later batches behind it.
		a.Guard = p.session.redirector.guard
	}
	switch {
	case p.request.Acks == 0:
		// It waits for a quorum too, so that its loss in a change of leader closes the connection.
		a.Detached, a.LeaderWait = true, maxRequestWait
	case p.request.Acks == 1 && !header.Idempotent():
		// An idempotent batch needs a quorum, or a new leader could miss its sequence.
		a.Produce.Acks = partitions.AcksLeader
	}
	return a
}

// refuse tells why a batch was not appended.
func (p *produced) refuse(told *kmsg.ProduceResponseTopicPartition, code int16, err error) {
	sentence := err.Error()
	told.ErrorCode, told.ErrorMessage = code, &sentence
	told.ErrorRecords = recordErrors(err)
	p.all.Done()
}

// What a Produce is refused for that concerns all of it.
var (
	errAcks              = errors.New("invalid acks: must be -1, 0 or 1")
	errNoTransactionalID = fmt.Errorf("a transactional batch needs a transactional id: %w", errInvalidRequest)
	errOldFormat         = errors.New("message formats older than Kafka 0.11 are not supported; " +
		"use a client that supports Produce version 3 or later")
)

// admit checks a batch, and mends the time in its header as Kafka's brokers do: some clients leave it out, or take another record's.
func admit(c *call, r *kmsg.ProduceRequest, admission *exchange.Admission, err error,
	asked *kmsg.ProduceRequestTopicPartition) (batch.Header, int16, error) {
	switch {
	case err != nil:
		return batch.Header{}, c.code(err), err
	case r.Acks < -1 || r.Acks > 1:
		return batch.Header{}, codeInvalidAcks, errAcks
	case r.Version < batchVersion:
		return batch.Header{}, codeOldFormat, errOldFormat
	}
	batch.ClearBrokerAttributes(asked.Records)
	header, err := admission.Check(asked.Records, true)
	return header, malformedCode(c.code(err), err, asked.Records), err
}
