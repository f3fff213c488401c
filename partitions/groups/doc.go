// Package groups implements consumer groups: their members, the partitions that each member reads,
// and their committed offsets.
//
// Groups are stored in the internal topic __groups, and assigned to its partitions by name. The
// state of one partition's groups has two parts:
//   - The StateMachine exists on every replica, and is derived from the log alone. It holds
//     members, assignments and committed offsets. Anything that a member may rely on is in the
//     StateMachine before the member learns of it, so a leader failure loses nothing.
//   - The Coordinator is active only on the leader. It tracks pending requests and session
//     timeouts. It turns a request into commands for the log, and responds once they are applied. A
//     new leader starts without this state: members get a full session timeout, and clients retry
//     their pending requests.
//
// A group has one kind at a time. In a classic group, Kafka's older protocol, members describe
// their subscriptions in opaque metadata, and one member assigns the partitions for all. In a
// heartbeat group the coordinator assigns them. It moves them incrementally, and only the
// partitions that move are paused. A group of Kafka consumers can change its kind while it runs:
// see migration.go.
//
// A share group is a third kind. It holds the Kafka members of a queue, and has no offsets: see
// share.go.
//
// A streams group is a fourth kind. It works like a heartbeat group, but assigns the tasks of a Kafka
// Streams application: see streams_group.go, streams_beat.go and streams_assign.go.
//
// Offsets can be committed in a transaction. They are pending until the transaction's marker
// arrives, and keep their group from being deleted. pending.go has their state, enlist.go the
// leader's part, and fetch_offsets.go their effect on readers.
//
// A group remembers since when it reads each topic, so that it skips no partition without a commit:
// see subscribed_since.go.
//
// Offsets of empty groups expire (expiry.go), by default only if they are of no use (idle_groups.go).
// Groups that hold nothing are removed sooner (discard.go).
//
// Like package partitions, this package is pure: the caller passes in the time, and gets back
// commands and responses.
//
// Start with group.go (the state), then request.go (the requests), commands.go (the state changes)
// and coordinator.go. Classic groups continue in classic.go, rebalance.go and sync.go, and
// heartbeat groups in heartbeat.go and reconcile.go. limits.go limits requests. Commands ignore
// limits, so that brokers of different releases agree on their effect.
package groups
