// Package overlay makes the goroutines in a testing/synctest bubble deterministic.
//
// A bubble alone leaves select, map order, random numbers and preemption random, and its clock
// stops while a goroutine waits for a mutex. [Write] copies a few files of the Go runtime, edits
// single lines in the copies, and returns a file for the -overlay flag of `go build`. It never
// changes the toolchain. In a program built that way, [Seed] turns the edits on.
//
// The edits depend on runtime internals. To support another Go release, compare the edited
// functions with those of a supported release, add it to releases, and run `make sim-examples`.
package overlay
