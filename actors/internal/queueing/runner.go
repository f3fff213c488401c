package queueing

import (
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// TendTicks is the interval of Tend.
const TendTicks = int(time.Second / env.TickTime)

// Tend makes a partition with queues look for deleted queues and changed settings, even
// while its replica is idle.
type Tend struct{ env.Unlogged }

// Runner does the I/O for the queues of a replica: it reads their records, writes their dead
// letters (dead_letters.go), and wakes them when a record falls due (schedule.go).
type Runner struct {
	env.NoFeature
	services  *Services
	host      Host
	partition id.Partition
	published *Published
	tier      *tiering.Runner
	letters   letterWriters
	scheduled scheduleRunner
	cached    int64 // its part of Services.cached
}

// Host is what queues need from their partition.
type Host interface {
	env.Partition
	Self() *actor.PID
	// Serving reports whether the replica runs, and is not about to stop.
	Serving() bool
	// Leaving reports whether the partition is about to stop.
	Leaving() bool
	// LeadTerm returns the term in which the replica leads and serves, or 0.
	LeadTerm() uint64
	// CarryOut carries out the replica's outbox.
	CarryOut()
	// RebuildAborted restarts the replica, and returns true, if err is about a file of aborted ranges.
	RebuildAborted(err error) bool
	// ClientReadError returns the error that a client gets for a failed read.
	ClientReadError(err error) error
}

// Published is what a Runner shows to other goroutines.
type Published struct {
	HasQueues atomic.Bool           // the partition needs Tend
	Stall     atomic.Pointer[Stall] // nil unless dead letters cannot be written
}

// NewRunner returns the runner of a partition, which reads records through tier.
func (s *Services) NewRunner(host Host, p id.Partition, published *Published, tier *tiering.Runner) Runner {
	return Runner{services: s, host: host, partition: p, published: published, tier: tier, scheduled: scheduleRunner{services: s, host: host}}
}

func (r *Runner) title() string { return r.services.Broker.Title(r.partition) }

// Producing reports whether dead letters are in flight.
func (r *Runner) Producing() bool { return r.letters.producing > 0 }

// Serve lets the queues' leader act on everything that has happened in this turn.
func (r *Runner) Serve() {
	if r.host.Replica().Queues().Due() {
		r.host.Replica().Queues().Serve(r.services.Broker.Now())
	}
}

// Step serves the queues again if taking the outbox has committed records for them. The
// replica asks for a tick if that is not enough.
func (r *Runner) Step() {
	if r.host.Running() && r.host.Replica().Queues().Due() {
		r.host.CarryOut()
	}
}

// Handle implements env.Feature.
func (r *Runner) Handle(message any) {
	if _, ok := message.(Tend); ok {
		r.tend()
	}
}

func (r *Runner) tend() {
	if r.host.Serving() {
		now := r.services.Broker.Now()
		r.host.Replica().Queues().Tend(now)
		r.tendDeadLetters(now.Elapsed)
	}
}

// Stop implements env.Feature.
func (r *Runner) Stop() {
	r.letters = letterWriters{}
	r.published.Stall.Store(nil)
	r.published.HasQueues.Store(false)
	r.scheduled.stop()
	r.countCache(0)
}

// EndTurn publishes whether the partition needs Tend.
func (r *Runner) EndTurn() (needsTicks bool) {
	if has := r.host.Replica().Queues().InUse() || len(r.letters.byQueue) > 0; has != r.published.HasQueues.Load() {
		r.published.HasQueues.Store(has)
	}
	r.scheduled.endTurn(r.host.Replica())
	if r.published.HasQueues.Load() || r.cached > 0 {
		r.boundCache(r.host.Replica())
	}
	return false
}

// boundCache drops what this turn has read and served, if the broker's queues cache far too much. The ticker would do
// that at the next tick, but by then every partition may have read a megabyte for each of its queues.
func (r *Runner) boundCache(replica *replica.Replica) {
	before := r.cached
	if total := r.countCache(replica.CachedBytes()); r.cached > before && total > r.services.CacheBytes*3/2 {
		replica.DropCache()
		r.countCache(replica.CachedBytes())
	}
}

// countCache sets the partition's part of Services.cached, and returns the total.
func (r *Runner) countCache(bytes int) int64 {
	change := int64(bytes) - r.cached
	r.cached += change
	return r.services.cached.Add(change)
}

// CarryOut starts the jobs that the queues have put into an outbox.
func (r *Runner) CarryOut(out *replica.Outbox) {
	for _, read := range out.QueueReads {
		r.read(read)
	}
	for _, job := range out.DeadLetters {
		r.writeDeadLetters(job)
	}
}

// read runs a queue's read on the pool.
func (r *Runner) read(read *replica.QueueRead) {
	s := r.services
	r.tier.Read(&tiering.Read{Kind: env.WorkRead, Name: "queue read", Wait: tiering.QueueWait, Work: func(log partitions.Log) error {
		began := s.Elapsed()
		err := read.Run(log, s.Lend)
		s.CountRead(s.Elapsed() - began)
		return err
	}, Done: func(err error) {
		if !r.host.RebuildAborted(err) && r.host.Running() {
			r.host.Replica().Queues().ReadDone(read, r.host.ClientReadError(err))
		}
	}})
}
