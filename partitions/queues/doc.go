// Package queues decides which record of a partition is delivered to which worker. A queue is what
// Kafka calls a share group: many workers take records of one partition and acknowledge each one.
//
// A queue's State in a partition is an offset, Next, and the unfinished ranges below it. Every other
// offset below Next is finished, unless it waits in a Zone of a scheduled queue (schedule.go).
//
//	             ┌──────── delayed ◄───────┐ released or expired
//	             ▼                         │
//	Next ──► available ──────► locked ─────┼──► finished
//	             ▲                         │       ▲
//	             └─────────────────────────┴──► dead (rejected or exhausted; awaits its dead letter)
//
// Without a dead-letter topic, exhausted records are kept apart until a user decides (kept.go).
//
// The state lives in the partition's own Raft log. Only an Update changes it, and an Update holds
// the resulting ranges rather than the request, so replicas need no settings and no clock.
//
// All decisions are made by the Leader, which exists only on a partition's leader. It works on a
// copy of the state that includes its own uncommitted updates. That copy is exact, because Raft applies
// all of a leader's entries in order, or else the leader resigns.
//
// Invariants:
//   - No response leaves before the updates that it depends on are committed. So a record is
//     delivered only under a committed lock, and a deposed leader delivers nothing.
//   - A record has at most one lock, and lock numbers are never reused within a queue.
//   - A finished record returns only by OpReset or OpRedrive.
//   - A deleted queue does not restart under a leader with a stale catalog; see Table.Dropped.
//   - With Config.KeyOrder, a record is locked only if no earlier record with its key is unfinished.
//   - Markers and aborted records are not counted as waiting or lost, within the bounds of a lookahead.
//   - With Config.Scheduled, no record is admitted or released before it is due by the leader's confirmed clock.
//   - Memory depends on the number of unfinished and kept records and zones, not on the backlog.
//
// Like package partitions, this package has no clock, I/O or goroutine. Start reading at request.go,
// then state.go and leader.go.
package queues
