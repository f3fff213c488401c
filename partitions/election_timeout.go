package partitions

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
