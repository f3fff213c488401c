package simulation

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors"
	"troupe/gateway/exchange"
	"troupe/gateway/kafka"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
	"troupe/simulation/oracle"
)

// Broker is one simulated broker: what it is made of while it lives, and what ends its lives. A life is a whole new tree of
// actors on what the volume holds; when it ends by a crash, everything of it that had not run yet never does.
type Broker struct {
	world    *World
	cluster  *Cluster
	number   int
	name     string // in the trace
	identity id.Node
	random   *rand.Rand
	pool     *rand.Rand
	damage   *rand.Rand
	// own is the life of what outlives a life: the broker's restarts and the plan of its faults.
	own    *Life
	logger *slog.Logger
	// volume is the twin's. Where files are real they are the mirror's, and volume shows what a power loss has left.
	volume *Volume
	mirror *Mirror // nil for the twin
	free   int64   // bytes on the volume
	drift  Drift
	lives  int

	dark bool // it never comes back
	// absent: it has not joined yet.
	absent bool
	// waits: while it is down, it stays down until a scenario starts it.
	waits bool
	// knows is the highest feature level that its program knows; upgrades: its next life has today's program.
	knows    id.Level
	upgrades bool

	// life is over while the broker is down. The rest belongs to it.
	life   *Life
	device *Device
	disk   brokerDisk
	logs   *logRecorder
	node   *actors.Node
	ready  bool
	wires  []*Wire

	fetchSessions *kafka.FetchSessions
	shareSessions *kafka.ShareSessions
}

// downAtMost is how long a broker that crashed stays down.
const downAtMost = 1500 * time.Millisecond

func newBroker(c *Cluster, number int) *Broker {
	name := "broker-" + string(rune('a'+number))
	streams := c.world.streams
	b := &Broker{
		world: c.world, cluster: c, number: number, name: name, identity: firstNode + id.Node(number),
		random: streams.Named(name), pool: streams.Named(name + "'s pool"), damage: streams.Named(name + "'s damage"),
		own: &Life{}, life: &Life{over: true}, device: &Device{}, free: simulatedBytes, drift: Drift{pace: 100}, knows: catalog.NewestLevel,
	}
	b.logger = slog.New(logbook{name, c.world.trace, b.enlisted})
	b.newDisk()
	return b
}

// newDisk gives the broker an empty disk.
func (b *Broker) newDisk() {
	if b.world.realFiles {
		b.mirror = newMirror()
		b.disk = &RealDisk{mirror: b.mirror}
		return
	}
	b.volume = NewVolume()
	b.disk = &Disk{device: &Device{volume: b.volume}}
}

// openDisk begins a life of the broker's disk.
func (b *Broker) openDisk() (err error) {
	if b.world.realFiles {
		b.disk, err = openRealDisk(b.world, b.device, b.mirror, fmt.Sprintf("%s-%d", b.name, b.lives))
		return err
	}
	disk, err := openDisk(b.world, b.device, b.disk.(*Disk).remembered())
	b.disk = disk
	return err
}

// Up tells whether the broker runs and has opened everything.
func (b *Broker) Up() bool { return !b.life.over && b.ready }

// describe says for a report what the broker is doing.
func (b *Broker) describe() string {
	if b.life.over {
		return b.name + " is down"
	}
	return fmt.Sprintf("%s: started %d times, ready %v, problems %q%s",
		b.name, b.lives, b.ready, b.node.Problems(), b.logs.leaderless())
}

// Start begins a life.
func (b *Broker) Start() {
	w := b.world
	b.lives++
	b.life, b.ready = &Life{}, false
	if b.upgrades {
		b.knows, b.upgrades = catalog.NewestLevel, false
		w.trace.event(b.name, "upgrade", "now runs the current version")
	}
	b.device = &Device{
		volume: b.volume, random: w.streams.Named(fmt.Sprintf("%s's device %d", b.name, b.lives)), plan: w.plan, trace: w.trace, broker: b.name,
		room: func() int64 { return b.free }, crash: func() int { return b.rate(w.options.DiskCrash) }, fail: func() int { return b.rate(w.options.DiskError) },
	}
	w.trace.event(b.name, "start", "start number %d", b.lives)
	w.kafka.serves(b)
	err := b.openDisk()
	if err == nil {
		b.logs = &logRecorder{brokerDisk: b.disk, broker: b, logs: map[id.Replica]*recordedLog{}}
		err = b.begin()
	}
	if err != nil {
		b.exit(err)
	}
}

