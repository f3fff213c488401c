package actors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/bucket"
	"troupe/actors/internal/catchup"
	"troupe/actors/internal/slots"
	"troupe/actors/planner"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/partitions/tier"
)

// Errors from creating and running a node, in addition to those of package partitions.
var (
	// ErrOptions means that the options are incomplete or contradictory.
	ErrOptions = errors.New("actors: invalid options")
	errStopped = fmt.Errorf("%w: the broker is shutting down", partitions.ErrUnavailable)
)

// Options configure a Node.
type Options struct {
	Seams   Seams
	Cluster id.Cluster
	Epoch   id.Epoch // of the catalog that this broker follows
	Node    id.Node
	// Incarnation counts the starts of this data directory. It distinguishes the requests of this
	// start from earlier ones. It is required if Seams.Peers is set.
	Incarnation uint64
	// Members provides the cluster's brokers. If it is nil, this broker is the only one.
	Members membership.Feed
	Gateway string // host:port where clients reach this broker
	// Kafka is this broker's Kafka listener. If Seams.Peers is set, it is registered in the
	// catalog.
	Kafka catalog.Listener
	// KafkaSetup has the other Kafka listeners and the addressing mode.
	KafkaSetup catalog.KafkaSetup
	Version    string // of the program
	// Site is where this broker runs. If it is zero, a copy of the cluster that starts while the original
	// is stopped may take over the bucket of tiered storage.
	Site tier.Site
	// Bootstrap allows creating a cluster on an empty disk. Without it, a broker with Peers fetches
	// the catalog from other brokers, and is ready once it has. A broker without Peers returns an
	// error if its catalog is missing, because its directory may have been lost.
	Bootstrap bool
	// Level is the initial feature level of a new cluster. Brokers that do not support it cannot
	// join. 0 means catalog.MinLevel, to which a lower one is raised at once. With Peers, the level
	// then rises automatically.
	Level id.Level
	// Knows is the highest feature level that this broker's catalog supports. 0 means
	// catalog.NewestLevel. Simulations set a lower one to make the broker reject what an older
	// version rejects.
	Knows id.Level
	Log   *slog.Logger // nil disables logging
	Meter Meter        // nil disables metrics
	// DiskReserve is how many free bytes the disk must have for batches and new topics to be
	// accepted. The reserve is for work that must continue when the disk is full. 0 means
	// partitions.DefaultReserve.
	DiskReserve int64
	// Problems, if set, returns messages for operators about problems of this broker outside its
	// partitions. Any goroutine may call it, and it must not block.
	Problems func() []string
	Limits   Limits
	Replicas replica.Limits // of every replica
	// Check verifies every replica's whole state after each of its turns. It is for tests and
	// simulations.
	Check bool
	// Watch is called with every replica after each of its turns, on the replica's actor. It may be nil.
	Watch func(*replica.Replica)
	// Ended is called on a replica's actor when its instance takes no more turns. Its log may be closed
	// much later. It may be nil.
	Ended func(id.Replica)
	// System lets the nodes of a simulation share an actor system. If it is nil, the node creates
	// its own. Name is the name of the node's actor, "node" by default. It must never have been
	// used in the system.
	System *actor.ActorSystem
	Name   string
	// Readmission says whether the data directory is an older copy. Pass the same value at every start until
	// the node has called Rejoined, on the pool. Rejoined may be nil.
	Readmission Readmission
	Rejoined    func()
	// Restart asks the owner to stop the node and start a new one, because the catalog's state in memory has
	// diverged from the cluster's. It must not block. If it is nil, the node reports a problem instead.
	Restart func(reason error)
	// KeepDeletedTopics lets a new cluster undelete topics by default, if Level is at least catalog.Undo.
	KeepDeletedTopics bool
}

// Node is one broker's tree of actors.
type Node struct {
	shared   *shared
	options  Options
	routing  *routingTable
	router   *Router
	requests *requestQueue[catalogRequest]
	catalog  *actor.PID
	ticker   *actor.PID
	pid      *actor.PID
}

