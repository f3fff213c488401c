package rest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// anyPartition lets a record's key choose its partition.
const anyPartition = -1

// record is a record to write, and then its result.
type record struct {
	key, value []byte
	headers    []batch.RecordHeader
	time       id.Timestamp
	partition  int32
	line       int // in the body, or 0 if that has no lines

	offset id.Offset       // valid if err is nil
	err    *protocol.Error // not nil until it is written
}

// write is the records of one request.
type write struct {
	*call
	topic     *catalog.Topic
	records   []record
	expectEnd id.Offset // or protocol.NoOffset
	atomic    bool      // the records must fit one batch
	lanes     []*lane
}

// lane is the batches of one partition that are still to be sent, in order. A batch is sent only after the
// one before has succeeded.
type lane struct {
	partition int32
	records   []*record // of all batches
	batches   []pendingBatch
}

type pendingBatch struct {
	data    []byte
	records []*record
}

// errNotSent is the result of a record that was not sent.
var errNotSent = protocol.NewError(protocol.CodeUnavailable, "not written, because an earlier record has failed")

// recordMemory is about the size of a record and its result, without its data.
const recordMemory = 256

// load sets the records to the result of convert. It first takes the memory for up to count of them, for their
// batches, and the work bytes that convert needs meanwhile.
func (w *write) load(body []byte, count, work int, convert func() ([]record, error)) error {
	count = min(count, maxWriteRecords)
	if err := w.reserve(max(w.body.Bytes(), len(body)) + len(body) + count*recordMemory + work); err != nil {
		return err
	}
	defer w.memory.MakeRoom(3 * len(body)) // for its batches, their frames and their log entries
	return w.parse(work > 0 || len(body) > smallBytes, func() (err error) {
		w.records, err = convert()
		w.body.Shrink(w.body.Bytes() - (count-len(w.records))*recordMemory - work)
		return err
	})
}

// reported returns the records whose results the response lists. Fluent Bit gets none: it ignores them,
// takes a response above 4 KiB for a failure, and then writes the records again.
func (w *write) reported() []record {
	if strings.HasPrefix(w.r.UserAgent(), "Fluent-Bit") {
		return nil
	}
	return w.records
}

// prepare builds the batches, and applies every check that does not need the leader. A client that retries
// after an error would otherwise repeat the records that were valid.
func (w *write) prepare() error {
	if err := w.assign(); err != nil {
		return err
	}
	config := &w.session.config
	if err := (exchange.CatalogView{}).Serves(w.topic, 0); err != nil {
		return failf(http.StatusServiceUnavailable, "UNAVAILABLE", "%s", brokerError(w.subject(), err).Message)
	}
	admission := config.Shared.Admission(&config.Limits, w.topic.Effective(), w.Broker.Now().Time)
	for _, l := range w.lanes {
		admission.Limits.Partition = l.partition
		for rest := l.records; len(rest) > 0; {
			next, err := w.build(&admission, rest)
			if err != nil {
				return err
			}
			l.batches, rest = append(l.batches, next), rest[len(next.records):]
		}
		if w.atomic && len(l.batches) > 1 {
			return tooLargef("a conditional write or an append by key must fit one batch of %d bytes (the topic's max.message.bytes); "+
				"send fewer records", admission.Limits.Bytes)
		}
	}
	for i := range w.records {
		r := &w.records[i]
		r.key, r.value, r.headers = nil, nil, nil // frees the body
	}
	return nil
}

// assign sorts the records by partition. Those without a key share one, so that they keep their order.
func (w *write) assign() (err error) {
	last := int32(0)
	for i := range w.records {
		last = max(last, w.records[i].partition)
	}
	if int(last) >= len(w.topic.Partitions) {
		if w.topic, err = w.findTopic(catalog.OperationWrite, 0, last); err != nil {
			return err
		}
		if err := w.checkPartition(w.topic, last); err != nil {
			return err
		}
	}
	count, lanes := int32(len(w.topic.Partitions)), map[int32]*lane{}
	keyless, partitioner := w.keylessPartition(), w.topic.KeyPartitioner()
	for i := range w.records {
		r := &w.records[i]
		if r.partition == anyPartition && r.key == nil {
			r.partition = keyless
		} else if r.partition == anyPartition {
			r.partition = partitioner.Partition(r.key, count)
		}
		l := lanes[r.partition]
		if l == nil {
			l = &lane{partition: r.partition}
			lanes[r.partition], w.lanes = l, append(w.lanes, l)
		}
		l.records, r.err = append(l.records, r), errNotSent
	}
	return nil
}

// keylessPartition returns a random partition, if possible one that has a majority of its replicas.
func (w *write) keylessPartition() int32 {
	all := w.topic.Partitions
	first := rand.N(len(all))
	if down, _ := w.Broker.Down(); down == 0 {
		return int32(first)
	}
	nodes := w.Broker.Brokers().Nodes
	for _, partition := range rand.Perm(len(all)) {
		up := 0
		for _, r := range all[partition].Replicas {
			if slices.ContainsFunc(nodes, func(v partitions.NodeView) bool { return v.Node == r.Node && v.Alive }) {
				up++
			}
		}
		if 2*up > len(all[partition].Replicas) {
			return int32(partition)
		}
	}
	return int32(first)
}

