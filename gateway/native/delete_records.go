package native

import (
	"errors"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var deleteRecordsAPI = api{
	number: protocol.APIDeleteRecords, ordering: changing,
	needs: access.Needs{Topic: catalog.OperationDelete}, run: by((*Session).deleteRecords),
	// Another broker may just have protected a topic, so the catalog is always refreshed first.
	knows: func(exchange.CatalogView, protocol.Message) bool { return false },
	size: sized(func(_ *Session, r *protocol.DeleteRecordsRequest, _ *catalog.State) int {
		return partBytes * len(r.Partitions)
	}),
	errors: parts(func(a *protocol.DeleteRecordsResponse) []protocol.DeletedRecords { return a.Partitions },
		func(p *protocol.DeletedRecords) *protocol.Error { return p.Err }),
}

// deleteRecords advances the log start of the given partitions, concurrently.
func (s *Session) deleteRecords(c call, r *protocol.DeleteRecordsRequest, seen exchange.CatalogView) {
	resp := &protocol.DeleteRecordsResponse{Partitions: make([]protocol.DeletedRecords, len(r.Partitions))}
	all := exchange.NewGather(len(r.Partitions), func() { c.reply(resp) })
	for i := range r.Partitions {
		req, deleted := r.Partitions[i], &resp.Partitions[i]
		*deleted = protocol.DeletedRecords{
			Topic: req.Topic, TopicID: req.TopicID, Partition: req.Partition,
			LogStart: protocol.NoOffset, HighWatermark: protocol.NoOffset,
		}
		topic, err := seen.ResolvePartition(req.Topic, req.TopicID, req.Partition)
		if err == nil {
			topic, err = seen.ResolveWritable(req.Topic, req.TopicID)
		}
		if err == nil {
			err = seen.Doubt
		}
		if err == nil && (!topic.IsProtectedCopy() || !s.actsForSource(r.FromSource, seen)) {
			err = topic.CheckUnprotected()
		}
		if err != nil {
			deleted.Err = s.clientError(subjectPartition(req.Topic, req.Partition), err)
			all.Done()
			continue
		}
		deleted.TopicID = topic.ID
		command := partitions.DeleteRecords{Before: req.Before}
		s.broker.DeleteRecords(id.Partition{Topic: topic.ID, Number: req.Partition}, command, func(a partitions.DeleteAnswer) {
			deleted.Err = s.clientError(subjectPartition(req.Topic, req.Partition), a.Err)
			switch {
			case a.Err == nil:
				deleted.LogStart, deleted.HighWatermark, deleted.Term = a.LogStart, a.HighWatermark, a.Term
			case errors.Is(a.Err, partitions.ErrOffsetOutOfRange): // the client needs the term, because this leader may have been deposed
				deleted.Term = a.Term
			}
			all.Done()
		})
	}
}
