package native

import (
	"fmt"
	"slices"
	"sync"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// deletedTopicBytes is an upper bound on the size of an encoded protocol.DeletedTopic without its nodes and
// user.
const deletedTopicBytes = catalog.MaxNameBytes + 180

var listDeletedTopicsAPI = api{
	number: protocol.APIListDeletedTopics, ordering: afterChanges,
	needs: access.Needs{Topic: catalog.OperationDescribe}, run: by((*Session).listDeletedTopics),
	size: sized(func(_ *Session, _ *protocol.ListDeletedTopicsRequest, state *catalog.State) int {
		n := 0
		for d := range state.Deleted.Values() {
			n += deletedTopicBytes + len(d.By) + memberBytes*len(nodesWithReplicas(d.Topic))
		}
		return n
	}),
}

var purgeDeletedTopicAPI = api{
	number: protocol.APIPurgeDeletedTopic, ordering: changing,
	needs: access.Needs{Topic: catalog.OperationDelete}, run: by((*Session).purgeDeletedTopic),
}

// findDeleted calls found with the deleted topics of a name, or with all if it is empty. It reads the
// newest catalog, because another broker may just have deleted one.
func (s *Session) findDeleted(c call, seen exchange.CatalogView, name string, found func([]*catalog.DeletedTopic)) {
	s.broker.Refresh(func(err error) {
		if seen.State = s.broker.Catalog(); err == nil && name != "" {
			err = seen.CheckTopic(name)
		}
		if err != nil {
			c.reject(s.readError("deleted topics", err))
			return
		}
		found(slices.DeleteFunc(seen.DeletedTopics(), func(d *catalog.DeletedTopic) bool {
			return name != "" && string(d.Topic.Name) != name || !seen.Lists(string(d.Topic.Name))
		}))
	})
}

func (s *Session) listDeletedTopics(c call, r *protocol.ListDeletedTopicsRequest, seen exchange.CatalogView) {
	s.findDeleted(c, seen, r.Topic, func(deleted []*catalog.DeletedTopic) {
		period := s.broker.Catalog().DeletedRetention().Milliseconds()
		resp := &protocol.ListDeletedTopicsResponse{
			Topics: make([]protocol.DeletedTopic, len(deleted)), UndeleteMillis: period,
		}
		all := exchange.NewGather(len(deleted), func() { c.reply(resp) })
		for i, d := range deleted {
			resp.Topics[i] = protocol.DeletedTopic{
				Topic: string(d.Topic.Name), TopicID: d.Topic.ID, Partitions: int32(len(d.Topic.Partitions)),
				Deleted: d.At, Expires: d.At + id.Timestamp(period), Nodes: nodesWithReplicas(d.Topic), DeletedBy: d.By,
			}
			s.measureDeleted(&resp.Topics[i], d.Topic.Compacted(), all.Done)
		}
	})
}

func nodesWithReplicas(t *catalog.Topic) (nodes []id.Node) {
	for _, a := range t.Partitions {
		for _, p := range a.All() {
			if !slices.Contains(nodes, p.Node) {
				nodes = append(nodes, p.Node)
			}
		}
	}
	return nodes
}

// measureDeleted sums up the records and bytes of a topic's partitions.
func (s *Session) measureDeleted(t *protocol.DeletedTopic, compacted bool, done func()) {
	var mu sync.Mutex
	all := exchange.NewGather(int(t.Partitions), done)
	for n := range t.Partitions {
		s.broker.Describe(id.Partition{Topic: t.TopicID, Number: n}, func(st partitions.Status) {
			p := protocol.DescribedPartition{
				LogStart: st.LogStart, HighWatermark: st.HighWatermark, Gaps: st.Gaps,
				Compaction: compactionState(st, compacted),
			}
			mu.Lock()
			if st.Ready {
				t.Records, t.Bytes = t.Records+p.Records(), t.Bytes+st.Log.Bytes
			} else {
				t.Uncounted++
			}
			mu.Unlock()
			all.Done()
		})
	}
}

// resolveDeleted calls found with the one deleted topic that a request names, or rejects the call.
func (s *Session) resolveDeleted(c call, seen exchange.CatalogView, name string, topic id.TopicID,
	found func(*catalog.DeletedTopic)) {
	s.findDeleted(c, seen, name, func(deleted []*catalog.DeletedTopic) {
		deleted = slices.DeleteFunc(deleted, func(d *catalog.DeletedTopic) bool {
			return name == "" || topic != 0 && d.Topic.ID != topic
		})
		switch {
		case len(deleted) == 0:
			c.reject(notDeleted(s.broker.Catalog(), name, topic))
		case len(deleted) > 1:
			c.reject(protocol.NewError(protocol.CodeInvalidRequest, "%d deleted topics are named %s; find the right "+
				"one with `troupe topic list --deleted`, and select it with --id", len(deleted), exchange.Quote(name)))
		default:
			found(deleted[0])
		}
	})
}

func notDeleted(state *catalog.State, name string, topic id.TopicID) *protocol.Error {
	what := subject(name)
	if topic != 0 {
		what += fmt.Sprintf(" with ID %v", topic)
	}
	reason := "it may have been empty, purged or undeleted; see `troupe topic list --deleted`"
	if state.DeletedRetention() == 0 {
		reason = "this cluster erases them at once, because " + catalog.DeletedTopicRetention +
			" is 0; see `troupe cluster settings`"
	}
	return protocol.NewError(protocol.CodeUnknownTopic, "%s is not among the deleted topics: %s", what, reason)
}

func (s *Session) purgeDeletedTopic(c call, r *protocol.PurgeDeletedTopicRequest, seen exchange.CatalogView) {
	s.resolveDeleted(c, seen, r.Topic, r.TopicID, func(d *catalog.DeletedTopic) {
		if err := s.broker.Catalog().CheckDeletionEnabled(); err != nil {
			c.reject(s.clientError(subject(r.Topic), err))
			return
		}
		s.broker.PurgeDeleted(d.Purge(), func(err error) {
			exchange.AuditChange(s.identity, err, "topic purged", "topic", r.Topic, "id", d.Topic.ID.String())
			if err != nil {
				c.reject(s.clientError(subject(r.Topic), err))
				return
			}
			c.reply(&protocol.PurgeDeletedTopicResponse{TopicID: d.Topic.ID})
		})
	})
}
