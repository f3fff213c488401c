package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/actors"
	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/internal/certwatch"
	"troupe/cmd/troupe/internal/tierstore"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway"
	"troupe/gateway/console"
	"troupe/gateway/native"
	"troupe/gateway/registry"
	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/sizing"
	"troupe/wal"
	"troupe/wal/directory"
)

// service is one broker. Its fields are listed in the order in which they open. They close in
// reverse.
type service struct {
	onReady func(Addresses) error
	config  config.Config
	named   func(flag string) string // names a flag's setting as the operator wrote it; see config.Effective
	shown   []console.Setting        // see consoleSettings
	log     *slog.Logger
	memory  string // describes Go's memory limit
	machine sizing.Machine
	sizes   sizing.Sizes
	began   time.Time
	nonce   uint64                  // distinguishes this instance from one on a copied directory
	stop    context.CancelCauseFunc // stops the broker from within, with a cause

	temporary bool // as in config.Effective

	listener      net.Listener
	kafka         kafkaListeners
	http          *httpServer
	notifier      *notifier
	files         *openFiles
	expiry        certwatch.Watch
	credentials   credentials
	clients       *clients
	directory     *directory.Directory
	reservations  *peerReservations
	cluster       *membership.Cluster
	founders      []membership.Member // the founding brokers, if this one has just bootstrapped the cluster
	releaseSeams  func()              // see actors.RealSeams; nil before start
	store         *tierstore.Store    // nil before start
	node          *actors.Node
	links         *links
	members       *knownMembers
	stopReserving func() // nil before start
	server        *gateway.Server
	spans         *spans // nil if tracing is off

	registryListener net.Listener       // nil if there is none
	registry         *registry.Registry // set with node
	restListener     net.Listener       // nil if there is none
	restServer       *http.Server       // nil unless restListener is being served
	registryServer   *http.Server       // nil unless registryListener is being served

	linked           atomic.Bool                        // another broker has accepted this instance
	disowned         atomic.Bool                        // another broker has rejected this instance as a copy
	restarting       atomic.Bool                        // the process goes on after close
	foreign          atomic.Pointer[membership.Problem] // a broker of another cluster that has this one's secret
	stale            atomic.Pointer[staleCopyError]     // why the directory is to be marked as a copy
	missingNotices   chan membership.MissingBroker      // buffers one notice
	orphans          orphans
	refusals         refusals
	connections      connectionLimits
	unfenced         context.Context // ends when the broker is fenced; nil before start
	signalFence      context.CancelFunc
	housekeeping     sync.WaitGroup
	housekeepingDone <-chan struct{}    // closed by endHousekeeping
	endHousekeeping  context.CancelFunc // nil before housekeeping starts
}

// open opens everything, and returns when the node is ready.
func (b *service) open(ctx context.Context) (err error) {
	if err := b.checkExposure(); err != nil {
		return err
	}
	if b.credentials, err = readCredentials(b.config.Cluster); err != nil {
		return err
	}
	b.warnIfSecretIsReadable()
	b.warnOfPeerCertificates()
	if err := b.openClients(); err != nil {
		return err
	}
	if b.listener, err = b.listen(ctx); err != nil {
		return err
	}
	if err := b.listenKafka(ctx); err != nil {
		return err
	}
	if err := b.listenRegistry(ctx); err != nil {
		return err
	}
	if err := b.listenREST(ctx); err != nil {
		return err
	}
	if b.http, err = openHTTP(ctx, b.config.HTTP, b.named, b.consoleOptions(), b.clients.certificates.shared().Listen, b.log); err != nil {
		return err
	}
	b.notifier = newNotifier(os.Getenv, b.log)
	b.notifier.begin(b.http)
	if err := b.checkPorts(ctx); err != nil {
		return err
	}
	b.files = shareFiles(b.machine.Files, &b.config, b.log)
	if err := b.openAndJoin(ctx); err != nil {
		return err
	}
	b.http.wait(openingData)
	return b.start(ctx)
}

