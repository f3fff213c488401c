package native

import (
	"bytes"
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

// Appends by key are not ordered with each other, or with Produce: one may wait for a lookup while a later one passes.
var appendKeyAPI = api{
	number: protocol.APIAppendKey, ordering: appending,
	needs: access.Needs{Topic: catalog.OperationWrite}, run: by((*Session).appendKey),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.AppendKeyRequest) bool {
		return seen.KnowsIndex(r.Topic, r.TopicID) && r.Era <= exchange.KeyEra(seen.State) &&
			(!r.DeleteKey || seen.Topic(id.Topic(r.Topic)).Compacted())
	}),
}

// keyAppend is an AppendKey request in progress.
type keyAppend struct {
	call
	message   *protocol.AppendKeyRequest
	topic     *catalog.Topic
	partition id.Partition
	req       keyindex.Request
	era       uint64
}

// appendKey checks a batch of one key, and hands it to the leader of the key's partition.
func (s *Session) appendKey(c call, r *protocol.AppendKeyRequest, seen exchange.CatalogView) {
	k := &keyAppend{call: c, message: r}
	next, err := k.admit(seen)
	switch {
	case err != nil:
		k.fail(err)
	case next.Prepare != nil:
		next.Prepare(k.send)
	default:
		k.send(next.Produce.Batch, nil)
	}
}

func (k *keyAppend) fail(err error) {
	if e, ok := err.(*protocol.Error); ok {
		k.reject(e)
		return
	}
	k.reject(k.session.clientError(subject(k.message.Topic), err))
}

// admit applies the checks of a produce, and fills in the request for the leader. It returns the batch to send.
func (k *keyAppend) admit(seen exchange.CatalogView) (next *exchange.Append, err error) {
	s, r := k.session, k.message
	if k.topic, err = seen.ResolveIndexed(r.Topic, r.TopicID); err != nil {
		return nil, err
	}
	if err := seen.Serves(k.topic, 0); err != nil {
		return nil, err
	}
	k.req = keyindex.Request{Op: keyindex.OpAppend, Placement: k.topic.KeyPlacement(), Renamed: seen.Renamed(k.topic)}
	admission := s.shared.Admission(&s.limits, k.topic.Effective(), s.broker.Now().Time)
	admission.Limits.Placement = batch.Placement{} // the key chooses the partition
	if err := k.inspect(&admission); err != nil {
		return nil, err
	}
	if k.req.If != keyindex.Always || k.req.ID != nil { // the outcome tells about the key's records
		if err := s.identity.Require(seen.Security, catalog.OperationRead, catalog.ResourceTopic, r.Topic); err != nil {
			return nil, err
		}
		if err := k.quota.AdmitFetch(); err != nil {
			return nil, err
		}
	}
	if k.quota.Deferred() {
		if err := k.quota.AdmitBatch(seen.Security, len(r.Batch), false); err != nil {
			return nil, err
		}
	}
	k.partition = id.Partition{Topic: k.topic.ID, Number: k.req.Placement.Partition(k.req.Key)}
	next = &exchange.Append{Produce: partitions.Produce{Batch: r.Batch}}
	if err := admission.CheckDueTime(s.broker, k.topic, r.Batch); err != nil {
		return nil, err
	}
	if converted, err := admission.Converted(r.Batch); err != nil {
		return nil, err
	} else if converted != nil && !k.hold.Try(len(converted)) {
		return nil, s.throttled(exchange.ErrBytesInAll)
	} else if converted != nil {
		next.Produce.Batch = converted
	}
	return next, admission.CheckSchemas(s.broker, k.topic, next)
}

