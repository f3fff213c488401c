package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// IDHeader is the record header in which [Client.AppendKey] stores [AppendOptions.ID].
const IDHeader = protocol.IDHeader

// A Condition says when [Client.AppendKey] appends. The zero Condition always holds.
type Condition struct {
	set     bool
	version Version
}

// IfVersion holds if the key still has the given version. For a key that had no record, it is [IfNew] in
// the version's topic. AppendKey rejects the zero Version with INVALID_REQUEST.
func IfVersion(v Version) Condition { return Condition{true, v} }

// IfNew holds if the key has no record, or if its last one is a tombstone.
func IfNew() Condition { return IfVersion(VersionAt(NoOffset)) }

// AppendOptions are the options of [Client.AppendKey]. The zero value has no condition and no ID.
type AppendOptions struct {
	If Condition
	// ID, of up to 128 bytes, makes the append safe to repeat. As long as the topic has the last record of
	// an earlier append with this key and ID, nothing is appended, whatever the condition and the records.
	ID string
}

// Appended is the result of [Client.AppendKey].
type Appended struct {
	Partition int32
	// Version is the key's version just after the append.
	Version Version
	// Duplicate reports that an earlier attempt or call with the same ID has made the append.
	Duplicate bool
}

// A ConflictError reports that the condition of [Client.AppendKey] does not hold. Nothing was appended. It
// wraps an [*Error] with the code VERSION_MISMATCH.
type ConflictError struct {
	// Current is the key's version. It is zero if the condition's version is from another topic.
	Current Version
	err     error
}

// Error names the topic and both versions.
func (e *ConflictError) Error() string { return e.err.Error() }

// Unwrap returns the [*Error].
func (e *ConflictError) Unwrap() error { return e.err }

// AppendKey atomically appends records to one key of a topic with the setting key.index, and waits until a
// majority of the replicas have them. Each record's Key must be nil or equal to key, and its Topic and
// Partition are ignored. The records are not modified, and must fit into one batch. Calls are not ordered
// with respect to each other, or to [Client.Produce].
//
// If the condition does not hold, the error is a [*ConflictError]. Writes to other keys never cause one.
// A condition or an ID needs the read permission as well as the write permission.
//
// AppendKey retries until ctx is done or the delivery timeout expires. An attempt that may have succeeded
// is retried only if the append has an ID. If the outcome stays open, the error is [ErrOutcomeUnknown].
//
// Error codes: UNKNOWN_TOPIC_OR_PARTITION, TOPIC_NOT_INDEXED, BATCH_TOO_LARGE, and MISPLACED_KEYS if it is
// unknown whether the key or the ID is new.
func (c *Client) AppendKey(ctx context.Context, topic string, key []byte, options AppendOptions, records ...*Record) (Appended, error) {
	call := keyAppend{client: c, action: "append to a key of topic " + topic, key: key, hasID: options.ID != ""}
	data, err := c.buildKeyBatch(key, options, records)
	if err != nil {
		return Appended{}, wrapError(call.action, err)
	}
	if _, err := c.topics.get(ctx, topic); err != nil {
		return Appended{}, err
	}
	version := options.If.version
	call.expected = version.origin
	call.req = protocol.AppendKeyRequest{
		Topic: topic, Batch: data, IfVersion: version.Offset(), IfNew: options.If.set && version.offset == NoOffset,
	}
	ctx, cancel := context.WithTimeout(ctx, c.settings.deliveryTimeout)
	defer cancel()
	return call.sendWithRetry(ctx)
}

// buildKeyBatch checks the arguments of AppendKey, and encodes its batch.
func (c *Client) buildKeyBatch(key []byte, options AppendOptions, records []*Record) ([]byte, error) {
	invalid := func(format string, args ...any) ([]byte, error) {
		return nil, protocol.NewError(protocol.CodeInvalidRequest, format, args...)
	}
	switch {
	case len(key) == 0:
		return invalid("the key is empty, and such keys are not indexed")
	case len(records) == 0:
		return invalid("there are no records")
	case len(options.ID) > protocol.MaxIDBytes:
		return invalid("the ID has %d bytes, which exceeds the limit of %d", len(options.ID), protocol.MaxIDBytes)
	case options.If.set && options.If.version.IsZero():
		return invalid("the condition's version is unknown; a read returns one only if it reaches the key's newest record")
	}
	builder := batch.NewBuilder(c.settings.codec)
	for i, given := range records {
		r := Record{Timestamp: given.Timestamp, Key: key, Value: given.Value, Headers: given.Headers}
		switch {
		case given.Key != nil && !bytes.Equal(given.Key, key):
			return invalid("record %d has another key", i)
		// Otherwise a record that was read and is sent again would silently count as a duplicate.
		case slices.ContainsFunc(r.Headers, func(h Header) bool { return h.Key == IDHeader }):
			return invalid("record %d has the header %s, which only the ID of the append can set", i, IDHeader)
		case i == len(records)-1 && options.ID != "":
			r.Headers = append(slices.Clip(r.Headers), Header{Key: IDHeader, Value: []byte(options.ID)})
		}
		if err := c.validateRecord(&r); err != nil {
			return nil, err
		}
		if builder.Append(timestamp(r.Timestamp), key, r.Value, r.Headers); builder.Size() > c.settings.recordLimit() {
			return nil, protocol.NewError(protocol.CodeBatchTooLarge,
				"the records exceed the client's buffer of %d bytes; raise it with WithBufferBytes", c.settings.recordLimit())
		}
	}
	return builder.Build(anonymous.producer, anonymous.epoch, batch.NoSequence)
}

