// Package directory manages a broker's data directory: its lock and identity, the register of its
// replicas, and the creation, opening and removal of their logs. Directory draws the tree of files.
//
// Package wal has the logs themselves, and its comment has the crash argument for both packages. This
// package uses it through wal.OpenLog and wal.Shared, and is never imported by it. Like wal, it reads
// no clock and starts no goroutine.
//
// # Guide to the source
//
//   - directory.go and replicas.go manage a broker's logs, and creations.go batches their creation.
//     journal.go connects them to the commit journal.
//   - register.go stores what must outlive the logs, and scrub_progress.go how far they are verified.
//   - epoch.go supports recovery from the loss of the catalog.
//   - reservations.go and markers.go keep a copy of a directory from replacing the original.
//   - quarantine.go marks a log that must not serve, salvage.go opens a damaged one for a recovery,
//     and abandoned.go keeps the logs that a recovery has abandoned.
//   - offline.go opens a directory on which no broker runs, for inspection and repair.
package directory
