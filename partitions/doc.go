// Package partitions decides. It holds the pure state machines of a replica, its log as it sees it, and (in catalog) the
// fold of topics and settings. It never reads a clock, touches a disk or a network, draws a random number, starts a
// goroutine or takes a lock: time and messages are handed in, work and messages are handed back in an Outbox.
//
// A replica is one member of a raft group (go.etcd.io/raft), with offsets, producers and waiting requests above it. What
// always holds:
//
//   - At most one replica leads a term, and it answers nobody before it has applied the empty entry of its own term: by
//     then it has applied everything that any earlier leader acknowledged.
//   - What is answered with acks=quorum is durable on a majority of the voters; during a change of the voters, on one of the
//     old and one of the new.
//   - The high watermark is what is applied. It never falls, within a term or from one to the next. A follower's may trail
//     the leader's by a heartbeat (coalesce.go).
//   - Who votes changes by entries of the log alone, one change at a time; an assignment older than the one the log has
//     followed changes nothing.
//   - A vote, and that an entry is held, is told to others only after it is durable. A replica that was always its partition's only one has
//     nobody to tell: its election reaches the disk with what is written next (writes.go).
//   - Nobody is elected who lacks something that is applied anywhere: voters compare whole logs, those that vote no more what
//     they have applied (removed_voter.go).
//
// Even a partition with one replica is a raft group: the path that replicates is the path that always runs. The catalog says which replicas
// a partition is to have, and the partition's leader brings that about by learners, one joint change and a transfer. Nobody orders it from
// outside, so there is nothing to fence but the version of what it was told.
//
// Two clocks are handed in (clock.go), and each has its own use:
//
//   - The monotonic clock measures what lasts: how long a fetch waits. Elections, heartbeats and snapshots under way are counted in
//     ticks, which keep its pace.
//   - The wall clock tells the time, and may be set forward or back. A record of a topic with LogAppendTime gets it as the leader
//     shows it: behind a clock that was set back it may be lower than the record before it, as in Kafka. Nothing relies on an order of
//     the records' times: a search by time finds the first record that is young enough, wherever it stands.
//   - An entry has a time of its own, by which all replicas decide alike what has grown old. It never falls, and a wall clock that jumps
//     ahead and is set right again takes it along by a minute at most. Whoever leads next goes on from the newest in the log.
//
// Transactions (transaction_*.go) add these rules:
//
//   - A producer's batches are held until its coordinator has confirmed the transaction, in the
//     leader's current term. An EntryBegin then precedes the first batch.
//   - No EntryBegin follows a marker with the same or a higher number, because nothing would end it.
//   - A marker ends only the transaction with its number, and may be repeated.
//   - The stable offset never falls. Retention stops there; DeleteRecords may pass it, as in Kafka.
//   - A gap may hide a marker, so it aborts the open transactions.
//
// Queues (queue.go) keep their delivery state in the log, as entries without offsets. Package queues
// has their rules.
//
// Start reading at replica.go, then append.go, apply.go and fetch.go for a leader's day; peers.go, assignment.go and
// configuration.go for its dealings with the others; survivor.go and inherit.go for what is left when most of them are lost;
// log.go is what it needs from a disk, message.go what it says.
package partitions
