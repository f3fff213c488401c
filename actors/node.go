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

	"troupe/actors/planner"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Errors of building and running a node, beside those of package partitions.
var (
	// ErrOptions: the options contradict themselves or lack something.
	ErrOptions = errors.New("actors: invalid options")
	errStopped = fmt.Errorf("%w: the broker is shutting down", partitions.ErrUnavailable)
)

// Options make a Node.
type Options struct {
	Seams   Seams
	Cluster id.Cluster
	Epoch   id.Epoch // of the catalog that this broker follows
	Node    id.Node
	// Incarnation counts the starts of this data directory. It tells the requests of this start from those of earlier ones. It must be set where
	// there are Peers.
	Incarnation uint64
	// Members has the brokers of the cluster; nil: this broker alone.
	Members membership.Feed
	Gateway string // host:port where clients reach this broker
	// Kafka is where this broker serves clients that speak Kafka's protocol. Where there are Peers, the catalog learns it.
	Kafka catalog.Listener
	// KafkaSetup has the other Kafka listeners and the addressing mode.
	KafkaSetup catalog.KafkaSetup
	Version    string // of the program
	// Bootstrap permits to begin a cluster on an empty disk. Without it a broker with Peers looks for a catalog on the other brokers, and is ready
	// once it has found one. A broker without Peers returns an error if its catalog is missing, because its directory may have been lost.
	Bootstrap bool
	// Level is the feature level at which a new cluster begins; 0: catalog.FirstLevel, which rises by itself where there are Peers. Brokers that do
	// not know the level cannot join.
	Level id.Level
	// Knows is the highest feature level that this broker's catalog knows; 0: catalog.NewestLevel. Simulations set a lower one to have the broker
	// refuse what an earlier program refuses.
	Knows id.Level
	Log   *slog.Logger // nil: nothing is logged
	Meter Meter        // nil: nothing is counted
	// DiskReserve is how many free bytes the disk must have for batches and new topics to be accepted. The rest is for work that must go on when the
	// disk is full. 0: partitions.DefaultReserve.
	DiskReserve int64
	// Problems returns sentences for an operator about what is wrong with this broker beside its partitions; nil: nothing ever is. Any goroutine may
	// call it, and it must not block.
	Problems func() []string
	Limits   Limits
	Replicas partitions.Limits // of every replica
	// Check verifies every replica's whole state after each of its turns: for tests and simulations.
	Check bool
	// Watch is called with every replica after each of its turns, on the replica's actor. It may be nil.
	Watch func(*partitions.Replica)
	// System lets the nodes of a simulation share an actor system; nil: the node makes its own. Name is the name of the node's actor, "node" by
	// default. No actor of the system may ever have had it.
	System *actor.ActorSystem
	Name   string
}

// Node is one broker's tree of actors.
type Node struct {
	shared  *shared
	options Options
	routing *routingTable
	router  *Router
	orders  *requestQueue[catalogRequest]
	catalog *actor.PID
	pid     *actor.PID
}

// NewNode builds a broker that does nothing until Start. It returns ErrOptions if the options lack something.
func NewNode(o Options) (*Node, error) {
	if o.Seams.Clock == nil || o.Seams.Disk == nil || o.Seams.Pool == nil || o.Cluster == 0 || o.Node == 0 {
		return nil, fmt.Errorf("options Clock, Disk, Pool, Cluster and Node are required: %w", ErrOptions)
	}
	if o.Seams.Peers != nil && (o.Members == nil || o.Incarnation == 0) {
		return nil, fmt.Errorf("options Members and Incarnation are required if Seams.Peers is set: %w", ErrOptions)
	}
	o.Name, o.Level, o.Knows = cmp.Or(o.Name, "node"), cmp.Or(o.Level, catalog.FirstLevel), cmp.Or(o.Knows, catalog.NewestLevel)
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
			return slog.New(troubleOnly{log.With("library", "protoactor").Handler()})
		}))
	}
	n := &Node{options: o, routing: newRoutingTable()}
	n.routing.disk, _ = o.Seams.Disk.(LeveledDisk)
	n.shared = &shared{
		system: o.System, seams: o.Seams, log: o.Log, meter: o.Meter, limits: o.Limits.orDefaults(), node: o.Node,
		incarnation: o.Incarnation, leaders: newLeaders(), space: &diskSpace{reserve: partitions.Reserve{Bytes: o.DiskReserve}}, check: o.Check, watch: o.Watch,
		newest: &n.routing.fold,
	}
	n.shared.openings = newSlots(n.shared.limits.Openings, o.Seams.Clock, n.shared.send)
	n.shared.births = newWaves(n.shared.limits.Births, o.Seams.Clock, n.shared.send)
	n.shared.removals = newSlots(n.shared.limits.Removals, o.Seams.Clock, n.shared.send)
	n.shared.compactions.large = newSlots(1, o.Seams.Clock, n.shared.send)
	n.shared.compactions.small = newSlots(1, o.Seams.Clock, n.shared.send)
	n.shared.diskMonitor = o.System.NewLocalPID(o.Name + "/disk-monitor")
	n.pid = o.System.NewLocalPID(o.Name)
	n.shared.catchUp = newCatchUpQuota(n.shared.limits.CatchUpBytes)
	n.shared.peers = newPeers(n.shared, n.pid)
	n.catalog = o.System.NewLocalPID(o.Name + "/catalog")
	n.orders = &requestQueue[catalogRequest]{limit: n.shared.limits.Proposals, wake: func() { n.shared.send(n.catalog, wake{}) }}
	n.router = &Router{shared: n.shared, routing: n.routing, orders: n.orders, cluster: n.Cluster, down: n.down, members: o.Members}
	n.shared.router = n.router
	return n, nil
}

