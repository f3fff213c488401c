// Package journal implements the commit journal, in which small commits of all logs of a data
// directory share one fdatasync.
//
// It sees a log only through [Log], and the directory only through [Config]. It starts no goroutine:
// all I/O runs in jobs that it passes to its owner. journal.go forms the groups, writer.go writes
// them, release.go frees their space, and recovery.go and replay.go replay them. Package format has
// the bytes, and [troupe/wal] the crash argument.
package journal
