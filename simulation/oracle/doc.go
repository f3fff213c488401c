// Package oracle checks a history of client operations for anomalies. A History holds the sends,
// reads and offset requests of all clients of a run, whether simulated or against real processes.
// Oracle.Judge returns the first invariant that they violate.
//
// The oracle knows nothing of brokers, faults or schedulers. The caller tells it what to excuse:
// deleted partitions, damage to a partition's only replica (Harm), and clock offsets (Clocks).
//
// Start reading at history.go, then oracle.go.
package oracle
