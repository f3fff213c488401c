package simulation

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/gateway/exchange"
	"troupe/gateway/kafka"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/partitions/schemas"
	"troupe/partitions/transactions"
	"troupe/simulation/internal/disk"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
)

// Broker is one simulated broker. Each start creates a new instance: a fresh actor tree on the
// volume's current contents. When an instance crashes, its pending steps never run.
type Broker struct {
	world    *World
	cluster  *Cluster
	number   int
	name     string // as shown in the trace
	identity id.Node
	random   *rand.Rand
	pool     *rand.Rand
	damage   *rand.Rand
	// scope owns the events that outlive an instance: restarts and scheduled faults.
	scope  *engine.Life
	logger *slog.Logger
	drive  *disk.Drive
	// corruptedJournal is the id of the commit journal on the drive that was damaged last.
	corruptedJournal uint64
	free             int64 // free bytes on the volume
	drift            Drift
	slow             slowness
	starts           int

	dark bool // permanently down or unreachable
	// absent is set until the broker joins the cluster.
	absent bool
	// staysDown disables the automatic restart, for example until a scenario starts the broker.
	staysDown bool
	// maxLevel is the highest feature level that its version supports. If upgrades is set, its next
	// instance runs the current version.
	maxLevel id.Level
	upgrades bool

	// instance is over while the broker is down. The fields below belong to it.
	instance *engine.Life
	logs     *logRecorder
	node     *actors.Node
	ready    bool
	wires    []*Wire

	fetchSessions *kafka.FetchSessions
	shareSessions *kafka.ShareSessions
}

// maxDowntime is the longest delay before a crashed broker restarts.
const maxDowntime = 1500 * time.Millisecond

func newBroker(c *Cluster, number int) *Broker {
	name := engine.BrokerName(number)
	streams := c.world.streams
	b := &Broker{
		world: c.world, cluster: c, number: number, name: name, identity: firstNode + id.Node(number),
		random: streams.Named(name), pool: streams.Named(name + "'s pool"), damage: streams.Named(name + "'s damage"),
		scope: &engine.Life{}, instance: engine.Ended(), drive: disk.NewDrive(name, c.world.realFiles),
		free: disk.Capacity, drift: Drift{pace: 100}, maxLevel: catalog.NewestLevel,
	}
	b.logger = slog.New(logbook{name, c.world.trace, b.registered, &c.world.marks, b.checkLogged})
	return b
}

// Up reports whether the broker is running and ready.
func (b *Broker) Up() bool { return !b.instance.Over() && b.ready }

// describe returns the broker's state for a violation report.
func (b *Broker) describe() string {
	if b.instance.Over() {
		return b.name + " is down"
	}
	state := "running"
	if b.instance.Paused() {
		state = "paused"
	} else if !b.ready {
		state = "not ready"
	}
	s := b.name + " is " + state
	if b.starts > 1 {
		s += fmt.Sprintf(" (start number %d)", b.starts)
	}
	if problems := b.node.Problems(); len(problems) > 0 {
		s += fmt.Sprintf(" and reports %s", strings.Trim(fmt.Sprintf("%q", problems), "[]"))
	}
	return s + b.logs.leaderless()
}

// Start starts a new instance of the broker.
func (b *Broker) Start() {
	w := b.world
	b.starts++
	b.instance, b.ready = &engine.Life{}, false
	b.instance.SetThrottle(b.slow.process)
	if b.upgrades {
		b.maxLevel, b.upgrades = catalog.NewestLevel, false
		w.trace.Event(b.name, "upgrade", "now runs the current version")
	}
	w.trace.Event(b.name, "start", "start number %d", b.starts)
	b.startClock()
	w.kafka.serves(b)
	err := b.openDisk()
	if err == nil {
		b.logs = &logRecorder{Logs: b.drive.Logs(), broker: b, logs: map[id.Replica]*recordedLog{}}
		err = b.begin()
	}
	if err != nil {
		b.exit(err)
	}
}

// join starts a broker that was not in the cluster.
func (b *Broker) join() {
	b.absent, b.staysDown = false, false
	b.Start()
}

func (b *Broker) rate(drawn int) int {
	if b.world.injecting {
		return drawn
	}
	return 0
}