// NewNode creates a broker that does nothing until Start. It returns ErrOptions if a required
// option is missing.
func NewNode(o Options) (*Node, error) {
	if o.Seams.Clock == nil || o.Seams.Disk == nil || o.Seams.Pool == nil || o.Cluster == 0 || o.Node == 0 {
		return nil, fmt.Errorf("options Clock, Disk, Pool, Cluster and Node are required: %w", ErrOptions)
	}
	if o.Seams.Peers != nil && (o.Members == nil || o.Incarnation == 0) {
		return nil, fmt.Errorf("options Members and Incarnation are required if Seams.Peers is set: %w", ErrOptions)
	}
	o.Name, o.Level, o.Knows = cmp.Or(o.Name, "node"), cmp.Or(o.Level, catalog.MinLevel), cmp.Or(o.Knows, catalog.NewestLevel)
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Meter == nil {
		o.Meter = unmetered{}
	}
	if o.Members == nil {
		o.Members = membership.Single(membership.Member{Node: o.Node, Gateway: o.Gateway, Version: o.Version, Level: o.Knows})
	}
	if o.System == nil {
		log := o.Log
		o.System = actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
			return slog.New(warningsOnly{log.With("library", "protoactor").Handler()})
		}))
	}
	n := &Node{options: o, routing: newRoutingTable()}
	n.routing.disk = o.Seams.Disk
	n.shared = &shared{
		system: o.System, seams: o.Seams, log: o.Log, meter: o.Meter, limits: o.Limits.orDefaults(), node: o.Node,
		incarnation: o.Incarnation, leaders: newLeaders(), space: &diskSpace{reserve: partitions.Reserve{Bytes: o.DiskReserve}}, check: o.Check, watch: o.Watch,
		ended: o.Ended, newest: &n.routing.latest,
	}
	n.shared.useClusterClock()
	n.shared.abandoned = &abandonedLogs{shared: n.shared}
	n.shared.quarantines = newQuarantines(n.shared)
	n.shared.diverged = &divergedLogs{shared: n.shared}
	n.shared.readmission.withAll = o.Readmission == ReadmittedWithAll
	n.shared.readmission.active.Store(o.Readmission != NotReadmitted && o.Seams.Peers != nil)
	n.shared.openings = slots.New(n.shared.limits.Openings, o.Seams.Clock, n.shared.send)
	n.shared.creations = slots.NewWaves(n.shared.limits.Births, o.Seams.Clock, n.shared.send)
	n.shared.removals = slots.New(n.shared.limits.Removals, o.Seams.Clock, n.shared.send)
	n.shared.diskMonitor = o.System.NewLocalPID(o.Name + "/disk-monitor")
	n.pid = o.System.NewLocalPID(o.Name)
	n.shared.catchUp = catchup.NewFlow(brokerHost{n.shared}, n.shared.leaders.leader,
		n.shared.limits.CatchUpBytes, n.shared.limits.CatchUpInFlightBytes)
	n.shared.peers = newPeers(n.shared, n.pid)
	n.catalog, n.ticker = o.System.NewLocalPID(o.Name+"/catalog"), o.System.NewLocalPID(o.Name+"/ticker")
	n.requests = &requestQueue[catalogRequest]{limit: n.shared.limits.Proposals, wake: func() { n.shared.send(n.catalog, wake{}) }}
	n.router = &Router{shared: n.shared, routing: n.routing, requests: n.requests, view: n.view, down: n.down, members: o.Members}
	n.shared.router = n.router
	n.connectTiers()
	n.shared.connectServices()
	return n, nil
}

// warningsOnly drops a library's log messages below the warning level. They describe its internals,
// which mean nothing to an operator.
type warningsOnly struct{ slog.Handler }

// Enabled implements slog.Handler.
func (h warningsOnly) Enabled(c context.Context, l slog.Level) bool {
	return l >= slog.LevelWarn && h.Handler.Enabled(c, l)
}

