// Package native serves Troupe's own protocol, whose wire format is in package protocol. A Session
// decodes a frame, calls the exchange.Broker, and encodes the reply. It makes no decisions about
// records, and keeps no state beyond a connection.
//
// Protocol plugs it into a gateway.Server, and Begin serves a client in the broker's own process. The
// package gets everything else from exchange.ConnConfig, and does not import gateway. DescribeCluster
// and MeasureLag give the broker's probes and metrics the same view that clients get.
//
// Guarantees:
//   - A Session has no socket, goroutine or clock. Its driver, a server or a simulation, decides
//     when bytes move. Every frame received gets exactly one reply.
//   - The Broker is called in the order in which frames arrive, and a request waits for earlier
//     ones that could change its outcome (ordering.go). A partition gets a connection's batches in
//     order, even when they must wait for it (exchange.Pipeline). Replies are sent as soon as
//     they are ready, in any order.
//   - A broker reports that a topic does not exist only if its catalog is at least as new as the
//     request (exchange.Backlog). If it cannot verify that, it says so.
//   - ACLs are checked before existence, so a client cannot learn whether a topic that it may not
//     use exists.
//   - Every batch passes batch.Validate before the Broker sees it.
//
// Start reading at session.go and apis.go, then produce.go and fetch.go.
package native
