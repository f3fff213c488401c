package kafka

import (
	"cmp"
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

// batchVersion is the first version of Produce with the record batch format that logs use. Older
// versions are advertised too, because librdkafka otherwise disables compression, but their record
// sets are rejected.
const batchVersion = 3

const (
	// leaderWait is how long a batch waits for its partition to elect a leader. It is short because
	// this broker may be the one that is cut off, and the client can try another.
	leaderWait = 3 * time.Second
	// minUnacknowledgedWait is the minimum time that a batch with acks=0 waits for a busy partition
	// or for a leader. Its client never retries, and Kafka ignores the timeout of such a request.
	minUnacknowledgedWait = 30 * time.Second
)

// produceCall is a Produce request in progress.
type produceCall struct {
	*call
	request  *kmsg.ProduceRequest
	resp     kmsg.ProduceResponse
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
		text.From(3), fixed(6), list(text.Until(12), fixed(16).From(13), list(fixed(4), blob)),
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

// produce checks every batch and hands it to its partition's leader. Each partition succeeds or
// fails on its own, and the response is sent when all have completed. With acks=0 there is no
// response, so a rejected batch closes the connection, as in Kafka. A busy partition makes its
// batches wait: see exchange.Pipeline.
func (s *Session) produce(c *call, r *kmsg.ProduceRequest) {
	seen := c.view(nil)
	now := s.cfg.Broker.Now()
	p := &produceCall{call: c, request: r, seen: seen, now: now.Time, elapsed: now.Elapsed}
	resp, single := &p.resp, len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1
	resp.Version, resp.Topics = r.Version, p.oneTopic[:]
	if !single {
		resp.Topics = make([]kmsg.ProduceResponseTopic, len(r.Topics))
	}
	for i := range r.Topics { // before NewGatherParts, which sends the response at once if there are no partitions
		req, result := &r.Topics[i], &resp.Topics[i]
		result.Topic, _ = c.topicName(seen, req.Topic, req.TopicID)
		result.TopicID, result.Partitions = req.TopicID, p.onePartition[:]
		if !single {
			result.Partitions = make([]kmsg.ProduceResponseTopicPartition, len(req.Partitions))
		}
		p.parts += len(req.Partitions)
	}
	timeout := requestTimeout(r.TimeoutMillis)
	if r.Acks == 0 {
		timeout = max(timeout, minUnacknowledgedWait)
	}
	p.deadline = now.Elapsed + timeout
	p.all = exchange.NewGatherParts(p.parts, p.end)
	for i := range r.Topics {
		req, result := &r.Topics[i], &resp.Topics[i]
		var topic *catalog.Topic
		name, missing := c.topicName(seen, req.Topic, req.TopicID)
		if missing == nil {
			topic, missing = seen.ResolveWritable(name, 0)
		}
		if missing != nil && r.Acks != 0 && seen.State != nil {
			s.streams.missedTopic(seen.State, req)
		}
		if missing != nil && r.Version >= topicIDsFrom {
			missing = hideName(seen, name, missing)
		}
		for j := range req.Partitions {
			err := missing
			if err == nil {
				err = seen.Serves(topic, req.Partitions[j].Partition)
			}
			if err != nil {
				s.streams.missed(name, req.Partitions[j].Partition, req.Partitions[j].Records, err)
			}
			p.append(topic, err, &req.Partitions[j], &result.Partitions[j])
		}
	}
}

// end responds once every partition has completed.
func (p *produceCall) end(last exchange.Part) {
	p.track()
	if last.Copied {
		p.hold.RecycleFrame()
	}
	p.last, p.brief = last, p.parts <= exchange.BriefParts
	if p.request.Acks == 0 {
		p.turn.last = p.failed() // a later response would suggest that the batches were appended
		p.omitResponse()
		return
	}
	p.session.hintProduced(p.seen, &p.resp)
	p.send(p.encodeResponse)
}

// append appends the batch of one partition, unless err says that there is no such partition.
func (p *produceCall) append(topic *catalog.Topic, err error, req *kmsg.ProduceRequestTopicPartition, result *kmsg.ProduceResponseTopicPartition) {
	result.Default()
	result.Partition, result.BaseOffset = req.Partition, -1
	var admission exchange.Admission
	cfg := &p.session.cfg
	if err == nil {
		admission = cfg.Shared.Admission(&cfg.Limits, p.session.written.settingsOf(topic), p.now)
		admission.Limits.AllowTransactional, admission.Limits.Partition = true, req.Partition
	}
	header, code, err := admit(p.call, p.request, &admission, err, req)
	if err == nil && header.Transactional() {
		code, err = p.authorizeTransaction()
	}
	if err != nil {
		if p.request.Acks == 0 {
			p.closeAfter(err)
		}
		p.rejectBatch(topic, result, code, err)
		return
	}
	partition := id.Partition{Topic: topic.ID, Number: req.Partition}
	sequences := sequenceRangeOf(partition, header)
	stream := p.session.streams.get(string(topic.Name), req.Partition, header.Producer)
	if p.request.Acks != 0 { // a client with acks=0 would not learn of the error
		if err := p.checkOrder(stream, topic, partition, header); err != nil {
			stream.completed(topic.ID, err)
			err = p.session.batchFailed(sequences, err)
			result.LogStartOffset = -1
			p.reject(result, p.code(err), err)
			return
		}
	}
	next := p.batch(partition, req.Records, header)
	next.Produce.Renamed, next.Produce.Reused = p.seen.Renamed(topic), topic.Reused
	next.Produce.Placement = admission.Limits.Placement
	next.Undeletable = !header.Idempotent() && p.seen.State.Keeps(topic)
	fence, transactional := next.Fence, header.Transactional()
	stream.protect(&next)
	next.Done = func(a partitions.ProduceAnswer) {
		stream.completed(topic.ID, a.Err)
		result.LogStartOffset = int64(a.LogStart)
		if a.Err != nil {
			a.Err = p.session.batchFailed(sequences, a.Err)
			if p.request.Acks == 0 || fence && exchange.Retriable(a.Err) {
				p.session.end(a.Err)
			}
			p.reject(result, p.produceCode(a.Err, transactional), a.Err)
			return
		}
		result.BaseOffset, result.LogAppendTime = int64(a.Base), int64(a.AppendTime)
		p.all.DonePart(exchange.AppendedPart(string(topic.Name), req.Partition, a))
	}
	if err = admission.CheckDueTime(cfg.Broker, topic, next.Produce.Batch); err == nil {
		err = admission.Recompress(&next, p.hold, cfg.Run)
	}
	if err == nil {
		err = admission.CheckSchemas(cfg.Broker, topic, &next)
	}
	if err != nil {
		next.Done(partitions.ProduceAnswer{Err: err, LogStart: -1})
		return
	}
	p.session.pipeline.AppendWithin(p.quota, next)
}

// checkOrder returns an error if the client must send a batch again, or to another broker. It closes the
// connection if nothing else keeps later batches behind that one.
func (p *produceCall) checkOrder(stream *produceStream, t *catalog.Topic, to id.Partition, h batch.Header) error {
	byName := p.request.Version < topicIDsFrom
	err := stream.admit(t, &h, byName)
	if byName && t.Reused != 0 && p.session.stale.suspects(p.seen.State, t, h.Idempotent(), p.now) {
		err = errNameMoved
	}
	if err != nil && !h.Idempotent() && !stream.closing {
		stream.closing = true
		s := p.session
		s.cfg.Broker.After(refreshTime, func() { s.end(errNameMoved) })
	}
	if !errors.Is(err, errNameMoved) {
		err = cmp.Or(p.session.redirector.admit(to, h, p.elapsed), err)
	}
	if errors.Is(err, errWouldOvertake) {
		p.session.end(err)
	}
	return err
}

// authorizeTransaction returns an error and its code if the request may not have transactional batches.
func (p *produceCall) authorizeTransaction() (int16, error) {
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

// batch returns how a batch of the request is appended. Even with acks=1 it waits for a quorum: several
// clients send that by default, and a change of leader would lose records that they saw acknowledged.
func (p *produceCall) batch(partition id.Partition, records []byte, header batch.Header) exchange.Append {
	a := exchange.Append{
		Partition: partition, Deadline: p.deadline, LeaderWait: leaderWait,
		Produce: partitions.Produce{Batch: records, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation, AnySequence: true},
		Fence:   needsFence(header),
	}
	if header.Transactional() {
		a.Produce.Transaction = partitions.Transactional{
			ID: *p.request.TransactionID, Add: p.request.Version >= produceAddsVersion,
		}
	}
	if a.Fence && p.request.Acks != 0 {
		// If the leader moves while the batch is queued, nothing else keeps later batches behind it.
		a.Guard = p.session.redirector.guard
	}
	if p.request.Acks == 0 {
		// It waits for a quorum too, so that its loss in a change of leader closes the connection.
		a.Detached, a.LeaderWait = true, maxRequestWait
	}
	return a
}

// reject records why a batch was not appended, and completes its partition.
func (p *produceCall) reject(result *kmsg.ProduceResponseTopicPartition, code int16, err error) {
	message := err.Error()
	result.ErrorCode, result.ErrorMessage = code, errorMessage(message)
	result.ErrorRecords = recordErrors(err)
	p.all.Done()
}

// Errors that apply to a whole Produce request.
var (
	errAcks              = errors.New("invalid acks: must be -1, 0 or 1")
	errNoTransactionalID = fmt.Errorf("a transactional batch needs a transactional id: %w", errInvalidRequest)
	errOldFormat         = errors.New("message formats older than Kafka 0.11 are not supported; " +
		"use a client that supports Produce version 3 or later")
)

// admit checks a batch, and corrects the maximum timestamp in its header as Kafka's brokers do:
// some clients omit it, or use another record's.
func admit(c *call, r *kmsg.ProduceRequest, admission *exchange.Admission, err error,
	req *kmsg.ProduceRequestTopicPartition) (batch.Header, int16, error) {
	switch {
	case err != nil:
		return batch.Header{}, c.code(err), err
	case r.Acks < -1 || r.Acks > 1:
		return batch.Header{}, codeInvalidAcks, errAcks
	case r.Version < batchVersion:
		return batch.Header{}, codeOldFormat, errOldFormat
	}
	batch.ClearBrokerAttributes(req.Records)
	header, err := admission.Check(req.Records, true)
	return header, malformedCode(c.code(err), err, req.Records), err
}
