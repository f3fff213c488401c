package kafka

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// maxDescribedPartitions limits one page of DescribeTopicPartitions. It is Kafka's default.
const maxDescribedPartitions = 2000

var describeTopicPartitionsAPI = api{
	key: 75, name: "DescribeTopicPartitions", minVersion: 0, maxVersion: 0, flexible: 0,
	shape:    []field{list(text), fixed(4), optional(text, fixed(4))},
	needs:    access.Needs{Topic: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).describeTopicPartitions),
}

// describeTopicPartitions is a paginated Metadata: topics in the order of their names, from the
// request's cursor on. A request without topics covers all of them.
func (s *Session) describeTopicPartitions(c *call, r *kmsg.DescribeTopicPartitionsRequest) {
	limit := int(max(1, min(r.ResponsePartitionLimit, maxDescribedPartitions)))
	if _, n := s.cfg.Broker.Catalog().Count(); !c.reserve(routeBytes * min(limit, n)) {
		c.hangUp(fmt.Errorf("%w: DescribeTopicPartitions for %d partitions", errNoMemory, limit))
		return
	}
	c.withCatalog(func(seen exchange.CatalogView) bool {
		return allowedAll(r.Topics, func(t *kmsg.DescribeTopicPartitionsRequestTopic) bool { return !lacks(seen, &t.Topic, [16]byte{}) })
	}, func(seen exchange.CatalogView) {
		c.replyWith(func() kmsg.Response { return s.partitionsPage(c, r, seen, limit) })
	})
}

func (s *Session) partitionsPage(c *call, r *kmsg.DescribeTopicPartitionsRequest, seen exchange.CatalogView, limit int) kmsg.Response {
	resp := r.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
	names := requestedTopics(r, seen)
	var cursor kmsg.DescribeTopicPartitionsRequestCursor
	if r.Cursor != nil {
		cursor = *r.Cursor
		at, found := slices.BinarySearch(names, cursor.Topic)
		if cursor.Partition < 0 || !found && len(r.Topics) > 0 {
			for _, t := range r.Topics {
				resp.Topics = append(resp.Topics, undescribed(t.Topic, c.code(errInvalidRequest)))
			}
			return resp
		}
		names = names[at:]
	}
	view := s.numbers.Look(s.cfg.Broker)
	for _, name := range names {
		if limit == 0 {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name}
			break
		}
		t, err := seen.Resolve(name, 0)
		if err != nil {
			missing := undescribed(name, c.missingTopicCode(seen, name, err))
			if !errors.Is(err, access.ErrNotAuthorized) {
				missing.AuthorizedOperations = s.topicOperations(name)
			}
			resp.Topics = append(resp.Topics, missing)
			continue
		}
		first := 0
		if name == cursor.Topic {
			first = min(int(cursor.Partition), len(t.Partitions))
		}
		end := min(first+limit, len(t.Partitions))
		limit -= end - first
		resp.Topics = append(resp.Topics, s.describePartitions(t, first, end, view))
		if end < len(t.Partitions) {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: int32(end)}
			break
		}
	}
	return resp
}

// requestedTopics returns the names that a request covers, sorted and without duplicates.
func requestedTopics(r *kmsg.DescribeTopicPartitionsRequest, seen exchange.CatalogView) (names []string) {
	for _, t := range r.Topics {
		names = append(names, t.Topic)
	}
	if len(names) == 0 {
		for t := range seen.Topics.Values() {
			if !exchange.Internal(t) && seen.Lists(string(t.Name)) {
				names = append(names, string(t.Name))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// missingTopicCode returns the code for a topic that Resolve failed for, as Metadata does.
func (c *call) missingTopicCode(seen exchange.CatalogView, name string, err error) int16 {
	switch code := c.code(err); {
	case errors.Is(err, access.ErrNotAuthorized):
		return code
	case invalidTopicName(name):
		return codeInvalidTopic
	case seen.Doubt != nil:
		return codeLeaderNotAvailable
	default:
		return code
	}
}

func undescribed(name string, code int16) kmsg.DescribeTopicPartitionsResponseTopic {
	t := kmsg.NewDescribeTopicPartitionsResponseTopic()
	t.Topic, t.ErrorCode = &name, code
	return t
}

// describePartitions describes the partitions of a topic from first to below end.
func (s *Session) describePartitions(t *catalog.Topic, first, end int, view View) kmsg.DescribeTopicPartitionsResponseTopic {
	name := string(t.Name)
	described := kmsg.DescribeTopicPartitionsResponseTopic{
		Topic: &name, TopicID: topicUUID(view.Cluster, t), IsInternal: exchange.Internal(t),
		AuthorizedOperations: s.topicOperations(name),
	}
	for i := first; i < end; i++ {
		p := s.route(id.Partition{Topic: t.ID, Number: int32(i)}, t.Partitions[i], view)
		described.Partitions = append(described.Partitions, kmsg.DescribeTopicPartitionsResponseTopicPartition{
			Partition: p.Partition, LeaderID: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR,
			OfflineReplicas: p.OfflineReplicas, EligibleLeaderReplicas: []int32{}, LastKnownELR: []int32{},
		})
	}
	return described
}
