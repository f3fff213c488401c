package actors

import (
	"errors"
	"fmt"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// phase is the state of a partition's actor.
//
//	queued ──► opening ──► settling ──► serving ──┐ failure, or the exit is done
//	   ▲          │                               ▼
//	   │          ├────► quarantined ─────────► ending ──► closing ──► waiting (for the clock) ──► queued
//	   │          └────► waiting                              ├───────► stopped, for good
//	   └────────────────────┘                                 └───────► removing ──► gone
//
// If the log is not to be deleted, closing leads to gone at once.
type phase uint8

const (
	phaseQueued      phase = iota // waits for a slot to open in; requests are held
	phaseOpening                  // the log opens; requests are held
	phaseSettling                 // the replica runs and does not serve yet; requests are held
	phaseServing                  //
	phaseQuarantined              // the log is damaged; reads only
	phaseEnding                   // requests have been answered; work on the pool ends
	phaseClosing                  // the log closes
	phaseWaiting                  // closed until the next attempt to open
	phaseStopped                  // final; status shows it, and an operator must act
	phaseRemoving                 // waits for a slot, then the log is deleted
	phaseGone                     // final; the broker no longer has the partition
)

// exit is how far a partition is with leaving this broker. It is separate from phase because the partition serves while it hands over.
//
//	staying ──yield──► yielding ──► yielded ──leave──► leaving ──► saving
//	   └────────────────leave────────────────────────────▲
type exit uint8

const (
	exitNone     exit = iota
	exitYielding      // hands over its leadership and goes on serving
	exitYielded       // has handed over, and told the catalog's actor
	exitLeaving       // takes no more requests, answers those under way and hands over its leadership
	exitSaving        // saves a last checkpoint and then ends
)

// partition is the actor of one partition. It runs one replica at a time, called a life, and starts the next one after a failure. It outlives its
// replicas, so it is the one that answers every request exactly once.
//
// Invariants:
//   - life is set from settling to closing.
//   - A request in waiting was handed to the replica of this life, or waits for the pool.
//   - The queue is closed as soon as the partition is told to leave.
//   - The partition has one of slots, or waits for one, from queued until it serves, waits for other replicas, or has failed. It has one of
//     removals while its bytes are deleted.
type partition struct {
	*shared
	*address
	spec *replicaSpec
	// settings are the topic's. They are newer than the spec's if the topic was altered after the actor started.
	settings   partitions.Settings
	assignment partitions.Assignment              // likewise
	catalog    *actor.PID                         // the catalog's actor; it is told when the partition has settled, and when it is gone
	observe    func(fold partitions.StateMachine) // called before answers, whenever the fold may have changed; may be nil

	self     *actor.PID
	context  actor.Context // of this actor
	storage  *actor.PID    // nil until the first life opens or closes
	slots    *slots        // where this life gets a slot to open in: openings, or births
	phase    phase
	instance uint64 // number of the newest life
	life     *life
	jobs     jobs
	tries    int   // attempts to open since the partition last served
	failure  error // why it closes, waits or is stopped
	// damage is what ended an earlier life: damage in a log that had opened. Opening reads only the end of a log, and the next life would fail in the
	// same way, so it is opened in quarantine.
	damage  error
	aside   error // damage for whose repair the leader first hands over
	exit    exit
	removes bool              // the log is to be deleted; set with exitLeaving
	told    id.Offset         // version of the last assignment that was reported as reached
	follows led               // the leader on another broker, as last published
	counted partitions.Counts // of this life's replica, as last given to the meter
	lagging lagging
	noSpace noSpace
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

// Messages to a partition about its whole life.
type (
	// yield asks the partition to hand over its leadership. done belongs to the catalog's actor, which calls it when all partitions have.
	yield struct {
		unlogged
		done func()
	}
	// leave asks the partition to close its log and end; with remove, to delete the log, too.
	leave struct {
		unlogged
		remove bool
	}
	// configure has the topic's settings and the partition's assignment, for this life and later ones.
	configure struct {
		unlogged
		settings   partitions.Settings
		assignment partitions.Assignment
	}
	// hurry says that StopWait is over.
	hurry struct{ unlogged }
	// reopen says that the pause before the next attempt to open is over.
	reopen struct {
		unlogged
		instance uint64
	}
)

// Receive handles one message. A panic ends this life of the partition, not the actor.
func (p *partition) Receive(c actor.Context) {
	defer p.rescue(p.name, p.fail)
	switch m := c.Message().(type) {
	case *actor.Started:
		p.self, p.context = c.Self(), c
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
		}
		p.repair.advance()
	case roomChanged:
		if p.running() {
			p.tellDiskFull()
		}
		p.spaceReturned()
	case dropCache:
		if p.running() {
			p.life.replica.DropCache()
		}
	case retain:
		p.retain()
	case expireProducers:
		if p.phase == phaseServing {
			p.life.replica.ExpireProducers(p.seams.Clock.Now(), m.idle)
		}
	case hurry:
		p.hurry()
	case reopen:
		if m.instance == p.instance && p.phase == phaseWaiting {
			p.open()
		}
	case slotGranted:
		p.slotGranted(m.by)
	case opened:
		p.opened(m)
	case closed:
		p.ended(m)
	case removed:
		p.removed(m)
	default:
		p.work(m)
	}
	p.finishTurn()
	if p.phase == phaseGone {
		c.Stop(p.self)
	}
}

// open begins a life. Messages about an earlier one are recognised by its number.
func (p *partition) open() {
	p.instance++
	p.phase, p.jobs, p.ticks, p.saving = phaseQueued, jobs{}, 0, 0
	p.aside = nil
	for _, f := range p.features() {
		f.reset()
	}
	if p.slots = p.openings; p.spec.create && p.spec.survivor == 0 && !p.seams.Disk.Registered(p.replica) {
		p.slots = p.births
	}
	switch {
	case p.partition.Topic == catalog.TopicID: // all other partitions wait for the catalog
		p.begin()
	case coordinatorTopicOf(p.partition.Topic) != nil:
		p.slots.request(p.replica, p.self, urgentPeers)
	default:
		p.slots.request(p.replica, p.self, urgentNone)
	}
}

// startStorage starts the storage child, unless it runs. That waits until it is needed, because thousands of partitions may start at one time, and
// open one after the other.
func (p *partition) startStorage() {
	if p.storage == nil {
		p.storage = p.spawn(p.context, &storage{shared: p.shared, spec: p.spec, name: "storage of " + p.name}, "storage")
	}
}

// begin asks the storage child to open the log.
func (p *partition) begin() {
	p.phase = phaseOpening
	p.startStorage()
	p.send(p.storage, openOrder{instance: p.instance, damage: p.damage, again: p.tries > 0})
}

// slotGranted handles the grant of a slot. The partition may no longer need it.
func (p *partition) slotGranted(by *slots) {
	switch {
	case by == p.slots && p.phase == phaseQueued:
		p.begin()
	case by == p.removals && p.phase == phaseRemoving:
		p.send(p.storage, removeOrder{})
	default:
		p.compaction.slotGranted(by)
	}
}

func (p *partition) opened(m opened) {
	if m.instance != p.instance || p.phase != phaseOpening {
		return
	}
	p.life, p.counted = m.life, partitions.Counts{}
	if p.leaving() || m.err != nil {
		p.fail(m.err)
		return
	}
	if q := p.life.quarantine; q != nil {
		p.quarantined(q)
		return
	}
	p.phase = phaseSettling
	for _, f := range p.features() {
		f.start()
	}
	p.configureReplica()
	p.tellDiskFull()
	p.checkIndex()
	p.ticking.Store(true)
	if s := p.life.replica.RaftStatus(); p.slots == p.births || s.Role != partitions.RoleLeader && s.Role != partitions.RoleCandidate {
		p.slots.release(p.replica) // the replica now waits for others, which may need slots on their brokers
	}
}

// configureReplica passes on the settings and the assignment.
func (p *partition) configureReplica() {
	p.retains.Store(p.settings.Retention != partitions.Retention{}) // compactionRunner.startJob adds to that
	p.ages.Store(p.settings.Retention.ByAge || p.coordination.coordinator != nil)
	p.life.replica.Configure(p.settings)
	p.life.replica.Assign(p.assignment)
}

func (p *partition) quarantined(q *partitions.Quarantine) {
	p.phase = phaseQuarantined
	p.alone.Store(true)
	p.failure = q.Reason
	p.complain("quarantined, read-only: " + q.String())
	p.settle()
	p.handleHeld()
	p.repair.advance()
}

// settle tells the catalog's actor whether the partition serves from now on.
func (p *partition) settle() {
	p.slots.release(p.replica)
	p.opens.Store(0)
	p.send(p.catalog, settled{address: p.address, serving: p.phase == phaseServing})
}

// complain shows operators why the partition does not serve, and logs it if it is new. "" means that it serves again.
func (p *partition) complain(sentence string) {
	switch was := p.readProblem(); {
	case sentence == was:
	case sentence == "":
		p.log.Info("partition recovered", "partition", p.title(p.partition), "replica", uint64(p.replica), "was", was)
	default:
		p.log.Error("partition unhealthy",
			"partition", p.title(p.partition), "replica", uint64(p.replica), "problem", sentence,
			"next", p.advice())
	}
	p.setProblem(sentence)
}

// advice returns an operator's next step for the present failure.
func (p *partition) advice() string {
	switch {
	case errors.Is(p.failure, partitions.ErrNewer):
		return "run the newer version of Troupe that wrote this data; nothing was changed"
	case p.aside != nil, p.phase == phaseQuarantined && p.seams.Peers != nil && len(p.others()) > 0:
		return "check the disk; `troupe cluster status` shows whether the other replicas can repair this one, and " +
			"the command to run if they cannot"
	case p.phase == phaseQuarantined || p.phase == phaseServing:
		return "nothing was deleted; keep the files and check the disk; then stop the broker and run `troupe log " +
			"verify` and `troupe log repair`"
	case errors.Is(p.failure, partitions.ErrDiskFull):
		return "free up disk space, or move replicas with `troupe cluster drain ID`; " +
			"the partition then resumes automatically"
	case final(p.failure):
		return "the log is closed and its data is intact; report this as a bug and include the broker's log"
	}
	return "the partition is reopened automatically; check the disk if this persists"
}

// fail ends this life. It answers all requests and closes the log. What comes next depends on the failure.
func (p *partition) fail(err error) {
	if p.phase >= phaseEnding {
		return
	}
	p.count()
	if errors.Is(err, partitions.ErrDamaged) {
		p.damage = err
	}
	p.failure, p.phase = err, phaseEnding
	p.jobs.cancel()
	for _, f := range p.features() {
		f.stop()
	}
	p.slots.release(p.replica)
	p.ticking.Store(false)
	p.cached.Store(0)
	p.leads.Store(0)
	p.leaders.doubt(p.partition, p.shared.node)
	p.publishBounds()
	p.alone.Store(true)
	p.unled.Store(0) // the failure is the problem to show now
	if !p.leaving() && err != errRepaired {
		p.reportFailure(err)
	}
	p.refuseAll(p.refusal())
	p.close()
}

func (p *partition) failureKind() string {
	switch {
	case final(p.failure):
		return "stopped permanently: "
	case errors.Is(p.failure, partitions.ErrDiskFull):
		return "out of disk space: "
	}
	return "restarting: "
}

// refusal returns the error for requests while the partition does not serve. It unwraps to one sentinel; the failure itself is only text.
func (p *partition) refusal() error {
	switch {
	case p.leaving():
		return p.leaveReason()
	case p.failure == nil:
		return fmt.Errorf("%w: the partition is opening", partitions.ErrNotReady)
	case final(p.failure):
		return fmt.Errorf("%w: %v", partitions.ErrUnavailable, p.failure)
	}
	return fmt.Errorf("%w: the partition is restarting after an error: %v", partitions.ErrNotReady, p.failure)
}

// close asks the storage child to close the log, once the pool has no job of this life left.
func (p *partition) close() {
	if p.phase == phaseEnding && p.jobs.running == 0 {
		p.phase = phaseClosing
		p.startStorage()
		p.send(p.storage, closeOrder{instance: p.instance, discard: p.leaving() && p.removes})
	}
}

// ended handles the end of a life: its log is closed, and only now may another life begin.
func (p *partition) ended(m closed) {
	if m.instance != p.instance || p.phase != phaseClosing {
		return
	}
	p.life = nil
	switch {
	case p.leaving() && p.removes:
		p.phase = phaseRemoving
		p.removals.request(p.replica, p.self, urgentNone)
	case p.leaving():
		p.end(false)
	case final(p.failure):
		p.phase = phaseStopped
		p.settle()
	default:
		p.phase = phaseWaiting
		p.tries++
		p.meter.Restarted()
		p.settle()
		p.later(p.limits.delay(p.tries), p.self, reopen{instance: p.instance})
	}
}

// leaving tells whether the partition was told to leave.
func (p *partition) leaving() bool { return p.exit >= exitLeaving }

// leaveReason returns the error for requests to a partition that is leaving.
func (p *partition) leaveReason() error {
	if p.removes {
		return fmt.Errorf("%w: the topic was deleted", partitions.ErrUnknownTopic)
	}
	return errStopped
}

// leave ends the partition. With remove it ends at once. Otherwise it first finishes what is under way, for StopWait at most.
func (p *partition) leave(m leave) {
	if p.leaving() {
		if !m.remove && p.removals.withdraw(p.replica) {
			p.end(false) // the broker stops: the next start deletes the bytes
		}
		return
	}
	p.exit, p.removes = exitLeaving, m.remove
	p.refuseEach(p.queue.close(p.leaveReason()), p.leaveReason())
	p.publishBounds()
	switch p.phase {
	case phaseQueued, phaseWaiting, phaseStopped: // nothing is open: the close order only brings the answer
		p.slots.release(p.replica)
		p.refuseAll(p.leaveReason())
		p.phase = phaseEnding
		p.close()
	case phaseQuarantined:
		p.fail(nil)
	case phaseSettling, phaseServing:
		if m.remove {
			p.fail(nil)
			return
		}
		p.refuseEach(p.held, p.leaveReason())
		p.held = nil
		p.answerParked()
		p.later(p.limits.StopWait, p.self, hurry{})
	}
}

// hurry ends the wait for what is under way.
func (p *partition) hurry() {
	if p.phase == phaseSettling || p.phase == phaseServing {
		p.fail(nil)
	}
}

// removed handles the deletion of a replica's bytes, or its failure.
func (p *partition) removed(m removed) {
	if m.err != nil {
		p.complain("cannot delete the replica's files: " + m.err.Error())
	}
	p.end(m.err == nil)
}

func (p *partition) end(erased bool) {
	p.phase = phaseGone
	p.removals.release(p.replica)
	p.send(p.catalog, gone{address: p.address, erased: erased})
}

// abandon answers all requests that are left when the actor has stopped. There are some only if it was stopped from outside.
func (p *partition) abandon() {
	why := fmt.Errorf("%w: the partition's replica on this broker was stopped", partitions.ErrUnavailable)
	p.slots.release(p.replica)
	p.removals.release(p.replica)
	p.compaction.releaseSlot()
	if p.phase != phaseGone {
		p.complain("the replica stopped unexpectedly")
	}
	p.refuseEach(p.queue.close(why), why)
	p.address.publish(servedBounds{})
	p.refuseAll(why)
}
