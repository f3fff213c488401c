// Package overlay controls the edited Go runtime with which `troupe-sim test` builds tests.
//
// A testing/synctest bubble alone leaves select, map order, random numbers and preemption random,
// and its clock stops while a goroutine waits for a mutex. The edits, which are in
// cmd/troupe-sim/internal/gotest/edits.go, remove both problems once [Seed] turns them on. With the
// standard runtime, this package does nothing.
package overlay
