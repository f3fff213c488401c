package client

import (
	"fmt"
	"sync"
	"testing"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// fakeNode is one of several brokers in front of one fakeBroker. They share the replicated state,
// but each has its own view of the leader and its own faults. A nil fakeNode is the only broker,
// and leads every partition.
type fakeNode struct {
	cluster *fakeBroker
	id      id.Node
	address string

	// fakeBroker.mu guards the next fields, and mu those that receive uses.
	down        bool // refuses connections
	forwards    bool // forwards requests for other leaders' partitions
	view        leaderView
	catalog     id.Offset
	noTopics    bool // knows of no topic
	cutOff      bool // takes the other nodes for dead
	unconfirmed bool // cannot confirm that its catalog is current

	mu           sync.Mutex
	frozen       bool // accepts connections and frames, but never responds
	old          bool // supports only version 1 of each API
	requestCount map[protocol.API]int
	lastVersion  map[protocol.API]uint16
}

// leaderView is a node's view of the leader of all partitions.
type leaderView struct {
	leader id.Node
	term   id.Term
}

// newFakeCluster returns a fake with several nodes, named fake:1 and so on. The first leads in term
// 1.
func newFakeCluster(topic string, partitions, nodes int) *fakeBroker {
	b := newFakeBroker(topic, partitions)
	b.nodes = map[string]*fakeNode{}
	for i := range nodes {
		n := &fakeNode{cluster: b, id: id.Node(i + 1), address: fmt.Sprintf("fake:%d", i+1), view: leaderView{1, 1}, catalog: 5,
			requestCount: map[protocol.API]int{}, lastVersion: map[protocol.API]uint16{}}
		b.nodes[n.address] = n
	}
	return b
}

// elect makes a node the leader of all partitions in the next term. Only the listed nodes learn of
// it.
func (b *fakeBroker) elect(leader int, informed ...int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var term id.Term
	for _, t := range b.topics {
		for i := range t.partitions {
			t.partitions[i].term++
			term = t.partitions[i].term
		}
	}
	for _, n := range append(informed, leader) {
		b.nodes[fmt.Sprintf("fake:%d", n)].view = leaderView{id.Node(leader), term}
	}
}

// updateNode calls change with a node, under both locks.
func (b *fakeBroker) updateNode(node int, change func(*fakeNode)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := b.nodes[fmt.Sprintf("fake:%d", node)]
	n.mu.Lock()
	defer n.mu.Unlock()
	change(n)
}

// kill takes a node down, with its connections.
func (b *fakeBroker) kill(node int) {
	b.updateNode(node, func(n *fakeNode) { n.down = true })
	b.mu.Lock()
	defer b.mu.Unlock()
	for s := range b.open {
		if s.node.id == id.Node(node) {
			_ = s.conn.Close()
		}
	}
}

// requestCount returns how many requests of an API a node has received.
func (b *fakeBroker) requestCount(node int, api protocol.API) (n int) {
	b.updateNode(node, func(f *fakeNode) { n = f.requestCount[api] })
	return n
}

func (n *fakeNode) receive(h protocol.RequestHeader) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.requestCount[h.API]++
	n.lastVersion[h.API] = h.Version
	return !n.frozen
}

func (n *fakeNode) silent() bool {
	if n == nil {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.frozen
}

func (n *fakeNode) versions() []protocol.APIVersions {
	all := protocol.Versions()
	if n == nil {
		return all
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := range all {
		if n.old {
			all[i].Max = 1
		}
	}
	return all
}

// metadata fills in the node's view of the cluster.
func (n *fakeNode) metadata(m *protocol.MetadataResponse) *protocol.MetadataResponse {
	if n == nil {
		return m
	}
	m.Nodes, m.Catalog = nil, n.catalog
	for i := range n.cluster.nodes {
		other := n.cluster.nodes[i]
		m.Nodes = append(m.Nodes, protocol.MetadataNode{Node: other.id, Gateway: other.address, Alive: other == n || !n.cutOff})
	}
	for i := range m.Topics {
		if n.noTopics {
			m.Topics[i] = protocol.MetadataTopic{Topic: m.Topics[i].Topic, Err: protocol.NewError(protocol.CodeUnknownTopic, "node %d knows no topic", n.id)}
		}
		if n.unconfirmed {
			m.Topics[i] = protocol.MetadataTopic{Topic: m.Topics[i].Topic, Err: protocol.NewError(protocol.CodeNotReady, "node %d cannot tell", n.id)}
		}
		for k := range m.Topics[i].Partitions {
			p := &m.Topics[i].Partitions[k]
			p.Leader, p.Term = n.view.leader, n.view.term
		}
	}
	return m
}

// leaderError returns the node's error for a partition that it does not lead, or nil if it serves
// or forwards the request. A node that wrongly considers itself the leader is partitioned from the
// others.
func (n *fakeNode) leaderError(topic string, partition int32) *protocol.Error {
	switch {
	case n == nil:
		return nil
	case n.noTopics:
		return protocol.NewError(protocol.CodeUnknownTopic, "node %d knows no topic", n.id)
	}
	leads := n.cluster.topics[topic].partitions[partition].term == n.view.term && n.view.leader == n.id
	if leads || n.forwards && n.view.leader != n.id {
		return nil
	}
	e := protocol.NewError(protocol.CodeNotLeader, "node %d does not lead", n.id)
	if n.view.leader != n.id {
		e.Details = protocol.Details{Leader: n.view.leader, Term: n.view.term, Gateway: fmt.Sprintf("fake:%d", n.view.leader)}
	}
	return e
}

// noCatalog returns the node's error for a catalog request that it cannot forward. The error points
// to the partitions' leader.
func (n *fakeNode) noCatalog() *protocol.Error {
	if n == nil || n.view.leader == n.id || n.forwards {
		return nil
	}
	e := protocol.NewError(protocol.CodeNotLeader, "node %d cannot reach the catalog", n.id)
	e.Details = protocol.Details{Leader: n.view.leader, Term: n.view.term, Gateway: fmt.Sprintf("fake:%d", n.view.leader)}
	return e
}

// rejectFetch adds the node's errors to a fetch response.
func (n *fakeNode) rejectFetch(resp *protocol.FetchResponse) (rejected bool) {
	for i := range resp.Partitions {
		p := &resp.Partitions[i]
		if e := n.leaderError(p.Topic, p.Partition); e != nil {
			*p = protocol.FetchedPartition{Topic: p.Topic, Partition: p.Partition, Err: e, LogStart: -1, HighWatermark: -1, NextOffset: p.NextOffset}
			rejected = true
		}
	}
	return rejected
}

// sentOnce fails the test if a value was ever sent under two producer IDs.
func (b *fakeBroker) sentOnce(t *testing.T) {
	t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	for value, producers := range b.sent {
		if len(producers) != 1 {
			t.Errorf("%q came under %d producer ids", value, len(producers))
		}
	}
}
