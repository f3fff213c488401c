package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/gateway/protocol"
)

// A KeyQuery selects records of a key for [Client.ReadKey]. The zero value selects all, oldest first.
type KeyQuery struct {
	// After and Before are exclusive bounds, unless they are zero. To continue from a snapshot, set After
	// to the version that the snapshot was made of.
	After, Before Version
	NewestFirst   bool
	// Limit is the maximum number of records, or 0 for all. See [KeyHistory.Next].
	Limit int
}

// A KeyHistory is the result of [Client.ReadKey].
type KeyHistory struct {
	Records []Record
	// Version is the key's version, for [IfVersion]. It is zero unless the read has reached the key's newest
	// record, or has found that there is none.
	Version Version
	// Next is the query for the next page, if Limit has ended this one. Otherwise it is nil.
	Next *KeyQuery
	// Complete is false if retention, a trim, compaction or a loss of data may have removed records of
	// the key after the query's After, or if Misplaced is not 0.
	Complete bool
	// Lost reports that a recovery, a repair or a failover has left a gap after Version, so the key may have had
	// newer records.
	Lost bool
	// Misplaced is the number of the topic's records that no read by key finds, because they were written
	// before the topic was indexed, to other partitions than their keys belong in.
	Misplaced int64
}

// ReadKey returns committed records of one key, from a topic with the setting key.index. It reads only the
// batches that have the key, and sees every append that was acknowledged before the call. A key without
// records is not an error.
//
// ReadKey retries for the request timeout while the key's partition has no leader or an open transaction,
// or its index is being built.
//
// Error codes: UNKNOWN_TOPIC_OR_PARTITION, TOPIC_NOT_INDEXED, TOPIC_RECREATED if a version in the query
// is from another topic, and MISPLACED_KEYS if the key has no record in its partition but may have one
// elsewhere.
func (c *Client) ReadKey(ctx context.Context, topic string, key []byte, query KeyQuery) (*KeyHistory, error) {
	action := "read a key of topic " + topic
	if err := query.check(); err != nil {
		return nil, wrapError(action, err)
	}
	if _, err := c.topics.get(ctx, topic); err != nil {
		return nil, err
	}
	h := &KeyHistory{Complete: true}
	if !query.Before.IsZero() && query.Before.offset == NoOffset {
		return h, nil // nothing precedes a key's first record
	}
	for page := query; ; {
		if query.Limit > 0 {
			page.Limit = query.Limit - len(h.Records)
		}
		resp, origin, err := c.readKeyWithRetry(ctx, action, topic, key, page)
		if err != nil {
			return nil, err
		}
		h.add(topic, resp, origin)
		switch {
		case !resp.More && h.Misplaced > 0 && !h.Version.IsZero() && h.Version.offset == NoOffset:
			return nil, wrapError(action, protocol.MisplacedKeysError(topic, h.Misplaced))
		case !resp.More:
			return h, nil
		case query.NewestFirst:
			page.Before = origin.at(resp.Next)
		default:
			page.After = origin.at(resp.Next)
		}
		if query.Limit > 0 && len(h.Records) >= query.Limit {
			page.Limit, h.Next = query.Limit, &page
			return h, nil
		}
	}
}

// ReadNewest returns the newest record of a key and the key's version. The record is nil if the key has
// none, and its Value is nil if it is a tombstone. It is [Client.ReadKey] with NewestFirst and a Limit of 1,
// except that a tombstone also fails with MISPLACED_KEYS if another partition may have a value. It does not
// report [KeyHistory.Lost].
func (c *Client) ReadNewest(ctx context.Context, topic string, key []byte) (*Record, Version, error) {
	h, err := c.ReadKey(ctx, topic, key, KeyQuery{NewestFirst: true, Limit: 1})
	switch {
	case err != nil:
		return nil, Version{}, err
	case len(h.Records) == 0:
		return nil, h.Version, nil
	case h.Records[0].Value == nil && h.Misplaced > 0:
		return nil, Version{}, wrapError("read a key of topic "+topic, protocol.MisplacedKeysError(topic, h.Misplaced))
	}
	return &h.Records[0], h.Version, nil
}

