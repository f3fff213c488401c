// Package queueing does the I/O for the queues of a broker's partitions: it reads their records, writes
// their dead letters, and serves them when a scheduled record falls due.
//
// The replica decides what happens to each record. Each partition's actor has a [Runner], and they
// share one [Services].
package queueing
