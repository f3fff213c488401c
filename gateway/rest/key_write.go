package rest

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const idempotencyHeader = "Idempotency-Key"

// conditionHeaders change whether a write takes place. A route that ignored one could overwrite or repeat.
var conditionHeaders = []string{"If-Match", "If-None-Match", "If-Unmodified-Since", idempotencyHeader}

// checkConditionHeaders refuses those that a route cannot honor. A read may ignore If-None-Match, which caches send.
func (c *call) checkConditionHeaders(r *route) error {
	for _, name := range conditionHeaders {
		values := c.r.Header[name]
		switch reads := r.method == http.MethodGet; {
		case len(values) == 0 || reads && (name == "If-None-Match" || name == idempotencyHeader):
		case !r.conditional || name == "If-Unmodified-Since":
			return invalidf("this route does not support the header %s; for If-Match, If-None-Match and %s, append by "+
				"key with POST /v1/topics/TOPIC/keys/KEY/records", name, idempotencyHeader)
		case len(values) > 1:
			return invalidf("the header %s is given more than once", name)
		}
	}
	return nil
}

// keyWrite is an append by key.
type keyWrite struct {
	write
	key, id []byte
	req     protocol.AppendKeyRequest
	era     uint64
	foreign bool // the ETag is, so the append can only turn out to be a duplicate
}

// appendKey serves POST /v1/topics/T/keys/K/records.
func (c *call) appendKey() error {
	k, err := c.beginKeyWrite()
	if err != nil {
		return err
	}
	if err := k.loadBody(k.key); err != nil {
		return err
	}
	return k.send()
}

// deleteKey serves DELETE /v1/topics/T/keys/K.
func (c *call) deleteKey() error {
	k, err := c.beginKeyWrite()
	if err != nil {
		return err
	}
	k.records, k.req.DeleteKey = []record{{key: k.key, time: c.Broker.Now().Time, partition: anyPartition}}, true
	return k.send()
}

func (c *call) beginKeyWrite() (k *keyWrite, err error) {
	k = &keyWrite{write: write{call: c, expectEnd: protocol.NoOffset, atomic: true}}
	if k.key, err = c.pathKey(); err != nil {
		return nil, err
	}
	if k.topic, err = c.findTopic(catalog.OperationWrite, 0, 0); err != nil {
		return nil, err
	}
	if values := c.r.Header[idempotencyHeader]; values != nil {
		if k.id = []byte(unquote(values[0])); len(k.id) == 0 || len(k.id) > protocol.MaxIDBytes {
			return nil, invalidf("the header %s must have 1 to %d bytes", idempotencyHeader, protocol.MaxIDBytes)
		}
	}
	if err := c.awaitEra(); err != nil {
		return nil, err
	}
	k.req, k.era = protocol.AppendKeyRequest{Topic: c.name, TopicID: k.topic.ID, IfVersion: protocol.NoOffset}, c.Broker.Catalog().Era()
	return k, k.parseCondition()
}

// unquote removes the quotes of an entity tag or a structured string, which people often leave out.
func unquote(text string) string {
	if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
		return text[1 : len(text)-1]
	}
	return text
}

func (k *keyWrite) parseCondition() error {
	match, noneMatch := k.r.Header["If-Match"], k.r.Header["If-None-Match"]
	switch {
	case match != nil && noneMatch != nil:
		return invalidf("If-Match and If-None-Match cannot be used together")
	case noneMatch != nil && noneMatch[0] != "*":
		return invalidf("invalid value %.64q for If-None-Match: must be *", noneMatch[0])
	case match == nil:
		k.req.IfNew = noneMatch != nil
		return nil
	}
	text := unquote(strings.TrimPrefix(match[0], "W/")) // a proxy that compresses marks the tag as weak
	if version, err := strconv.ParseUint(text, 10, 63); err == nil {
		k.req.IfVersion = id.Offset(version)
		return nil
	}
	at, ok := parseCursor(text)
	if !ok || !at.selected || len(at.offsets) != 1 {
		return invalidf("invalid value %.64q for If-Match: must be one ETag or version of the key; for a key that has "+
			"none yet, use If-None-Match: *", match[0])
	}
	k.req.IfVersion = at.offsets[0]
	return k.checkIssuer(&at)
}

