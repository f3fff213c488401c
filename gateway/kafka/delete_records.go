package kafka

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var deleteRecordsAPI = api{
	key: 21, name: "DeleteRecords", minVersion: 0, maxVersion: 2, flexible: 2,
	shape:    []field{list(text, list(fixed(12))), fixed(4)},
	needs:    access.Needs{Topic: catalog.OperationDelete},
	ordering: exclusive,
	serve:    by((*Session).deleteRecords),
}

// deleteRecords moves the log start of partitions up; -1 asks for everything that can be read now, as it does in our own protocol.
func (s *Session) deleteRecords(c *call, r *kmsg.DeleteRecordsRequest) {
	c.see(func(seen exchange.CatalogView) bool {
		return !slices.ContainsFunc(r.Topics, func(t kmsg.DeleteRecordsRequestTopic) bool {
			known := find(seen.State, &t.Topic, [16]byte{})
			return lacks(seen, &t.Topic, [16]byte{}) || slices.ContainsFunc(t.Partitions, func(p kmsg.DeleteRecordsRequestTopicPartition) bool { return int(p.Partition) >= len(known.Partitions) })
		})
	}, func(seen exchange.CatalogView) {
		answer, n := r.ResponseKind().(*kmsg.DeleteRecordsResponse), 0
		for i := range r.Topics {
			told := kmsg.NewDeleteRecordsResponseTopic()
			told.Topic, told.Partitions = r.Topics[i].Topic, make([]kmsg.DeleteRecordsResponseTopicPartition, len(r.Topics[i].Partitions))
			answer.Topics = append(answer.Topics, told)
			n += len(told.Partitions)
		}
		all := exchange.NewGather(n, func() { c.reply(answer) })
		for i := range r.Topics {
			for k := range r.Topics[i].Partitions {
				s.deleteBefore(c, seen, r.Topics[i].Topic, &r.Topics[i].Partitions[k], &answer.Topics[i].Partitions[k], all.Done)
			}
		}
	})
}

// deleteBefore has one partition begin at an offset, and completes what the answer says of it.
func (s *Session) deleteBefore(c *call, seen exchange.CatalogView, topic string, asked *kmsg.DeleteRecordsRequestTopicPartition,
	told *kmsg.DeleteRecordsResponseTopicPartition, done func(),
) {
	told.Partition, told.LowWatermark = asked.Partition, -1
	t, err := seen.ResolveWritable(topic, 0)
	if err == nil {
		err = seen.Holds(t, asked.Partition)
	}
	if err == nil && t.CompactOnly() {
		told.ErrorCode = codePolicyViolation // as in Kafka; the native DeleteRecords can still free a full disk
		done()
		return
	}
	if err == nil && asked.Offset < int64(partitions.EverythingSoFar) {
		err = fmt.Errorf("invalid offset %d: %w", asked.Offset, partitions.ErrOffsetOutOfRange)
	}
	if err != nil {
		told.ErrorCode = c.code(err)
		done()
		return
	}
	order := partitions.DeleteRecords{Before: id.Offset(asked.Offset)}
	s.terms.Broker.DeleteRecords(id.Partition{Topic: t.ID, Number: asked.Partition}, order, func(a partitions.DeleteAnswer) {
		told.ErrorCode = c.code(a.Err)
		if a.Err == nil {
			told.LowWatermark = int64(a.LogStart)
		}
		done()
	})
}
