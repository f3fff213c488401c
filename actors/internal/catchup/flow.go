package catchup

import (
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// Leaders returns a partition's leader and highest term. Each is 0 if it is unknown.
type Leaders func(id.Partition) (id.Node, id.Term)

// Flow limits all that one broker's leaders read for lagging followers. It is safe for concurrent use.
type Flow struct {
	broker   env.Broker
	leaders  Leaders
	quota    *quota
	windows  windows
	throttle moveThrottle
}

// NewFlow takes CatchUpBytes and CatchUpInFlightBytes of [troupe/actors.Limits].
func NewFlow(b env.Broker, leaders Leaders, bytesASecond int64, inFlightBytes int) *Flow {
	quota := newQuota(bytesASecond)
	return &Flow{broker: b, leaders: leaders, quota: quota, windows: windows{quota: quota, limit: inFlightBytes}}
}

// QuotaOf returns the quota of one partition.
func (f *Flow) QuotaOf(p id.Partition) replica.ThrottledQuota { return partitionQuota{f, p} }

// Written records bytes that producers have appended.
func (f *Flow) Written(bytes int64) { f.quota.written(bytes) }

// HasWrites reports whether producers have written in the last few seconds. Only the ticker may call it.
func (f *Flow) HasWrites() bool { return f.quota.hasWrites() }

// CopiesTo reports whether bulk reads for a broker are waiting or in flight.
func (f *Flow) CopiesTo(node id.Node) bool { return f.windows.copiesTo(node) }

// Idle reports whether no window is left, and nothing is in flight.
func (f *Flow) Idle() bool {
	f.windows.mu.Lock()
	defer f.windows.mu.Unlock()
	return f.windows.inFlight == 0 && len(f.windows.windows) == 0
}

// Tick starts the next tick. It returns the bytes read and the reads denied in the last one.
func (f *Flow) Tick(roundTrip func(id.Node) time.Duration) (spent, withheld int64) {
	spent, withheld = f.quota.tick()
	f.windows.tick(roundTrip)
	return spent, withheld
}
