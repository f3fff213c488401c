package actors

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/bucket"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// readyTime is how long a broker's start waits for partitions that are queued for a slot or have no
// leader yet.
const readyTime = 250 * time.Millisecond

const (
	// maxForgetBatch limits the replicas in one Forget command.
	maxForgetBatch = 1000
	// maxErasures limits the concurrent jobs that delete replicas without an actor.
	maxErasures = 64
)

var errNotLoaded = fmt.Errorf("the catalog is not loaded yet: %w", partitions.ErrNotReady)

// catalogActor owns this broker's view of the catalog. It follows the state of __catalog-0, starts
// the partitions that are assigned here, removes those that no longer are, and writes the routing
// table. It also proposes clients' commands to the catalog.
//
// Invariants:
//   - routes contains exactly the hosted replicas that are not leaving.
//   - state is the newest reconciled state. Its version only grows, and its level is at least catalog.MinLevel.
//   - Each ID in [nextProducer, endProducer) is issued once.
type catalogActor struct {
	*shared
	routing       *routingTable
	requests      *requestQueue[catalogRequest]
	router        *Router
	cluster       id.Cluster
	epoch         id.Epoch
	bootstrap     bool     // Options.Bootstrap
	level         id.Level // Options.Level
	maxLevel      id.Level // Options.Knows
	keepDeleted   bool     // Options.KeepDeletedTopics
	replicaLimits replica.Limits
	node          *actor.PID
	self          *actor.PID
	own           *address // of the local replica of the catalog's partition, or nil
	taken         []catalogRequest
	at            int

	bootstrapping bool // the bootstrap was proposed
	loaded        bool // the catalog is loaded, and this broker follows it
	stateValid    bool // the local replica, if any, has settled, so the known state is a valid starting point
	gate          levelGate
	follower      *catalogFollower
	awaited       []*decision // committed, but not yet visible in this broker's state
	refresher     *refresher
	state         *catalog.State
	hosted        map[id.Replica]*hostedReplica
	routes        tableEdits
	creating      map[id.TopicID][]creation

	producerRequests          []*initProducerRequest // requests that wait for a producer ID
	reserving                 bool
	nextProducer, endProducer id.Producer

	controller *controller
	previews   previews
	reporter   capacityReporter
	slow       slowBrokers
	rejoining  rejoining
	bucket     *bucket.Controller
	deleted    deletedTopics

	kafka       catalog.Listener   // Options.Kafka
	kafkaSetup  catalog.KafkaSetup // Options.KafkaSetup
	advertising bool               // an advertiseProposal is in flight

	erasing    map[id.Replica]bool // erased or being erased, and still doomed in the catalog
	unerased   []id.Replica        // those of erasing that failed and will be retried
	erasures   int                 // jobs on the pool; at most maxErasures
	erased     []id.Replica        // to be reported in a Forget command
	forgetting bool
	register   registerCompaction

	yielding  map[id.Replica]bool // replicas that are still transferring leadership
	unasked   []*address          // those of them that wait for their turn
	onYielded func()              // set while partitions yield; called when all have

	started       func(error) // called once, when the start completes
	readyTimerSet bool        // readyTimeout was scheduled
	halting       func()      // set once the broker is stopping; called when it has stopped
	broken        error       // a permanent failure; from then on the actor only shuts down
}

// Messages to the catalog actor about the catalog's state and the hosted partitions.
type (
	// applied signals that the catalog's state machine has a newer state.
	applied struct{ unlogged }
	// settled reports that a partition has finished opening, and whether it serves.
	settled struct {
		unlogged
		address *address
		serving bool
	}
	// readyTimeout signals that readyTime has passed during the broker's start.
	readyTimeout struct{ unlogged }
)

