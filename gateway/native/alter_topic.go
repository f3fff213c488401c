package native

import (
	"cmp"
	"maps"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var alterTopicAPI = api{
	number: protocol.APIAlterTopic, ordering: changing,
	needs: access.Needs{Topic: catalog.OperationAlterConfigs}, run: by((*Session).alterTopic),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.AlterTopicRequest) bool {
		// The protection of a copy is checked only here, so that needs the newest catalog.
		t := seen.Topic(id.Topic(r.Topic))
		return seen.Knows(r.Topic, r.TopicID, 0) && (t == nil || t.Restore.Phase != catalog.RestoreLoading)
	}),
}

// alterTopic changes a topic's settings. Settings that are invalid in any catalog state are
// rejected without a proposal.
func (s *Session) alterTopic(c call, r *protocol.AlterTopicRequest, seen exchange.CatalogView) {
	topic, err := seen.ResolveWritable(r.Topic, r.TopicID)
	if err == nil {
		err = catalog.AlterTopic{Set: r.Settings, Unset: r.Unset}.Validate()
	}
	if err != nil {
		c.reject(s.clientError(subject(r.Topic), err))
		return
	}
	command := catalog.AlterTopic{Topic: topic.ID, Set: r.Settings, Unset: r.Unset, RetentionFloor: r.RetentionFloor}
	if topic.Restore.Phase == catalog.RestoreLoading && !s.actsForSource(r.FromSource, seen) {
		if err := cmp.Or(seen.Doubt, command.CheckProtectedCopies(seen.State)); err != nil {
			c.reject(s.clientError(subject(r.Topic), err))
			return
		}
	}
	s.broker.AlterTopic(command, func(t *catalog.Topic, err error) {
		if err != nil {
			c.reject(s.clientError(subject(r.Topic), err))
			return
		}
		resp := &protocol.AlterTopicResponse{TopicID: t.ID, Settings: t.Settings}
		// Alter-configs implies describe-configs, but a deny ACL can take that away.
		if !s.identity.May(seen.Security, catalog.OperationDescribeConfigs, catalog.ResourceTopic, r.Topic) {
			resp.Settings, resp.SettingsHidden = maps.Clone(t.Settings), true
			maps.DeleteFunc(resp.Settings, func(name, _ string) bool {
				_, set := r.Settings[name]
				return !set
			})
		}
		c.reply(resp)
	})
}
