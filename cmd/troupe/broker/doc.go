// Package broker is `troupe serve`: it joins the rooms to one running broker, and does for the process what no room may do itself. It
// opens the ports, finds the cluster, reads secrets and certificates, shares memory and open files, serves metrics and health
// over HTTP, tells systemd how it is, and sends the spans of traced requests to a collector.
//
// What holds:
//   - A broker opens its parts in the order of service.open and closes them in the opposite one. The HTTP server is there before the data
//     is opened and after it was closed, so that a slow start and a slow end can be seen.
//   - What other machines can reach is refused to other brokers without a secret or certificates, and to clients that neither encrypt nor log
//     in, unless --insecure says otherwise (clients.go).
//   - A cluster that starts at the address of another cluster's missing broker rejects writes (second_cluster.go). A data directory that is
//     older than what its peers know never joins (reservations.go), and stays refused (stale_copy.go).
//   - Configuration that cannot work is a terminal.UsageError, before anything was written.
//
// Start reading at Serve in serve.go, then service.go.
package broker
