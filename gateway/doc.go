// Package gateway speaks with clients. It reads frames, asks the Broker, and writes frames. It decides nothing about records, keeps no state beyond a
// connection, and knows neither actors nor disks.
//
// What holds:
//   - A Session has no socket, no goroutine and no clock. Its driver, a Server or a simulation, decides when bytes move. Every frame received leads
//     to exactly one reply.
//   - The Broker is called in the order in which frames arrive, and a request waits for earlier ones that could change its outcome
//     (ordering.go). A partition gets a connection's batches in order, also when they must wait for it (exchange/pipeline.go).
//     Replies leave as soon as they are ready, in any order.
//   - A client hears that a topic does not exist only from a broker whose catalog is as new as the request (exchange/backlog.go). A broker that
//     cannot know this says so.
//   - Rights are checked before existence: a topic that a client may not use looks like one that does not exist.
//   - Every batch passes batch.Validate before the Broker sees it.
//   - A listener that demands TLS reads nothing from a client without it, and answers nothing that the client could misread (tls_handshake.go).
//   - Failing logins get a bounded share of the processors, by address, and lock nobody out (login_rate.go).
//   - No client waits until another one takes its answers. A goroutine that sends for many clients only encodes small frames, and writes only what a
//     socket takes at once (reply_senders.go).
//   - Every queue is bounded. A connection whose unanswered requests reach the limit, in number or in bytes, is not read any further.
//
// Start reading at session.go and apis.go, then produce.go and fetch.go. Only server.go, connection.go, sending.go, the
// direct writers and the TLS files know sockets. The language itself is in package protocol.
package gateway
