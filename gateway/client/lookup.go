package client

import (
	"context"
	"errors"
	"slices"
	"time"
)

// Lookup returns the last record of a key in each partition that has one, newest first. The first
// record is the key's current state: if its Value is nil, the key was deleted. The result is empty
// if the key was never written, or if compaction has removed its tombstone.
//
// Lookup uses the topic's index by key if it has one that is ready, and no misplaced keys. Otherwise it
// reads the given partitions to their current end. If none are given it reads all of them, because
// clients map keys to partitions in different ways and adding partitions changes the mapping. For
// repeated lookups without an index, use [Client.Table].
//
// Records from different partitions are ordered by timestamp, and then by the higher partition
// number. Compaction works within a partition: a tombstone never removes a value from another one,
// and that value becomes current again when the tombstone expires.
//
// Like [Table.Sync], Lookup waits for open transactions that may hide committed records, and returns
// a [*BlockedError] if they do not end in time. [Client.LookupStale] returns the older records instead.
//
// If a partition has lost records after the key's last one, or if the key is missing and any partition
// has lost records, Lookup returns its result together with a [*GapError].
//
// Lookup fails if a partition makes no progress for the request timeout, or if six consecutive reads
// of it take longer than delete.retention.ms and may have missed a tombstone. Error codes:
// UNKNOWN_TOPIC_OR_PARTITION and NOT_AUTHORIZED.
func (c *Client) Lookup(ctx context.Context, topic string, key []byte, partitions ...int32) ([]Record, error) {
	records, _, err := c.lookup(ctx, topic, key, partitions, c.settings.requestTimeout, false)
	return records, err
}

// LookupStale is like [Client.Lookup], but waits at most maxWait for open transactions. It then reads
// up to them, and also returns the partitions that they block, which may have a newer record of the key.
func (c *Client) LookupStale(ctx context.Context, topic string, key []byte, maxWait time.Duration,
	partitions ...int32) ([]Record, []BlockedPartition, error) {
	return c.lookup(ctx, topic, key, partitions, maxWait, true)
}

func (c *Client) lookup(ctx context.Context, topic string, key []byte, partitions []int32, maxWait time.Duration,
	allowStale bool) (records []Record, blocked []BlockedPartition, err error) {
	if _, err := c.topics.get(ctx, topic); err != nil {
		return nil, nil, err
	}
	if records, ok := c.lookupInIndex(ctx, topic, key, partitions); ok {
		return records, nil, nil
	}
	known, err := c.awaitTransactions(ctx, topic, maxWait, partitions)
	if e := (*BlockedError)(nil); allowStale && errors.As(err, &e) && e.cause == nil {
		blocked = e.Partitions
	} else if err != nil {
		return nil, nil, err
	}
	t := &Table{rows: newTableRows(), acceptGaps: true} // gapAfter reports those that matter
	t.rows.only = append([]byte{}, key...)              // not nil: an empty key is a key
	if err := t.open(ctx, c, known, partitions); err != nil {
		return nil, nil, err
	}
	t.Close()
	for _, row := range t.rows.list(string(key)) {
		records = append(records, row.record(topic, t.rows.only))
	}
	return records, blocked, t.changelog.gapAfter(records)
}

// lookupInIndex makes one attempt to get the result of lookup from the topic's index. It leaves all special cases
// to the scan, which reports them: errors, open transactions, misplaced keys and gaps.
func (c *Client) lookupInIndex(ctx context.Context, topic string, key []byte, partitions []int32) (records []Record, ok bool) {
	t := (*c.topics.known.Load())[topic]
	if t == nil || !t.placement().Enforced() || len(key) == 0 {
		return nil, false
	}
	page, origin, err := c.readKeyOnce(ctx, topic, key, KeyQuery{NewestFirst: true, Limit: 1})
	if err != nil || page.Misplaced > 0 || page.Lost || len(partitions) > 0 && !slices.Equal(partitions, []int32{page.Partition}) {
		return nil, false
	}
	var h KeyHistory
	h.add(topic, page, origin)
	return h.Records, true
}