// WithAttrs implements slog.Handler.
func (h warningsOnly) WithAttrs(attrs []slog.Attr) slog.Handler {
	return warningsOnly{h.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (h warningsOnly) WithGroup(name string) slog.Handler {
	return warningsOnly{h.Handler.WithGroup(name)}
}

// Start starts the actors and returns at once. It calls ready once: with an error if the catalog
// cannot serve, or with nil when the catalog serves and every local partition has opened or reports
// a problem in its status. A broker with very many partitions does not wait for them (see Opening).
// Requests for partitions that are not open yet are held. Start returns ErrOptions if the node was
// started before or its name is taken.
func (n *Node) Start(ready func(error)) error {
	ready = n.shared.scrubState.NoteStart(ready)
	root := &root{shared: n.shared, routing: n.routing, members: n.options.Members, problems: n.Problems, catalogActor: n.newCatalogActor(ready), catalog: n.catalog}
	props := n.shared.props(root, actor.WithGuardian(&supervisor{n.shared.log}))
	if _, err := n.shared.system.Root.SpawnNamed(props, n.options.Name); err != nil {
		return fmt.Errorf("start node %q: %w: %w", n.options.Name, ErrOptions, err)
	}
	return nil
}

func (n *Node) newCatalogActor(ready func(error)) *catalogActor {
	c := &catalogActor{
		shared: n.shared, routing: n.routing, requests: n.requests, router: n.router, cluster: n.options.Cluster, epoch: n.options.Epoch,
		bootstrap: n.options.Bootstrap, level: n.options.Level, maxLevel: n.options.Knows,
		replicaLimits: n.options.Replicas, node: n.pid, started: ready, slow: newSlowBrokers(n.shared.limits),
		kafka: n.options.Kafka, kafkaSetup: n.options.KafkaSetup,
		hosted: map[id.Replica]*hostedReplica{}, creating: map[id.TopicID][]creation{}, erasing: map[id.Replica]bool{},
		rejoining:   rejoining{rejoined: n.options.Rejoined, restart: n.options.Restart},
		keepDeleted: n.options.KeepDeletedTopics, deleted: deletedTopics{watched: map[id.TopicID]*deletion{}},
	}
	host := catalogHost{c}
	c.follower = &catalogFollower{shared: n.shared, host: host, routing: n.routing}
	c.refresher = &refresher{shared: n.shared, host: host, routing: n.routing}
	c.controller = newController(n.shared, host, n.routing, n.options.Members)
	c.bucket = bucket.NewController(n.routing.bucket, host, c.cluster, c.incarnation)
	return c
}

// Router returns the router, which implements the gateway's Broker.
func (n *Node) Router() *Router { return n.router }

// Yield transfers the leadership of partitions to other brokers where possible, while this one
// keeps serving. Called before Stop, it saves producers the wait for an election. It returns at
// once, and calls done when the transfers are over or the node stops.
func (n *Node) Yield(done func()) { n.shared.send(n.pid, yield{done: done}) }

// ExpectClusterStop declares that all brokers are about to stop. Yield and Stop then transfer no
// leadership, and Stop saves no checkpoints of the coordinators' logs, which are many and short.
func (n *Node) ExpectClusterStop() { n.shared.clusterStops.Store(true) }

// Stop stops a started node and returns at once. It may be called once. The node accepts no more
// requests, finishes those in flight within StopWait, saves a checkpoint of each replica and closes
// the logs. Then it calls done.
func (n *Node) Stop(done func()) {
	n.shared.scrubState.Stop()
	n.shared.send(n.pid, halt{done: done})
}

// Problems returns messages for operators: why partitions of this broker do not serve or are
// under-replicated, and the results of Options.Problems. It is empty if the broker is healthy.
func (n *Node) Problems() []string {
	var all []string
	if fenced := n.Fenced(); fenced != "" {
		all = append(all, fenced)
	}
	if full := n.Full(); full != "" {
		all = append(all, full)
	}
	if opens := n.opening(); opens != "" {
		all = append(all, opens)
	}
	if none := n.leaderless(); none != "" {
		all = append(all, none)
	}
	if wrong := n.clockProblem(); wrong != "" {
		all = append(all, wrong)
	}
	if n.options.Problems != nil {
		all = append(all, n.options.Problems()...)
	}
	if restoring := n.shared.restoreProblem(); restoring != "" {
		all = append(all, restoring)
	}
	all = slices.Concat(all, n.damageProblems(), n.divergenceProblems(), n.missedMoveProblems(), n.shared.catchUpProblems())
	view := n.options.Members.View()
	return append(append(all, n.routing.problems()...), n.routing.lags(func(node id.Node) bool {
		m, found := view.Member(node)
		return !found || !m.Alive
	}, func(node id.Node) bool {
		return n.shared.linked(node) && n.shared.peers.to(node).quiet.Load() < probeTicks
	})...)
}

// Opening returns how many of this broker's partitions have neither opened nor reported a problem
// since its start, and the total number.
func (n *Node) Opening() (left, of int) {
	all := n.routing.published.Load().liveAddresses()
	for _, a := range all {
		if a.opens.Load() != 0 {
			left++
		}
	}
	return left, len(all)
}

// Full returns a message for operators if the broker rejects batches and new topics because its
// disk is full, and otherwise "".
func (n *Node) Full() string {
	if err := n.shared.space.err(); err != nil {
		return strings.TrimPrefix(err.Error(), "partitions: ")
	}
	return ""
}

// Space returns the last measurement of the disk, and the reserve in bytes. Both are zero before
// the first measurement.
func (n *Node) Space() (s partitions.Space, reserve int64) { return n.shared.space.space() }

// HoldsCatalog reports whether a replica of the catalog's partition runs here.
func (n *Node) HoldsCatalog() bool {
	return n.routing.published.Load().find(catalog.Partition()) != nil
}

// Cluster describes the cluster as this broker sees it.
func (n *Node) Cluster() partitions.ClusterView { return n.view(true) }

// view implements Cluster. Unless ownHealth is set, it omits this broker's problems and usage, which
// take a visit to each of its replicas.
func (n *Node) view(ownHealth bool) partitions.ClusterView {
	v := partitions.ClusterView{Cluster: n.options.Cluster, Epoch: n.options.Epoch, Self: n.options.Node}
	now := n.shared.seams.Clock.Now().Elapsed
	seen := &planner.Input{State: n.router.Catalog(), View: n.options.Members.View(), Linked: n.shared.knownUp}
	for _, m := range n.options.Members.View().Members() {
		node := partitions.NodeView{Node: m.Node, Gateway: m.Gateway, Peer: m.Peer, Version: m.Version, Alive: m.Alive}
		if m.Node == n.options.Node {
			node.Startup = n.shared.ownStartup()
			if ownHealth {
				node.Problems, node.Usage = n.Problems(), new(n.shared.usage(n.routing))
				node.NearLimits = n.shared.nearLimits()
			}
			v.Nodes = append(v.Nodes, node)
			continue
		}
		p := n.shared.peers.to(m.Node)
		node.Problems, node.AgeMillis = p.health(now)
		node.Usage, node.NearLimits, node.Startup = p.lastUsage.Load(), p.nearLimits(), p.startup()
		node.Disconnected = node.AgeMillis >= 0 && !p.up.Load() // a health report proves that there was a link
		if why := p.downReason(m); why != "" {
			node.Alive, node.Problems, node.Usage = false, []string{why}, nil // its last report may be stale
			node.NearLimits = nil
		} else if p.link.suspected() {
			node.Alive, node.CutOff, node.Problems, node.Usage, node.NearLimits = true, true, nil, nil, nil
		} else if old := n.shared.limits.outdated(node.AgeMillis); old != "" {
			node.Problems = append(slices.Clone(node.Problems), old)
		}
		if seen.TooOld(m) { // also if it is down, because a broker that is too old exits at its start
			node.Problems = append(slices.Clone(node.Problems), seen.WhyTooOld())
		}
		v.Nodes = append(v.Nodes, node)
	}
	n.shared.describeDemotions(&v, seen.State)
	v.FillingDisks = n.shared.capacities.fillingDisks()
	v.NextLevel, v.Behind = seen.NextLevel()
	return v
}

// root is the parent of all other actors of the node. Stopping it stops them all.
type root struct {
	*shared
	routing      *routingTable
	members      membership.Feed
	problems     func() []string
	catalogActor *catalogActor
	catalog      *actor.PID // the catalog actor's
}

// Messages to the node's actor. The catalog actor sends its messages for partitions through it too,
// so that none can arrive before its partition has started.
type (
	spawnRequest struct {
		unlogged
		partition *partition
	}
	startSender struct {
		unlogged
		peer *peer
	}
	yieldRequest struct {
		unlogged
		address *address
	}
	leaveRequest struct {
		unlogged
		address *address
		leave   leave
	}
	configureRequest struct {
		unlogged
		address   *address
		configure configure
	}
	// halt stops the broker. It is passed on to the catalog actor, which calls done.
	halt struct {
		unlogged
		done func()
	}
)

// Receive starts the node's actors, and the partitions that the catalog actor requests.
func (r *root) Receive(c actor.Context) {
	defer r.RecoverPanic("node", func(error) {})
	switch m := c.Message().(type) {
	case *actor.Started:
		r.spawn(c, newTicker(r), "ticker")
		r.spawn(c, r.catalogActor, "catalog")
		r.spawn(c, &diskMonitor{shared: r.shared, routing: r.routing, catalog: r.catalog}, "disk-monitor")
		for _, p := range r.peers.all() { // links may exist before the node starts
			r.start(c, p)
		}
		if r.limits.ScrubBytes > 0 {
			r.spawn(c, r.newScrubber(), "scrubber")
		}
	case spawnRequest:
		r.spawn(c, m.partition, m.partition.name)
	case startSender:
		r.start(c, m.peer)
	case configureRequest:
		r.send(m.address.pid, m.configure)
	case yield, halt:
		r.send(r.catalog, m) // the previous message may only just have started the catalog actor
	case yieldRequest:
		r.send(m.address.pid, yield{})
	case leaveRequest:
		r.send(m.address.pid, m.leave)
	}
}

// start spawns the sender to another broker, if it does not run yet.
func (r *root) start(c actor.Context, p *peer) {
	if !p.runs {
		p.runs = true
		r.spawn(c, newPeerSender(p), p.name())
	}
}
