package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

var offsetForLeaderEpochAPI = api{
	key: 23, name: "OffsetForLeaderEpoch", minVersion: 0, maxVersion: 4, flexible: 4,
	shape: []field{fixed(4).From(3), list(text, list(fixed(4), fixed(4).From(2), fixed(4)))},
	needs: access.Needs{Topic: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.OffsetForLeaderEpochRequest) bool {
		return allowedAll(r.Topics, func(t *kmsg.OffsetForLeaderEpochRequestTopic) bool {
			return seen.CheckTopic(t.Topic) == nil
		})
	}),
	ordering: reading,
	serve:    by((*Session).offsetForLeaderEpoch),
}

// offsetForLeaderEpoch returns where leader epochs end. Consumers ask after every change of leader,
// and rewind if their position lies behind the end of the epoch that they last read from.
func (s *Session) offsetForLeaderEpoch(c *call, r *kmsg.OffsetForLeaderEpochRequest) {
	seen := c.view(nil)
	if seen.Identity.MayCluster(seen.Security, catalog.OperationClusterAction) {
		seen.Needs = access.Needs{Cluster: catalog.OperationClusterAction} // as in Kafka, it covers every topic
	}
	resp := r.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	resp.Topics = make([]kmsg.OffsetForLeaderEpochResponseTopic, len(r.Topics))
	n := 0
	for i, t := range r.Topics {
		resp.Topics[i].Topic = t.Topic
		resp.Topics[i].Partitions = make([]kmsg.OffsetForLeaderEpochResponseTopicPartition, len(t.Partitions))
		n += len(t.Partitions)
	}
	extensions := make([]epochExtension, n)
	all := exchange.NewGather(n, func() { s.extendEpochs(extensions, func() { c.reply(resp) }) })
	unused := extensions
	for i, t := range r.Topics {
		for j, p := range t.Partitions {
			result, extension := &resp.Topics[i].Partitions[j], &unused[0]
			unused = unused[1:]
			s.epochEnd(seen, t.Topic, p, func(epoch int32, end, highWatermark id.Offset, err error) {
				*result = kmsg.OffsetForLeaderEpochResponseTopicPartition{
					Partition: p.Partition, ErrorCode: c.epochCode(err), LeaderEpoch: epoch, EndOffset: int64(end),
				}
				if end < highWatermark && seen.Topics.At(transactions.TopicID) != nil {
					partition := id.Partition{Topic: seen.Topic(id.Topic(t.Topic)).ID, Number: p.Partition}
					*extension = epochExtension{partition, &result.EndOffset}
				}
				all.Done()
			})
		}
	}
}

// epochEnd finds the newest epoch that is not above the requested one, and the offset behind its
// last record. All results are -1 with an error, and for an epoch that has not begun.
func (s *Session) epochEnd(seen exchange.CatalogView, topic string, req kmsg.OffsetForLeaderEpochRequestTopicPartition,
	done func(epoch int32, end, highWatermark id.Offset, err error),
) {
	t, err := seen.ResolveRecords(topic, 0, req.Partition)
	if err != nil {
		done(-1, -1, -1, err)
		return
	}
	p := id.Partition{Topic: t.ID, Number: req.Partition}
	if err := s.fenced(p, req.CurrentLeaderEpoch); err != nil {
		done(-1, -1, -1, err)
		return
	}
	// Consumers read only committed records, so the high watermark is always a safe answer. It is
	// used for epoch 0, which no leader has: older releases stamped it on the empty batches that skip
	// a gap, at any offset.
	q := partitions.ListOffsets{At: partitions.OffsetLatest}
	if req.LeaderEpoch > 0 {
		q = partitions.ListOffsets{At: partitions.OffsetEpochEnd, Epoch: id.Term(req.LeaderEpoch)}
	}
	s.cfg.Broker.ListOffsets(p, q, func(a partitions.OffsetAnswer) {
		if a.Err == nil {
			a.Err = checkEpoch(req.CurrentLeaderEpoch, a.Term)
		}
		switch {
		case a.Err != nil, req.LeaderEpoch < 0, id.Term(req.LeaderEpoch) > a.Term:
			done(-1, -1, -1, a.Err)
		case q.At == partitions.OffsetLatest, a.Epoch == 0: // the leader has not seen the level rise yet
			done(req.LeaderEpoch, a.Offset, a.HighWatermark, nil)
		default:
			done(int32(a.Epoch), a.Offset, a.HighWatermark, nil)
		}
	})
}

// epochCode is readCode for OffsetForLeaderEpoch. Kafka never returns OFFSET_NOT_AVAILABLE for it,
// so not every client retries that.
func (c *call) epochCode(err error) int16 {
	if code := c.readCode(err); code != codeOffsetNotAvailable {
		return code
	}
	return codeNotLeader
}