// nodeOptions returns the options of the current instance's node.
func (b *Broker) nodeOptions() actors.Options {
	w, instance := b.world, b.instance
	options := actors.Options{
		Seams: actors.Seams{
			Clock: Clock{w.scheduler, instance, w.scheduler.Now(), &b.drift}, Disk: b.logs,
			Pool: &Pool{
				scheduler: w.scheduler, instance: instance, random: b.pool, queue: actors.NewJobQueue(2), slowest: w.options.SlowDisk, plan: w.plan, broker: b.name,
				slow: &b.slow,
			},
			Peers:      b.cluster.network.Port(b.number),
			Store:      storeClient{w.store, instance, b.name},
			Dispatcher: w.scheduler.Dispatcher(instance),
			Mailbox:    func() actor.Mailbox { return engine.NewMailbox(w.trace) },
		},
		Members: b.cluster.gossip.feeds[b.number],
		Cluster: simulatedCluster, Node: b.identity, Incarnation: uint64(b.starts), Gateway: b.gateway(), Version: "simulated",
		Level: b.cluster.initialLevel(), Knows: b.maxLevel, Kafka: b.listener(),
		Bootstrap: b.number == 0 && !b.cluster.founded, Log: b.logger, Meter: meter{marks: &w.marks}, Check: true, Watch: b.logs.watch,
		Ended: b.logs.ended, System: b.cluster.system, Name: fmt.Sprintf("%s-%d", b.name, b.starts),
		Limits: actors.Limits{
			Groups:   groups.Limits{Session: 8 * time.Second},      // for Kafka consumers; the default is longer than most runs
			Openings: 2, OpeningsBeside: 1, Births: 2, Removals: 1, // so that partitions wait for each other
			RestAfter: w.options.RestAfter, CancelAfter: w.options.ReplaceAfter / 2, ReplaceAfter: w.options.ReplaceAfter,
			RoomAfter: time.Second, RaiseAfter: raiseAfter, CacheBytes: 2 * int64(w.options.Tail),
			MinReadAhead: 256, // the smallest fetch of a consumer
			ScrubBytes:   w.options.ScrubBytes, ScrubEvery: time.Second, CatchUpBytes: w.options.CatchUpBytes,
			Transactions:    transactions.Limits{FirstEpoch: w.options.Transactions.FirstEpoch},
			Schemas:         schemas.Limits{LogBytes: w.options.Schemas.LogBytes},
			Keys:            w.options.Keys.Limits,
			CompactionBytes: w.options.CompactionBytes, PullChunkBytes: 2 * int64(w.options.CompactionLimits.BlockBytes),
			TierCacheBytes: w.options.Tiering.CacheBytes, TierChunkBytes: w.options.Tiering.ChunkBytes,
			TierSweepAfter: w.options.Tiering.SweepAfter, TierClaimWait: w.options.Tiering.claimWait(),
			InternalLogBytes: w.long.internalLogBytes(), LeaderDelay: w.options.LeaderDelay,
			DemoteAfter: w.options.demoteAfter(), PromoteAfter: w.options.demoteAfter(),
		},
		Replicas: replica.Limits{
			TailBytes: w.options.Tail, CheckpointBytes: w.options.Checkpoint, UncommittedBytes: w.options.UncommittedBytes,
			AbortedRanges: w.options.Transactions.AbortedRanges, TierSegmentBytes: w.options.Tiering.SegmentBytes,
			MinSegmentMillis: int(w.options.RestAfter.Milliseconds()),
			Compaction:       w.options.CompactionLimits, TrimDelayTicks: int(w.options.TrimDelay.Milliseconds() / partitions.TickMillis),
		},
	}
	b.applySizes(&options.Limits, &options.Seams.Pool.(*Pool).queue)
	if w.host != nil {
		w.host.adapt(&options)
	}
	if w.rollback != nil {
		w.rollback.adapt(b, &options)
	}
	if w.adapt != nil {
		w.adapt(&options)
	}
	return options
}

func (b *Broker) begin() error {
	w, instance := b.world, b.instance
	node, err := actors.NewNode(b.nodeOptions())
	if err != nil {
		return err
	}
	b.node = node
	sessionIDs := w.streams.Named(fmt.Sprintf("%s's fetch sessions %d", b.name, b.starts))
	b.fetchSessions = kafka.NewFetchSessions(exchange.Limits{}, sessionIDs.Uint64)
	shareIDs := w.streams.Named(fmt.Sprintf("%s's share sessions %d", b.name, b.starts))
	b.shareSessions = kafka.NewShareSessions(exchange.Limits{}, shareIDs.Uint64)
	b.cluster.network.Join(b.number, b.identity, instance, node)
	b.cluster.gossip.joined(b)
	return node.Start(func(err error) {
		if err != nil {
			b.exit(err)
			return
		}
		w.trace.Event(b.name, "ready", "start number %d", b.starts)
		b.checkGate("completed its start")
		b.cluster.founded, b.ready = true, true
	})
}