// troubleOnly drops a library's messages below warnings. They are about the library's own workings, which an operator does not know.
type troubleOnly struct{ slog.Handler }

// Enabled implements slog.Handler.
func (h troubleOnly) Enabled(c context.Context, l slog.Level) bool {
	return l >= slog.LevelWarn && h.Handler.Enabled(c, l)
}

// WithAttrs implements slog.Handler.
func (h troubleOnly) WithAttrs(attrs []slog.Attr) slog.Handler {
	return troubleOnly{h.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (h troubleOnly) WithGroup(name string) slog.Handler {
	return troubleOnly{h.Handler.WithGroup(name)}
}

// Start starts the actors and returns at once. It calls ready once. The argument is an error if the catalog cannot serve. It is nil when the catalog
// serves and every partition here has opened or shows in its status why not; a broker with very many partitions does not wait for them (see Opening).
// Requests for partitions that are not open yet are held. Start returns ErrOptions if the node was started before or its name is taken.
func (n *Node) Start(ready func(error)) error {
	root := &root{shared: n.shared, routing: n.routing, members: n.options.Members, problems: n.Problems, catalogActor: n.newCatalogActor(ready), catalog: n.catalog}
	props := n.shared.props(root, actor.WithGuardian(&supervisor{n.shared.log}))
	if _, err := n.shared.system.Root.SpawnNamed(props, n.options.Name); err != nil {
		return fmt.Errorf("start node %q: %w: %w", n.options.Name, ErrOptions, err)
	}
	return nil
}

func (n *Node) newCatalogActor(ready func(error)) *catalogActor {
	return &catalogActor{
		shared: n.shared, routing: n.routing, orders: n.orders, router: n.router, cluster: n.options.Cluster, epoch: n.options.Epoch,
		begins: n.options.Bootstrap, level: n.options.Level, knows: n.options.Knows,
		limit: n.options.Replicas, node: n.pid, started: ready,
		moves: newReplicaMoves(n.shared.limits, n.options.Members), kafka: n.options.Kafka, kafkaSetup: n.options.KafkaSetup,
		hosted: map[id.Replica]*hostedReplica{}, creating: map[id.TopicID][]creation{}, erasing: map[id.Replica]bool{},
	}
}

// Router returns the router, which implements the gateway's Broker.
func (n *Node) Router() *Router { return n.router }

// Yield hands over the leadership of partitions to other brokers, as far as possible, while this one goes on serving. Called before Stop, it spares
// producers the wait for an election. It returns at once, and calls done when the handover is over or the node stops.
func (n *Node) Yield(done func()) { n.shared.send(n.pid, yield{done: done}) }

// Stop ends a started node and returns at once. It may be called once. The node takes no more requests, finishes those under way within StopWait,
// saves a checkpoint of each replica and closes the logs. Then it calls done.
func (n *Node) Stop(done func()) { n.shared.send(n.pid, halt{done: done}) }

// Problems returns sentences for an operator: why partitions of this broker do not serve or have too few copies, and what Options.Problems tells. It
// is empty when all is well.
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
	all = append(all, n.damageProblems()...)
	view := n.options.Members.View()
	return append(append(all, n.routing.problems()...), n.routing.lags(func(node id.Node) bool {
		m, found := view.Member(node)
		return !found || !m.Alive
	}, func(node id.Node) bool {
		return n.shared.linked(node) && n.shared.peers.to(node).quiet.Load() < probeTicks
	})...)
}

// Opening returns how many partitions of this broker have neither opened since its start nor shown why not, and how many partitions there are.
func (n *Node) Opening() (left, of int) {
	all := n.routing.published.Load().order()
	for _, a := range all {
		if a.opens.Load() != 0 {
			left++
		}
	}
	return left, len(all)
}

// Full returns a sentence for an operator if the broker refuses batches and new topics because its disk is full, and otherwise "".
func (n *Node) Full() string {
	if err := n.shared.space.err(); err != nil {
		return strings.TrimPrefix(err.Error(), "partitions: ")
	}
	return ""
}

// Space returns the room on the disk at the last look, and the reserve in bytes. Both are zero before the first look.
func (n *Node) Space() (s partitions.Space, reserve int64) { return n.shared.space.space() }

// HoldsCatalog tells whether a replica of the catalog's partition runs here.
func (n *Node) HoldsCatalog() bool {
	return n.routing.published.Load().find(catalog.Partition()) != nil
}

// Cluster describes the cluster as this broker sees it.
func (n *Node) Cluster() partitions.ClusterView {
	v := partitions.ClusterView{Cluster: n.options.Cluster, Epoch: n.options.Epoch, Self: n.options.Node}
	now := n.shared.seams.Clock.Now().Elapsed
	seen := &planner.Input{State: n.router.Catalog(), View: n.options.Members.View(), Linked: n.shared.answering}
	for _, m := range n.options.Members.View().Members() {
		node := partitions.NodeView{Node: m.Node, Gateway: m.Gateway, Peer: m.Peer, Version: m.Version, Alive: m.Alive}
		if m.Node == n.options.Node {
			node.Problems, node.Usage = n.Problems(), new(n.shared.usage(n.routing))
			node.NearLimits = n.shared.nearLimits()
			v.Nodes = append(v.Nodes, node)
			continue
		}
		p := n.shared.peers.to(m.Node)
		node.Problems, node.AgeMillis = p.health(now)
		node.Usage, node.NearLimits = p.lastUsage.Load(), p.nearLimits()
		node.Disconnected = node.AgeMillis >= 0 && !p.up.Load() // a health report proves that there was a link
		if why := p.absence(m); why != "" {
			node.Alive, node.Problems, node.Usage = false, []string{why}, nil // its last report may be stale
			node.NearLimits = nil
		} else if old := n.shared.limits.outdated(node.AgeMillis); old != "" {
			node.Problems = append(slices.Clone(node.Problems), old)
		}
		if seen.TooOld(m) { // down, too: it ends by itself where it cannot begin
			node.Problems = append(slices.Clone(node.Problems), seen.WhyTooOld())
		}
		v.Nodes = append(v.Nodes, node)
	}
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

// Messages to the node's actor. The catalog's actor sends its messages for partitions here, too, so that none can arrive before its partition has
// been started.
type (
	spawnOrder struct {
		unlogged
		partition *partition
	}
	startSender struct {
		unlogged
		peer *peer
	}
	yieldOrder struct {
		unlogged
		address *address
	}
	leaveOrder struct {
		unlogged
		address *address
		leave   leave
	}
	configureOrder struct {
		unlogged
		address   *address
		configure configure
	}
	// halt stops the broker. The catalog's actor gets it, and calls done.
	halt struct {
		unlogged
		done func()
	}
)

// Receive starts the node's actors, and the partitions that the catalog's actor asks for.
func (r *root) Receive(c actor.Context) {
	defer r.rescue("node", func(error) {})
	switch m := c.Message().(type) {
	case *actor.Started:
		r.spawn(c, &ticker{shared: r.shared, caches: tailCaches{shared: r.shared}, routing: r.routing, status: newStatusBroadcast(r)}, "ticker")
		r.spawn(c, r.catalogActor, "catalog")
		r.spawn(c, &diskMonitor{shared: r.shared, routing: r.routing}, "disk-monitor")
		for _, p := range r.peers.order() { // links may exist before the node starts
			r.start(c, p)
		}
		if r.limits.ScrubBytes > 0 {
			r.spawn(c, &scrubber{shared: r.shared, routing: r.routing}, "scrubber")
		}
	case spawnOrder:
		r.spawn(c, m.partition, m.partition.name)
	case startSender:
		r.start(c, m.peer)
	case configureOrder:
		r.send(m.address.pid, m.configure)
	case yield, halt:
		r.send(r.catalog, m) // the catalog's actor may have been started by the message before this one
	case yieldOrder:
		r.send(m.address.pid, yield{})
	case leaveOrder:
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
