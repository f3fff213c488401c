package native

import (
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// routeByRack lets this broker's followers serve a fetch from its own rack. It rejects the partitions
// that it would have to forward, so that the client need not wait for a broker that is cut off.
func (s *Session) routeByRack(f *exchange.FetchRequest, state *catalog.State, rack string) {
	reader, ok := exchange.NewRackReader(s.broker, state, rack)
	if !ok || !reader.Local() {
		return
	}
	f.Follower = true
	f.Divert = func(p id.Partition, _ bool) error {
		if reader.Serves(p) {
			return nil
		}
		leader, term := s.broker.Leader(p)
		return &partitions.NotLeaderError{Leader: leader, Term: term}
	}
}

// readRack returns the rack in which a broker serves fetches from its followers, or "".
func readRack(state *catalog.State, n id.Node) string {
	node := state.Nodes[n]
	if node != nil && node.Demotion.Cause == partitions.NotDemoted {
		return node.Rack
	}
	return ""
}
