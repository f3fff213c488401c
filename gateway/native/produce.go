package native

import (
	"errors"
	"fmt"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var produceAPI = api{
	number: protocol.APIProduce, ordering: appending,
	needs: access.Needs{Topic: catalog.OperationWrite}, run: by((*Session).produce),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.ProduceRequest) bool {
		last := int32(0)
		for i := range r.Partitions {
			last = max(last, r.Partitions[i].Partition)
		}
		return seen.Knows(r.Topic, r.TopicID, last) &&
			(r.TransactionalID == "" || allowsTransaction(seen, catalog.OperationWrite, r.TransactionalID))
	}),
	size: sized(func(_ *Session, r *protocol.ProduceRequest, _ *catalog.State) int {
		return partBytes * len(r.Partitions)
	}),
	errors: parts(func(a *protocol.ProduceResponse) []protocol.ProducedPartition { return a.Partitions },
		func(p *protocol.ProducedPartition) *protocol.Error { return p.Err }),
}

// busyWait is how long a batch waits for a busy partition before it is rejected with THROTTLED. It
// is well below the time that clients wait for a response.
const busyWait = 10 * time.Second

// produce checks each batch and hands it to its partition's leader. Each partition succeeds or
// fails on its own. The response is sent when all have completed.
func (s *Session) produce(c call, r *protocol.ProduceRequest, seen exchange.CatalogView) {
	if e := s.checkProduce(r, seen); e != nil {
		c.reject(e)
		return
	}
	topic, err := seen.ResolveWritable(r.Topic, r.TopicID)
	if err != nil {
		c.reject(s.clientError(subject(r.Topic), err))
		return
	}
	resp := &protocol.ProduceResponse{TopicID: topic.ID, Partitions: make([]protocol.ProducedPartition, len(r.Partitions))}
	now := s.broker.Now()
	all := exchange.NewGatherParts(len(r.Partitions), func(last exchange.Part) {
		s.trackProduced(now.Elapsed, r, resp)
		if last.Copied {
			c.hold.RecycleFrame()
		}
		c.send(&response{call: c, message: resp, last: last, brief: len(r.Partitions) <= exchange.BriefParts})
	})
	deadline, admission := now.Elapsed+busyWait, s.shared.Admission(&s.limits, topic.Effective(), now.Time)
	admission.Limits.AllowTransactional = true // admit has the better error
	transaction := partitions.Transactional{ID: r.TransactionalID, Add: r.TransactionalID != ""}
	for i := range r.Partitions {
		req, produced := &r.Partitions[i], &resp.Partitions[i]
		*produced = protocol.ProducedPartition{
			Partition: req.Partition, BaseOffset: protocol.NoOffset, AppendTime: protocol.NoTimestamp,
			LogStart: protocol.NoOffset, HighWatermark: protocol.NoOffset,
		}
		checked, err := admit(&admission, seen, topic, r, req)
		if err != nil {
			produced.Err = s.batchError(r.Topic, req.Partition, err)
			all.DonePart(exchange.Part{Topic: r.Topic, Number: req.Partition})
			continue
		}
		req.Batch = checked // for trackProduced, if it was built from records
		done := func(a partitions.ProduceAnswer) {
			if a.Err != nil {
				produced.Err = s.batchError(r.Topic, req.Partition, a.Err)
				if errors.Is(a.Err, partitions.ErrOffsetMismatch) { // the client needs the term, because this leader may have been deposed
					produced.Term = a.Term
				}
			} else if produced.Term = a.Term; r.Acks != protocol.AcksNone {
				produced.BaseOffset, produced.AppendTime, produced.Duplicate = a.Base, a.AppendTime, a.Duplicate
				produced.LogStart, produced.HighWatermark = a.LogStart, a.HighWatermark
			}
			if r.DeleteKey {
				s.auditKeyDeletion(r.Topic, req.Partition, a)
			}
			all.DonePart(exchange.AppendedPart(r.Topic, req.Partition, a))
		}
		next := exchange.Append{
			Partition: id.Partition{Topic: topic.ID, Number: req.Partition}, Deadline: deadline, Done: done,
			Produce: partitions.Produce{
				Batch: checked, Acks: partitions.Acks(r.Acks), ExpectEnd: req.ExpectEnd, Transaction: transaction,
				Renamed: seen.Renamed(topic), Placement: topic.KeyPlacement(),
			},
		}
		if err = admission.CheckDueTime(s.broker, topic, checked); err == nil {
			err = admission.Recompress(&next, c.hold, s.run)
		}
		if err == nil {
			err = admission.CheckSchemas(s.broker, topic, &next)
		}
		if err != nil {
			next.Done(partitions.ProduceAnswer{Err: err})
			continue
		}
		s.pipeline.AppendWithin(c.quota, next)
	}
}

