package exchange

import (
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// RackReader is a consumer that wants to read from a replica in its own rack, for one fetch.
type RackReader struct {
	broker Broker
	state  *catalog.State
	rack   string
}

// NewRackReader reports false if the consumer has no rack.
func NewRackReader(b Broker, state *catalog.State, rack string) (RackReader, bool) {
	if rack == "" {
		return RackReader{}, false
	}
	return RackReader{broker: b, state: state, rack: rack}, true
}

// Local reports whether this broker is in the consumer's rack.
func (r RackReader) Local() bool { return r.InRack(r.broker.Self()) }

// InRack reports whether a broker is in the consumer's rack.
func (r RackReader) InRack(n id.Node) bool {
	node := r.state.Nodes[n]
	return node != nil && node.Rack == r.rack
}

// Serves reports whether this broker serves a partition from its own replica.
func (r RackReader) Serves(p id.Partition) bool {
	if r.broker.Follows(p) {
		return true
	}
	_, leads := r.broker.ReadReplicas(p)
	return leads
}

// Follower returns a broker in the consumer's rack that serves a partition which this broker leads,
// or 0. It considers those that reachable accepts, and spreads a topic's partitions over them.
func (r RackReader) Follower(p id.Partition, reachable func(id.Node) bool) id.Node {
	followers, _ := r.broker.ReadReplicas(p)
	var buffer [8]id.Node
	candidates := buffer[:0]
	for _, n := range followers {
		if r.InRack(n) && reachable(n) {
			candidates = append(candidates, n)
		}
	}
	if len(candidates) == 0 {
		return 0
	}
	return candidates[int(p.Number)%len(candidates)]
}

// divert applies FetchRequest.Divert to a part, and reports whether that has ended it. The fetch then
// stops waiting. A part that has made progress keeps it, and is diverted by the next fetch.
func (f *Fetch) divert(p *FetchPart) bool {
	if f.Divert == nil || p.Next != p.Offset {
		return false
	}
	e, inRange := p.Entry, false
	if e != nil && !e.removed() {
		e.watch()
		inRange = e.local && e.contains(p.Offset)
	}
	if p.Err = f.Divert(p.Partition, inRange); p.Err == nil {
		return false
	}
	p.resting = false
	if inRange {
		p.setBounds(e.bounds)
	}
	if f.stage == fetchWaiting {
		f.endWaits()
	}
	return true
}
