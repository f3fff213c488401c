package actors

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// readyTime is how long a start waits for partitions that wait for others to open.
const readyTime = 250 * time.Millisecond

const (
	// forgetAtOnce bounds one Forget command.
	forgetAtOnce = 1000
	// eraseAtOnce bounds the jobs on the pool that erase what no actor serves.
	eraseAtOnce = 64
)

// catalogActor is the actor that owns this broker's view of the catalog. It follows the state that __catalog-0 applies: it starts the partitions that live here,
// removes those that do not any more, and writes the routing table. It also proposes what clients ask of the catalog.
//
// Invariants: routes lead to exactly the hosted replicas that are not leaving; state is the newest one reconciled, and its
// version only grows; an id of the block [nextProducer, endProducer) is given once.
type catalogActor struct {
	*shared
	routing *routingTable
	orders  *requestQueue[catalogRequest]
	router  *Router
	cluster id.Cluster
	epoch   id.Epoch
	begins  bool     // Options.Bootstrap
	level   id.Level // Options.Level
	knows   id.Level // Options.Knows
	limit   partitions.Limits
	node    *actor.PID
	self    *actor.PID
	own     *address // of the catalog's own partition; nil where this broker holds no replica of it
	taken   []catalogRequest
	at      int

	awake    bool // the catalog is known, and this broker follows it
	sure     bool // what is known of it is the newest that can be had at the start
	follower catalogFollower
	unseen   []*decision // concluded in the catalog, and not seen here yet
	refresh  refreshing
	state    *catalog.State
	hosted   map[id.Replica]*hostedReplica
	routes   tableEdits
	creating map[id.TopicID][]creation

	wanted                    []*producerOrder // requests that wait for a producer id
	reserving                 bool
	nextProducer, endProducer id.Producer

	moves replicaMoves

	kafka       catalog.Listener   // Options.Kafka
	kafkaSetup  catalog.KafkaSetup // Options.KafkaSetup
	advertising bool               // the catalog is being told of it

	erasing    map[id.Replica]bool // erased or about to be, and still doomed in the catalog
	unerased   []id.Replica        // of erasing: could not be, and are tried again
	erasures   int                 // jobs on the pool; at most eraseAtOnce
	erased     []id.Replica        // to be forgotten
	forgetting bool

	yielding map[id.Replica]bool // told to hand over what they lead, and not done with it
	yields   func()              // set while partitions yield; called when that is over

	started   func(error) // told once
	impatient bool        // opensLong is on its way, or was here
	halting   func()      // set once the broker stops; called when it has
	broken    error       // a bug met here: the actor only stops from there on
}

// Messages to the catalog's actor about its state, and the partitions that follow from it.
type (
	// applied: the catalog's fold has a newer state.
	applied struct{ unlogged }
	// settled: a partition has opened and serves, or does not.
	settled struct {
		unlogged
		address *address
		serving bool
	}
	// opensLong: the partitions have had some time to open since the catalog is known.
	opensLong struct{ unlogged }
)

// Receive handles one message.
func (c *catalogActor) Receive(ctx actor.Context) {
	defer c.rescue("catalog", c.crash)
	switch m := ctx.Message().(type) {
	case *actor.Started:
		c.self = ctx.Self()
		c.open()
		c.serve()
		c.startRounds()
	case *actor.Stopped:
		c.refuseAll()
	case wake:
		c.serve()
	case applied:
		c.advance()
	case news:
		c.takeNews(m.answer)
	case catalogState:
		c.restore(m)
	case followAgain:
		c.askNews()
	case overdue:
		c.overdue(m.decision)
	case electing:
		c.checkLeaders(m.topic)
	case newest:
		c.takeVersion(m.answer)
	case outdated:
		c.expire()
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
	case opensLong:
		c.openedLong()
	case createOverdue:
		c.announce(m.topic)
	case retry:
		c.retry()
	case reached:
		c.moves.reached[m.partition] = m.version
		c.reportMoved()
	case forgotten:
		c.moves.forgotten[m.replica] = true
		c.reportLostReplicas()
	case reported:
		c.noteLostReplicas(m)
	case rounds:
		c.rounds()
	case brokerCame:
		c.planSoon()
	case planAgain:
		c.planAgain()
	case halt:
		c.halt(m.done)
	}
}