// start creates the node on the data directory, connects it to the other brokers, and waits until
// it is ready.
func (b *service) start(ctx context.Context) error {
	identity, cluster := b.directory.Identity(), b.cluster.ID()
	b.logSizes()
	b.files.logShortage(len(b.directory.Held()), b.log)
	b.exportJournal()
	b.links = newLinks(b.http.metrics.Peers)
	founding := b.bootstraps(cluster)
	seams, release := actors.RealSeamsWithQueue(b.directory, b.jobQueue(), b.links)
	b.releaseSeams, b.store = release, b.newStore()
	seams.Store = b.store
	kafka, kafkaSetup := b.kafkaAdvertised()
	readmission, err := b.loadReadmission()
	if err != nil {
		return CannotOpen(b.config.Data.Directory, err)
	}
	node, err := actors.NewNode(actors.Options{
		Seams:             seams,
		Cluster:           cluster,
		Epoch:             identity.Epoch,
		Node:              identity.Node,
		Incarnation:       identity.Incarnation,
		Members:           b.cluster,
		Version:           terminal.Version(),
		Site:              b.site(),
		Bootstrap:         founding,
		KeepDeletedTopics: !b.temporary,
		Readmission:       readmission,
		Rejoined:          b.rejoined,
		Restart:           b.restart,
		Level:             b.firstLevel(),
		Kafka:             kafka,
		KafkaSetup:        kafkaSetup,
		DiskReserve:       int64(b.config.Data.Reserve),
		Limits:            b.actorLimits(),
		Problems:          b.problems,
		Log:               b.log,
		Meter:             b.http.metrics.Actors,
	})
	if err != nil {
		return err
	}
	b.unfenced, b.signalFence = context.WithCancel(context.Background())
	probation, err := b.loadProbation(node, founding)
	if err != nil {
		return CannotOpen(b.config.Data.Directory, err)
	}
	ready := make(chan error, 1)
	if err := node.Start(func(err error) { ready <- err }); err != nil {
		return err
	}
	b.node, b.registry = node, registry.New(node.Router(), b.http.metrics.SchemaRegistry, b.log)
	b.http.watch(node, b.registry, b.cluster)
	if err := b.link(identity, cluster); err != nil {
		return err
	}
	b.startHousekeeping()
	b.stopReserving = b.startReserving()
	defer logOpening(node, b.log, openingInterval)()
	switch err := b.awaitOpen(ctx, ready); {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return fmt.Errorf("cannot start the broker on %s: %w", b.config.Data.Directory, err)
	}
	if err := b.directory.SetCluster(cluster, identity.Epoch); err != nil {
		return err
	}
	b.watchProbation(ctx, probation)
	return nil
}

// bootstraps reports whether this directory must create the cluster's catalog. That happens only
// once, and the directory's register records it.
//
// The cluster's ID is its founder's, which is random and already durable. A crash between choosing
// the ID and writing the catalog's first record therefore leaves nothing inconsistent.
func (b *service) bootstraps(cluster id.Cluster) bool {
	return cluster == id.Cluster(b.directory.Identity().Node) && !b.directory.Registered(catalog.FirstReplica)
}

// firstLevel returns the feature level of a cluster that this broker bootstraps: the highest that
// all founders support. After a crash the founders are unknown, and it returns the lowest that serves.
func (b *service) firstLevel() id.Level {
	if b.config.Cluster.HoldFeatureLevel || b.config.Cluster.Expect > 1 && b.founders == nil {
		return catalog.MinLevel
	}
	level := catalog.NewestLevel
	for _, m := range b.founders {
		if m.HoldsLevel {
			return catalog.MinLevel
		}
		level = min(level, max(m.Level, catalog.MinLevel))
	}
	return level
}

