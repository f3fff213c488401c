package client

import (
	"context"
	"errors"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// keyIndexSetting is the topic setting that turns the index on.
const keyIndexSetting = "key.index"

// DescribeKeyIndex returns the state of a topic's index by key, as the leader of each partition has it.
// A partition that cannot be described has Err set.
//
// Error codes: UNKNOWN_TOPIC_OR_PARTITION and TOPIC_NOT_INDEXED.
func (c *Client) DescribeKeyIndex(ctx context.Context, topic string) (*protocol.DescribeKeyIndexResponse, error) {
	resp := new(protocol.DescribeKeyIndexResponse)
	req := &protocol.DescribeKeyIndexRequest{Topic: topic}
	if err := c.cluster.query(ctx, "describe the index of topic "+topic, req, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// KeyPlacement returns the partitioner and the partition count by which an indexed topic places its keys.
// For a topic without an index, it returns the zero value, whose Enforced method reports false.
func (c *Client) KeyPlacement(ctx context.Context, topic string) (batch.Placement, error) {
	t, err := c.topics.learn(ctx, topic)
	if err != nil {
		return batch.Placement{}, err
	}
	return t.placement(), nil
}

// placement returns the zero value unless the topic is indexed, with a partitioner that this client knows.
func (t *topic) placement() batch.Placement {
	if p := batch.Partitioner(t.keyIndex.Load()); p != 0 && len(t.producers) > 0 {
		return batch.Placement{Partitioner: p, Partitions: int32(len(t.producers))}
	}
	return batch.Placement{}
}

func (t *topic) setKeyIndex(name string) {
	p, _ := batch.ParsePartitioner(name) // 0 if it is empty
	t.keyIndex.Store(uint32(p))
}

// placementTimeout limits the wait for metadata after a topic's partitioner may have changed.
const placementTimeout = 5 * time.Second

// relearnPlacement refreshes a cached topic, and waits for that, so that the next record is placed by its
// current partitioner.
func (t *topics) relearnPlacement(ctx context.Context, name string) {
	if (*t.known.Load())[name] == nil || t.client.settings.partitioner != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, placementTimeout)
	defer cancel()
	_, _ = t.learn(ctx, name) // after an error, the next rejected batch tries again
}

// mayBeMisplaced reports whether a batch may have been rejected for a key that belongs in another partition.
func mayBeMisplaced(err error) bool {
	e, ok := errors.AsType[*protocol.Error](err)
	return ok && e.Code == protocol.CodeInvalidBatch && e.Details.LatestTime == 0 && !e.Details.MissingKey
}

// locate returns a cached topic or nil, and a key's partition and its leader. They are 0 and "" unless the topic is
// known to be indexed.
func (t *topics) locate(name string, key []byte) (known *topic, partition int32, leader string) {
	known = (*t.known.Load())[name]
	if known == nil {
		return nil, 0, ""
	}
	placement := known.placement()
	if !placement.Enforced() {
		return known, 0, ""
	}
	partition = placement.Partition(key)
	return known, partition, known.leader(partition)
}

// errOtherCluster means that a request with a Version has reached another cluster than the version's.
var errOtherCluster = protocol.NewError(protocol.CodeTopicRecreated, "the version is from a topic of another cluster")

// requestByKey makes one attempt at a request, on the leader of the key's partition if that is known. expected is
// the topic that the request names. It returns the topic that the broker is presumed to have used.
func (c *Client) requestByKey(ctx context.Context, p purpose, name string, key []byte, expected keyOrigin,
	req, resp protocol.Message) (keyOrigin, error) {
	t, partition, address := c.topics.locate(name, key)
	conn, err := c.cluster.connect(ctx, p, address)
	if err != nil {
		return expected, err
	}
	if expected.topic != 0 && expected.cluster != conn.hello.Cluster {
		return expected, errOtherCluster
	}
	err = c.cluster.requestOn(ctx, conn, req, resp)
	if t == nil {
		expected.cluster = conn.hello.Cluster
		return expected, err
	}
	// Any broker forwards these requests, so a response does not reveal that the leader's address is wrong.
	if topicIsGone(err) || errors.Is(err, errLost) || address != conn.address && t.metadataAge() > leaderRefreshInterval {
		c.topics.refresh(name)
	} else {
		c.topics.noteLeader(t, partition, 0, err)
	}
	if expected.topic == 0 {
		expected = keyOrigin{cluster: conn.hello.Cluster, topic: t.id}
	}
	return expected, err
}
