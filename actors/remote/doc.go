// Package remote carries opaque frames between brokers over authenticated connections.
//
// A link delivers a frame at most once, and does not report lost ones. The layers above it retry,
// and recognize stale frames by term, epoch or request id.
//
// It makes no decisions, and imports no Troupe package but partitions/id. It uses real sockets,
// clocks, goroutines and randomness, so simulations replace it with their own network.
//
// # Protocol
//
// A connection carries frames in one direction, from the broker that dialed it. It begins with TLS, unless
// the cluster has no secret, and with a hello from each side (hello.go). Frames follow, each after its
// length (frames.go). ALPN and the hello both name the protocol's version.
//
// # Threats
//   - Outsiders can reach the port. They may send garbage, speak their own TLS, hold connections
//     open, or have another cluster's secret.
//   - A copy of a data directory may start with the id of a live node.
//   - Members can be mistaken. An address may belong to another node by now, or a broker may use a
//     version that this one does not know.
//
// None of these may crash the process, reach an actor, impersonate a node, grow memory without
// bound, fill the log, or disturb the links between other brokers. A broker with the secret is
// trusted, and may claim to be any node. It can still flood the link, within its budget.
//
// # Defenses
//   - On encrypted links (tls.go, keyring.go), both sides present certificates that name
//     their cluster and node, issued from the secret (certificate.go). Only a certificate signed by
//     an accepted secret, or by the operator's CA, gets as far as the hello. Without a secret, the
//     port must be on loopback, and only loopback addresses are dialed.
//   - Each hello is checked against the certificate, against earlier starts of that node
//     (known_peers.go) and against gossip (Options.Admit). Another cluster or epoch, an earlier start,
//     a copy, and a version that is unknown or too old are rejected.
//     A dialer also rejects any node but the one that it meant to reach.
//   - Connections are counted, and so are each host's unfinished handshakes, which time out
//     (listener.go). A connection gets its buffers only after its handshake.
//   - A frame's length is checked before it is allocated. A peer can address nothing: its frames go
//     to Options.Receive, with the node that it authenticated as.
//   - A connection ends when its peer is silent, or does not acknowledge data (socket.go).
//   - A rejection is logged with a remedy, once per cause and peer, and then once a minute
//     (peer_log.go).
//
// # Invariants
//   - A frame is delivered at most once, whole, and attributed to the node that its connection
//     authenticated as. The frames from one caller to one node that arrive do so in order. If a
//     node has two connections, only the newer one's frames are delivered.
//   - A node may also have a bulk connection (bulk.go). Order and bounds hold for each connection
//     by itself.
//   - Send never blocks. The bytes queued for a peer are bounded by PeerBytes until they are written.
//     A connection is not read while its frame is being delivered, so TCP holds back a peer that
//     sends faster than Receive returns.
//   - No state of one connection attempt reaches the next (dialed_link.go).
//
// crash.go finds out whether a peer's process has ended.
//
// Start reading at link.go, then outbound.go and writer.go (frames out), inbound.go and receiver.go
// (frames in).
package remote
