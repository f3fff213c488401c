package native

import (
	"fmt"
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var assignReplicasAPI = api{
	number: protocol.APIAssignReplicas, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).assignReplicas),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.AssignReplicasRequest) bool {
		return seen.Knows(r.Topic, r.TopicID, r.Partition)
	}),
}

// assignReplicas moves a partition's replicas to other brokers. Internal topics can be moved too.
// Unknown brokers are rejected here, because the catalog does not know gossip's members and would
// accept them.
func (s *Session) assignReplicas(c call, r *protocol.AssignReplicasRequest, seen exchange.CatalogView) {
	topic, err := seen.ResolvePartition(r.Topic, r.TopicID, r.Partition)
	if err == nil {
		err = s.checkNodesKnown(seen.State, r.Nodes)
	}
	if err != nil {
		c.reject(s.clientError(subjectPartition(r.Topic, r.Partition), err))
		return
	}
	command := catalog.Assign{
		Partition: id.Partition{Topic: topic.ID, Number: r.Partition}, Nodes: r.Nodes, Replace: r.Replace, If: r.If,
	}
	s.broker.Assign(command, func(t *catalog.Topic, err error) {
		if err != nil {
			c.reject(s.clientError(subjectPartition(r.Topic, r.Partition), err))
			return
		}
		a := t.Partitions[r.Partition]
		c.reply(&protocol.AssignReplicasResponse{TopicID: t.ID, Assigned: a.Version, Replicas: nodesOf(a)})
	})
}

// checkNodesKnown returns ErrUnknownNode if a node is known to neither gossip nor the catalog.
func (s *Session) checkNodesKnown(state *catalog.State, nodes []id.Node) error {
	view := s.broker.Cluster().Nodes
	for _, n := range nodes {
		if state.Nodes[n] == nil && !slices.ContainsFunc(view, func(v partitions.NodeView) bool { return v.Node == n }) {
			return fmt.Errorf("broker %v has never been a member of this cluster: %w", n, catalog.ErrUnknownNode)
		}
	}
	return nil
}