// join begins the first life of a broker that was not in the cluster.
func (b *Broker) join() {
	b.absent, b.waits = false, false
	b.Start()
}

func (b *Broker) rate(drawn int) int {
	if b.world.trouble {
		return drawn
	}
	return 0
}

func (b *Broker) begin() error {
	w, life := b.world, b.life
	node, err := actors.NewNode(actors.Options{
		Seams: actors.Seams{
			Clock: Clock{w.scheduler, life, w.scheduler.Now(), &b.drift}, Disk: b.logs,
			Pool: &Pool{
				scheduler: w.scheduler, life: life, random: b.pool, queue: actors.NewJobQueue(2), slowest: w.options.SlowDisk, plan: w.plan, broker: b.name,
			},
			Peers:      b.cluster.network.Port(b.number),
			Dispatcher: Dispatcher{w.scheduler, life},
			Mailbox:    func() actor.Mailbox { return &Mailbox{trace: w.trace} },
		},
		Members: b.cluster.gossip.feeds[b.number],
		Cluster: simulatedCluster, Node: b.identity, Incarnation: uint64(b.lives), Gateway: b.name + ":1", Version: "simulated",
		Level: b.cluster.begins(), Knows: b.knows, Kafka: b.listener(),
		Bootstrap: b.number == 0 && !b.cluster.founded, Log: b.logger, Meter: meter{marks: &w.marks}, Check: true, Watch: b.logs.watch, System: b.cluster.system, Name: fmt.Sprintf("%s-%d", b.name, b.lives),
		Limits: actors.Limits{
			Groups:   groups.Limits{Session: 8 * time.Second},      // of Kafka's consumers; the default outlasts most runs
			Openings: 2, OpeningsBeside: 1, Births: 2, Removals: 1, // so that partitions wait for each other
			RestAfter: w.options.RestAfter, CancelAfter: w.options.ReplaceAfter / 2, ReplaceAfter: w.options.ReplaceAfter,
			RoomAfter: time.Second, RaiseAfter: raiseAfter, CacheBytes: 2 * int64(w.options.Tail),
			ScrubBytes: w.options.ScrubBytes, ScrubEvery: time.Second, CatchUpBytes: w.options.CatchUpBytes,
			Transactions:    transactions.Limits{FirstEpoch: w.options.Transactions.FirstEpoch},
			CompactionBytes: w.options.CompactionBytes, PullChunkBytes: 2 * int64(w.options.CompactionLimits.BlockBytes),
		},
		Replicas: partitions.Limits{
			TailBytes: w.options.Tail, CheckpointBytes: w.options.Checkpoint, UncommittedBytes: w.options.UncommittedBytes,
			AbortedRanges: w.options.Transactions.AbortedRanges,
			Compaction:    w.options.CompactionLimits, TrimDelayTicks: int(w.options.TrimDelay.Milliseconds() / partitions.TickMillis),
		},
	})
	if err != nil {
		return err
	}
	b.node = node
	sessionIDs := w.streams.Named(fmt.Sprintf("%s's fetch sessions %d", b.name, b.lives))
	b.fetchSessions = kafka.NewFetchSessions(exchange.Limits{}, sessionIDs.Uint64)
	shareIDs := w.streams.Named(fmt.Sprintf("%s's share sessions %d", b.name, b.lives))
	b.shareSessions = kafka.NewShareSessions(exchange.Limits{}, shareIDs.Uint64)
	b.cluster.network.Join(b.number, b.identity, life, node)
	b.cluster.gossip.joined(b)
	return node.Start(func(err error) {
		if err != nil {
			b.exit(err)
			return
		}
		w.trace.event(b.name, "ready", "start number %d", b.lives)
		b.cluster.founded, b.ready = true, true
	})
}

