package gateway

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
	knows: knowing(func(seen exchange.CatalogView, r *protocol.DeleteRecordsRequest) bool {
		for i := range r.Partitions {
			if p := &r.Partitions[i]; !seen.Knows(p.Topic, p.TopicID, p.Partition) {
				return false
			}
		}
		return true
	}),
	size: sized(func(_ *Session, r *protocol.DeleteRecordsRequest, _ *catalog.State) int {
		return answerBytes * len(r.Partitions)
	}),
	errors: parts(func(a *protocol.DeleteRecordsResponse) []protocol.DeletedRecords { return a.Partitions },
		func(p *protocol.DeletedRecords) *protocol.Error { return p.Err }),
}

// deleteRecords moves the log start of every partition named, all at once.
func (s *Session) deleteRecords(c call, r *protocol.DeleteRecordsRequest, seen exchange.CatalogView) {
	answer := &protocol.DeleteRecordsResponse{Partitions: make([]protocol.DeletedRecords, len(r.Partitions))}
	all := exchange.NewGather(len(r.Partitions), func() { c.reply(answer) })
	for i := range r.Partitions {
		asked, deleted := r.Partitions[i], &answer.Partitions[i]
		*deleted = protocol.DeletedRecords{
			Topic: asked.Topic, TopicID: asked.TopicID, Partition: asked.Partition,
			LogStart: protocol.NoOffset, HighWatermark: protocol.NoOffset,
		}
		topic, err := seen.ResolvePartition(asked.Topic, asked.TopicID, asked.Partition)
		if err == nil {
			topic, err = seen.ResolveWritable(asked.Topic, asked.TopicID)
		}
		if err != nil {
			deleted.Err = s.refusal(subjectPartition(asked.Topic, asked.Partition), err)
			all.Done()
			continue
		}
		deleted.TopicID = topic.ID
		order := partitions.DeleteRecords{Before: asked.Before}
		s.broker.DeleteRecords(id.Partition{Topic: topic.ID, Number: asked.Partition}, order, func(a partitions.DeleteAnswer) {
			deleted.Err = s.refusal(subjectPartition(asked.Topic, asked.Partition), a.Err)
			switch {
			case a.Err == nil:
				deleted.LogStart, deleted.HighWatermark, deleted.Term = a.LogStart, a.HighWatermark, a.Term
			case errors.Is(a.Err, partitions.ErrOffsetOutOfRange): // by what a leader knows, which may have been deposed
				deleted.Term = a.Term
			}
			all.Done()
		})
	}
}
