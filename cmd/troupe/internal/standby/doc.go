// Package standby copies the state of a Troupe cluster that Kafka's protocol cannot express: queues,
// revocations, users and settings. Package migrate calls it, and copies the records, groups and ACLs.
//
// Each pass reads both clusters and writes the difference, so it keeps no state and can be interrupted.
//
// Invariants:
//   - The source is only read.
//   - A queue's position changes only in a mirror that is not cut over. The brokers enforce that.
//   - A user is changed or deleted only if the target has marked it as a copy from this source.
//   - Revocations and cluster settings are only added. A difference that remains is reported.
//   - The bucket of tiered storage is never copied, because two clusters must not share one.
package standby
