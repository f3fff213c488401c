package partitions

import (
	"time"

	"troupe/partitions/id"
)

// Moment is a reading of a broker's two clocks. Durations are measured only with Elapsed.
type Moment struct {
	// Time is the wall clock. It may be set forward or back.
	Time id.Timestamp
	// Elapsed is the monotonic clock. It never decreases, and has no meaning in another process.
	Elapsed time.Duration
}

// SnapshotTicks is how long a leader waits for a follower to install a snapshot before it sends
// another. Without a timeout, a lost snapshot would stall the follower forever.
const SnapshotTicks = 100

// The tick interval, and Raft's timeouts in ticks.
const (
	// TickMillis is the time between two ticks.
	TickMillis = 50
	// HeartbeatTicks is the interval between a leader's heartbeats.
	HeartbeatTicks = 3
	// ElectionTicks is the minimum election timeout. Raft randomizes it between one and two times
	// this.
	ElectionTicks = 15
)
