package native

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// offsetsAt maps the protocol's positions to those of package partitions.
var offsetsAt = [...]partitions.OffsetAt{
	protocol.OffsetEarliest: partitions.OffsetEarliest,
	protocol.OffsetLatest:   partitions.OffsetLatest,
	protocol.OffsetAtTime:   partitions.OffsetAtTime,
}

var listOffsetsAPI = api{
	number: protocol.APIListOffsets, ordering: afterAppends,
	needs: access.Needs{Topic: catalog.OperationDescribe}, run: by((*Session).listOffsets),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.ListOffsetsRequest) bool {
		for i := range r.Partitions {
			if p := &r.Partitions[i]; !seen.Knows(p.Topic, p.TopicID, p.Partition) {
				return false
			}
		}
		return true
	}),
	size: sized(func(_ *Session, r *protocol.ListOffsetsRequest, _ *catalog.State) int {
		return partBytes * len(r.Partitions)
	}),
	errors: parts(func(a *protocol.ListOffsetsResponse) []protocol.ListedOffset { return a.Partitions },
		func(p *protocol.ListedOffset) *protocol.Error { return p.Err }),
}

// listOffsets queries the given partitions concurrently.
func (s *Session) listOffsets(c call, r *protocol.ListOffsetsRequest, seen exchange.CatalogView) {
	resp := &protocol.ListOffsetsResponse{Partitions: make([]protocol.ListedOffset, len(r.Partitions))}
	all := exchange.NewGather(len(r.Partitions), func() { c.reply(resp) })
	for i := range r.Partitions {
		req, listed := r.Partitions[i], &resp.Partitions[i]
		*listed = protocol.ListedOffset{
			Topic: req.Topic, TopicID: req.TopicID, Partition: req.Partition, Offset: protocol.NoOffset,
			Time: protocol.NoTimestamp, LogStart: protocol.NoOffset, HighWatermark: protocol.NoOffset,
			StableOffset: protocol.NoOffset, LogEnd: protocol.NoOffset,
		}
		topic, err := seen.ResolveRecords(req.Topic, req.TopicID, req.Partition)
		if err != nil {
			listed.Err = s.readError(subjectPartition(req.Topic, req.Partition), err)
			all.Done()
			continue
		}
		listed.TopicID = topic.ID
		query := partitions.ListOffsets{At: offsetsAt[req.At], Time: req.Time, Isolation: isolations[r.Isolation]}
		s.broker.ListOffsets(id.Partition{Topic: topic.ID, Number: req.Partition}, query, func(a partitions.OffsetAnswer) {
			listed.Err = s.readError(subjectPartition(req.Topic, req.Partition), a.Err)
			if a.Err == nil || a.Verified {
				listed.Offset, listed.Time = a.Offset, a.Time
				listed.LogStart, listed.HighWatermark, listed.Term = a.LogStart, visibleEnd(r.Isolation, a.HighWatermark, a.Withheld), a.Term
				listed.StableOffset, listed.LogEnd = a.Withheld.StableOffset(a.HighWatermark), a.HighWatermark
				if listed.HighWatermark < a.HighWatermark && listed.Offset >= listed.HighWatermark {
					listed.Offset, listed.Time = listed.HighWatermark, protocol.NoTimestamp // no readable record is there
				}
			}
			all.Done()
		})
	}
}