// keyAppend is a call of AppendKey.
type keyAppend struct {
	client   *Client
	action   string
	key      []byte
	hasID    bool
	req      protocol.AppendKeyRequest
	expected keyOrigin
	// maybeAppended is set once an attempt has ended with an unknown outcome.
	maybeAppended bool
}

// sendWithRetry sends the batch until its outcome is known, a retry would be unsafe, or ctx is done.
func (a *keyAppend) sendWithRetry(ctx context.Context) (Appended, error) {
	c := a.client
	for attempt := 0; ; attempt++ {
		req, resp := a.req, new(protocol.AppendKeyResponse)
		req.TopicID, req.Partition, req.Era = a.expected.topic, a.expected.partition, a.expected.era
		origin, err := c.requestByKey(ctx, forProduce, req.Topic, a.key, a.expected, &req, resp)
		if err == nil {
			if origin.topic != resp.TopicID {
				c.topics.refresh(req.Topic)
			}
			return Appended{resp.Partition, keyOrigin{origin.cluster, resp.TopicID, resp.Partition, resp.Era}.at(resp.Version), resp.Duplicate}, nil
		}
		if a.isForeign(err) && a.hasID && !a.maybeAppended { // this topic may be a copy that has the append
			a.expected, a.req.IfNew, a.req.IfVersion = keyOrigin{}, false, protocol.UnusedVersion
			continue
		}
		mayRetry := retryIfNotDone(err)
		if mayHaveHappened(err) {
			// Another topic of this name would not know the ID.
			a.maybeAppended, a.expected, mayRetry = true, origin, a.hasID
		}
		if !mayRetry || permanent(err) || errors.Is(err, ErrClosed) || ctx.Err() != nil {
			return Appended{}, a.failure(err, origin)
		}
		if report := c.settings.onRetry; report != nil {
			_, partition, _ := c.topics.locate(req.Topic, a.key)
			report(req.Topic, partition, err)
		}
		if wait(ctx, c.closing, backoff(attempt, err)) != nil {
			return Appended{}, a.failure(err, origin)
		}
	}
}

// isForeign reports whether err says that the condition's version is from another topic.
func (a *keyAppend) isForeign(err error) bool {
	return errors.Is(err, protocol.CodeTopicRecreated) && a.expected.topic != 0
}

// failure returns the error of a call whose last attempt has ended with err.
func (a *keyAppend) failure(err error, origin keyOrigin) error {
	brokerErr, _ := errors.AsType[*protocol.Error](err)
	switch {
	case errors.Is(err, protocol.CodeVersionMismatch) && a.req.IfVersion != protocol.UnusedVersion:
		// The ID of an earlier attempt would have been found.
		origin.partition, origin.era = brokerErr.Details.Partition, brokerErr.Details.Era
		return &ConflictError{Current: origin.at(brokerErr.Details.Version), err: wrapError(a.action, err)}
	case a.maybeAppended && a.req.IfVersion != protocol.UnusedVersion:
		return unknownOutcome(a.action, err)
	case a.isForeign(err) || errors.Is(err, protocol.CodeVersionMismatch):
		mismatch := protocol.NewError(protocol.CodeVersionMismatch,
			"nothing was written, because the version is from another topic or partition, or from before a restore; read the key again")
		mismatch.Details.Version = NoOffset
		return &ConflictError{err: wrapError(a.action, mismatch)}
	case brokerErr == nil && !permanent(err) && !errors.Is(err, ErrClosed):
		err = fmt.Errorf("%w: %w", ErrDeliveryTimeout, err)
	}
	return wrapError(a.action, err)
}
