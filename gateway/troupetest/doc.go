// Package troupetest runs a broker inside a test: the real one, with its log on a disk of the test's own, in one call and
// without a port to choose.
//
//	func TestOrders(t *testing.T) {
//		broker := troupetest.Start(t, troupetest.WithTopic("orders", 3))
//		c := broker.Client(t)
//		…
//	}
//
// WithTLS and WithUser make it a broker as on a network, which asks who its clients are:
//
//	broker := troupetest.Start(t, troupetest.WithTLS(), troupetest.WithUser("ann", "secret", "read,write topic:orders"))
//	c := broker.Client(t, client.WithLogin("ann", "secret"))
//
// Open and Close do the same for an Example or a TestMain. StartCluster starts several that replicate to each other; Kill and Start
// try what fail-over does to a program. With WithAdvertisedBrokers, Kafka clients see every broker.
//
// It joins the rooms as cmd/troupe does, and adds nothing to them. Start reading at broker.go.
package troupetest
