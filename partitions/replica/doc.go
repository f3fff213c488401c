// Package replica implements a partition replica as a deterministic state machine. It never
// reads a clock, opens a file or connection, draws a random number, starts a goroutine or takes a
// lock. The caller passes in time, messages and a Log to read from, and takes work and messages out
// of an Outbox. Package partitions has the types of requests, entries and checkpoints.
//
// A replica is one member of a Raft group (go.etcd.io/raft), plus offsets, producer state and
// pending requests. Even a partition with one replica is a Raft group, so the replication path
// always runs. The catalog says which replicas a partition should have, and the partition's leader
// converges on that with learners, one joint change and a leadership transfer. No controller
// directs it, so only the assignment's version needs fencing.
//
// # Invariants
//
// These always hold:
//   - A term has at most one leader. It serves no request until it has applied the empty entry of
//     its own term, and with that everything that earlier leaders acknowledged.
//   - A write acknowledged with acks=quorum is durable on a majority of the voters. During a joint
//     change, that means majorities of both the old and the new voters.
//   - The high watermark is the end of the applied records. It never decreases, within or across
//     terms. A follower's may trail the leader's by a heartbeat (coalesce.go).
//   - Only log entries change the voters, one change at a time. An assignment older than the one
//     that the log has followed is ignored.
//   - A replica sends a vote, or acknowledges an entry, only after that is durable. A replica that
//     never had peers defers writing its election until its next write (writes.go).
//   - An elected leader has every entry that any replica has applied. Voters compare whole logs,
//     and removed voters compare what they have applied (removed_voter.go).
//
// # Time
//
// The caller passes in two clocks, and entries have a time derived from them (clock.go):
//   - The monotonic clock measures durations, such as how long a fetch waits. Elections, heartbeats
//     and snapshot timeouts count ticks, which follow that clock.
//   - The wall clock may be set forward or back. With LogAppendTime, a record gets the leader's
//     wall clock, so it may be older than the record before it, as in Kafka. Nothing relies on
//     ordered timestamps: a search by time finds the first record that is new enough, wherever it
//     is.
//   - The entry time lets all replicas agree on what has expired. A wall clock that jumps ahead and
//     is soon corrected advances it by at most a minute. A new leader continues from the latest
//     entry time in the log, and goes back only to repair a time in the future (redate.go).
//
// # Features
//
// Compaction (compactor.go), queues (queue.go) and transactions (transaction_write.go) keep their
// logic on their own types, and call the replica through small host interfaces. Transactions add
// these rules:
//   - A producer's batches are held until its coordinator has confirmed the transaction, in the
//     leader's current term. An EntryBegin then precedes the first batch.
//   - No EntryBegin follows a marker with the same or a higher number, because nothing would end
//     it.
//   - A marker ends only the transaction with its number, and may be repeated.
//   - The stable offset never decreases. Retention stops there; DeleteRecords may pass it, as in
//     Kafka.
//   - A gap may hide a marker, so it aborts the open transactions.
//
// Old records may move to a bucket (tiering.go). Package tier has the rules.
//
// A follower may serve fetches while it holds a lease from its leader (follower_reads.go).
//
// An idle partition sleeps (sleep.go), and a crash of the leader's process starts an election at once
// (crash_election.go). No safety property depends on either.
//
// Queues keep their delivery state in the log, as entries without offsets. Package queues has their
// rules.
//
// # Reading order
//
// Start with replica.go. Then read append.go, apply.go and reads.go for the request path; peers.go,
// assignment.go and configuration.go for replication and membership; and message.go for the
// messages between replicas. partitions/log.go defines the storage interface.
package replica
