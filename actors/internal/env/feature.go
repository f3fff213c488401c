package env

import "troupe/partitions"

// Feature is a part of a partition's actor that has its own state and logic, such as compaction. It
// reaches the partition only through a host interface, such as Partition. All methods run in the
// actor. Those that run in every turn must not allocate.
type Feature interface {
	// Reset clears the state of the previous instance, before the next one opens.
	Reset()
	// Start is called once the log has opened with a replica, and not in quarantine.
	Start()
	// Handle receives each message that the partition itself does not know, in any phase.
	Handle(message any)
	// Tick is called after the replica's Tick.
	Tick()
	// Step is called in every turn, after the replica's outbox was carried out. It may give the
	// replica more work. The instance may have failed earlier in the turn.
	Step()
	// EndTurn is called at the end of a turn if the replica is still running. It starts background
	// work and publishes state, and reports whether the feature needs ticks.
	EndTurn() (needsTicks bool)
	// Describe adds to the status of a running replica.
	Describe(s *partitions.Status)
	// Stop is called when the instance ends, even if Start was not. Jobs may still be on the pool,
	// and their completions run later.
	Stop()
}

// NoFeature is embedded in every feature, which then implements only the methods that it needs.
type NoFeature struct{}

// Reset does nothing.
func (NoFeature) Reset() {}

// Start does nothing.
func (NoFeature) Start() {}

// Handle does nothing.
func (NoFeature) Handle(any) {}

// Tick does nothing.
func (NoFeature) Tick() {}

// Step does nothing.
func (NoFeature) Step() {}

// EndTurn does nothing.
func (NoFeature) EndTurn() (needsTicks bool) { return false }

// Describe does nothing.
func (NoFeature) Describe(*partitions.Status) {}

// Stop does nothing.
func (NoFeature) Stop() {}
