package kafka

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// placer turns the broker lists of one topic in a request into placements.
//
// An even number of raft voters tolerates no more failures than the odd number below it, so an even
// list gets one more broker. Only if the cluster has no other broker does it stay even.
type placer struct {
	state *catalog.State
	view  View
	added map[id.Node]int // replicas placed so far, which the catalog does not count yet
}

func (s *Session) newPlacer() *placer {
	view := s.numbers.Look(s.cfg.Broker) // first, so that the state knows every broker in it
	return &placer{state: s.cfg.Broker.Catalog(), view: view, added: map[id.Node]int{}}
}

// named reports whether clients can name single brokers. In single-address mode they know only one
// number, which means the whole cluster: it is accepted, and the cluster chooses.
func (p *placer) named() bool { return p.view.numbers != nil }

// place returns the nodes for one partition, which has the given replicas so far.
func (p *placer) place(numbers []int32, current []partitions.Placed) ([]id.Node, error) {
	if len(numbers) == 0 || len(numbers) > catalog.MaxReplicas {
		return nil, fmt.Errorf("invalid replica list %v: must name 1 to %d brokers: %w",
			numbers, catalog.MaxReplicas, catalog.ErrInvalidAssignment)
	}
	var nodes []id.Node
	for _, number := range numbers {
		n, known := p.view.node(number)
		switch node := p.state.Nodes[n]; {
		case !known && !p.named() && len(p.view.Nodes) > 1:
			return nil, fmt.Errorf("broker %d does not exist: in single-address mode, Kafka clients see only broker "+
				"%d. To choose brokers, use `troupe cluster assign` or switch to per-broker mode (see `troupe "+
				"cluster status`): %w", number, p.view.Brokers[0].Number, catalog.ErrInvalidAssignment)
		case !known:
			return nil, fmt.Errorf("broker %d does not exist: %w", number, catalog.ErrInvalidAssignment)
		case slices.Contains(nodes, n):
			return nil, fmt.Errorf("broker %d is listed more than once: %w", number, catalog.ErrInvalidAssignment)
		case p.named() && node != nil && node.State == catalog.Draining && holds(current, n) < 0:
			return nil, fmt.Errorf("broker %d is being drained: %w", number, catalog.ErrInvalidAssignment)
		}
		nodes = append(nodes, n)
	}
	if len(nodes)%2 == 0 {
		if extra := p.extra(nodes, current); extra != 0 {
			nodes = append(nodes, extra)
		}
	}
	for _, n := range nodes {
		p.added[n]++
	}
	return nodes, nil
}

// extra chooses one more broker, or returns 0. It prefers a live one, then the last one that holds
// a replica already (so that repeating a request moves nothing), then one in another rack, then the
// one with the fewest replicas.
func (p *placer) extra(nodes []id.Node, current []partitions.Placed) id.Node {
	free := slices.DeleteFunc(p.active(), func(n id.Node) bool { return slices.Contains(nodes, n) })
	if len(free) == 0 {
		return 0
	}
	cost := func(n id.Node) []int {
		down, sameRack := 1, 0
		if p.view.alive(n) {
			down = 0
		}
		for _, other := range nodes {
			if node := p.state.Nodes[other]; node != nil && node.Rack == p.state.Nodes[n].Rack {
				sameRack++
			}
		}
		return []int{down, -holds(current, n), sameRack, p.state.Held(n).Replicas + p.added[n]}
	}
	return slices.MinFunc(free, func(a, b id.Node) int { return cmp.Or(slices.Compare(cost(a), cost(b)), cmp.Compare(a, b)) })
}

// active lists the brokers that take new replicas, whether or not they are up.
func (p *placer) active() []id.Node {
	return slices.DeleteFunc(p.state.NodeIDs(), func(n id.Node) bool { return p.state.Nodes[n].State != catalog.Active })
}

// holds returns the position of a node's replica, or -1.
func holds(replicas []partitions.Placed, n id.Node) int {
	return slices.IndexFunc(replicas, func(r partitions.Placed) bool { return r.Node == n })
}

// placeAll places new partitions, which must all name the same number of brokers. It returns no
// placements in single-address mode.
func (p *placer) placeAll(lists [][]int32) (placements [][]id.Node, err error) {
	for _, numbers := range lists {
		if len(numbers) != len(lists[0]) {
			return nil, fmt.Errorf("one replica list has %d brokers and another has %d: all must have the same length: %w",
				len(lists[0]), len(numbers), catalog.ErrInvalidAssignment)
		}
		nodes, err := p.place(numbers, nil)
		if err != nil {
			return nil, err
		}
		if p.named() && !slices.ContainsFunc(nodes, p.view.alive) {
			return nil, fmt.Errorf("all brokers in the replica list %v are down: %w",
				numbers, catalog.ErrInvalidAssignment)
		}
		if p.named() {
			placements = append(placements, nodes)
		}
	}
	return placements, nil
}

// placeEverywhere places partitions on all active brokers if there are exactly that many, and the
// number is even. Otherwise it returns nil, and the cluster places the next higher odd number.
func (p *placer) placeEverywhere(count int32, replicas int) [][]id.Node {
	active := p.active()
	if replicas%2 == 1 || replicas == 0 || replicas != len(active) || count > catalog.MaxPartitions {
		return nil
	}
	placements := catalog.PlaceOn(count, active...)
	for _, nodes := range placements {
		if live := slices.IndexFunc(nodes, p.view.alive); live > 0 { // the preferred leader should be up
			nodes[0], nodes[live] = nodes[live], nodes[0]
		}
	}
	return placements
}

// assignedLists returns the replica lists of a CreateTopics request by partition number.
func assignedLists(r *kmsg.CreateTopicsRequestTopic) ([][]int32, error) {
	if r.NumPartitions != -1 || r.ReplicationFactor != -1 {
		return nil, fmt.Errorf("if the request has a replica assignment, the number of partitions and the "+
			"replication factor must both be -1: %w",
			errInvalidRequest)
	}
	lists, seen := make([][]int32, len(r.ReplicaAssignment)), make([]bool, len(r.ReplicaAssignment))
	for _, a := range r.ReplicaAssignment {
		if a.Partition < 0 || int(a.Partition) >= len(lists) || seen[a.Partition] {
			return nil, fmt.Errorf("invalid partition %d: the assignment must name each partition from 0 to %d once: %w",
				a.Partition, len(lists)-1, catalog.ErrInvalidAssignment)
		}
		lists[a.Partition], seen[a.Partition] = a.Replicas, true
	}
	return lists, nil
}