// build returns a checked batch in the topic's compression, with as many of the records as fit.
func (w *write) build(admission *exchange.Admission, records []*record) (next pendingBatch, err error) {
	builder, headers := batch.NewBuilder(batch.None), 0
	for _, r := range records {
		headers += len(r.headers)
		if n := builder.Count(); n > 0 && (n == admission.Limits.Records || headers > admission.Limits.Headers ||
			builder.Size()+batch.RecordBound(r.key, r.value, r.headers) > admission.Limits.Bytes) {
			break
		}
		builder.Append(r.time, r.key, r.value, r.headers)
	}
	next.records = records[:builder.Count()]
	if next.data, err = builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence); err == nil {
		_, err = admission.Check(next.data, false)
	}
	if err == nil {
		err = admission.CheckDueTime(w.Broker, w.topic, next.data)
	}
	if err == nil {
		err = w.checkSchemas(admission, next.data)
	}
	if err != nil {
		return next, w.invalidBatch(next.records, err)
	}
	converted, err := admission.Converted(next.data)
	switch n := len(next.records); {
	case errors.Is(err, batch.ErrTooLarge) && n > 1: // compression makes random data larger
		return w.build(admission, records[:n-max(n/4, 1)])
	case err != nil:
		return next, w.invalidBatch(next.records, err)
	case converted != nil:
		next.data = converted
	}
	return next, nil
}

