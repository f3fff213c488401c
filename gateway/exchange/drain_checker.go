package exchange

import "troupe/partitions/id"

// DrainChecker is an optional interface of a Broker that knows whether a drain fits on the other
// brokers' disks. actors.Router implements it.
type DrainChecker interface {
	CheckDrainRoom(n id.Node, done func(error))
}

// DrainCheckerOf returns the broker's DrainChecker, or nil.
func DrainCheckerOf(b Broker) DrainChecker { return optional[DrainChecker](b) }
