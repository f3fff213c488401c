package actors

import (
	"errors"

	"troupe/partitions"
	"troupe/partitions/id"
)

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
