// Package catalog is what a cluster agrees on besides its records: the topics, their settings, the places of each partition's replicas, and the
// brokers that may hold some. It is a fold over the records of the partition __catalog-0. An ordinary replica runs that partition, so the catalog is
// durable, replicated and recovered by the same code as every other one.
//
// It never acts: it creates no log, picks no leader, and does not know which brokers are alive. A command brings what must come from outside, such as
// the time and the nodes of a placement. Its conditions are checked when it is applied, in the order of the log, and the answer comes from there.
// What was true when it was proposed does not count.
//
// What holds:
//   - Equal logs give equal states and equal snapshots, to the byte, in every program that knows the cluster's feature level.
//   - An id of a topic, a replica, a producer or a queue is never given twice.
//   - A State that was handed out never changes.
//   - A refused or unreadable command changes nothing but Version. Nothing is applied from the first command on that a newer program wrote.
//   - Only a Doomed replica may have its bytes deleted. A replica is Doomed after its topic was deleted, or after its partition's leader has said
//     that it is no longer a member. A replica that has lost its log never comes back.
//
// Start reading at catalog.go (the State), then commands.go (what can change it), assignment.go (how a partition moves), recovery.go (how a partition
// continues without its majority), succession.go (how the catalog itself does), nodes.go (brokers), state_machine.go (how commands are applied), codec.go
// (their bytes), topic_settings.go (the table of topic settings), effective.go (where a value comes from) and queues.go.
// To add a command, a setting or a rule, begin with level.go.
package catalog
