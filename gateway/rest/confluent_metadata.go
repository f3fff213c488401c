package rest

import (
	"net/http"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

type v2Topic struct {
	Name       string            `json:"name"`
	Configs    map[string]string `json:"configs"`
	Partitions []v2Partition     `json:"partitions"`
}

type v2Partition struct {
	Partition int32       `json:"partition"`
	Leader    int32       `json:"leader"`
	Replicas  []v2Replica `json:"replicas"`
}

type v2Replica struct {
	Broker int32 `json:"broker"`
	Leader bool  `json:"leader"`
	InSync bool  `json:"in_sync"`
}

func (c *call) metadata() (resp protocol.MetadataResponse, err error) {
	_ = c.refresh() // as on the other ports, a broker that is cut off lists what it knows
	err = c.retry(func() error { return c.request(&protocol.MetadataRequest{}, &resp) })
	return resp, err
}

func (c *call) listTopics() error {
	resp, err := c.metadata()
	if err != nil {
		return err
	}
	if resp.Stale { // the format has no room for a warning
		return failf(http.StatusServiceUnavailable, "UNAVAILABLE", "this broker cannot reach the catalog's leader, so its list of topics may be outdated")
	}
	names := make([]string, len(resp.Topics))
	for i := range resp.Topics {
		names[i] = resp.Topics[i].Topic
	}
	return c.reply(http.StatusOK, names)
}

func (c *call) listBrokers() error {
	resp, err := c.metadata()
	if err != nil {
		return err
	}
	numbers := []int32{}
	for _, n := range resp.Nodes {
		if n.Alive {
			numbers = append(numbers, c.brokerNumber(n.Node))
		}
	}
	slices.Sort(numbers)
	return c.reply(http.StatusOK, map[string][]int32{"brokers": numbers})
}

// brokerNumber returns the ID that Kafka clients know a broker by, or -1.
func (c *call) brokerNumber(node id.Node) int32 {
	if n := c.Broker.Catalog().Nodes[node]; n != nil {
		return n.Number
	}
	return -1
}

// findPartition returns the topic and the partition in the path.
func (c *call) findPartition() (*catalog.Topic, int32, error) {
	partition, err := c.pathPartition()
	if err != nil {
		return nil, 0, err
	}
	t, err := c.findTopic(catalog.OperationDescribe, 0, partition)
	if err != nil {
		return nil, 0, err
	}
	return t, partition, c.checkPartition(t, partition)
}

// describe returns up to limit partitions from first on, or all if limit is 0.
func (c *call) describe(first, limit int32) (v2Topic, error) {
	var resp protocol.DescribeTopicResponse
	req := &protocol.DescribeTopicRequest{Topic: c.name, First: first, Limit: limit}
	if err := c.retry(func() error { return c.request(req, &resp) }); err != nil {
		return v2Topic{}, err
	}
	t := v2Topic{Name: resp.Topic, Configs: map[string]string{}}
	if topic := c.Broker.Catalog().Topics.At(resp.TopicID); topic != nil && !resp.SettingsHidden {
		for _, v := range topic.Values() {
			t.Configs[v.Name] = v.Value
		}
	}
	for _, p := range resp.Partitions {
		described := v2Partition{Partition: p.Partition, Leader: c.brokerNumber(p.Leader), Replicas: []v2Replica{}}
		for _, node := range p.Replicas {
			inSync := node == p.Leader || slices.ContainsFunc(p.Members, func(m protocol.DescribedReplica) bool {
				return m.Node == node && m.Role == "voter" && m.State == "replicate"
			})
			described.Replicas = append(described.Replicas, v2Replica{c.brokerNumber(node), node == p.Leader, inSync})
		}
		t.Partitions = append(t.Partitions, described)
	}
	return t, nil
}

func (c *call) getTopic() error {
	t, err := c.describe(0, 0)
	if err != nil {
		return err
	}
	return c.reply(http.StatusOK, t)
}

func (c *call) listPartitions() error {
	t, err := c.describe(0, 0)
	if err != nil {
		return err
	}
	return c.reply(http.StatusOK, t.Partitions)
}

func (c *call) getPartition() error {
	_, partition, err := c.findPartition()
	if err != nil {
		return err
	}
	t, err := c.describe(partition, 1)
	if err != nil {
		return err
	}
	if len(t.Partitions) != 1 {
		return protocol.NewError(protocol.CodeUnknownTopic, "%s has been replaced", c.subject())
	}
	return c.reply(http.StatusOK, t.Partitions[0])
}

func (c *call) getOffsets() error {
	t, partition, err := c.findPartition()
	if err != nil {
		return err
	}
	listed, err := c.listOffsets(t.ID, []int32{partition}, protocol.OffsetLatest, 0)
	if err != nil {
		return err
	}
	return c.reply(http.StatusOK, map[string]id.Offset{"beginning_offset": listed[0].LogStart, "end_offset": listed[0].LogEnd})
}
