package actors

import (
	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// A guard restricts where a request may go. It is called each time the request is about to be sent
// to a broker, also to this one, and again after a redirect. If it returns an error, the request is
// rejected with that error and has had no effect. A guard runs on any goroutine and must not block.
// A nil guard allows every broker.
type guard = func(target id.Node) error

// Self returns this broker's ID.
func (r *Router) Self() id.Node { return r.shared.node }

// ProduceGuarded is Produce with a guard. The guard may be skipped if this broker leads.
func (r *Router) ProduceGuarded(p id.Partition, q partitions.Produce, g guard, done func(partitions.ProduceAnswer)) {
	r.produce(p, q, g, done)
}

// CoordinateGuarded is Coordinate with a guard.
func (r *Router) CoordinateGuarded(q groups.Request, g guard, done func(groups.Answer)) (giveUp func()) {
	return r.coordinate(q, g, done)
}

// TransactGuarded is Transact with a guard.
func (r *Router) TransactGuarded(q transactions.Request, g guard, done func(transactions.Answer)) {
	transactionKind.sendGuarded(r, q, g, done)
}
