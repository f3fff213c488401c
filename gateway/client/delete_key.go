package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/protocol"
)

// DeleteKey writes a tombstone to one partition, and returns its offset. Unlike a tombstone from
// [Client.Produce], the broker records it in its audit log. [Client.Lookup] finds the partitions that
// have a key, and [Client.Compact] removes its values.
//
// DeleteKey needs the write permission. It retries while the partition has no leader, and may then
// write the tombstone more than once.
func (c *Client) DeleteKey(ctx context.Context, topic string, partition int32, key []byte,
	headers ...Header) (Offset, error) {
	tombstone, records := protocol.Record{Key: key, Timestamp: protocol.NoTimestamp}, protocol.NewRecordsWriter()
	for _, h := range headers {
		tombstone.Headers = append(tombstone.Headers, protocol.Header{Name: h.Key, Value: h.Value})
	}
	records.Append(tombstone)
	req := &protocol.ProduceRequest{
		Topic: topic, Acks: protocol.AcksQuorum, DeleteKey: true,
		Partitions: []protocol.ProducePartition{{Partition: partition, Records: records.Records(), ExpectEnd: NoOffset}},
	}
	action := fmt.Sprintf("delete a key from %s/%d", topic, partition)
	deadline := time.Now().Add(c.settings.requestTimeout)
	for attempt := 0; ; attempt++ {
		resp := new(protocol.ProduceResponse)
		if err := c.cluster.callWithRetry(ctx, action, req, resp, retryIdempotent); err != nil {
			return NoOffset, err
		}
		if n := len(resp.Partitions); n != 1 {
			return NoOffset, wrapError(action, fmt.Errorf("expected 1 partition in the response, got %d: %w", n, errLost))
		}
		p := &resp.Partitions[0]
		if p.Err == nil {
			return p.BaseOffset, nil
		}
		pause := backoff(attempt, p.Err)
		if !p.Err.Retriable && !errors.Is(p.Err, CodeOutcomeUnknown) ||
			time.Now().Add(pause).After(deadline) || wait(ctx, c.closing, pause) != nil {
			return NoOffset, wrapError(action, p.Err)
		}
		req.TopicID = resp.TopicID
		c.cluster.rotate()
	}
}
