// Package compacting runs the compaction of a broker's partitions: it schedules the jobs that each
// replica asks for, within the broker's limits on passes, I/O and disk space.
//
// The replica decides what to compact, and package compaction does it. Each partition's actor has a
// [Runner], and they share one [Services].
package compacting