// checkSchemas waits for the validation of schema IDs, if the topic asks for that.
func (w *write) checkSchemas(admission *exchange.Admission, data []byte) error {
	check := exchange.Append{Produce: partitions.Produce{Batch: data}}
	if err := admission.CheckSchemas(w.session.config.Broker, w.topic, &check); err != nil || check.Prepare == nil {
		return err
	}
	done := make(chan error, 1)
	check.Prepare(func(_ []byte, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-w.r.Context().Done():
		return w.r.Context().Err()
	}
}

// invalidBatch returns the error for a batch that failed a check. It names the record as the request has it.
func (w *write) invalidBatch(records []*record, err error) error {
	at, reason := int32(0), ""
	if e, ok := errors.AsType[*batch.MissingKeyError](err); ok {
		at, reason = e.Records[0], "the topic is compacted, so each record needs a key"
	} else if e, ok := errors.AsType[*batch.MisplacedKeyError](err); ok {
		at, reason = e.Record, fmt.Sprintf("the topic has key.index, and its key belongs in partition %d; name no partition", e.Want)
	} else if e, ok := errors.AsType[*exchange.SchemaError](err); ok {
		at, reason = e.Records[0], e.Reason
	} else if e, ok := errors.AsType[*exchange.TimesError](err); ok {
		at, reason = e.Records[0], timeProblem(e)
	}
	e := brokerError(w.position(records[at]), err)
	if reason != "" {
		e.Message = w.position(records[at]) + ": " + reason
	}
	w.session.config.Activity.Failed(protocol.ClientError{Code: e.Code, Topic: w.name, API: protocol.APIProduce.String()})
	return e
}

func timeProblem(e *exchange.TimesError) string {
	if e.Seconds {
		return e.Error()
	} else if e.First < e.Now {
		return fmt.Sprintf("its time %s is before %s, the earliest that the topic's message.timestamp.before.max.ms "+
			"allows; times are in milliseconds", formatTime(e.First), formatTime(e.Earliest))
	}
	return fmt.Sprintf("its time %s is after %s, the latest that the topic's message.timestamp.after.max.ms allows; "+
		"times are in milliseconds; for a later due time, run `troupe queue alter QUEUE --max-delay DURATION`",
		formatTime(e.First), formatTime(e.Latest))
}

// position names a record in a message.
func (w *write) position(r *record) string {
	if r.line > 0 {
		return fmt.Sprintf("line %d", r.line)
	}
	for i := range w.records {
		if &w.records[i] == r && len(w.records) > 1 {
			return fmt.Sprintf("record %d", i+1)
		}
	}
	return "the record"
}

// run writes the records, and returns nil if all are durable. Otherwise each has its own result.
func (w *write) run() *failure {
	if f := w.admit(); f != nil {
		return f
	}
	var first *protocol.Error // of a partition that was given up
	for b := newBackoff(); len(w.lanes) > 0; {
		sent := w.sendRound()
		progress := slices.ContainsFunc(sent, func(l *lane) bool { return l.batches[0].records[0].err == nil })
		again := progress || slices.ContainsFunc(sent, w.mayRetry) && w.sleep(&b)
		if progress {
			b = newBackoff()
		}
		for _, l := range sent {
			if err := l.batches[0].records[0].err; err == nil {
				l.batches = l.batches[1:]
			} else if !again || !w.mayRetry(l) {
				first, l.batches = cmp.Or(first, err), nil
			}
		}
		w.lanes = slices.DeleteFunc(w.lanes, func(l *lane) bool { return len(l.batches) == 0 })
	}
	if first == nil {
		return nil
	}
	return w.failure(first)
}

// admit charges all batches to the client's quota at once.
func (w *write) admit() *failure {
	_ = w.awaitQuota() // a client that has only closed its sending side still gets the result
	s, bytes := w.session, 0
	for _, l := range w.lanes {
		for _, b := range l.batches {
			bytes += len(b.data)
		}
	}
	if debt := s.config.Quota.AdmitWrite(s.security, s.config.Identity.User(), s.clientID, bytes); debt > 0 {
		return errQuota(debt)
	}
	return nil
}

// sendRound sends the next batch of as many partitions as fit one request, and returns their lanes.
func (w *write) sendRound() []*lane {
	req := &protocol.ProduceRequest{Topic: w.name, TopicID: w.topic.ID, Acks: protocol.AcksQuorum}
	room := min(w.session.config.Limits.FrameBytes-exchange.Headroom, maxBodyBytes)
	for _, l := range w.lanes {
		data := l.batches[0].data
		if room -= len(data); len(req.Partitions) > 0 && room < 0 || len(req.Partitions) == protocol.MaxPartitions {
			break
		}
		req.Partitions = append(req.Partitions,
			protocol.ProducePartition{Partition: l.partition, Batch: data, ExpectEnd: w.expectEnd})
	}
	var resp protocol.ProduceResponse
	// A client that has only closed its sending side still gets the result.
	err := w.session.RequestFor(context.WithoutCancel(w.r.Context()), w.body.Hold(), req, &resp)
	all := writeError(err)
	sent := w.lanes[:len(req.Partitions)]
	for i, l := range sent {
		result := protocol.ProducedPartition{Err: all}
		if all == nil {
			result = resp.Partitions[i]
		}
		for n, r := range l.batches[0].records {
			r.offset, r.err = result.BaseOffset+id.Offset(n), result.Err
		}
	}
	return sent
}

// writeError converts the error of a native request that writes. It returns nil for nil.
func writeError(err error) *protocol.Error {
	e, ok := errors.AsType[*protocol.Error](err)
	if errors.Is(err, access.ErrSessionExpired) {
		return protocol.NewError(protocol.CodeLoginRequired, "%v", access.ErrSessionExpired)
	} else if err != nil && !ok {
		return protocol.NewError(protocol.CodeOutcomeUnknown, "%v", err)
	}
	return e
}

// mayRetry reports whether a lane's batch has failed without any effect, and may succeed if it is sent again.
func (w *write) mayRetry(l *lane) bool {
	err := l.batches[0].records[0].err
	switch {
	case err == nil:
		return false
	case err.Code == protocol.CodeOffsetMismatch && err.Details.LogEnd < w.expectEnd:
		end, confirmErr := w.confirmedEnd(w.topic.ID, l.partition) // a deposed leader may have answered
		return confirmErr == nil && end == w.expectEnd
	}
	return temporary(err)
}

type outcomes struct{ written, unknown, failed int }

func (w *write) count() (n outcomes) {
	for i := range w.records {
		switch err := w.records[i].err; {
		case err == nil:
			n.written++
		case err.Outcome() != protocol.NotDone:
			n.unknown++
		default:
			n.failed++
		}
	}
	return n
}

// failure returns the response to a write in which some record has the error first.
func (w *write) failure(first *protocol.Error) *failure {
	n := w.count()
	if now := w.Broker.Catalog().Topics.At(w.topic.ID); first.Code == protocol.CodeInvalidBatch && now != nil &&
		now.KeyPlacement() != w.topic.KeyPlacement() {
		first = protocol.NewError(protocol.CodeNotReady, "the topic's key.index has changed during the request")
	}
	switch {
	case n.unknown > 0:
		return failf(http.StatusServiceUnavailable, "OUTCOME_UNKNOWN", "of %d records, %d were written and %d may "+
			"have been, so a retry may repeat them: %s", len(w.records), n.written, n.unknown, first.Message)
	case n.written > 0:
		f := failf(http.StatusServiceUnavailable, "PARTLY_WRITTEN", "only %d of %d records were written: %s",
			n.written, len(w.records), first.Message)
		f.permanent = !failureOf(first).retriable()
		return f
	case first.Code == protocol.CodeTopicRecreated:
		return failf(http.StatusServiceUnavailable, first.Name, "%s", first.Message) // a retry finds the new topic
	}
	f := failureOf(first)
	if first.Code == protocol.CodeOffsetMismatch {
		f.EndOffset = &first.Details.LogEnd
		f.Message = fmt.Sprintf("nothing was written, because partition %d ends at offset %d and not at %d",
			w.records[0].partition, *f.EndOffset, w.expectEnd)
	}
	return f
}
