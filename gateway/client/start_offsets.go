package client

import (
	"context"
	"fmt"
	"sync"
	"time"

	"troupe/gateway/protocol"
)

// gapProbes is how many partitions are examined for a gap at a time.
const gapProbes = 8

// StartOffsets is [Client.ListOffsets] for a reader: it returns where [Client.Consume] would start. If a gap
// directly precedes the result for a [FromTime] position, that is the gap's first offset.
func (c *Client) StartOffsets(ctx context.Context, topic string, from Position, partitions ...int32) ([]protocol.ListedOffset, error) {
	t, err := c.topics.learn(ctx, topic)
	if err != nil {
		return nil, err
	}
	return c.startOffsets(ctx, t, from, t.numbers(partitions))
}

func (c *Client) startOffsets(ctx context.Context, t *topic, from Position, numbers []int32) ([]protocol.ListedOffset, error) {
	listed, err := c.listOffsets(ctx, t, from, numbers)
	if err != nil || from.kind != atTime {
		return listed, err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var probes sync.WaitGroup
	for first := range min(gapProbes, len(listed)) {
		probes.Go(func() {
			for i := first; i < len(listed); i += gapProbes {
				if err := listed[i].StartBeforeGap(func(p protocol.FetchPartition) (*protocol.FetchedPartition, error) {
					return c.probe(ctx, p)
				}); err != nil {
					fail(err)
					return
				}
			}
		})
	}
	probes.Wait()
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	return listed, nil
}

// probe fetches one batch. It retries until ctx is done or the request timeout expires.
func (c *Client) probe(ctx context.Context, wanted protocol.FetchPartition) (*protocol.FetchedPartition, error) {
	action := fmt.Sprintf("look for lost records in %s/%d", wanted.Topic, wanted.Partition)
	request := &protocol.FetchRequest{MaxBytes: 1, Isolation: c.settings.isolation, Partitions: []protocol.FetchPartition{wanted}}
	began := time.Now()
	for attempt := 0; ; attempt++ {
		resp := new(protocol.FetchResponse)
		if err := c.cluster.query(ctx, action, request, resp); err != nil {
			return nil, err
		}
		if len(resp.Partitions) != 1 {
			return nil, wrapError(action, protocol.NewError(protocol.CodeInternal,
				"requested 1 partition but the response has %d", len(resp.Partitions)))
		}
		p := &resp.Partitions[0]
		if p.Err == nil || !p.Err.Retriable || p.Err.Code == protocol.CodeDamaged {
			return p, nil
		}
		if notify := c.settings.onStoreWait; notify != nil && p.Err.Details.ObjectStore {
			notify(StoreWait{wanted.Topic, wanted.Partition, time.Since(began), p.Err})
		}
		pause := backoff(attempt, p.Err)
		if time.Since(began)+pause > c.settings.requestTimeout || wait(ctx, c.closing, pause) != nil {
			return nil, wrapError(action, p.Err)
		}
	}
}
