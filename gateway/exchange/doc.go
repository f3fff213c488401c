// Package exchange holds the request handling that the native and Kafka protocols share: the Broker
// interface, the Limits, and the memory budget of all connections.
//
// It has no sockets and does no framing. It returns the errors of the packages behind the gateway,
// and each protocol translates them into its own codes.
//
// Start reading at broker.go, then catalog_view.go (which topic a request means), fetch.go (how
// partitions share the bytes of a response), fetch_set.go (how a fetch skips idle partitions) and
// budget.go. Work queues begin at queues.go and acquire.go.
package exchange
