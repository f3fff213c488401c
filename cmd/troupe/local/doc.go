// Package local runs brokers as child processes of this program, on loopback.
//
// It is used by `troupe dev`, `troupe demo`, benchmarks that need their own broker, and the tests
// of the commands.
//
// Invariants:
//   - A broker keeps its addresses across restarts, so that clients and the other brokers find it.
//   - The caller must stop each process that it starts, with Drain or with Kill (SIGKILL). On Linux
//     a child is also killed when this process exits.
//
// Start reading at Cluster in cluster.go; process.go is a single broker.
package local
