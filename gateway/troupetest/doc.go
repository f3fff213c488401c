// Package troupetest runs real Troupe brokers inside a Go test. Each broker runs in the test's
// process, stores its data in a temporary directory, and serves the native and Kafka protocols on
// free loopback ports.
//
//	func TestOrders(t *testing.T) {
//		broker := troupetest.Start(t, troupetest.WithTopic("orders", 3))
//		c := broker.Client(t)
//		// ...
//	}
//
// Kafka clients connect to [Broker.KafkaAddr]. In an example or TestMain, where there is no
// [testing.TB], use [Open] and [Broker.Close] instead of [Start].
//
// # TLS and authentication
//
// [WithTLS] and [WithUser] make the broker require TLS and a login:
//
//	broker := troupetest.Start(t, troupetest.WithTLS(),
//		troupetest.WithUser("ann", "secret", "read,write topic:orders"))
//	c := broker.Client(t, client.WithLogin("ann", "secret"))
//
// # Compacted topics
//
// [WithCompactedTopic] creates a compacted topic. Call [Broker.Compact] to test how a program
// handles a log from which superseded records have been removed.
//
// # Transactions
//
// Transactions need no option: call [client.Client.Transact] or [client.Group.Transact], or use a
// transactional Kafka producer.
//
// # Tiered storage
//
// [WithStore] gives the brokers an in-memory object store, which a test can make fail, hang or return
// wrong bytes. With [WithSegmentBytes], a few records are enough to fill a segment.
//
// # Clusters and failover
//
// [StartCluster] starts a replicated cluster. Use [Cluster.Kill] and [Cluster.Start] to test how a
// program handles failover. With [WithAdvertisedBrokers], Kafka clients see every broker.
package troupetest