// run serves clients until the context ends.
func (b *service) run(ctx context.Context) error {
	b.server = gateway.NewServer(b.http.broker(), b.config.Gateway.Limits, b.log)
	b.server.LimitUserConnections(b.config.Gateway.ConnectionsPerUser)
	b.server.ShareLogins(&b.clients.rates)
	b.server.Memory().AwaitHeap = wal.AwaitHeap
	b.registry.ShareMemory(b.server.Memory())
	if b.http.console != nil {
		b.http.console.ShareMemory(b.server.Memory())
	}
	b.server.Tell(b.files.clientsOf(b.http.metrics.Gateway))
	b.http.metrics.WatchQuotas(b.server.QuotaUsage)
	self := b.directory.Identity().Node
	b.server.SetNotices(func() []string { return append(udpNotices(self, b.cluster.WithoutUDP()), b.node.TierNotices()...) })
	b.server.TellSlow(b.config.Log.SlowRequest)
	if err := b.exportSpans(); err != nil {
		return err
	}
	served := make(chan error, 3+len(b.kafka))
	b.connections.server.Store(b.server)
	b.node.WatchLimits(b.server.LimitUsage)
	at := b.gatewayListener(b.listener, b.config.Gateway.Address)
	at.Language, at.Spare = native.Protocol{Limits: b.config.Gateway.Limits}, operatorConnections
	go func() { served <- b.server.Serve(at) }()
	b.serveKafka(served)
	registryAddress, restAddress := b.serveRegistry(ctx, served), b.serveREST(served)
	defer b.reportCatchUp(ctx)()
	defer b.reportProbes(ctx)()
	kafka, _ := b.kafkaAdvertised()
	console := b.http.consoleURL(cmp.Or(b.config.Cluster.Advertise, hostOf(b.cluster.Gossip())), b.config.Gateway.Insecure)
	b.log.Info(terminal.ReadyMessage, "gateway", b.listener.Addr().String(), "kafka", b.kafka.defaultAddress(), "kafka_told", kafka.String(), "peer", b.advertisedAddress(b.links.address()), "gossip", b.cluster.Gossip(),
		"http", b.http.address, "console", console, "registry", registryAddress, "rest", restAddress, "data", b.config.Data.Directory, "cluster", b.cluster.ID().String(),
		"node", b.directory.Identity().Node.String(), "version", terminal.Version(), "commit", terminal.ThisBuild().Source(), "pid", os.Getpid(), "memory_limit", b.memory, "after", time.Since(b.began).String())
	if err := b.onReady(b.clientAddresses(registryAddress, restAddress)); err != nil {
		return err
	}
	for _, problem := range b.node.Problems() {
		b.log.Warn("started with problems; run `troupe cluster status`", "problem", problem)
	}
	if b.node.Removed() {
		b.log.Warn("this broker was decommissioned: it forwards requests, but is not ready and gets no replicas",
			"next", "stop this broker; to rejoin the cluster, start it with an empty data directory and --join")
	}
	select {
	case <-ctx.Done():
		b.log.Info("shutting down gracefully; send another signal to exit immediately",
			"at_most", (b.config.Serve.DrainTime + b.closeTime()).String())
		return nil
	case err := <-served:
		return fmt.Errorf("a client listener stopped accepting connections: %w", err)
	}
}

