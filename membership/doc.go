// Package membership knows which brokers are in the cluster, which of them are alive, and where replicas belong. It shows this as one broker sees it
// at one moment. It decides nothing: a view nominates, a quorum elects, and the views of two brokers may differ.
//
// Views come from gossip (serf). What holds:
//
//   - A View is immutable, sorted by node and numbered; the versions of one feed rise. It shows this broker as alive, and the members of its cluster.
//     Those that failed or left stay in it, not alive, for a day.
//   - Two clusters never mix. A member of another cluster is refused, however it is met. A broker without a cluster adopts the first one that it
//     meets, once, and gossips that only when it is durable.
//   - A cluster has one catalog. Brokers of another epoch of it are refused. When two epochs meet, the brokers of the lower one stop.
//   - A node has one living start. Of two starts the one with the lower incarnation is refused. A higher one at another address waits until the
//     earlier start is dead: gossip has found that out, or nothing listens at its address any more (moved_broker.go). So a copy of a data directory
//     cannot push out the original. If two copies start together, both apply the same rule and one ends (duplicate_rule.go). A copy
//     that finds its original running ends (running_original.go), and a start that Options.CheckStart rejects is never a member.
//   - Nothing leaves this machine without a key. Any program with the key can gossip anything, so a decision based on gossip must be harmless if it
//     is wrong.
//   - Notices (notice.go) are an exception: a wrong one can stop a broker or fence a new cluster until an operator acts, but it deletes nothing.
//   - Serf receives only what brokers send (filter.go). Connections and messages of strangers are bounded (transport.go).
//   - Events only cause another look. A View is read from serf's whole state, so late, doubled and lost events change nothing.
//
// Placement is a pure function of whole numbers: no clock, no randomness, no floating point, no map order. Goroutines, clocks and the network are in
// cluster.go, watch.go, rejoin.go, moved_broker.go, merge_delegate.go, notice.go, running_original.go,
// addresses.go and transport.go; simulations feed Views instead.
//
// Start reading at view.go and cluster.go. The pure rules that gossip asks are in admission.go, duplicate_rule.go, filter.go, bootstrap.go, flapping.go and
// tags.go. Placement is in placement.go, over ring.go and balance.go.
package membership
