// Package disk simulates a broker's storage: a Drive, whose operations may fail or crash the broker, and
// which loses unsynced data with its power. It reports to the run through Checks.
//
// By default, logs are stored by the twin, an in-memory reimplementation of package wal. It writes
// the same bytes through wal's codecs and recovers with wal.Survey, on a Volume that models the
// page cache. conformance_test.go compares the two, bytes included.
//
// Alternatively, wal itself runs over real files in memory (real_disk.go). A tracker knows which bytes were
// synced. At a power loss it drops unsynced data and writes the rest to another directory for the
// next start. Faults are then injected only at the operations that wal.Steps reports, so errors
// inside tidwall/wal occur only in the twin.
package disk
