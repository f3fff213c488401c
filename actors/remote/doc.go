// Package remote links brokers. It carries frames, whose meaning it does not know, from one broker to another through protoactor's remote, and lets
// nobody else in. A link delivers a frame at most once, and does not report lost ones. Everything above it retries, and recognises outdated frames by
// term, epoch or request id.
//
// It decides nothing and imports no room but partitions/id. Simulations replace it by a network of their own, because it uses real sockets, clocks,
// goroutines and randomness.
//
// # Threats
//
//   - Strangers reach the port. They send garbage, speak TLS or HTTP/2 of their own, hold connections open, or have another cluster's secret.
//   - Copies of a data directory start under the id of a node that is alive.
//   - Members err. An address may belong to another node by now, or a broker may speak a version that this one does not know.
//
// None of these may end the process, reach an actor, speak for a node, grow memory without bound, fill the log, or disturb links between others. A
// broker with the secret is trusted, and may claim any node. It can still flood the link, within its budget.
//
//   - On encrypted links (transport.go, keyring.go) both sides show certificates that name cluster and node, made from the secret (certificate.go).
//     Only certificates that an accepted secret, or an operator's own authority, has signed get as far as HTTP/2. Without a secret the port must be
//     on loopback, and only processes of this machine are dialed.
//   - Both sides say hello before the first frame (identity.go). The hello is checked against the certificate, against earlier starts of that node
//     (known_peers.go) and against gossip (Options.Admit). Refused are another cluster or epoch, an earlier start, a copy, another version, and for a
//     dialer any node but the one it meant.
//   - Every call but the one stream is refused (inbound.go). On the stream the guard (guard.go) accepts messages of one form only, and addresses them
//     itself. The library alone would look types up by name, index lists by the sender's numbers and deliver to any actor, and so would crash or
//     obey. The link has an actor system of its own, in which there is no partition to reach.
//   - A refusal is logged with the next step, once for each cause and peer, then once a minute (refusals.go).
//
// # Invariants
//
//   - A frame is delivered at most once, whole, under the node that its stream was authenticated as. Frames from one caller to one node that arrive,
//     arrive in order. If a node has two streams, only frames of the newer one are delivered.
//   - Send never blocks. Bytes that wait for a peer are bounded by PeerBytes until gRPC has taken them, whatever the library's queues hold. Bytes
//     that wait for Receive are bounded by windowBytes and one message for each peer: a stream is not read while its
//     frames are delivered (mailbox.go).
//   - Nothing of one attempt at a link reaches the next one, because the library sees a new address each time (outbound.go).
//
// The library connects, batches and dispatches, but it sees only a placeholder for each frame. The
// frames bypass its serializer (codec.go), so a sender copies a frame only into the connection's
// write buffer, and a receiver allocates it once.
//
// A process has one Link: the library's Start replaces gRPC's logger, which a second Link would read meanwhile.
//
// Start reading at link.go, then outbound.go (frames out), inbound.go and receiver.go (frames in).
package remote