// open starts the catalog's own partition where this broker holds a replica of it, and else follows that of others.
func (c *catalogActor) open() {
	here := c.seams.Disk.Replicas(catalog.Partition())
	switch {
	case len(here) > 0:
		c.holdCatalog(here[len(here)-1], []partitions.Placed{{Replica: catalog.FirstReplica, Node: c.shared.node}})
	case c.begins || c.seams.Peers == nil:
		c.holdCatalog(catalog.FirstReplica, []partitions.Placed{{Replica: catalog.FirstReplica, Node: c.shared.node}})
	default:
		c.sure = true
		c.follow()
	}
	c.publish(c.routing.published.Load().state)
}

// holdCatalog starts a replica of the catalog's partition. What it applies is what this broker follows.
func (c *catalogActor) holdCatalog(replica id.Replica, founders []partitions.Placed) {
	p := &replicaSpec{
		address: newAddress(c.shared, c.node, catalog.Partition(), replica), founders: founders, limits: c.limit,
		settings: (&catalog.Topic{}).Effective(), fold: func() partitions.StateMachine { return c.newFold() },
		create: c.begins || replica != catalog.FirstReplica,
	}
	c.own = p.address
	shell := newPartition(c.shared, p, c.self)
	board, self := c.routing, c.self
	shell.observe = func(fold partitions.StateMachine) {
		if board.noteState(fold.(*catalog.StateMachine).State()) {
			c.send(self, applied{})
		}
	}
	c.hosted[replica] = &hostedReplica{address: p.address}
	c.routes.set(catalog.Partition(), p.address)
	c.send(c.node, spawnOrder{partition: shell})
}

func (c *catalogActor) newFold() *catalog.StateMachine {
	return catalog.NewStateMachineAtLevel(c.knows)
}

// serve begins what waits in the queue.
func (c *catalogActor) serve() {
	if c.broken != nil {
		return
	}
	c.taken, c.at = c.orders.pop(c.taken[:0], c.limits.RequestsATurn), 0
	for c.at < len(c.taken) {
		c.taken[c.at].begin(c)
		if c.taken == nil {
			return // the actor stopped for good, and refused all requests
		}
		c.at++ // not before: a request that panics in between is refused with the rest
	}
	clear(c.taken)
	c.taken, c.at = c.taken[:0], 0
}

// propose writes a command to the catalog's log, wherever that is led. The proposal is concluded with its answer.
func (c *catalogActor) propose(command catalog.Command, p proposal) {
	c.proposeAt(partitions.NoExpectation, p, command)
}

// proposeAt writes commands that are applied together, and only if the log ends there.
func (c *catalogActor) proposeAt(end id.Offset, p proposal, first catalog.Command, more ...catalog.Command) {
	orders := c.orders
	c.router.Produce(catalog.Partition(), partitions.Produce{
		Batch: catalog.Batch(first, c.seams.Clock.Now().Time, more...), Acks: partitions.AcksQuorum, ExpectEnd: end,
	}, func(a partitions.ProduceAnswer) {
		d := &decision{proposal: p, answer: a}
		if err := orders.pushAlways(d); err != nil {
			d.refuse(err)
		}
	})
}

// replicaSettled takes a partition's report that it serves, or does not.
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
	c.sure = true
	switch {
	case m.serving:
		c.follower.wanted = false
	case c.seams.Peers == nil:
		c.completeStart(fmt.Errorf("%w: catalog partition: %s", partitions.ErrUnavailable, c.own.readProblem()))
		return
	default:
		c.follow() // its quorum, or this copy of it, is not there: what is known goes on, and others may know more
	}
	c.advance()
}