// Receive handles one message.
func (c *catalogActor) Receive(ctx actor.Context) {
	defer c.RecoverPanic("catalog", c.crash)
	switch m := ctx.Message().(type) {
	case *actor.Started:
		c.self = ctx.Self()
		c.open()
		c.serve()
		c.controller.startRounds()
	case *actor.Stopped:
		c.rejectAll()
	case wake:
		c.serve()
	case applied:
		c.advance()
	case overdue:
		c.overdue(m.decision)
	case electing:
		c.checkLeaders(m.topic)
	case settled:
		c.replicaSettled(m)
	case yield:
		c.yield(m.done)
	case yielded:
		c.yielded(m.address.replica)
	case gone:
		c.replicaGone(m)
	case erased:
		c.erasures--
		c.replicaErased(m.replica, m.err)
		c.eraseDoomed()
		c.finish()
	case checkLevelGate:
		c.gate.check(c)
	case readyTimeout:
		c.readyTimedOut()
	case createOverdue:
		c.announce(m.topic)
	case retry:
		c.retry()
	case catalogDiverged:
		c.rejoining.diverged(c, m)
	case bucket.Event:
		m.Deliver()
	case halt:
		c.halt(m.done)
	case diskMeasured:
		c.reporter.diskMeasured(c, m)
		c.deleted.round(c, m)
	case rounds:
		c.rounds()
	case previewed:
		c.previews.finish(c, m)
	default:
		c.follower.receive(m)
		c.refresher.receive(m)
		c.controller.receive(m)
	}
}

// rounds runs one periodic check of the cluster.
func (c *catalogActor) rounds() {
	if c.halting != nil || c.broken != nil {
		return
	}
	c.sendAfter(c.limits.RoundsEvery, c.self, rounds{})
	switch {
	case c.own == nil:
	case c.own.alone.Load():
		c.follower.follow() // the local replica may have been removed from the group without learning of it
	case c.state != nil:
		c.follower.setWanted(c.ownIsLeaving())
	}
	if c.state == nil {
		return
	}
	c.rejoining.round(c)
	c.controller.observe()
	c.slow.round(c)
	c.controller.reportLostReplicas()
	c.controller.reportMoved()
	c.advertise()
	c.controller.proposeMoves()
}

// open starts the local replica of the catalog's partition if there is one, and otherwise follows
// the catalog from other brokers.
func (c *catalogActor) open() {
	here := c.seams.Disk.Replicas(catalog.Partition())
	switch {
	case len(here) > 0:
		c.hostCatalog(here[len(here)-1], []partitions.Placed{{Replica: catalog.FirstReplica, Node: c.shared.node}})
	case c.bootstrap || c.seams.Peers == nil:
		c.hostCatalog(catalog.FirstReplica, []partitions.Placed{{Replica: catalog.FirstReplica, Node: c.shared.node}})
	default:
		c.stateValid = true
		c.follower.follow()
	}
	c.publish(c.routing.published.Load().state)
}

// hostCatalog starts a replica of the catalog's partition. This broker follows the state that it
// applies.
func (c *catalogActor) hostCatalog(replica id.Replica, founders []partitions.Placed) {
	p := &replicaSpec{
		address: newAddress(c.shared, c.node, catalog.Partition(), replica), founders: founders, limits: c.replicaLimits,
		settings: (&catalog.Topic{}).Effective(), newStateMachine: func() partitions.StateMachine { return c.newStateMachine() },
		create: c.bootstrap || replica != catalog.FirstReplica,
	}
	c.own = p.address
	part := newPartition(c.shared, p, c.self)
	routing, self := c.routing, c.self
	part.observe = func(machine partitions.StateMachine) {
		if routing.noteState(machine.(*catalog.StateMachine).State()) {
			c.send(self, applied{})
		}
	}
	c.hosted[replica] = &hostedReplica{address: p.address}
	c.routes.set(catalog.Partition(), p.address)
	c.send(c.node, spawnRequest{partition: part})
}

