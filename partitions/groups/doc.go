// Package groups decides about consumer groups: which members a group has, which partitions each of them reads, and how far the group has read.
//
// Groups live in the partitions of the broker's own topic __groups, spread by their names. What is known of a partition's groups has two parts:
//   - The StateMachine is what every replica has, from the log alone: members, assignments and committed offsets. Whatever a member may rely on is in the
//     StateMachine before the member hears of it, so the death of a leader loses nothing.
//   - The Coordinator exists beside the leader only. It knows which requests wait for an answer, and for how long each member has been silent. It
//     turns a request into commands for the log, and into an answer once they are applied. The next leader begins without this knowledge: members get
//     a full session timeout, and those that waited ask again.
//
// A group is of one kind at a time. In a classic group, Kafka's older way, members describe what they want in bytes that brokers do not read, and one
// member assigns the partitions to all. In a heartbeat group the coordinator assigns them. It moves them one by one, and only the partitions that
// move stop. A group of Kafka consumers changes its kind while it runs: see migration.go.
//
// A share group is a third kind. It holds the Kafka members of a queue, and has no offsets: see share.go.
//
// Offsets can be committed in a transaction. They are pending until the transaction's marker arrives, and keep their
// group from being deleted. pending.go has their state, enlist.go the leader's part, and fetch_offsets.go their effect
// on readers.
//
// Offsets of empty groups expire (expiry.go). Groups that hold nothing are removed sooner (discard.go).
//
// Everything is pure, as in package partitions: the time is handed in, and commands and answers are handed back.
//
// Start reading at group.go (the state), then request.go (what can be asked), commands.go (what can change the state) and coordinator.go. Classic
// groups continue in classic.go, rebalance.go and sync.go, heartbeat groups in heartbeat.go and reconcile.go. limits.go bounds requests. Commands
// know no limits, so that brokers of different releases agree on their effect.
package groups
