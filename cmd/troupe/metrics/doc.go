// Package metrics exports a broker's metrics to Prometheus.
//
// Other packages report events through the meter interfaces that they define (actors.Meter,
// gateway.Meter), and are queried for their state during a scrape. This package only observes.
//
// Invariants:
//   - Names are troupe_<package>_<thing>_<unit>, in seconds and bytes. docs/reference/METRICS.md lists them
//     all, and a test compares that page with the registry.
//   - A hot path costs a few atomic additions per batch, request or fsync, and nothing per record.
//     Values that require visiting every partition are computed during a scrape.
//   - The number of series is bounded. Labels are roles, APIs and error codes, which are fixed
//     lists. Only three gauges have partition labels, for a limited number of partitions. The
//     metrics of consumer lag and of queues have a limit too, and sum the rest under one label.
//   - The registry is private, so metrics that libraries register globally do not appear.
//
// Start reading at metrics.go.
package metrics
