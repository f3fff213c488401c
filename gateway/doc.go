// Package gateway accepts client connections. It reads frames, passes them to the protocol of their
// listener, and writes the replies. The protocols are packages native and kafka, which plug in through
// exchange.Protocol. It makes no decisions about records, keeps no state beyond a connection, and knows
// neither actors nor disks.
//
// Guarantees:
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
// Start reading at server.go and connection.go, then sending.go. http_port.go admits the clients of an
// HTTP listener under the same limits.
package gateway