func (q *KeyQuery) check() error {
	switch after, before := q.After.origin, q.Before.origin; {
	case q.Limit < 0:
		return protocol.NewError(protocol.CodeInvalidRequest, "invalid limit %d: must not be negative", q.Limit)
	case after.topic != 0 && before.topic != 0 && after != before:
		return protocol.NewError(protocol.CodeTopicRecreated, "the versions After and Before are from different topics")
	}
	return nil
}

// add appends a page.
func (h *KeyHistory) add(topic string, page *protocol.ReadKeyResponse, origin keyOrigin) {
	for r := range page.Records.All() {
		record := Record{
			Topic: topic, Partition: page.Partition, Offset: r.Offset, Timestamp: time.UnixMilli(int64(r.Timestamp)),
			Key: r.Key, Value: r.Value,
		}
		for _, header := range r.Headers {
			record.Headers = append(record.Headers, Header{Key: strings.Clone(header.Name), Value: header.Value})
		}
		h.Records = append(h.Records, record)
	}
	if page.Current {
		h.Version, h.Lost = origin.at(page.Version), page.Lost
	}
	h.Complete, h.Misplaced = h.Complete && page.Complete, max(h.Misplaced, page.Misplaced)
}

// readKeyWithRetry reads one page. Like cluster.query, it never reports an unknown outcome.
func (c *Client) readKeyWithRetry(ctx context.Context, action, topic string, key []byte,
	q KeyQuery) (*protocol.ReadKeyResponse, keyOrigin, error) {
	deadline := time.Now().Add(c.settings.requestTimeout)
	for attempt := 0; ; attempt++ {
		resp, origin, err := c.readKeyOnce(ctx, topic, key, q)
		if err == nil {
			return resp, origin, nil
		}
		pause := backoff(attempt, err)
		mayRetry := (retryIdempotent(err) || mayHaveHappened(err)) && !permanent(err) && !errors.Is(err, ErrClosed)
		switch {
		case mayRetry && time.Now().Add(pause).Before(deadline) && wait(ctx, c.closing, pause) == nil:
		case errors.As(err, new(*protocol.Error)):
			return nil, origin, wrapError(action, err)
		case mayRetry && ctx.Err() == nil:
			return nil, origin, unansweredQuery{fmt.Errorf("%s: %w", action, err)}
		default:
			return nil, origin, fmt.Errorf("%s: %w", action, err)
		}
	}
}

func (c *Client) readKeyOnce(ctx context.Context, topic string, key []byte, q KeyQuery) (*protocol.ReadKeyResponse, keyOrigin, error) {
	expected, resp := cmp.Or(q.After.origin, q.Before.origin), new(protocol.ReadKeyResponse)
	origin, err := c.requestByKey(ctx, forCalls, topic, key, expected, &protocol.ReadKeyRequest{
		Topic: topic, TopicID: expected.topic, Era: expected.era, Partition: expected.partition, Key: append([]byte{}, key...),
		After: q.After.Offset(), Before: q.Before.Offset(),
		NewestFirst: q.NewestFirst, Limit: int32(min(q.Limit, protocol.MaxKeyRecords)),
	}, resp)
	switch {
	case err != nil:
		return nil, origin, err
	case q.NewestFirst && q.Before.IsZero() && !resp.Current: // no later page would have the version
		return nil, origin, protocol.NewError(protocol.CodeNotReady, "the index by key is being rebuilt after a compaction pass")
	case origin.topic != resp.TopicID:
		c.topics.refresh(topic)
	}
	return resp, keyOrigin{origin.cluster, resp.TopicID, resp.Partition, resp.Era}, nil
}