// inspect validates the batch, and takes the key, the ID and the condition from the request.
func (k *keyAppend) inspect(admission *exchange.Admission) error {
	r, q := k.message, &k.req
	header, err := admission.Check(r.Batch, false)
	if err != nil {
		return err
	}
	oneKey, tombstone := true, false
	err = k.session.shared.Inflate.Walk(r.Batch, admission.Limits.Decompressed, admission.Limits.RecordHeaders, func(record *batch.Record) bool {
		if record.Offset == header.BaseOffset {
			q.Key = bytes.Clone(record.Key)
		}
		oneKey, tombstone, q.ID = bytes.Equal(record.Key, q.Key), record.Value == nil, nil
		for _, h := range record.Headers {
			if h.Key == keyindex.IDHeader {
				q.ID = append([]byte{}, h.Value...)
			}
		}
		return oneKey
	})
	invalid := func(format string, args ...any) error {
		return protocol.NewError(protocol.CodeInvalidRequest, format, args...)
	}
	switch {
	case err != nil:
		return err
	case len(q.Key) == 0:
		return errEmptyKey
	case !oneKey || header.Idempotent():
		return invalid("the records of an append by key must have one key, and no producer id")
	case q.ID != nil && (len(q.ID) == 0 || len(q.ID) > protocol.MaxIDBytes):
		return invalid("the ID of an append (the header %s) must have 1 to %d bytes", keyindex.IDHeader, protocol.MaxIDBytes)
	case r.IfNew && r.IfVersion != protocol.NoOffset:
		return invalid("if_new and if_version cannot be used together")
	case r.DeleteKey && (header.Records != 1 || !tombstone):
		return invalid("delete_key requires one record with a key and no value")
	case r.DeleteKey && !k.topic.Compacted():
		return fmt.Errorf("a tombstone would erase nothing, because the topic is not compacted: %w", partitions.ErrNotCompacted)
	case r.IfNew:
		q.If = keyindex.IfNew
	case r.IfVersion != protocol.NoOffset:
		q.If, q.Version = keyindex.IfVersion, r.IfVersion
	}
	return nil
}

// send sends the batch. Only in a topic without misplaced keys does a key or an ID count as new, and a tombstone
// erase all values.
func (k *keyAppend) send(checked []byte, err error) {
	s := k.session
	send := func(misplaced int64, err error) {
		var refusal *protocol.Error
		switch k.era, refusal = s.checkOrigin(k.message.Era, k.message.Partition, k.partition); {
		case err != nil:
			k.fail(err)
		case refusal != nil:
			k.reject(refusal)
		case misplaced > 0 && k.message.DeleteKey:
			k.reject(protocol.NewError(protocol.CodeMisplacedKeys, "a tombstone might not erase the key, because %d older records "+
				"of %s are not in the partitions of their keys; use `troupe topic delete-key`", misplaced, subject(k.message.Topic)))
		case misplaced > 0:
			k.fail(protocol.MisplacedKeysError(k.message.Topic, misplaced))
		default:
			s.broker.Keys(k.partition, k.req, k.received)
		}
	}
	if k.req.Batch = checked; err == nil && (k.req.If == keyindex.IfNew || k.req.ID != nil || k.message.DeleteKey) {
		s.shared.Placements.Count(s.broker, k.topic, send)
	} else {
		send(0, err)
	}
}

func (k *keyAppend) received(a keyindex.Response) {
	s, topic := k.session, k.message.Topic
	k.quota.ChargeRead(a.ReadBytes)
	appended := !a.Conflict && !a.Duplicate
	if k.message.DeleteKey && appended {
		s.auditKeyDeletion(topic, k.partition.Number, partitions.ProduceAnswer{Err: a.Err, Base: a.Version})
	}
	switch {
	case a.Err != nil:
		k.reject(s.clientError(subjectPartition(topic, k.partition.Number), a.Err))
		return
	case a.Conflict:
		k.reject(k.versionMismatch(a.Version))
		return
	case appended:
		tally := s.activity.Writes(s.broker.Now().Elapsed)
		tally.AddBatches(k.topic.ID, k.req.Batch)
		tally.Flush()
	}
	resp := &protocol.AppendKeyResponse{
		TopicID: k.topic.ID, Era: k.era, Partition: k.partition.Number, Version: a.Version, Duplicate: a.Duplicate,
	}
	k.call.send(&response{call: k.call, message: resp, brief: true})
}

func (k *keyAppend) versionMismatch(version id.Offset) *protocol.Error {
	q := &k.req
	reason := fmt.Sprintf("the key has version %d and not %d", version, q.Version)
	if q.If == keyindex.IfNew {
		reason = fmt.Sprintf("the key already exists, with version %d", version)
	} else if version == keyindex.NoVersion {
		reason = fmt.Sprintf("the key has no records, and not version %d", q.Version)
	}
	e := protocol.NewError(protocol.CodeVersionMismatch, "nothing was written, because %s", reason)
	e.Details.Version, e.Details.Era, e.Details.Partition = version, k.era, k.partition.Number
	return e
}
