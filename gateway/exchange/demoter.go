package exchange

import "troupe/partitions/catalog"

// Demoter is an optional interface of a Broker that can demote and promote brokers. actors.Router
// implements it. Callers must write the audit log.
type Demoter interface {
	Demote(c catalog.Demote, done func(error))
}

// DemoterOf returns the broker's Demoter, or nil.
func DemoterOf(b Broker) Demoter { return optional[Demoter](b) }
