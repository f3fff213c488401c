// Package beats keeps the state of the beats between two brokers. They stand in for the heartbeats
// of sleeping partitions (partitions/replica/sleep.go), and carry their notices.
//
// A beat counts only if its recipient has every notice before it. So a replica never takes a link's
// beats for its peer's heartbeats while it misses that peer's notice. Each notice is sent once, and
// again when the recipient reports a gap. A link that works in one direction delivers them too.
package beats
