// Package remote carries opaque frames between brokers over authenticated connections.
//
// It is built on protoactor's remote package, called the library below. A link delivers a frame at
// most once, and does not report lost ones. The layers above it retry, and recognize stale frames
// by term, epoch or request id.
//
// It makes no decisions, and imports no Troupe package but partitions/id. It uses real sockets,
// clocks, goroutines and randomness, so simulations replace it with their own network.
//
// # Threats
//   - Outsiders can reach the port. They may send garbage, speak their own TLS or HTTP/2, hold
//     connections open, or have another cluster's secret.
//   - A copy of a data directory may start with the id of a live node.
//   - Members can be mistaken. An address may belong to another node by now, or a broker may use a
//     version that this one does not know.
//
// None of these may crash the process, reach an actor, impersonate a node, grow memory without
// bound, fill the log, or disturb the links between other brokers. A broker with the secret is
// trusted, and may claim to be any node. It can still flood the link, within its budget.
//
// # Defenses
//   - On encrypted links (transport.go, keyring.go), both sides present certificates that name
//     their cluster and node, issued from the secret (certificate.go). Only a certificate signed by
//     an accepted secret, or by the operator's CA, gets as far as HTTP/2. Without a secret, the
//     port must be on loopback, and only loopback addresses are dialed.
//   - Both sides send a hello before the first frame (identity.go). It is checked against the
//     certificate, against earlier starts of that node (known_peers.go) and against gossip
//     (Options.Admit). Another cluster or epoch, an earlier start, a copy, and a version that is
//     unknown or too old are rejected.
//     A dialer also rejects any node but the one that it meant to reach.
//   - Every call but the one stream is rejected (inbound.go). On that stream, the guard (guard.go)
//     accepts only one form of message, and sets its addresses itself. The library alone would look
//     up types by name, index lists by the sender's numbers and deliver to any actor, so a peer
//     could crash or control it. The link has its own actor system, which contains no partition.
//   - A rejection is logged with a remedy, once per cause and peer, and then once a minute
//     (peer_log.go).
//
// # Invariants
//   - A frame is delivered at most once, whole, and attributed to the node that its stream
//     authenticated as. The frames from one caller to one node that arrive do so in order. If a
//     node has two streams, only the newer one's frames are delivered.
//   - A node may also have a bulk connection (bulk.go). Order and bounds hold for each connection
//     by itself.
//   - Send never blocks. The bytes queued for a peer are bounded by PeerBytes until gRPC has taken
//     them, whatever the library's queues hold. The bytes waiting for Receive are bounded by
//     windowBytes plus one message per peer, because a stream is not read while its frames are
//     being delivered (mailbox.go).
//   - No state of one connection attempt reaches the next, because the library sees a new address
//     each time (outbound.go).
//
// # Use of the library
//
// The library connects and dispatches, but it sees only placeholders: one that opens a stream, and
// one for each frame that arrives. A goroutine for each stream writes the frames in the library's
// format (outbound.go). They bypass its serializer (codec.go), so a sender copies a frame only into
// the connection's write buffer, and a receiver allocates it once.
//
// A process has one Link, because the library's Start replaces gRPC's global logger, which would
// race with a second Link's reads of it.
//
// crash.go finds out whether a peer's process has ended.
//
// Start reading at link.go, then outbound.go (frames out), inbound.go and receiver.go (frames in).
package remote
