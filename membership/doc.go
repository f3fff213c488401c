// Package membership tracks which brokers are in the cluster and alive, and computes where replicas
// belong.
//
// It provides one broker's view at one moment, and the views of two brokers may differ. A view
// therefore decides nothing: it suggests candidates, and a quorum elects.
//
// # Guarantees
//
// Views come from gossip (serf). A start is one run of a broker, identified by its incarnation and
// nonce.
//   - A View is immutable and sorted by node, and the versions of one feed increase. It contains
//     this broker, as alive, and the other members of its cluster. Members that failed or left
//     remain for a day, as not alive.
//   - Two clusters never merge. A member of another cluster is rejected, however it is encountered.
//     A broker without a cluster adopts the first one that it meets, once, and gossips that only
//     after it is durable.
//   - A cluster has one catalog. Brokers with another catalog epoch are rejected. When two epochs
//     meet, the brokers of the lower one stop.
//   - A node has one live start. Of two starts, the one with the lower incarnation is rejected. A
//     higher one at another address waits until the earlier start is dead: gossip has detected
//     that, or nothing listens at its address (moved_broker.go). So a copy of a data directory
//     cannot displace the original.
//   - If two copies start together, both apply the same rule and one stops (duplicate_rule.go). A
//     copy that finds its original running stops (running_original.go), and a start that
//     Options.CheckStart rejects never becomes a member.
//   - Gossip never leaves this machine without a key. Any program with the key can gossip anything,
//     so a decision based on gossip must be harmless if it is wrong.
//   - Notices (notice.go) are an exception: a wrong one can stop a broker or fence a new cluster
//     until an operator acts, but it deletes nothing.
//   - Serf receives only the messages that brokers send (filter.go). Connections and messages from
//     unknown senders are limited (transport.go).
//   - Events only trigger a refresh. A View is built from serf's whole state, so late, duplicated
//     and lost events have no effect.
//
// # Guide to the source
//
// Start with view.go and cluster.go. The pure rules that gossip applies are in admission.go,
// duplicate_rule.go, filter.go, bootstrap.go, flapping.go and tags.go.
//
// Placement is in placement.go, which lists its aims. stages.go pursues them on a layout (layout.go),
// with racks.go, free_space.go, balance.go, chain.go and traffic.go, and ring.go breaks ties. It is a
// pure function on integers: it uses no clock, randomness, floating point or map order.
//
// Goroutines, clocks and the network are in cluster.go, watch.go, rejoin.go, moved_broker.go,
// merge_delegate.go, notice.go, notice_streams.go, running_original.go, addresses.go, seeds.go and
// transport.go. Simulations supply Views instead.
package membership
