package actors

import (
	"errors"
	"fmt"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/actors/internal/slots"
	"troupe/actors/internal/tiering"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// phase is the state of a partition's actor.
//
//	queued ──► opening ──► settling ──► serving ──┐ failure, or the exit is done
//	   ▲          │                               ▼
//	   │          ├────► quarantined ─────────► ending ──► closing ──► waiting (back-off) ──► queued
//	   │          └────► waiting                              ├───────► stopped, permanently
//	   └────────────────────┘                                 └───────► removing ──► gone
//
// A partition that leaves without deleting its log goes from closing directly to gone.
type phase uint8

const (
	phaseQueued      phase = iota // waiting for a slot to open in; requests are held
	phaseOpening                  // the log is opening; requests are held
	phaseSettling                 // the replica runs but does not serve yet; requests are held
	phaseServing                  // requests are served
	phaseQuarantined              // the log is damaged; reads only
	phaseEnding                   // all requests are completed; waiting for jobs on the pool
	phaseClosing                  // the log is closing
	phaseWaiting                  // closed until the next attempt to open
	phaseStopped                  // final; status shows it, and an operator must act
	phaseRemoving                 // waiting for a slot, then deleting the log
	phaseGone                     // final; the broker no longer has the partition
)

// exit is a partition's progress in leaving this broker. It is separate from phase because the
// partition serves while it transfers leadership.
//
//	staying ──yield──► yielding ──► yielded ──leave──► leaving ──► saving
//	   └────────────────leave────────────────────────────▲
type exit uint8

const (
	exitNone     exit = iota
	exitYielding      // transferring leadership, and still serving
	exitYielded       // has transferred leadership, and notified the catalog actor
	exitLeaving       // accepts no requests, completes those in flight and transfers leadership
	exitSaving        // saving a last checkpoint before it ends
)

// partition is the actor of one partition. It runs one instance of the replica at a time, and
// starts a new one after a failure. Because it outlives them, it can complete every request exactly
// once.
//
// Invariants:
//   - current is set from settling to closing.
//   - A request in waiting was passed to the current replica, or waits for the pool.
//   - The queue is closed as soon as the partition receives leave.
//   - The partition holds or awaits one of slots from queued until it serves, waits for other
//     replicas, or has failed. It holds one of removals while its files are deleted.
type partition struct {
	*shared
	*address
	spec *replicaSpec
	// settings are the topic's. They are newer than the spec's if the topic was altered after the actor started.
	settings   partitions.Settings
	assignment replica.Assignment                    // likewise
	catalog    *actor.PID                            // the catalog actor, which receives settled and gone
	observe    func(machine partitions.StateMachine) // called before responses whenever the state machine may have changed; may be nil

	self     *actor.PID
	storage  storage
	slots    *slots.Slots // where this instance gets a slot to open in: openings or creations
	phase    phase
	instance uint64 // number of the newest instance
	current  *replicaInstance
	jobs     jobs
	tries    int   // attempts to open since the partition last served
	failure  error // why it is closing, waiting or stopped
	// damage is the error of an earlier instance that found damage after its log had opened.
	// Opening reads only the end of a log, so the next instance would fail in the same way. It is
	// opened in quarantine instead.
	damage          error
	pendingFailure  error // damage or a disk error that ends the instance once it no longer leads
	exit            exit
	removes         bool              // the log is to be deleted; set with exitLeaving
	moved           bool              // as in leave
	reportedVersion id.Offset         // version of the last assignment that was reported as reached
	follows         led               // the leader on another broker, as last published
	counted         partitions.Counts // of the current replica, as last reported to the meter
	lagging         lagging
	noSpace         noSpace
	partitionRequests
	partitionFeatures
}

func newPartition(s *shared, spec *replicaSpec, catalog *actor.PID) *partition {
	p := &partition{
		shared: s, address: spec.address, spec: spec, settings: spec.settings, assignment: spec.assignment, catalog: catalog,
		partitionRequests: partitionRequests{waiting: map[partitions.Request]request{}},
	}
	p.connectFeatures()
	return p
}

// Lifecycle messages to a partition.
type (
	// yield asks the partition to transfer its leadership. done belongs to the catalog actor, which
	// calls it when all partitions have.
	yield struct {
		unlogged
		done func()
	}
	// leave asks the partition to close its log and end; with remove, to delete the log, too.
	leave struct {
		unlogged
		remove bool
		moved  bool // the topic lives on in other replicas
	}
	// configure carries the topic's settings and the partition's assignment, for this instance and
	// later ones.
	configure struct {
		unlogged
		settings   partitions.Settings
		assignment replica.Assignment
	}
	// stopTimeout signals that StopWait has expired.
	stopTimeout struct{ unlogged }
	// reopen signals that the back-off before the next attempt to open has expired.
	reopen struct {
		unlogged
		instance uint64
	}
)

// Receive handles one message. A panic ends the current instance, not the actor.
func (p *partition) Receive(c actor.Context) {
	defer p.endReceive(c.Message())
	defer p.RecoverPanic(p.name, p.fail)
	switch m := c.Message().(type) {
	case *actor.Started:
		p.self, p.storage = c.Self(), storage{shared: p.shared, spec: p.spec, self: c.Self()}
		p.open()
		p.takeRequests() // their wake was sent before the actor ran, and is lost
	case *actor.Stopped:
		p.abandon()
		return
	case yield:
		if !p.leaving() {
			p.exit = exitYielding
		}
		p.yieldLeadership()
	case leave:
		p.leave(m)
	case configure:
		p.settings, p.assignment = m.settings, m.assignment
		if p.running() {
			p.configureReplica()
			p.reportImmovable()
		}
		p.repair.advance()
	case diskStateChanged:
		if p.running() {
			p.updateDiskFull()
		}
		p.spaceReturned()
	case dropCache:
		if p.running() {
			p.current.replica.DropCache()
		}
	case retain:
		p.retain()
	case tiering.UploadEarly:
		p.tier.uploadEarly(m)
	case expireProducers:
		if p.phase == phaseServing {
			p.current.replica.ExpireProducers(p.seams.Clock.Now(), m.idle)
		}
	case stopTimeout:
		p.stopTimeout()
	case reopen:
		if m.instance == p.instance && p.phase == phaseWaiting {
			p.open()
		}
	case slots.Granted:
		p.slotGranted(m.By)
	case done:
		p.storage.finish(m)
		p.work(m.report)
	case commitDone:
		p.persisted(p.storage.commitDone())
	case idle:
		p.storage.idle(m)
		if p.running() {
			p.current.replica.LimitReplay()
		}
	case retryStorage:
		p.storage.submit(m.request)
	default:
		p.work(m)
	}
	p.finishTurn()
	if p.phase == phaseGone {
		c.Stop(p.self)
	}
}

// open starts a new instance. Messages for earlier ones are recognized by their number.
func (p *partition) open() {
	p.instance++
	p.phase, p.jobs, p.ticks, p.saving = phaseQueued, jobs{}, 0, 0
	p.pendingFailure = nil
	for _, f := range p.features() {
		f.Reset()
	}
	p.slots = p.openings
	if p.spec.create && p.spec.survivor == 0 && !p.seams.Disk.Registered(p.replica) {
		p.slots = p.creations
	}
	switch {
	case p.partition.Topic == catalog.TopicID: // all other partitions wait for the catalog
		p.begin()
	case coordinatorTopicOf(p.partition.Topic) != nil:
		p.slots.Request(p.replica, p.self, slots.UrgentPeers)
	default:
		p.slots.Request(p.replica, p.self, slots.UrgentNone)
	}
}

// begin asks storage to open the log.
func (p *partition) begin() {
	p.phase = phaseOpening
	p.storage.submit(openRequest{instance: p.instance, damage: p.damage, afterFailure: p.tries > 0})
}

// slotGranted handles the grant of a slot. The partition may no longer need it.
func (p *partition) slotGranted(by *slots.Slots) {
	switch {
	case by == p.slots && p.phase == phaseQueued:
		p.begin()
	case by == p.removals && p.phase == phaseRemoving:
		p.storage.submit(removeRequest{})
	default:
		p.compaction.SlotGranted(by)
	}
}

func (p *partition) opened(m opened) {
	if m.instance != p.instance || p.phase != phaseOpening {
		return
	}
	p.current, p.counted = m.current, partitions.Counts{}
	if p.leaving() || m.err != nil {
		p.fail(m.err)
		return
	}
	if q := p.current.quarantine; q != nil {
		p.quarantined(q)
		return
	}
	p.phase = phaseSettling
	for _, f := range p.features() {
		f.Start()
	}
	p.configureReplica()
	p.updateDiskFull()
	p.checkIndex()
	p.ticking.Store(true)
	if s := p.current.replica.RaftStatus(); p.slots == p.creations || s.Role != partitions.RoleLeader && s.Role != partitions.RoleCandidate {
		p.slots.Release(p.replica) // the replica now waits for others, which may need slots on their brokers
	}
}

// configureReplica passes on the settings and the assignment.
func (p *partition) configureReplica() {
	// NeedRetention adds to retains.
	p.retains.Store(p.settings.Retention != partitions.Retention{} || p.settings.Tiering.Used)
	p.ages.Store(p.settings.Retention.ByAge || p.coordination.coordinator != nil)
	p.current.replica.Configure(p.settings)
	p.current.replica.Assign(p.assignment)
}

func (p *partition) quarantined(q *replica.Quarantine) {
	p.phase = phaseQuarantined
	p.alone.Store(true)
	p.failure = q.Reason
	p.reportProblem(partitions.QuarantinedPrefix + q.String())
	p.awaitsRestore.Store(false)
	if q.Diverged() && p.partition == catalog.Partition() {
		_, unsaved := p.quarantines.pending(p.replica)
		p.send(p.catalog, catalogDiverged{applied: p.damage != nil, stored: !unsaved})
	}
	p.settle()
	p.handleHeld()
	p.repair.advance()
}

// settle releases the opening slot, and reports to the catalog actor whether the partition serves.
func (p *partition) settle() {
	p.slots.Release(p.replica)
	p.measureLog()
	p.opens.Store(0)
	p.send(p.catalog, settled{address: p.address, serving: p.phase == phaseServing})
}

// fail ends the current instance: it rejects all requests and closes the log. What follows depends
// on the error: see logClosed.
func (p *partition) fail(err error) {
	if p.phase >= phaseEnding {
		return
	}
	p.count()
	if errors.Is(err, partitions.ErrDamaged) {
		p.damage = err
		p.quarantines.note(p.replica, err)
	}
	p.failure, p.phase = err, phaseEnding
	p.jobs.cancel()
	for _, f := range p.features() {
		f.Stop()
	}
	if p.shared.ended != nil {
		p.shared.ended(p.replica)
	}
	p.slots.Release(p.replica)
	p.ticking.Store(false)
	p.cached.Store(0)
	p.leads.Store(0)
	p.leaders.forgetLeader(p.partition, p.shared.node)
	p.publishBounds()
	p.alone.Store(true)
	p.leaderlessSince.Store(0) // the failure is the problem to show now
	if !p.leaving() && err != errRepaired {
		p.reportFailure(err)
	}
	p.rejectAll(p.notServingError())
	p.close()
}

// close asks storage to close the log, once the instance has no job left on the pool.
func (p *partition) close() {
	if p.phase == phaseEnding && p.jobs.running == 0 {
		p.phase = phaseClosing
		p.storage.submit(closeRequest{instance: p.instance, discard: p.leaving() && p.removes})
	}
}

// logClosed finishes the shutdown of an instance. Only now may another one start.
func (p *partition) logClosed(m closed) {
	if m.instance != p.instance || p.phase != phaseClosing {
		return
	}
	p.current = nil
	switch {
	case p.leaving() && p.removes:
		p.phase = phaseRemoving
		p.removals.Request(p.replica, p.self, slots.UrgentNone)
	case p.leaving():
		p.end(false)
	case env.IsPermanent(p.failure):
		p.phase = phaseStopped
		p.awaitsRestore.Store(false)
		p.settle()
	default:
		p.phase = phaseWaiting
		p.tries++
		p.meter.Restarted()
		if !errors.Is(p.failure, partitions.ErrDiverged) { // a starting broker must not use a diverged catalog
			p.settle()
		}
		p.sendAfter(p.limits.delay(p.tries), p.self, reopen{instance: p.instance})
	}
}

// leaving reports whether the partition has received leave.
func (p *partition) leaving() bool { return p.exit >= exitLeaving }

// leaveReason returns the error for requests to a partition that is leaving.
func (p *partition) leaveReason() error {
	switch {
	case p.removes && p.moved:
		return errMoved
	case p.removes:
		return errTopicDeleted
	}
	return errStopped
}

// leave ends the partition. With remove it ends at once. Otherwise it first waits up to StopWait
// for requests in flight.
func (p *partition) leave(m leave) {
	if p.leaving() {
		if !m.remove && p.removals.Withdraw(p.replica) {
			p.end(false) // the broker is stopping; its next start deletes the files
		}
		return
	}
	p.exit, p.removes, p.moved = exitLeaving, m.remove, m.moved
	p.rejectEach(p.queue.close(p.leaveReason()), p.leaveReason())
	p.publishBounds()
	switch p.phase {
	case phaseQueued, phaseWaiting, phaseStopped: // nothing is open; the close request only triggers closed
		p.slots.Release(p.replica)
		p.rejectAll(p.leaveReason())
		p.phase = phaseEnding
		p.close()
	case phaseQuarantined:
		p.fail(nil)
	case phaseSettling, phaseServing:
		if m.remove {
			p.fail(nil)
			return
		}
		p.rejectEach(p.held, p.leaveReason())
		p.held = nil
		p.completeParked()
		p.sendAfter(p.limits.StopWait, p.self, stopTimeout{})
	}
}

// stopTimeout stops waiting for requests in flight.
func (p *partition) stopTimeout() {
	if p.phase == phaseSettling || p.phase == phaseServing {
		p.fail(nil)
	}
}

// removed handles the result of deleting the replica's files.
func (p *partition) removed(m removed) {
	if m.err != nil {
		p.reportProblem("cannot delete the replica's files: " + m.err.Error())
	}
	p.end(m.err == nil)
}

func (p *partition) end(erased bool) {
	p.phase = phaseGone
	p.removals.Release(p.replica)
	p.send(p.catalog, gone{address: p.address, erased: erased})
}

// abandon rejects the requests that are left when the actor has stopped. There are any only if it
// was stopped from outside.
func (p *partition) abandon() {
	why := fmt.Errorf("%w: the partition's replica on this broker was stopped", partitions.ErrUnavailable)
	p.slots.Release(p.replica)
	p.removals.Release(p.replica)
	p.compaction.ReleaseSlot()
	p.tier.Stop()
	p.sleeper.Stop()
	if p.phase != phaseGone {
		p.reportProblem("the replica stopped unexpectedly")
	}
	p.rejectEach(p.queue.close(why), why)
	p.address.publish(servedBounds{})
	p.address.publishFollower(nil)
	p.rejectAll(why)
}
