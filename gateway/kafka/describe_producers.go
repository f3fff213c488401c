package kafka

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// activeProducerBytes bounds the memory that one producer takes in a response.
const activeProducerBytes = 128

var describeProducersAPI = api{
	key: 61, name: "DescribeProducers", minVersion: 0, maxVersion: 0, flexible: 0,
	shape:    []field{list(text, values(fixed(4)))},
	needs:    access.Needs{Topic: catalog.OperationRead},
	ordering: reading,
	serve:    by((*Session).describeProducers),
}

// describeProducers lists the idempotent and transactional producers of partitions. The partitions are
// asked one after another, because each may read its log and return 10,000 producers.
func (s *Session) describeProducers(c *call, r *kmsg.DescribeProducersRequest) {
	c.withCatalog(func(seen exchange.CatalogView) bool {
		return allowedAll(r.Topics, func(t *kmsg.DescribeProducersRequestTopic) bool {
			return allowedAll(t.Partitions, func(p *int32) bool { return seen.Knows(t.Topic, 0, *p) })
		})
	}, func(seen exchange.CatalogView) {
		resp := r.ResponseKind().(*kmsg.DescribeProducersResponse)
		var queue []producersQuery
		for _, t := range r.Topics {
			results := make([]kmsg.DescribeProducersResponseTopicPartition, len(t.Partitions))
			resp.Topics = append(resp.Topics, kmsg.DescribeProducersResponseTopic{Topic: t.Topic, Partitions: results})
			for i, number := range t.Partitions {
				results[i].Partition = number
				topic, err := seen.ResolvePartition(t.Topic, 0, number)
				if invalidTopicName(t.Topic) && errors.Is(err, partitions.ErrUnknownTopic) {
					err = catalog.ErrInvalidName
				}
				results[i].ErrorCode, results[i].ErrorMessage = c.codeAndMessage(err)
				if err == nil {
					queue = append(queue, producersQuery{id.Partition{Topic: topic.ID, Number: number}, &results[i]})
				}
			}
		}
		s.listProducers(c, queue, func() { c.reply(resp) })
	})
}

type producersQuery struct {
	partition id.Partition
	result    *kmsg.DescribeProducersResponseTopicPartition
}

func (s *Session) listProducers(c *call, queue []producersQuery, done func()) {
	if len(queue) == 0 {
		done()
		return
	}
	result := queue[0].result
	s.cfg.Broker.Producers(queue[0].partition, func(all []partitions.ActiveProducer, err error) {
		if len(all) > 0 && !c.hold.Try(len(all)*activeProducerBytes) {
			all, err = nil, fmt.Errorf("not enough memory to list %d producers: %w",
				len(all), partitions.ErrThrottled)
		}
		result.ErrorCode, result.ErrorMessage = c.codeAndMessage(err)
		if errors.Is(err, partitions.ErrThrottled) {
			result.ErrorCode = codeNotLeader // the only code on which Kafka's admin client retries
		}
		for _, p := range all {
			result.ActiveProducers = append(result.ActiveProducers, describeProducer(p))
		}
		s.cfg.Run(func() { s.listProducers(c, queue[1:], done) })
	})
}

func describeProducer(p partitions.ActiveProducer) kmsg.DescribeProducersResponseTopicPartitionActiveProducer {
	d := kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
		ProducerID: int64(p.Producer), ProducerEpoch: int32(p.Epoch), LastSequence: p.LastSequence,
		LastTimestamp: int64(p.LastTime), CoordinatorEpoch: -1, CurrentTxnStartOffset: -1,
	}
	if p.Open.Number != 0 {
		d.CurrentTxnStartOffset = int64(p.Open.First)
		if p.LastTime < 0 { // tools would take the transaction for decades old
			d.LastTimestamp = int64(p.Open.Started)
		}
	}
	return d
}
