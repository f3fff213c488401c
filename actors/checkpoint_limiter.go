package actors

import "sync/atomic"

// checkpointsPerTick is 80 a second, which takes about a sixth of a small cloud volume's operations.
const checkpointsPerTick = 4

// checkpointLimiter spreads the checkpoints that are not urgent over time, while producers write.
// Partitions use it concurrently.
type checkpointLimiter struct {
	limited  atomic.Bool
	requests atomic.Int32 // in this tick
}

// allow implements replica.Options.MayCheckpoint.
func (l *checkpointLimiter) allow() bool {
	return !l.limited.Load() || l.requests.Add(1) <= checkpointsPerTick
}

func (l *checkpointLimiter) tick(hasWrites bool) {
	l.limited.Store(hasWrites)
	l.requests.Store(0)
}
