// Package offline inspects, dumps and repairs logs that no broker has open.
//
// inspect.go verifies a log, loss.go computes what its damage costs, and repair.go replaces it with
// the copy that rebuild.go writes. compacted.go and compacted_repair.go do the same for compacted
// segments. journal.go shows each log as a replay of the commit journal would leave it.
//
// It opens a log only through [Logs]. Package [troupe/wal] explains why an accepted loss never reuses
// an offset, and tests repairs on the logs that it writes.
package offline
