package kafka

import (
	"cmp"
	"fmt"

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

// deleteRecords advances the log start of partitions. Offset -1 deletes everything that is readable
// now, as in the native protocol. Another broker may just have protected a topic, so the catalog is
// always refreshed first.
func (s *Session) deleteRecords(c *call, r *kmsg.DeleteRecordsRequest) {
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		resp, n := r.ResponseKind().(*kmsg.DeleteRecordsResponse), 0
		for i := range r.Topics {
			result := kmsg.NewDeleteRecordsResponseTopic()
			result.Topic, result.Partitions = r.Topics[i].Topic, make([]kmsg.DeleteRecordsResponseTopicPartition, len(r.Topics[i].Partitions))
			resp.Topics = append(resp.Topics, result)
			n += len(result.Partitions)
		}
		all := exchange.NewGather(n, func() { c.reply(resp) })
		for i := range r.Topics {
			for k := range r.Topics[i].Partitions {
				s.deleteBefore(c, seen, r.Topics[i].Topic, &r.Topics[i].Partitions[k], &resp.Topics[i].Partitions[k], all.Done)
			}
		}
	})
}

// deleteBefore advances the log start of one partition, and fills in its result.
func (s *Session) deleteBefore(c *call, seen exchange.CatalogView, topic string, req *kmsg.DeleteRecordsRequestTopicPartition,
	result *kmsg.DeleteRecordsResponseTopicPartition, done func(),
) {
	result.Partition, result.LowWatermark = req.Partition, -1
	t, err := seen.ResolveWritable(topic, 0)
	if err == nil {
		err = cmp.Or(seen.Holds(t, req.Partition), seen.Doubt, t.CheckUnprotected())
	}
	if err == nil && t.CompactOnly() {
		result.ErrorCode = codePolicyViolation // as in Kafka; the native DeleteRecords can still free a full disk
		done()
		return
	}
	if err == nil && req.Offset < int64(partitions.EverythingSoFar) {
		err = fmt.Errorf("invalid offset %d: %w", req.Offset, partitions.ErrOffsetOutOfRange)
	}
	if err != nil {
		result.ErrorCode = c.code(err)
		done()
		return
	}
	command := partitions.DeleteRecords{Before: id.Offset(req.Offset)}
	s.cfg.Broker.DeleteRecords(id.Partition{Topic: t.ID, Number: req.Partition}, command, func(a partitions.DeleteAnswer) {
		result.ErrorCode = c.code(a.Err)
		if a.Err == nil {
			result.LowWatermark = int64(a.LogStart)
		}
		done()
	})
}
