package kafka

import (
	"fmt"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A fetch with a rack (KIP-392) is handled by where the broker is:
//
//	this broker               its replica   result
//	in the client's rack      serves        records, from the leader or the follower
//	in the client's rack      does not      NOT_LEADER_OR_FOLLOWER, so the client returns to the leader
//	in another rack           leads         no records, but a follower in the client's rack
//	in another rack           does not      forwarded, but see returnToLeader
//
// Any other fetch is handled like one without a rack. So is one whose client could not reach the
// broker that it would be sent to.

// noReadReplica is the preferred read replica of a partition that is not redirected.
const noReadReplica = -1

// readReplica is the number of the broker that a client should fetch a partition from. It ends a part
// like an error, but the client gets no error code.
type readReplica int32

func (r readReplica) Error() string { return fmt.Sprintf("fetch from broker %d instead", int32(r)) }

// rackRouter routes the partitions of one fetch. The fetch serializes its calls.
type rackRouter struct {
	exchange.RackReader
	session *Session
	view    *View // nil until it is needed
}

// routeByRack makes a fetch prefer the replicas in the client's rack, if it has one. It returns the
// router if this broker is in another rack, and otherwise nil.
func (s *Session) routeByRack(f *exchange.FetchRequest, state *catalog.State, rack string) *rackRouter {
	reader, ok := exchange.NewRackReader(s.cfg.Broker, state, rack)
	if !ok {
		return nil
	}
	r := &rackRouter{RackReader: reader, session: s}
	if f.Follower = reader.Local(); f.Follower {
		f.Divert = r.toLeader
		return nil
	}
	f.Divert = r.toFollower
	return r
}

// toLeader rejects a partition that this broker would have to forward. Clients stay with a read
// replica for minutes unless it fails, even if it is cut off or the replica has moved.
func (r *rackRouter) toLeader(p id.Partition, _ bool) error {
	if r.Serves(p) {
		return nil
	}
	if leader, _ := r.session.cfg.Broker.Leader(p); r.reachable(leader) {
		return exchange.ErrRedirect
	}
	return nil
}

// toFollower redirects a partition that this broker leads. An offset that is out of range stays
// here: clients accept that error only from the leader, and would be sent back and forth.
func (r *rackRouter) toFollower(p id.Partition, inRange bool) error {
	if !inRange {
		return nil
	}
	if follower := r.Follower(p, r.reachable); follower != 0 {
		return readReplica(r.view.number(follower))
	}
	return nil
}

// leaderHintsFrom is the first version of Fetch whose errors name the leader and its epoch.
const leaderHintsFrom = 12

// returnToLeader returns the error that replaces a forwarded partition's records, or nil. Only the
// leader names a read replica, so a client would keep reading across racks if it came here:
//   - by a guess in Metadata during an election. A guess has no epoch, so nothing fences it.
//   - by a race in librdkafka, when its read replica becomes the leader. It then has the current epoch
//     and believes that this broker is that leader, so it would retry here after any error.
func (r *rackRouter) returnToLeader(p id.Partition, version int16, epoch int32) error {
	switch leader, _ := r.session.cfg.Broker.Leader(p); {
	case !r.reachable(leader):
	case hasEpoch(epoch) && r.InRack(leader):
		return readReplica(r.view.number(leader))
	case !hasEpoch(epoch) && version >= leaderHintsFrom:
		return exchange.ErrRedirect
	}
	return nil
}

// reachable reports whether Metadata gives the client an address for another broker.
func (r *rackRouter) reachable(n id.Node) bool {
	s := r.session
	if n == 0 || n == s.redirector.self || !s.redirector.advertised(n) {
		return false
	}
	if r.view == nil {
		r.view = new(s.numbers.Look(s.cfg.Broker))
	}
	return r.view.numbers != nil && r.view.listed(n)
}