// advance follows the newest state known, once that can be relied on as a beginning.
func (c *catalogActor) advance() {
	if !c.sure || c.broken != nil {
		return
	}
	state := c.routing.fold.Load()
	switch {
	case state != nil && state.Epoch != c.epoch && state.Epoch.Number() >= c.epoch.Number():
		c.crash(fmt.Errorf("the catalog has epoch %v, but this broker expects epoch %v: %w",
			state.Epoch, c.epoch, partitions.ErrMisplaced))
		return
	case c.awake:
	case state == nil || state.Cluster == 0:
		if c.begins && c.own != nil && c.own.leading() {
			c.awake = true
			bootstrapOrder{catalog.Bootstrap{Cluster: c.cluster, Node: c.shared.node, At: c.seams.Clock.Now().Time}}.propose(c)
		}
		return
	case state.Cluster != c.cluster:
		c.crash(fmt.Errorf("the catalog belongs to cluster %v, but this broker belongs to cluster %v: %w",
			state.Cluster, c.cluster, partitions.ErrMisplaced))
		return
	case state.Epoch.Number() < c.epoch.Number(): // a log that is replayed, and has not come to where the epoch begins
		sentence := fmt.Sprintf("this broker's copy of the catalog is at epoch %v; waiting for it to reach epoch %v",
			state.Epoch, c.epoch)
		c.routing.problem.Store(&sentence)
		return
	default:
		c.awake = true
		c.routing.problem.Store(nil)
	}
	c.reconcile()
	c.conclude()
	c.refreshed()
	c.ready()
}

// ready completes the start once the catalog is known and every partition has opened or said why not. After a while it does not wait any longer for
// those that wait for each other, being so many, nor for those that wait for a leader on another broker: see openedLong.
func (c *catalogActor) ready() {
	if c.started == nil || c.state == nil {
		return
	}
	for _, t := range c.hosted { // all or nothing: the order does not matter
		if !t.settled {
			if !c.impatient {
				c.impatient = true
				c.later(readyTime, c.self, opensLong{})
			}
			return
		}
	}
	c.completeStart(nil)
}

// openedLong completes the start unless partitions are opening that nothing holds up. Requests for the others are held until these serve.
func (c *catalogActor) openedLong() {
	if c.openings.exhausted() || c.births.exhausted() || !c.openings.used() && !c.births.used() {
		c.completeStart(nil)
	} else if c.started != nil {
		c.later(readyTime, c.self, opensLong{})
	}
}

// completeStart completes the start with an error, or nil.
func (c *catalogActor) completeStart(err error) {
	if started := c.started; started != nil {
		c.started = nil
		c.safely(func() { started(err) })
	}
}

// crash ends the actor's work for good: its state can no longer be trusted. Partitions that run go on.
func (c *catalogActor) crash(err error) {
	if c.broken != nil {
		return
	}
	c.broken = err
	sentence := err.Error()
	c.routing.problem.Store(&sentence)
	c.log.Error("catalog stopped permanently", "reason", err,
		"next", "topics cannot be created, altered or deleted until the broker is restarted; "+
			"report this as a bug and include the log")
	c.completeStart(err)
	c.refuseAll()
}

// refuseAll completes everything that waits here.
func (c *catalogActor) refuseAll() {
	why := errStopped
	if c.broken != nil {
		why = fmt.Errorf("%w: %v", partitions.ErrUnavailable, c.broken)
	}
	queued := append(slices.Clone(c.taken[c.at:]), c.orders.close(why)...)
	c.taken, c.at = nil, 0
	for _, w := range c.wanted {
		queued = append(queued, w)
	}
	for _, d := range c.unseen {
		queued = append(queued, d)
	}
	for _, o := range c.refresh.orders {
		queued = append(queued, o)
	}
	c.unseen, c.wanted, c.refresh.orders = nil, nil, nil
	for _, o := range queued {
		c.safely(func() { o.refuse(why) })
	}
	for _, topic := range slices.Sorted(maps.Keys(c.creating)) {
		for _, n := range c.creating[topic] {
			c.safely(func() { n.order.complete(n.topic, nil) }) // it is created: that is durable
		}
	}
	clear(c.creating)
}
