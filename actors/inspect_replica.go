package actors

import (
	"errors"
	"fmt"
	"slices"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A request for the state of one replica's log, for a recovery:
//
//	40 inspect   replica u64
//	             as the response to 5
//
// Unlike a description, it also reaches a replica that is ruined and no longer runs. Forgotten is
// also set for a damaged log that the other replicas have failed to repair.
const reqInspect = 40

var inspectKind = requestKind{
	number: reqInspect, encodeError: peerRequest.describeError,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		done := func(s partitions.Status) { in.respond(in.described(s)) }
		q := &describeRequest{partition: in.partition, replica: id.Replica(r.u64()), inspect: true, done: done}
		return q, r.end("inspect")
	},
}

// serveInspect responds to another broker's request to inspect a replica.
func (n *Node) serveInspect(in inbound, r frameReader) error {
	q, err := inspectKind.decode(in, r)
	if err == nil {
		n.shared.inspect(n.router.find(in.partition), q.(*describeRequest))
	}
	return err
}

// inspect responds to a request to inspect a replica on this broker. running is the partition's replica
// that runs here, or nil.
func (s *shared) inspect(running *address, q *describeRequest) {
	if running != nil && running.replica == q.replica {
		q.renumber(running.next())
		running.submit(q)
		return
	}
	var assignment catalog.Assignment
	if state := s.newest.Load(); state != nil {
		assignment, _ = state.Assignment(q.partition)
	}
	if !slices.Contains(assignment.Ruined, q.replica) {
		q.respond(partitions.Status{Partition: q.partition, Replica: q.replica, Role: partitions.RoleOpening})
		return
	}
	s.seams.Pool.Run(env.WorkOpen, func() {
		defer s.RecoverPanic("inspect", q.reject)
		q.respond(s.inspectRuined(q.partition, q.replica))
	})
}

// inspectRuined reads the state of a replica that no longer runs.
func (s *shared) inspectRuined(p id.Partition, r id.Replica) partitions.Status {
	status := partitions.Status{Partition: p, Replica: r, Node: s.node, Role: partitions.RoleQuarantined, Forgotten: true}
	if !s.seams.Disk.Registered(r) {
		return status
	}
	log, err := s.seams.Disk.Open(p, r)
	if err != nil {
		status.Problem = err.Error()
		if !errors.Is(err, partitions.ErrDamaged) {
			status.Role = partitions.RoleOpening // it may still be closing
		}
		return status
	}
	defer s.closeCopied(log)
	q := replica.NewQuarantine(log, fmt.Errorf("replica %d was already removed from the partition", r))
	status = q.Status(status)
	status.Forgotten, status.Problem = true, q.String()
	return status
}

// DescribeReplica returns the state of one replica, on any broker. A replica that does not respond is
// described as stopped, with the reason.
func (r *Router) DescribeReplica(p id.Partition, replica partitions.Placed, done func(partitions.Status)) {
	r.sendToReplica(p, replica, statusRequest(p, replica, done))
}

// sendToReplica sends a request to the broker of a replica, whether or not it is the leader.
func (r *Router) sendToReplica(p id.Partition, replica partitions.Placed, q forwarded) {
	if replica.Node != r.shared.node {
		r.shared.peers.to(replica.Node).request(p, q)
		return
	}
	a := r.find(p)
	if a == nil {
		q.reject(errors.New("the replica is not running on this broker"))
		return
	}
	q.renumber(a.next())
	a.submit(q)
}
