package client

import "context"

// Lookup returns the last record of a key in each partition that has one, newest first. The first
// record is the key's current state: if its Value is nil, the key was deleted. The result is empty
// if the key was never written, or if compaction has removed its tombstone.
//
// Brokers have no index by key, so Lookup reads the given partitions to their current end. If none
// are given it reads all of them, because clients map keys to partitions in different ways and
// adding partitions changes the mapping. For repeated lookups, use [Client.Table].
//
// Records from different partitions are ordered by timestamp, and then by the higher partition
// number. Compaction works within a partition: a tombstone never removes a value from another one,
// and that value becomes current again when the tombstone expires.
//
// Lookup fails if a partition makes no progress for the request timeout, or if six consecutive reads
// of it take longer than delete.retention.ms and may have missed a tombstone. Error codes:
// UNKNOWN_TOPIC_OR_PARTITION and NOT_AUTHORIZED.
func (c *Client) Lookup(ctx context.Context, topic string, key []byte, partitions ...int32) ([]Record, error) {
	t := &Table{rows: newTableRows()}
	t.rows.only = append([]byte{}, key...) // not nil: an empty key is a key
	if err := t.open(ctx, c, topic, partitions); err != nil {
		return nil, err
	}
	t.Close()
	var records []Record
	for _, row := range t.rows.list(string(key)) {
		records = append(records, row.record(topic, t.rows.only))
	}
	return records, nil
}
