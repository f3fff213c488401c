// Package engine runs a simulation on one goroutine, with a virtual clock.
//
// A Scheduler draws the order of steps and timers, each of which belongs to a Life. Mailbox and
// Dispatcher make each message of an actor one step. All randomness comes from the named Streams of one
// seed, and a Trace hashes every event, so that two runs can be compared.
package engine
