package exchange

import (
	"fmt"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// A Guard decides whether a request may be sent to a broker. It is called on any goroutine, each
// time the request is routed, and must not block. Its error becomes the request's error.
type Guard = func(target id.Node) error

// Errors of guards.
var (
	// ErrRedirect means that the client must send the request to the leader itself.
	ErrRedirect = fmt.Errorf("another broker leads the partition: %w", partitions.ErrNotLeader)
	// ErrDisconnected means that the request was dropped because its client has left.
	ErrDisconnected = fmt.Errorf("the connection is closing: %w", partitions.ErrNotReady)
)

// WithGuard returns a broker that applies g to requests to coordinators. Those requests bypass
// the audit log.
func WithGuard(b Broker, g Guard) Broker { return &guarded{Broker: b, guard: g} }

type guarded struct {
	Broker
	guard Guard
}

func (b *guarded) Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	return b.CoordinateGuarded(q, b.guard, done)
}

func (b *guarded) Transact(q transactions.Request, done func(transactions.Answer)) {
	b.TransactGuarded(q, b.guard, done)
}

// WhileConnected returns a guard that rejects a request with ErrDisconnected once closed is set, or
// disconnected, which may be nil, returns true. A request that fences must not be forwarded after
// its client has left, because the client may have started again through another broker.
func WhileConnected(closed *atomic.Bool, disconnected func() bool) Guard {
	return func(id.Node) error {
		if closed.Load() || disconnected != nil && disconnected() {
			return ErrDisconnected
		}
		return nil
	}
}
