// Package broker runs a broker process for `troupe serve`.
//
// It connects the other packages and does the process-wide work that they may not do themselves. It
// opens the ports, finds the cluster, reads secrets and certificates, budgets memory and open
// files, serves metrics and health checks over HTTP, reports to systemd, and exports trace spans.
//
// Invariants:
//   - A broker opens its parts in the order of service.open and closes them in reverse. The HTTP
//     server starts before the data is opened and stops after it is closed, so that slow startups
//     and shutdowns can be observed.
//   - A port that other machines can reach rejects brokers that have no secret or certificates. It
//     also rejects clients that do not encrypt and log in, unless --insecure is set (clients.go).
//   - A cluster that starts at the address of another cluster's missing broker rejects writes
//     (second_cluster.go). A data directory that is older than what its peers know never joins
//     (reservations.go), and stays rejected (stale_copy.go).
//   - An invalid configuration causes a terminal.UsageError before anything is written.
//
// Start reading at Serve in serve.go, then service.go.
package broker
