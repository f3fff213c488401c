package exchange

import "troupe/partitions"

// BrokerLister is an optional interface of a Broker. actors.Router implements it.
type BrokerLister interface {
	// Brokers is Cluster for routing requests: it may lack problems and usage, and its cost does not
	// grow with the number of partitions.
	Brokers() partitions.ClusterView
}

// Brokers returns the result of b's Brokers method, or of Cluster if it has none.
func Brokers(b Broker) partitions.ClusterView {
	if l := optional[BrokerLister](b); l != nil {
		return l.Brokers()
	}
	return b.Cluster()
}
