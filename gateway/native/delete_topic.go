package native

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

var deleteTopicAPI = api{
	number: protocol.APIDeleteTopic, ordering: changing,
	needs: access.Needs{Topic: catalog.OperationDelete}, run: by((*Session).deleteTopic),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.DeleteTopicRequest) bool {
		return seen.Knows(r.Topic, r.TopicID, 0)
	}),
}

// deleteTopic deletes a topic.
func (s *Session) deleteTopic(c call, r *protocol.DeleteTopicRequest, seen exchange.CatalogView) {
	topic, err := seen.ResolveWritable(r.Topic, r.TopicID)
	if err == nil {
		err = c.quota.AdmitMutation(len(topic.Partitions))
	}
	if err != nil {
		c.reject(s.clientError(subject(r.Topic), err))
		return
	}
	done := func(err error) {
		if err != nil {
			c.reject(s.clientError(subject(r.Topic), err))
			return
		}
		c.reply(&protocol.DeleteTopicResponse{TopicID: topic.ID})
	}
	if !r.Purge {
		s.broker.DeleteTopic(topic.ID, done)
		return
	}
	s.broker.PurgeTopic(topic.ID, func(err error) {
		exchange.AuditChange(s.identity, err, "topic deleted", "topic", r.Topic, "purge", true)
		done(err)
	})
}