// checkProduce returns an error that rejects the whole request, or nil.
func (s *Session) checkProduce(r *protocol.ProduceRequest, seen exchange.CatalogView) *protocol.Error {
	if r.TransactionalID != "" {
		if e := s.checkTransaction(seen, catalog.OperationWrite, r.TransactionalID); e != nil {
			return e
		}
	}
	if r.DeleteKey {
		return checkKeyDeletion(r)
	}
	return nil
}

// batchError returns the error for a batch that was not appended.
func (s *Session) batchError(topic string, number int32, err error) *protocol.Error {
	if e, ok := err.(*protocol.Error); ok {
		return e
	}
	return s.clientError(subjectPartition(topic, number), err)
}

// admit checks a batch, or builds it from single records, and returns it. Errors are sentinels of partitions and batch, or a *protocol.Error.
func admit(admission *exchange.Admission, seen exchange.CatalogView, topic *catalog.Topic, r *protocol.ProduceRequest,
	req *protocol.ProducePartition) ([]byte, error) {
	if r.DeleteKey && topic.Compacted() && topic.MayMisplaceKeys() { // only a tombstone in its partition can erase a misplaced value
		admission.Limits.Placement = batch.Placement{}
	}
	if err := seen.Serves(topic, req.Partition); err != nil {
		return nil, err
	}
	if admission.Limits.Partition = req.Partition; req.Batch == nil {
		if r.TransactionalID != "" {
			return nil, fmt.Errorf("a request with a transactional_id must use the batch field, not the records "+
				"field: %w", partitions.ErrInvalidBatch)
		}
		built, newest, err := build(&req.Records, admission)
		if err == nil {
			err = admission.CheckTimes(built, newest)
		}
		return built, err
	}
	header, err := admission.Check(req.Batch, false)
	if err != nil {
		return nil, err
	}
	if header.Transactional() != (r.TransactionalID != "") {
		return nil, fmt.Errorf("a transactional batch needs a transactional_id in the request, and a non-transactional "+
			"batch must be sent without one: %w", partitions.ErrInvalidBatch)
	}
	if header.Idempotent() && r.Acks != protocol.AcksQuorum {
		return nil, protocol.NewError(protocol.CodeInvalidRequest,
			"topic %q partition %d: invalid acks %d: a batch with a producer ID requires acks -1 (quorum)",
			topic.Name, req.Partition, r.Acks)
	}
	return req.Batch, nil
}

// build makes a batch from single records, and returns its largest timestamp. Records without a
// timestamp get the broker's time.
func build(records *protocol.Records, admission *exchange.Admission) (built []byte, newest id.Timestamp, err error) {
	now, limits := admission.Now, admission.Limits
	if records.Len() > limits.Records {
		return nil, 0, fmt.Errorf("batch has %d records, which exceeds the limit of %d: %w", records.Len(),
			limits.Records, batch.ErrTooLarge)
	}
	total := 0
	builder := batch.NewBuilder(batch.None)
	var headers []batch.RecordHeader
	for rec := range records.All() {
		total += len(rec.Headers)
		if len(rec.Headers) > limits.RecordHeaders || total > limits.Headers {
			return nil, 0, fmt.Errorf("too many headers: record %d of %d has %d headers, and the batch has %d "+
				"headers so far; the limits are %d per record and %d per batch: %w", builder.Count(), records.Len(),
				len(rec.Headers), total, limits.RecordHeaders, limits.Headers, batch.ErrTooLarge)
		}
		if limits.RequireKey && rec.Key == nil {
			return nil, 0, &batch.MissingKeyError{Records: []int32{int32(builder.Count())}, Count: int32(records.Len())}
		}
		if err := limits.Placement.Check(rec.Key, int32(builder.Count()), limits.Partition); err != nil {
			return nil, 0, err
		}
		headers = headers[:0]
		for _, h := range rec.Headers {
			headers = append(headers, batch.RecordHeader{Key: h.Name, Value: h.Value})
		}
		if rec.Timestamp == protocol.NoTimestamp {
			rec.Timestamp = now
		}
		newest = max(newest, rec.Timestamp)
		builder.Append(rec.Timestamp, rec.Key, rec.Value, headers)
		if builder.Size() > limits.Bytes {
			return nil, 0, admission.TooLarge(fmt.Sprintf("batch reached %d bytes after the first %d of its %d records",
				builder.Size(), builder.Count(), records.Len()))
		}
	}
	built, err = builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	return built, newest, err
}
