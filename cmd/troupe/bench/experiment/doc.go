// Package experiment runs the benchmarks of `troupe bench` that need their own brokers: failover,
// startup, and the cost of thousands of partitions. It starts brokers as local processes in a
// temporary directory, and loads them with package bench.
//
// An experiment always stops its brokers and deletes their data, unless it found data loss.
//
// Start with broker.go. The experiments are failover.go, restart.go and many_start.go.
package experiment
