package simulation

import (
	"io"
	"math/rand/v2"
	"time"

	"troupe/actors"
	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/internal/network"
)

// The types below are parts of the simulator that a release has exported. No run takes or returns one.
// They wrap the internal types and are not aliases, so that methods added to those stay internal.

// Life is the lifetime of something that owns steps and timers.
//
// Deprecated: It is an internal part of the simulator.
type Life engine.Life

// Scheduler runs the steps of a simulation one at a time, choosing at random among those that are ready.
//
// Deprecated: It is an internal part of the simulator.
type Scheduler engine.Scheduler

// NewScheduler returns a scheduler at time zero, with nothing to do.
func NewScheduler(random *rand.Rand, trace *Trace) *Scheduler {
	return (*Scheduler)(engine.NewScheduler(random, (*engine.Trace)(trace)))
}

func (s *Scheduler) inner() *engine.Scheduler { return (*engine.Scheduler)(s) }

// Now returns the virtual time since the start of the run.
func (s *Scheduler) Now() time.Duration { return s.inner().Now() }

// Ready queues a step to run at any moment from now on.
func (s *Scheduler) Ready(l *Life, run func()) { s.inner().Ready((*engine.Life)(l), run) }

// At queues a step that becomes ready after d. The returned function cancels it.
func (s *Scheduler) At(l *Life, d time.Duration, run func()) (cancel func()) {
	return s.inner().At((*engine.Life)(l), d, run)
}

// Pause suspends the steps and timers of l.
func (s *Scheduler) Pause(l *Life) { s.inner().Pause((*engine.Life)(l)) }

// Resume resumes l, and makes all its held steps ready.
func (s *Scheduler) Resume(l *Life) { s.inner().Resume((*engine.Life)(l)) }

// Run runs steps until the virtual time passes end, until returns true, or nothing is left to do.
func (s *Scheduler) Run(end time.Duration, until func() bool) { s.inner().Run(end, until) }

// Trace keeps a running hash over every event of a run.
//
// Deprecated: It is an internal part of the simulator.
type Trace engine.Trace

// NewTrace returns an empty trace that prints to out, if that is not nil.
func NewTrace(out io.Writer) *Trace { return (*Trace)(engine.NewTrace(out)) }

// Hash is the hash of everything so far.
func (t *Trace) Hash() uint64 { return (*engine.Trace)(t).Hash() }

// Plan decides which faults happen, and counts them in its embedded Faults.
//
// Deprecated: It is an internal part of the simulator.
type Plan fault.Plan

// Network carries frames between brokers with the guarantees of actors.Peers.
//
// Deprecated: It is an internal part of the simulator.
type Network network.Network

type receiver interface{ network.Receiver }

func (n *Network) inner() *network.Network { return (*network.Network)(n) }

// Join adds a broker instance to the network.
func (n *Network) Join(number int, node id.Node, instance *Life, peer receiver) {
	n.inner().Join(number, node, (*engine.Life)(instance), peer)
}

// Leave removes a broker instance from the network.
func (n *Network) Leave(number int, machine bool) { n.inner().Leave(number, machine) }

// Port returns the broker's interface for sending frames, or nil in a single-broker run.
func (n *Network) Port(number int) actors.Peers { return n.inner().Port(number) }

// Trouble schedules recurring network faults.
func (n *Network) Trouble(repeat func(mean time.Duration, f func()), leaders leadership) {
	n.inner().Trouble(repeat, leadersOf(leaders))
}

// Volume is an in-memory file system that distinguishes what a program sees from what is durable. Its other
// methods are Create, Exists, ReadFile, Size, Synced, WriteAt, Append, Truncate, Sync, Forget, Rename, Unlink,
// SyncDirectory, List and Damage.
//
// Deprecated: It is an internal part of the simulator.
type Volume struct{ volume }

type volume = disk.Volume

// NewVolume returns an empty volume.
func NewVolume() *Volume { return &Volume{*disk.NewVolume()} }

// PowerLoss draws which unsynced data and directory entries survive.
func (v *Volume) PowerLoss(random *rand.Rand, plan *Plan, broker string) {
	v.volume.PowerLoss(random, (*fault.Plan)(plan), broker)
}

// Mirror tracks which contents of real files are durable.
//
// Deprecated: It has no exported methods.
type Mirror = tracker

type tracker struct{}