// exit handles a broker that exits because it cannot serve. It is restarted, as a process
// supervisor would do.
func (b *Broker) exit(err error) {
	if b.drive.Dead() {
		return // afterStep ends it
	}
	b.world.trace.Event(b.name, "exit", "%v", err)
	// a panic or I/O error that was injected during startup may end the broker after the faults have ended
	faultAtStart := !b.ready && (b.instance.Panicked() || strings.Contains(err.Error(), disk.ErrInjected.Error()))
	tooOld := errors.Is(err, partitions.ErrNewer) && !b.registered()
	if tooOld {
		b.upgrades = true // as the error message advises
	}
	last := b.world.rollback
	damaged := last != nil && last.mayExit != nil && last.mayExit(err)
	if !b.world.injecting && !faultAtStart && !tooOld && !damaged {
		b.world.violate(oracle.NewViolation("not-live", "the broker exited although no fault was injected: %v", err))
	}
	b.end(false)
}

// registered reports whether the newest catalog on any running broker lists this one. It also
// returns true if no catalog has a cluster ID yet, as on brokers that are starting.
func (b *Broker) registered() bool {
	s := b.world.operator.newestCatalog(func(other *Broker) bool { return other.node != nil && !other.instance.Over() })
	return s == nil || s.Cluster == 0 || s.Nodes[b.identity] != nil
}

// end ends the instance, drops its pending steps, cuts its connections and schedules a restart. If
// the whole machine went down, peers notice that late.
func (b *Broker) end(machine bool) {
	b.drive.Close()
	b.instance.End()
	b.ready = false
	b.cluster.network.Leave(b.number, machine)
	b.cluster.gossip.left(b)
	for _, wire := range slices.Clone(b.wires) {
		wire.Cut()
	}
	b.wires = nil
	wait := time.Duration(b.random.Int64N(int64(maxDowntime)))
	b.world.scheduler.At(b.scope, wait, func() {
		if !b.dark && !b.absent && !b.staysDown && b.instance.Over() {
			b.Start()
		}
	})
}

// crash kills the broker between two steps, if the plan allows it.
func (b *Broker) crash(why string) {
	if !b.instance.Over() && b.world.plan.Strike(fault.Crash, b.name) {
		b.die(why)
	}
}

// die kills either the process or the whole machine.
func (b *Broker) die(why string) {
	if b.instance.Over() {
		return
	}
	if engine.Chance(b.random, 30) {
		b.world.trace.Event(b.name, "killed", "%s; the page cache survives", why)
		b.end(false)
		return
	}
	b.losePower(why)
}

// losePower kills the machine. Only some of the unsynced data survives.
func (b *Broker) losePower(why string) {
	if b.instance.Over() {
		return
	}
	b.world.trace.Event(b.name, "power loss", "%s", why)
	b.instance.NotePowerLoss()
	b.cutPower()
	b.end(true)
}

// cutPower applies a power loss to the disk, and may also corrupt synced data.
func (b *Broker) cutPower() {
	b.drive.PowerLoss(b.random, b.world.plan)
	b.maybeCorrupt()
}

// afterStep ends an instance that crashed during the step.
func (b *Broker) afterStep() {
	if b.drive.Dead() && !b.instance.Over() {
		b.die("during a storage operation")
	}
}

// stop shuts the broker down gracefully, after handing over leadership as the production program
// does. No data may be lost, even if the power fails right afterwards.
func (b *Broker) stop() {
	b.world.trace.Event(b.name, "stop", "start number %d", b.starts)
	b.ready = false
	stopping := false
	halt := func() {
		if !stopping {
			stopping = true
			b.halt()
		}
	}
	b.world.scheduler.At(b.instance, actors.HandOverTime, halt)
	b.node.Yield(halt)
}

// halt stops the node, and then cuts the power.
func (b *Broker) halt() {
	b.node.Stop(func() {
		b.world.trace.Event(b.name, "stopped", "start number %d", b.starts)
		b.world.marks.count(MarkStop)
		b.cutPower()
		b.end(true)
	})
}
