// Package network carries frames between simulated brokers, with only the guarantees of actors.Peers.
//
// Links lose, delay, repeat and corrupt frames at the rates of the run's Weather (link.go). They also
// stall, close and are blocked by network partitions (cuts.go).
package network