func (c *catalogActor) newStateMachine() *catalog.StateMachine {
	machine := catalog.NewStateMachineAtLevel(c.maxLevel)
	machine.ObservePurges(c.logPurge)
	return machine
}

// serve starts the requests in the queue.
func (c *catalogActor) serve() {
	if c.broken != nil {
		return
	}
	c.taken, c.at = c.requests.pop(c.taken[:0], c.limits.RequestsATurn), 0
	for c.at < len(c.taken) {
		c.taken[c.at].begin(c)
		if c.taken == nil {
			return // the actor failed permanently, and rejected all requests
		}
		c.at++ // after begin, so that a request that panics is rejected with the rest
	}
	clear(c.taken)
	c.taken, c.at = c.taken[:0], 0
}

// propose appends a command to the catalog's log, on whichever broker leads it, and then concludes
// p with the result.
func (c *catalogActor) propose(command catalog.Command, p proposal) {
	c.proposeAt(partitions.NoExpectation, p, command)
}

// proposeIfLoaded is propose for a client's command, which a catalog below catalog.MinLevel may not know.
func (c *catalogActor) proposeIfLoaded(command catalog.Command, p proposal) {
	if c.state == nil && c.started != nil { // after a failed start, the catalog's partition has the reason
		p.conclude(c, catalog.Result{}, errNotLoaded)
		return
	}
	c.propose(command, p)
}

// proposeAt appends commands that are applied atomically, and only if the log ends at end.
func (c *catalogActor) proposeAt(end id.Offset, p proposal, first catalog.Command, more ...catalog.Command) {
	requests := c.requests
	decide := func(a partitions.ProduceAnswer) {
		d := &decision{proposal: p, resp: a}
		if err := requests.pushAlways(d); err != nil {
			d.reject(err)
		}
	}
	if _, skips := p.(*rejoining); !skips && c.rejoining.blocks(c) {
		c.rejoining.propose(c)
		decide(partitions.ProduceAnswer{Err: errRejoining})
		return
	}
	c.router.Produce(catalog.Partition(), partitions.Produce{
		Batch: catalog.Batch(first, c.seams.Clock.Now().Time, more...), Acks: partitions.AcksQuorum, ExpectEnd: end,
	}, decide)
}

// replicaSettled handles a partition's report of whether it serves.
func (c *catalogActor) replicaSettled(m settled) {
	t := c.hosted[m.address.replica]
	if t == nil {
		return
	}
	t.settled = true
	if m.address != c.own {
		c.complete(m.address.partition.Topic)
		c.ready()
		return
	}
	c.stateValid = true
	switch {
	case m.serving:
		c.follower.setWanted(c.ownIsLeaving())
	case c.seams.Peers == nil:
		c.completeStart(fmt.Errorf("%w: catalog partition: %s", partitions.ErrUnavailable, c.own.readProblem()))
		return
	default:
		c.follower.follow() // the local replica or its quorum is unavailable, and other brokers may have a newer state
	}
	c.advance()
}

// advance applies the newest known state, once that is a valid starting point.
func (c *catalogActor) advance() {
	if !c.stateValid || c.broken != nil {
		return
	}
	state := c.routing.latest.Load()
	switch {
	case state != nil && state.Epoch != c.epoch && state.Epoch.Number() >= c.epoch.Number():
		c.crash(fmt.Errorf("the catalog has epoch %v, but this broker expects epoch %v: %w",
			state.Epoch, c.epoch, partitions.ErrMisplaced))
		return
	case c.loaded:
	case state == nil || state.Cluster == 0:
		if c.bootstrap && !c.bootstrapping && c.own != nil && c.own.leading() {
			c.bootstrapping = true
			bootstrapProposal{catalog.Bootstrap{Cluster: c.cluster, Node: c.shared.node, At: c.seams.Clock.Now().Time}}.propose(c)
		}
		return
	case state.Cluster != c.cluster:
		c.crash(fmt.Errorf("the catalog belongs to cluster %v, but this broker belongs to cluster %v: %w",
			state.Cluster, c.cluster, partitions.ErrMisplaced))
		return
	case state.Epoch.Number() < c.epoch.Number(): // the log is being replayed, and has not reached the start of the epoch
		problem := fmt.Sprintf("this broker's copy of the catalog is at epoch %v; waiting for it to reach epoch %v",
			state.Epoch, c.epoch)
		c.routing.problem.Store(&problem)
		return
	case !c.gate.admits(c, state):
		return
	default:
		c.loaded = true
		c.routing.problem.Store(nil)
	}
	c.reconcile()
	c.rejoining.propose(c)
	c.conclude()
	c.refresher.refreshed()
	c.ready()
}

