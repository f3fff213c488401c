package native

import (
	"cmp"
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/degraded"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var describeClusterAPI = api{
	number: protocol.APIDescribeCluster, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationDescribe}, run: by((*Session).describeCluster),
}

// describeCluster describes the cluster as this broker sees it.
func (s *Session) describeCluster(c call, _ *protocol.DescribeClusterRequest, seen exchange.CatalogView) {
	resp := describeClusterWith(s.broker, s.limits.Topics, s.limits.Partitions)
	if s.shared.Notices != nil {
		resp.Notices = append(resp.Notices, s.shared.Notices()...)
	}
	c.reply(HideNames(resp, seen.Identity, s.broker.Catalog()))
}

// HideNames removes the names that a client may not learn from a description of the cluster, and returns it.
func HideNames(resp *protocol.DescribeClusterResponse, from *access.Identity, state *catalog.State) *protocol.DescribeClusterResponse {
	resp.Notices = from.HideNames(state, resp.Notices)
	for i := range resp.Nodes {
		resp.Nodes[i].Problems = from.HideNames(state, resp.Nodes[i].Problems)
	}
	return resp
}

type clusterReader interface {
	exchange.CatalogReader
	exchange.Topology
}

// DescribeCluster describes the cluster as a broker sees it.
func DescribeCluster(b clusterReader) *protocol.DescribeClusterResponse {
	return describeClusterWith(b, catalog.MaxTopics, catalog.MaxPartitionsInAll)
}

// describeClusterWith is DescribeCluster for a broker with the given limits on topics and partitions.
func describeClusterWith(b clusterReader, maxTopics, maxPartitions int) *protocol.DescribeClusterResponse {
	state, view := b.Catalog(), b.Cluster()
	resp := &protocol.DescribeClusterResponse{Cluster: view.Cluster, Self: view.Self, Catalog: state.Version,
		Level: int64(state.Level), NextLevel: int64(view.NextLevel), Behind: view.Behind, Notices: notices(state)}
	resp.Notices = append(resp.Notices, limitNotices(state, view, maxTopics, maxPartitions)...)
	resp.Notices = append(resp.Notices, demotionNotices(view)...)
	resp.Notices = append(resp.Notices, diskNotices(state, view)...)
	resp.Notices = append(resp.Notices, drainNotices(state, view)...)
	resp.Notices = append(resp.Notices, rackNotices(state, view)...)
	for _, l := range view.BrokenLinks {
		resp.BrokenLinks = append(resp.BrokenLinks, protocol.BrokenLink(l))
	}
	if view.Epoch != 0 {
		resp.Epoch = view.Epoch.String()
	}
	for t := range state.Topics.Values() {
		if !exchange.Internal(t) {
			resp.Topics++
			resp.Partitions += int64(len(t.Partitions))
		}
	}
	resp.Nodes = clusterNodes(state, view)
	count(b, state, view, resp)
	leader, _ := b.Leader(catalog.Partition())
	if slices.ContainsFunc(resp.Nodes, func(n protocol.ClusterNode) bool {
		return n.Node == leader && n.Alive && (resp.CatalogCutOff || !n.CutOff)
	}) {
		resp.CatalogLeader = leader
	}
	return resp
}

// clusterNodes lists the brokers that gossip sees and those that only the catalog has, ordered by
// node ID.
func clusterNodes(state *catalog.State, view partitions.ClusterView) []protocol.ClusterNode {
	var nodes []protocol.ClusterNode
	for _, n := range view.Nodes {
		node := protocol.ClusterNode{
			Node: n.Node, Gateway: n.Gateway, Peer: n.Peer, Version: n.Version, Alive: n.Alive, Problems: n.Problems, AgeMillis: n.AgeMillis, Number: -1,
			UnderReplicated: -1, CutOff: n.CutOff, Demotions: demotionsOf(n),
		}
		if u := n.Usage; u != nil {
			node.DiskFree, node.DiskTotal, node.DiskReserve = u.DiskFree, u.DiskTotal, u.DiskReserve
			node.UnderReplicated = u.UnderReplicated
		}
		nodes = append(nodes, node)
	}
	for _, n := range state.NodeIDs() {
		known := state.Nodes[n]
		at := slices.IndexFunc(nodes, func(c protocol.ClusterNode) bool { return c.Node == n })
		if at < 0 {
			if known.State == catalog.Gone {
				continue
			}
			nodes, at = append(nodes, protocol.ClusterNode{Node: n, AgeMillis: -1, Number: -1, UnderReplicated: -1}), len(nodes)
		}
		nodes[at].State, nodes[at].Rack, nodes[at].Kafka = known.State.String(), known.Rack, known.Kafka.String()
		nodes[at].Number = int64(known.Number)
	}
	slices.SortFunc(nodes, func(a, b protocol.ClusterNode) int { return cmp.Compare(a.Node, b.Node) })
	return nodes
}

// count adds up what each broker holds and leads. It also counts the partitions that are leaderless,
// cut off or under-replicated.
func count(b exchange.Topology, state *catalog.State, view partitions.ClusterView,
	resp *protocol.DescribeClusterResponse) {
	nodes := resp.Nodes
	at := make(map[id.Node]*protocol.ClusterNode, len(nodes))
	for i := range nodes {
		at[nodes[i].Node] = &nodes[i]
	}
	// A leader's report lags by seconds. Replicas on brokers that are down can be counted here.
	incomplete := map[id.Node]int64{}
	down := func(p partitions.Placed) bool { return at[p.Node] == nil || !at[p.Node].Alive }
	for t := range state.Topics.Values() {
		for number, a := range t.Partitions {
			for _, p := range a.All() { // including replicas that are leaving
				if n := at[p.Node]; n != nil {
					n.Replicas++
				}
			}
			partition := id.Partition{Topic: t.ID, Number: int32(number)}
			leader, _ := b.Leader(partition)
			_, hidden := degraded.HiddenLeader(view, a, leader)
			if hidden {
				resp.CutOff++
				resp.CatalogCutOff = resp.CatalogCutOff || partition == catalog.Partition()
			}
			if n := at[leader]; n != nil && n.Alive && (hidden || !n.CutOff) {
				n.Leaders++
				if len(a.Leaving) == 0 && slices.ContainsFunc(a.Replicas, down) {
					incomplete[leader]++
				}
			} else if !hidden {
				resp.Leaderless++
			}
		}
	}
	for i := range nodes {
		n := &nodes[i]
		total := min(max(n.UnderReplicated, incomplete[n.Node]), n.Leaders)
		if n.UnderReplicated >= 0 {
			n.UnderReplicated = total
		}
		resp.UnderReplicated += total
	}
}
