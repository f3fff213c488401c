package native

import (
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/degraded"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var metadataAPI = api{
	number: protocol.APIMetadata, ordering: afterChanges,
	needs: access.Needs{Topic: catalog.OperationDescribe}, run: by((*Session).metadata),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.MetadataRequest) bool {
		return !slices.ContainsFunc(r.Topics, func(name string) bool { return !seen.Knows(name, 0, 0) })
	}),
	size: sized((*Session).metadataBytes),
	errors: parts(func(a *protocol.MetadataResponse) []protocol.MetadataTopic { return a.Topics },
		func(t *protocol.MetadataTopic) *protocol.Error { return t.Err }),
	listsAll: func(m protocol.Message) bool { return len(m.(*protocol.MetadataRequest).Topics) == 0 },
}

// metadata responds from this broker's own knowledge, without contacting others. Its leaders are
// only hints: the leader is the best broker to send a request to, but any other forwards it.
func (s *Session) metadata(c call, r *protocol.MetadataRequest, seen exchange.CatalogView) {
	view := s.broker.Brokers()
	if n := listed(seen.State, r.Topics); n > catalog.MaxPartitionsInAll {
		c.reject(protocol.NewError(protocol.CodeInvalidRequest,
			"Metadata: the requested topics have %d partitions in total, which exceeds the limit of %d per request; "+
				"remove duplicate topic names from the request", n, catalog.MaxPartitionsInAll))
		return
	}
	// Build it when it is written, so that responses that a client does not read cost nothing.
	c.replyWith(func() (protocol.Message, *protocol.Error) { return s.describeRoutes(seen, view, r), nil })
}

// listed counts the partitions in the response. No names means all topics.
func listed(state *catalog.State, names []string) (n int) {
	if len(names) == 0 {
		_, n = state.Count()
	}
	for _, name := range names {
		if t := state.Topic(id.Topic(name)); t != nil {
			n += len(t.Partitions)
		}
	}
	return n
}

// metadataBytes estimates the size of the response. A partition has no more replicas than the
// cluster has brokers.
func (s *Session) metadataBytes(r *protocol.MetadataRequest, state *catalog.State) int {
	topics, replicas := len(r.Topics), min(len(s.broker.Brokers().Nodes), 5)
	if topics == 0 {
		topics, _ = state.Count()
	}
	return partBytes*topics + (routeBytes+replicas*replicaBytes)*min(listed(state, r.Topics), catalog.MaxPartitionsInAll)
}

// describeRoutes builds the response.
func (s *Session) describeRoutes(seen exchange.CatalogView, view partitions.ClusterView, r *protocol.MetadataRequest) *protocol.MetadataResponse {
	resp := &protocol.MetadataResponse{Cluster: view.Cluster, Catalog: seen.Version, Nodes: make([]protocol.MetadataNode, len(view.Nodes))}
	alive := make(map[id.Node]bool, len(view.Nodes))
	for i, n := range view.Nodes {
		resp.Nodes[i] = protocol.MetadataNode{Node: n.Node, Gateway: n.Gateway, Alive: n.Alive, Rack: readRack(seen.State, n.Node)}
		alive[n.Node] = n.Alive
	}
	leader, _ := s.broker.Leader(catalog.Partition())
	resp.Stale = seen.Doubt != nil || !alive[leader]
	names := r.Topics
	if len(names) == 0 {
		names = userTopics(seen)
	}
	resp.Topics = make([]protocol.MetadataTopic, len(names))
	for i, name := range names {
		topic, err := seen.Resolve(name, 0)
		if err != nil {
			resp.Topics[i] = protocol.MetadataTopic{Topic: name, Err: s.readError(subject(name), err)}
			continue
		}
		resp.Topics[i] = protocol.MetadataTopic{
			Topic: name, TopicID: topic.ID, Partitions: s.routes(topic, view, alive), Mirror: mirrorPhase(topic),
			KeyIndex: keyIndexOf(topic),
		}
	}
	return resp
}

// userTopics returns the sorted names of the non-internal topics that the client may see.
func userTopics(seen exchange.CatalogView) []string {
	names := make([]string, 0, seen.Topics.Len())
	for name, topic := range seen.ByName.All() {
		if topic >= catalog.FirstUserTopic && seen.Lists(string(name)) {
			names = append(names, string(name))
		}
	}
	return names
}

// routes returns each partition's replicas and leader. If no leader is known, it guesses the first
// of the least demoted live replicas, with term 0.
func (s *Session) routes(topic *catalog.Topic, view partitions.ClusterView,
	alive map[id.Node]bool) []protocol.MetadataPartition {
	list := make([]protocol.MetadataPartition, len(topic.Partitions))
	for i, a := range topic.Partitions {
		p := &list[i]
		*p = protocol.MetadataPartition{Partition: int32(i), Replicas: nodesOf(a)}
		p.Leader, p.Term = s.broker.Leader(id.Partition{Topic: topic.ID, Number: int32(i)})
		if p.Leader != 0 {
			continue
		}
		p.Term = 0
		for _, n := range p.Replicas {
			if alive[n] && (p.Leader == 0 || degraded.Cause(view, n) < degraded.Cause(view, p.Leader)) {
				p.Leader = n
			}
		}
	}
	return list
}

func nodesOf(a catalog.Assignment) []id.Node {
	nodes := make([]id.Node, len(a.Replicas))
	for i, r := range a.Replicas {
		nodes[i] = r.Node
	}
	return nodes
}