// ready completes the start once the catalog is known and every partition has opened or reported a
// problem. After readyTime it no longer waits for partitions that are queued for a slot, or that
// wait for a leader on another broker: see readyTimedOut.
func (c *catalogActor) ready() {
	if c.started == nil || c.state == nil {
		return
	}
	for _, t := range c.hosted { // any order: all must have settled
		if !t.settled {
			if !c.readyTimerSet {
				c.readyTimerSet = true
				c.sendAfter(readyTime, c.self, readyTimeout{})
			}
			return
		}
	}
	c.completeStart(nil)
}

// readyTimedOut completes the start, unless partitions are opening and none is queued for a slot.
// Requests for partitions that do not serve yet are held.
func (c *catalogActor) readyTimedOut() {
	if c.openings.Exhausted() || c.creations.Exhausted() || !c.openings.Used() && !c.creations.Used() {
		c.completeStart(nil)
	} else if c.started != nil {
		c.sendAfter(readyTime, c.self, readyTimeout{})
	}
}

// completeStart reports the result of the start, once.
func (c *catalogActor) completeStart(err error) {
	if started := c.started; started != nil {
		c.started = nil
		c.safely(func() { started(err) })
	}
}

// crash stops the actor's work permanently, because its state can no longer be trusted. Running
// partitions continue.
func (c *catalogActor) crash(err error) {
	if c.broken != nil {
		return
	}
	c.log.Error("catalog stopped permanently", "reason", err,
		"next", "topics cannot be created, altered or deleted until the broker is restarted; "+
			"report this as a bug and include the log")
	c.stopWork(err)
	c.completeStart(err)
}

// stopWork makes the actor reject all requests from now on.
func (c *catalogActor) stopWork(err error) {
	c.broken = err
	c.routing.problem.Store(new(err.Error()))
	c.rejectAll()
}

// rejectAll completes all pending requests.
func (c *catalogActor) rejectAll() {
	why := errStopped
	if c.broken != nil {
		why = fmt.Errorf("%w: %v", partitions.ErrUnavailable, c.broken)
	}
	queued := append(slices.Clone(c.taken[c.at:]), c.requests.close(why)...)
	c.taken, c.at = nil, 0
	for _, w := range c.producerRequests {
		queued = append(queued, w)
	}
	for _, d := range c.awaited {
		queued = append(queued, d)
	}
	for _, o := range c.refresher.takeAll() {
		queued = append(queued, o)
	}
	for _, q := range slices.Concat(c.previews.serving, c.previews.waiting) {
		queued = append(queued, q)
	}
	c.previews.serving, c.previews.waiting = nil, nil
	if done := c.bucket.TakeChange(); done != nil {
		queued = append(queued, &changeBucketRequest{done: done})
	}
	c.awaited, c.producerRequests = nil, nil
	for _, o := range queued {
		c.safely(func() { o.reject(why) })
	}
	for _, topic := range slices.Sorted(maps.Keys(c.creating)) {
		for _, n := range c.creating[topic] {
			c.safely(func() { n.request.complete(n.topic, nil) }) // the creation is already durable
		}
	}
	clear(c.creating)
}
