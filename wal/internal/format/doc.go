// Package format defines the bytes and the names of a data directory's files, and decides from
// the bytes of a segment which entries are intact.
//
// It does no I/O, so the simulator's disk uses the same code. Start with frame.go, the format of an
// entry, and survey.go, which tells a torn write from damage. Package [troupe/wal] has the crash
// argument, and the formats that only an open log uses.
package format
