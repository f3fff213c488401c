// Package streams computes what the coordinator of a Kafka Streams application needs: the partition
// counts and tasks of its topology, and their assignment to members.
//
// A topology consists of subtopologies. Task n of a subtopology reads partition n of each of its
// inputs, and keeps its state in partition n of each of its changelogs. One member runs the task as
// active. Members of other processes may keep copies of its state, as standbys.
//
// The package is pure, and knows nothing about groups. topology.go has the input, layout.go the
// partition counts, and assign.go and standbys.go the assignor.
package streams
