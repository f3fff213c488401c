// Package partitions defines what all layers of a broker share about a partition: requests and their
// responses, errors, status, the entries of its log, checkpoints, and the Log that stores them. It
// never reads a clock, opens a file or connection, draws a random number, starts a goroutine or takes
// a lock.
//
// The Raft core that serves the requests is package replica. It imports this package, and is never
// imported by it.
//
// # Reading order
//
// requests.go has the requests, and errors.go their errors. log.go defines the storage interface, and
// checkpoint.go the state that a log continues from. survivor.go and inherit.go recover a partition
// that has lost its majority.
package partitions
