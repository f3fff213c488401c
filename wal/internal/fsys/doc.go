// Package fsys makes files durable, and keeps a data directory usable on a full disk.
//
// Every call whose failure a log must survive goes through [System] (system.go), so tests and the
// simulator can fail it (steps.go). group_sync.go shares one syncfs among many files, tail.go
// appends to segments through tidwall/wal, and spare.go reserves the space that freeing space takes.
//
// It knows the names of files, but not their contents. Package [troupe/wal] states what it assumes
// about the disk.
package fsys
