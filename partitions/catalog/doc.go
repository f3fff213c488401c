// Package catalog implements the state machine that holds a cluster's metadata: topics, settings,
// replica assignments and brokers. Its input is the partition __catalog-0. An ordinary replica runs
// that partition, so the catalog is stored, replicated and recovered by the same code as any other
// partition.
//
// The catalog has no side effects. It creates no logs, elects no leaders and does not know which
// brokers are alive. A command carries every external input, such as the time or the brokers of a
// placement. Its preconditions are checked when it is applied, in log order, and that determines
// its result. The state at the time of the proposal does not matter.
//
// Invariants:
//   - Equal logs produce equal states and byte-identical snapshots in every release that supports
//     the cluster's feature level.
//   - Topic, replica, producer and queue IDs are never reused.
//   - A State is immutable once it has been returned.
//   - A rejected or unreadable command changes only Version. Applying stops at the first command
//     that needs a newer release.
//   - Only the files of a Doomed replica may be deleted. A replica becomes Doomed when its topic is
//     erased, or when its leader reports that it is no longer a member. A replica that has lost
//     its log never rejoins.
//
// Start with catalog.go (the State), then commands.go (changes to it), assignment.go
// (reassignment), recovery.go (recovery of a partition that lost its majority), succession.go (the
// same for the catalog itself), nodes.go (brokers), state_machine.go (applying commands), codec.go (their
// encoding), topic_settings.go (the table of topic settings), effective.go (where a value comes
// from), deleted.go (topics that can be undeleted), rename.go (names that change their topic),
// queues.go, and tiering.go, bucket.go and purge.go (tiered storage). To add a command, a
// setting or a rule, start with level.go.
package catalog
