// Package experiment runs the benchmarks that need their own brokers: startup, shutdown, failover,
// idle cost and scaling to thousands of partitions. It starts brokers as local processes in a
// temporary directory, and loads them with package bench.
//
// Invariants:
//   - An experiment always stops its brokers and deletes their data, unless it found data loss.
//   - Comparisons run in interleaved rounds that alternate which side goes first, and report
//     medians.
//
// Start with broker.go. The many_*.go files are the parts of `troupe bench many`. Most other files
// hold one experiment each.
package experiment
