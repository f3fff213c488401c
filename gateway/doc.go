// Package gateway accepts client connections and serves Troupe's native protocol. It reads frames,
// calls the Broker, and writes frames. It makes no decisions about records, keeps no state beyond a
// connection, and knows neither actors nor disks.
//
// Guarantees:
//   - A Session has no socket, goroutine or clock. Its driver, a Server or a simulation, decides
//     when bytes move. Every frame received gets exactly one reply.
//   - The Broker is called in the order in which frames arrive, and a request waits for earlier
//     ones that could change its outcome (ordering.go). A partition gets a connection's batches in
//     order, even when they must wait for it (exchange/pipeline.go). Replies are sent as soon as
//     they are ready, in any order.
//   - A broker reports that a topic does not exist only if its catalog is at least as new as the
//     request (exchange/backlog.go). If it cannot verify that, it says so.
//   - ACLs are checked before existence, so a client cannot learn whether a topic that it may not
//     use exists.
//   - Every batch passes batch.Validate before the Broker sees it.
//   - A listener that requires TLS reads no plaintext request, and sends nothing that a plaintext
//     client could misread (tls_handshake.go).
//   - Failed logins get a bounded share of the CPU per address, and lock no client out
//     (login_rate.go).
//   - No client waits for another one to read its responses. A goroutine that sends for many
//     clients encodes only small frames, and writes only what a socket accepts without blocking
//     (reply_senders.go).
//   - Every queue is bounded. A connection whose outstanding requests reach the limit, in number or
//     in bytes, is not read any further.
//
// Start reading at session.go and apis.go, then produce.go and fetch.go. Only server.go,
// connection.go, sending.go, http_port.go, the direct writers and the TLS files use sockets. The wire
// format is in package protocol.
package gateway