// checkIssuer fails the condition of an ETag whose offset may stand for another record here. An ID is still looked
// up, because the topic may be a copy that has the append.
func (k *keyWrite) checkIssuer(at *cursor) (err error) {
	current := func() bool {
		return at.issuer == issuer{k.cluster(), k.era} && at.topic == k.topic.ID &&
			(!k.topic.Indexed() || at.partitions[0] == k.topic.KeyPlacement().Partition(k.key))
	}
	if current() {
		return nil
	}
	if err := k.refresh(); err != nil { // this broker may be the one that is behind
		return brokerError(k.subject(), err)
	}
	if k.topic, err = k.findTopic(catalog.OperationWrite, 0, 0); err != nil {
		return err
	}
	if k.req.TopicID, k.era = k.topic.ID, k.Broker.Catalog().Era(); current() {
		return nil
	}
	if k.id == nil {
		return errForeignETag()
	}
	k.foreign, k.req.IfVersion = true, protocol.UnusedVersion
	return nil
}

func errForeignETag() *failure {
	return failf(http.StatusPreconditionFailed, protocol.CodeVersionMismatch.Error(), "nothing was written, because the "+
		"ETag is from another topic, partition or cluster, or from before a restore; read the key again")
}

// complete gives every record the key, and the last one the ID.
func (k *keyWrite) complete() error {
	for i := range k.records {
		r := &k.records[i]
		if !bytes.Equal(r.key, k.key) {
			return failf(http.StatusUnprocessableEntity, "INVALID_RECORD", "%s: its key differs from the one in the path", k.position(r))
		}
		// Otherwise a record that was read and is sent again would silently count as a duplicate.
		if slices.ContainsFunc(r.headers, func(h batch.RecordHeader) bool { return h.Key == protocol.IDHeader }) {
			return failf(http.StatusUnprocessableEntity, "INVALID_RECORD", "%s: only the HTTP header %s can set the record "+
				"header %s", k.position(r), idempotencyHeader, protocol.IDHeader)
		}
	}
	if last := &k.records[len(k.records)-1]; k.id != nil {
		last.headers = append(slices.Clip(last.headers), batch.RecordHeader{Key: protocol.IDHeader, Value: k.id})
	}
	return nil
}

// keyAppended is the response to an append by key.
type keyAppended struct {
	Partition int32     `json:"partition"`
	Version   id.Offset `json:"version"`
	Duplicate bool      `json:"duplicate"`
}

func (k *keyWrite) send() error {
	if err := k.complete(); err != nil {
		return err
	}
	if err := k.prepare(); err != nil {
		return err
	}
	if f := k.admit(); f != nil {
		return f
	}
	k.req.Batch = k.lanes[0].batches[0].data
	resp, unknown := new(protocol.AppendKeyResponse), false
	err := k.retryByKey(func() error {
		err := k.attempt(resp)
		if e, ok := errors.AsType[*protocol.Error](err); ok && e.Outcome() == protocol.Unknown {
			if unknown = true; k.id != nil && !k.session.Ended() {
				return protocol.NewError(protocol.CodeNotReady, "%s", e.Message) // the ID makes a retry safe
			}
		}
		return err
	})
	if err != nil {
		return k.keyFailure(err, unknown)
	}
	k.w.Header()["ETag"] = []string{k.etag(k.era, resp.TopicID, resp.Partition, resp.Version)}
	return k.reply(http.StatusOK, keyAppended{resp.Partition, resp.Version, resp.Duplicate})
}

func (k *keyWrite) attempt(resp *protocol.AppendKeyResponse) error {
	// A client that has only closed its sending side still gets the result.
	err := k.session.RequestFor(context.WithoutCancel(k.r.Context()), k.body.Hold(), &k.req, resp)
	if err != nil {
		return writeError(err)
	}
	return nil
}

// keyFailure returns the response to an append whose last attempt has failed. unknown is set if one may have succeeded.
func (k *keyWrite) keyFailure(err error, unknown bool) *failure {
	e, f := writeError(err), failureOf(err)
	switch {
	case e.Code == protocol.CodeVersionMismatch && k.foreign:
		return errForeignETag()
	case e.Code == protocol.CodeVersionMismatch: // the ID of an earlier attempt would have been found
		if e.Details.Version != protocol.NoOffset {
			f.Version = &e.Details.Version
		}
	case unknown && k.id != nil:
		return failf(http.StatusServiceUnavailable, "OUTCOME_UNKNOWN", "the records may have been written; retry with the "+
			"same %s: %s", idempotencyHeader, e.Message)
	case unknown:
		return failf(http.StatusServiceUnavailable, "OUTCOME_UNKNOWN", "the records may have been written, so read the key "+
			"before you retry; the header %s would make a retry safe: %s", idempotencyHeader, e.Message)
	case e.Code == protocol.CodeTopicRecreated:
		return failf(http.StatusServiceUnavailable, e.Name, "%s", e.Message) // a retry finds the new topic
	}
	return f
}
