package console

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

const (
	// maxMeasuredPartitions is the size of the largest cluster for which the console shows throughput.
	maxMeasuredPartitions = 5000
	busiestShown          = 8
)

// busyTopic is a topic among those with the highest throughput.
type busyTopic struct {
	Name    string
	Rate    int64 // records per second in the latest sample, or -1 if unknown
	Records int64 // -1 if unknown
	Reads   bool  // the user may read its records
}

// busiest returns the topics with the highest throughput, and the number of records in all topics.
// That number is a lower bound unless exact is set.
func (v *visit) busiest() (topics []busyTopic, records int64, exact bool, err error) {
	if v.view.Partitions > maxMeasuredPartitions {
		return nil, 0, false, nil
	}
	offsets, err := allOffsets(v.r.Context(), v.conversation)
	if err != nil {
		return nil, 0, false, err
	}
	leaderless, hasGap := map[string]bool{}, map[string]bool{}
	for _, o := range offsets {
		if o.Partition == 0 {
			topics = append(topics, busyTopic{
				Name: o.Topic, Rate: v.throughput.latest(seriesKey{topic: o.Topic}),
				Reads: v.rightsOn(catalog.ResourceTopic, o.Topic).Read,
			})
		}
		topics[len(topics)-1].Records += int64(o.LogEnd - o.LogStart)
		if o.LogEnd-o.LogStart >= id.MaxRecords {
			hasGap[o.Topic] = true
		}
		if o.HighWatermark == protocol.NoOffset {
			leaderless[o.Topic] = true
		}
	}
	exact = true
	budget := maxMeasured
	for i := range topics {
		t := &topics[i]
		if v.compacted(t.Name) || hasGap[t.Name] { // its offsets do not count its records
			t.Records = -1
			if budget > 0 && !leaderless[t.Name] {
				row := topicRow{Name: t.Name}
				if err := v.measure(&row); err != nil {
					return nil, 0, false, err
				}
				budget -= row.Partitions
				if row.Known {
					t.Records = row.Records
				}
			}
		}
		records, exact = records+max(0, t.Records), exact && t.Records >= 0
	}
	slices.SortFunc(topics, func(a, b busyTopic) int {
		return cmp.Or(cmp.Compare(b.Rate, a.Rate), cmp.Compare(b.Records, a.Records), strings.Compare(a.Name, b.Name))
	})
	return topics[:min(len(topics), busiestShown)], records, exact, nil
}

// allOffsets returns the start and end offsets of every partition that the session may describe, in
// order. Both are NoOffset where the leader did not respond. Partitions without a live leader are
// not requested, because the request would wait for an election.
func allOffsets(ctx context.Context, c *conversation) ([]protocol.ListedOffset, error) {
	metadata := new(protocol.MetadataResponse)
	if err := c.request(ctx, &protocol.MetadataRequest{}, metadata); err != nil {
		return nil, err
	}
	alive := map[id.Node]bool{}
	for _, n := range metadata.Nodes {
		alive[n.Node] = n.Alive
	}
	var all []protocol.ListedOffset
	var led []int // indexes into all
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			if alive[p.Leader] {
				led = append(led, len(all))
			}
			all = append(all, protocol.ListedOffset{
				Topic: t.Topic, TopicID: t.TopicID, Partition: p.Partition,
				LogStart: protocol.NoOffset, HighWatermark: protocol.NoOffset, LogEnd: protocol.NoOffset,
			})
		}
	}
	for chunk := range slices.Chunk(led, maxPartitionsPerRequest) {
		req, resp := &protocol.ListOffsetsRequest{}, new(protocol.ListOffsetsResponse)
		for _, i := range chunk {
			req.Partitions = append(req.Partitions, protocol.OffsetPartition{
				Topic: all[i].Topic, TopicID: all[i].TopicID, Partition: all[i].Partition, At: protocol.OffsetEarliest,
			})
		}
		if err := c.request(ctx, req, resp); err != nil {
			return nil, err
		}
		for n, i := range chunk {
			if resp.Partitions[n].Err == nil {
				all[i] = resp.Partitions[n]
			}
		}
	}
	return all, nil
}