// exit is a broker that gives up by itself because it cannot serve: a supervisor of processes starts it again.
func (b *Broker) exit(err error) {
	if b.device.dead {
		return // afterStep ends it
	}
	b.world.trace.event(b.name, "exit", "%v", err)
	startled := b.life.panicked && !b.ready // the faults are over, but one of them met this very start
	tooOld := errors.Is(err, partitions.ErrNewer) && !b.enlisted()
	if tooOld {
		b.upgrades = true // as the broker's last words say
	}
	if !b.world.trouble && !startled && !tooOld {
		b.world.violate(oracle.NewViolation("not-live", "the broker exited although no fault was injected: %v", err))
	}
	b.end(false)
}

// enlisted tells whether the cluster counts the broker among its own, as far as any broker knows that runs. Of those that start, some
// know nothing yet: their catalog has no cluster.
func (b *Broker) enlisted() bool {
	s := b.world.operator.newestCatalog(func(other *Broker) bool { return other.node != nil && !other.life.over })
	return s == nil || s.Cluster == 0 || s.Nodes[b.identity] != nil
}

// end ends a life, however it came to that: its steps are dropped, its connections cut, and another is planned. Others notice
// the end of a whole machine late.
func (b *Broker) end(machine bool) {
	b.disk.cease()
	b.life.over, b.ready = true, false
	b.cluster.network.Leave(b.number, machine)
	b.cluster.gossip.left(b)
	for _, wire := range slices.Clone(b.wires) {
		wire.Cut()
	}
	b.wires = nil
	wait := time.Duration(b.random.Int64N(int64(downAtMost)))
	b.world.scheduler.At(b.own, wait, func() {
		if !b.dark && !b.absent && !b.waits && b.life.over {
			b.Start()
		}
	})
}

// crash is a death by plan, between two steps.
func (b *Broker) crash(why string) {
	if !b.life.over && b.world.plan.strike(FaultCrash, b.name) {
		b.die(why)
	}
}

// die is the death of the process or of the whole machine.
func (b *Broker) die(why string) {
	if b.life.over {
		return
	}
	if chance(b.random, 30) {
		b.world.trace.event(b.name, "killed", "%s; the page cache survives", why)
		b.end(false)
		return
	}
	b.losePower(why)
}

// losePower is the death of the machine: of what was not synced, only some survives.
func (b *Broker) losePower(why string) {
	if b.life.over {
		return
	}
	b.world.trace.event(b.name, "power loss", "%s", why)
	b.cutPower()
	b.end(true)
}

// cutPower leaves of the disk what a power loss does, and less.
func (b *Broker) cutPower() {
	b.disk.cease()
	if b.world.realFiles {
		b.volume = b.mirror.powerLoss(b.random, b.world.plan, b.name)
	} else {
		b.volume.PowerLoss(b.random, b.world.plan, b.name)
	}
	b.injure()
}

// afterStep ends a life that ended inside the step.
func (b *Broker) afterStep() {
	if b.device.dead && !b.life.over {
		b.die("during a storage operation")
	}
}

// stop ends a life in order, after handing leadership over as the production program does.
// Nothing of it may be lost, not even when the power goes right after.
func (b *Broker) stop() {
	b.world.trace.event(b.name, "stop", "start number %d", b.lives)
	b.ready = false
	stopping := false
	halt := func() {
		if !stopping {
			stopping = true
			b.halt()
		}
	}
	b.world.scheduler.At(b.life, actors.HandOverTime, halt)
	b.node.Yield(halt)
}

// halt stops the node, and then cuts the power.
func (b *Broker) halt() {
	b.node.Stop(func() {
		b.world.trace.event(b.name, "stopped", "start number %d", b.lives)
		b.world.marks.count(MarkStop)
		b.cutPower()
		b.end(true)
	})
}
