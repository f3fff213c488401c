// Package migrate copies a live Kafka or Troupe cluster into Troupe, with the same offsets.
//
// The source is read over the Kafka protocol, and the target is written over the native one. All
// state is in the target: a partition's end offset is the position of its copy, and package mirror
// stores the rest. So a run can be killed at any time and resumed on any machine, and several runs
// can overlap.
//
// One fetcher per source broker reads many partitions at once, and queues their batches. One
// goroutine per partition writes them. After any error, that goroutine starts again from the
// target's end offset, once it has checked that the source still has the same history. Periodic
// tasks follow topics, log starts, group offsets, settings and ACLs. carry.go lists the kinds of state
// other than records, which each command copies or compares with the same code.
//
// Invariants:
//   - A record has the same offset, timestamp, key, value and headers in both clusters.
//   - Only committed records are copied. Empty batches cover all other offsets, so the end offsets match.
//   - Offsets that the source deleted before they were copied are recorded before they are skipped.
//   - An offset that a group has committed in the target falls only on request.
//   - A cut-over checks all that it can before it sets the fence. A failover reuses no offset.
//   - Only the fence of a cut-over, and its removal, change the source.
//
// Start reading at run.go, then partition.go and cutover.go.
package migrate