// close shuts the broker down gracefully. It transfers leadership, finishes client requests, lets
// partitions save checkpoints and close their logs, and announces its departure. Clients and
// partitions have separate time limits, so that slow clients cannot prevent the logs from closing cleanly.
// silent omits the announcement: the others would attribute a duplicate's to the original, and do not
// receive one if they stop too.
func (b *service) close(silent bool) error {
	var problems []error
	b.markIfCopy()
	b.announceIfCopy()
	if b.http != nil {
		b.http.wait("the broker is stopping")
		defer b.http.close()
	}
	if b.restarting.Load() {
		b.notifier.restarting()
	} else if b.notifier != nil {
		b.notifier.stopping(b.stopTime())
	}
	if b.listener != nil {
		defer b.listener.Close()
	}
	defer b.kafka.close()
	for _, l := range []net.Listener{b.registryListener, b.restListener} {
		if l != nil {
			defer l.Close()
		}
	}
	if b.node != nil && b.server != nil {
		b.handOver()
	}
	if b.store != nil {
		b.store.Close() // first, because client requests may be waiting for a hung store
	}
	if b.server != nil && withTimeout(b.config.Serve.DrainTime, b.drainClients) != nil {
		problems = append(problems, fmt.Errorf("some client requests did not finish within %v, so their connections "+
			"were closed; increase --drain-time to wait longer", b.config.Serve.DrainTime))
	}
	b.spans.close()
	closeTime := b.closeTime()
	if b.node != nil && withTimeout(closeTime, b.node.Shutdown) != nil {
		problems = append(problems, fmt.Errorf("the logs did not close within %v; no acknowledged write is lost, and "+
			"the next start will recover the logs; increase --drain-time to wait longer", closeTime))
	}
	if b.stopReserving != nil {
		b.stopReserving()
	}
	if b.releaseSeams != nil {
		b.releaseSeams()
	}
	if b.endHousekeeping != nil {
		b.endHousekeeping()
		b.housekeeping.Wait()
	}
	if b.cluster != nil {
		leave := b.cluster.Leave
		if silent {
			leave = b.cluster.Close
		}
		if err := leave(); err != nil {
			b.log.Debug("cannot announce the shutdown; the other brokers will detect that this broker is down",
				"reason", err)
		}
	}
	if b.links != nil {
		b.links.close()
	}
	if b.directory != nil {
		problems = append(problems, b.directory.Close())
	}
	if b.server != nil {
		b.log.Info("stopped")
	}
	return errors.Join(problems...)
}

// handOver transfers leadership before client connections close.
//
// A client asks another broker for the leaders as soon as its connection ends. If that one still names
// this broker, whose address is about to vanish, Java's client waits 10 seconds for a connection. So
// where addresses change, the broker stays until the elections are over and all brokers know the results.
func (b *service) handOver() {
	if !b.node.HandOverAll(func() { b.notifier.send(extend(b.stopTime())) }) {
		b.log.Info("leadership transfer incomplete at shutdown; the remaining partitions will elect new leaders")
	}
	if !b.alone() {
		time.Sleep(min(b.config.Cluster.LeaderDelay, handOverLinger))
	}
}

// replicasPerDrainTime is how many replicas have to close within one DrainTime.
const replicasPerDrainTime = 4000

// closeTime returns how long the partitions may take to close.
func (b *service) closeTime() time.Duration {
	if b.node == nil {
		return b.config.Serve.DrainTime
	}
	_, replicas := b.node.Opening()
	return b.config.Serve.DrainTime * time.Duration(1+max(replicas-1, 0)/replicasPerDrainTime)
}

// stopTime returns how long the rest of a shutdown may take, unless the transfers of leadership go on.
func (b *service) stopTime() time.Duration {
	return actors.HandOverTime + b.config.Serve.DrainTime + b.closeTime() + leaveTimeout
}

// handOverLinger is ample time for a new leader to become known.
const handOverLinger = time.Second

// leaveTimeout is ample time to leave the cluster and close the remaining parts.
const leaveTimeout = 30 * time.Second

// withTimeout runs a shutdown step with a time limit.
func withTimeout(limit time.Duration, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return step(ctx)
}

func (b *service) actorLimits() actors.Limits {
	return actors.Limits{
		ScrubBytes: int64(b.config.Data.ScrubBytes), ScrubEvery: b.config.Data.ScrubEvery,
		CatchUpBytes: int64(b.config.Cluster.CatchUpBytes), CompactionBytes: int64(b.config.Data.CompactionBytes),
		AbandonedRetention: b.config.Data.AbandonedRetention, AbandonedBytes: int64(b.config.Data.AbandonedBytes),
		LeaderDelay: b.config.Cluster.LeaderDelay, NoSleep: b.config.Cluster.DisableSleep,
	}.WithSizes(b.sizes)
}

func (b *service) jobQueue() actors.JobQueue {
	queue := actors.NewJobQueue(b.config.Data.Syncs)
	queue.SetSizes(b.sizes)
	return queue
}

// problems returns the broker's problems that its node does not know of.
func (b *service) problems() []string {
	return slices.Concat(b.clients.certificates.problems(), b.expiry.Problems(), b.clients.provider.Problems(),
		b.orphans.problems(), b.refusals.problems(), b.connections.problems())
}
