package simulation

import (
	"crypto/rand"
	"fmt"
	"io"
	"strconv"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/internal/network"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
)

// Config configures a run.
type Config struct {
	Seed uint64
	// Length is the virtual time under load and faults. 0 means DefaultLength.
	Length time.Duration
	// Trace, if set, receives a line for each notable event.
	Trace io.Writer
	// Recorder, if set, receives the events instead of Trace. It does not affect the run.
	Recorder *timeline.Recorder
	// Nodes is the number of brokers. If it is 0, the seed chooses.
	Nodes int
	// Choice selects the enabled faults and operations.
	Choice fault.Choice
	// RealDisk stores the logs with the production wal in real files, instead of in the twin. The
	// run then changes the process's working directory.
	RealDisk bool
	// Compaction says whether the run has compacted topics. If it has, RealDisk is implied.
	Compaction CompactionMode
	// Transactions says whether the run has transactional clients.
	Transactions TransactionMode
	// Queues says whether the run has work queues.
	Queues QueueMode
	// Mirrors says whether the run has mirrored topics.
	Mirrors MirrorMode
	// Schemas says whether the run uses the schema registry.
	Schemas SchemaMode
	// Tiering says whether the run has tiered topics.
	Tiering TieringMode
	// Modes has the modes of workloads without a field. Use Workload.SetMode.
	Modes map[string]string
	// calm is set for runs without random faults.
	calm bool
}

// DefaultLength is the default duration of the load.
const DefaultLength = 20 * time.Second

// settleTimeout is how long each phase may take once the faults have ended.
const settleTimeout = 60 * time.Second

// Report is the result of a run.
type Report struct {
	Scenario     string `json:",omitempty"` // the scenario's name, if one was run
	Seed         uint64
	RealDisk     bool              `json:",omitempty"`
	Compaction   CompactionMode    `json:",omitempty"`
	Transactions TransactionMode   `json:",omitempty"`
	Queues       QueueMode         `json:",omitempty"`
	Mirrors      MirrorMode        `json:",omitempty"`
	Schemas      SchemaMode        `json:",omitempty"`
	Tiering      TieringMode       `json:",omitempty"`
	Modes        map[string]string `json:",omitempty"`
	Options      Options
	Length       time.Duration
	Simulated    time.Duration // the total virtual time
	Steps        uint64
	Sends        int
	Acked        int
	Unknown      int
	Records      int
	Polls        int
	Faults       Faults
	Marks        Marks
	Hash         string
	Violation    *oracle.Violation `json:",omitempty"`
	// Step is the scenario's step that failed, if one did. Mistake is set if that step was
	// impossible, so that the violation is an error in the scenario and not in the cluster.
	Step    *Step `json:",omitempty"`
	Mistake bool  `json:",omitempty"`
	// Choice is what was enabled. Struck and Done are the faults and operations that happened.
	Choice fault.Choice
	Struck fault.Selection
	Done   fault.Selection
	Loaded time.Duration // when the load started; 0 if it never did

	strikes []Strike
}

// Run runs one seed. It applies load and faults, lets the cluster settle, reads everything back and
// checks the history. It replaces crypto/rand.Reader meanwhile, so a process can run only one at a
// time.
func Run(c Config) *Report {
	if c.Length == 0 {
		c.Length = DefaultLength
	}
	if c.realFiles() {
		leave, err := enterRoot()
		panicOnError(err)
		defer leave()
	}
	w := newWorld(c)
	w.drawRandomRunOptions()
	defer w.cluster.close()
	defer w.takeRandomness()()
	w.runPhases(c.Length)
	return w.report(c)
}

// drawRandomRunOptions draws the options that scenarios and application tests do not have.
func (w *World) drawRandomRunOptions() {
	w.options.Racks = drawRacks(w.streams.Named("racks"), w.options.Nodes)
	w.options.DegradeEvery = drawDegradeEvery(w.streams.Named("degraded brokers"))
	w.options.LeaderDelay = drawLeaderDelay(w.streams.Named("leader delay"))
}

// takeRandomness makes raft draw from the run's stream, until the returned function restores the
// system's source.
func (w *World) takeRandomness() (restore func()) {
	system := rand.Reader
	rand.Reader = w.streams.Reader("raft")
	return func() { rand.Reader = system }
}

func newWorld(c Config) *World {
	streams := engine.NewStreams(c.Seed)
	w := &World{
		streams: streams, realFiles: c.realFiles(), options: drawOptions(streams.Named("options")), trace: engine.NewTrace(c.Trace),
		deleted: map[id.Partition]bool{}, owners: map[ownerKey]string{}, kafka: newKafkaAddresses(), ids: map[id.Producer]bool{},
	}
	w.names = newNames(w)
	w.options.Nodes = drawNodes(streams.Named("nodes"))
	if c.Nodes > 0 {
		w.options.Nodes = c.Nodes
	}
	kafkaClients := streams.Named("kafka's clients")
	w.options.KafkaProducers, w.options.KafkaConsumers = kafkaClients.IntN(3), kafkaClients.IntN(2)
	w.options.UncommittedBytes = drawUncommittedBytes(streams.Named("overload"))
	w.options.Members, w.options.Groups = drawMembers(streams.Named("consumer groups"))
	w.options.Late = drawLate(streams.Named("late"), w.options.Nodes)
	w.options.AwakeLogs = drawAwake(streams.Named("awake logs"))
	upgrade := streams.Named("upgrade")
	w.options.Earlier, w.options.UpgradeEvery = drawEarlier(upgrade, w.options.Nodes), time.Duration(engine.Between(upgrade, 2000, 20_000))*time.Millisecond
	w.options.EarlierLevel = drawRelease(upgrade)
	w.scheduler = engine.NewScheduler(streams.Named("scheduler"), w.trace)
	w.trace.Attach(w.scheduler.Now, w.names.rewrite, c.Recorder)
	w.plan = fault.NewPlan(c.Choice, w.scheduler.Now)
	w.options.Faults = c.Choice.Faults
	w.options.Damage, w.options.Weather = drawDamage(streams.Named("damage")), network.DrawWeather(streams.Named("weather"))
	for _, x := range workloads {
		if x.selected(c) {
			x.enable(w, c)
		}
	}
	if w.realFiles {
		w.options.Journal = drawJournal(streams.Named("journal"))
	}
	if c.calm {
		w.options.calm()
	}
	if o := &w.options; len(o.Earlier) > 0 && o.EarlierLevel < catalog.MinLevel {
		o.OldLevel, o.Earlier = o.EarlierLevel, nil
	}
	w.replicas, w.damageMap, w.operator = newReplicaChecker(w), newDamageMap(w), newOperator(w)
	w.cluster = newCluster(w)
	for _, x := range workloads {
		x.attach(w, &w.hooks)
	}
	w.scheduler.AfterStep(w.cluster.afterStep)
	w.leaderProbe, w.security = newLeaderProbe(w), newSecurityAdmin(w)
	return w
}

// runPhases runs all phases, or stops at the first violation.
func (w *World) runPhases(length time.Duration) {
	w.long = newLongRun(w, length)
	w.trace.Event("run", "setup", "%+v", w.options)
	if w.options.OldLevel != 0 {
		w.cluster.storeOldCatalog()
	}
	if w.options.RoughBirth {
		w.injecting = true
		w.cluster.Trouble()
		w.cluster.any().crashWithin(200 * time.Millisecond)
	}
	w.cluster.Start()
	admin := w.setUp()
	ready := func() bool { return len(w.topics) == w.options.Topics && allTrue(w.hooks.ready) }
	if w.injecting {
		// Faults that keep a majority down for all that time allow no progress, and so they pause.
		if w.scheduler.Run(w.scheduler.Now()+settleTimeout, func() bool { return w.over() || ready() }); !w.over() && !ready() {
			w.injecting = false
			w.cluster.Heal()
		}
	}
	if !w.reach("setup", ready) {
		return
	}
	w.trace.Event("run", "load", "for %v", length)
	w.load, w.loaded = true, w.scheduler.Now()
	w.startClients(admin)
	if !w.injecting {
		w.injecting = true
		w.cluster.Trouble()
	}
	w.long.start()
	w.scheduler.Run(w.scheduler.Now()+length, w.over)
	w.settle(admin)
	w.testRollback()
	w.testDisaster()
}

// settle ends the load and the faults, and checks that the cluster recovers and has kept its
// guarantees.
func (w *World) settle(admin *Admin) {
	w.load, w.injecting, w.healed = false, false, w.scheduler.Now()
	w.trace.Event("run", "settle", "no more faults are injected")
	w.cluster.Heal()
	if !w.reach("rest", w.settled) {
		return
	}
	if w.cluster.earlier() {
		w.marks.count(MarkHalfUpgraded)
		w.scheduler.Run(w.scheduler.Now()+restHalfUpgraded, w.over)
	}
	w.cluster.finishUpgrade()
	if !w.reach("upgrade", w.cluster.raised) || !allTrue(w.hooks.upgraded) {
		return
	}
	if w.several() && engine.Chance(w.cluster.random, 40) {
		w.scheduler.Run(w.healed+settleTime, w.over) // until every partition's voters are stable
		if !w.cluster.loseDuringMove() {
			w.cluster.dark()
		}
	}
	w.trace.Event("run", "write", "to every partition")
	probe := newProducer(w, len(w.producers), producingIdempotent)
	w.producers = append(w.producers, probe)
	probe.Probe()
	if !w.reach("write", func() bool { return probe.probed && probe.settled() }) {
		return
	}
	if !w.checkEntryTimes() || !allTrue(w.hooks.drain) || !allTrue(w.hooks.finish) {
		return
	}
	w.trace.Event("run", "read", "all partitions, from the start")
	reader, kafka := newConsumer(w, len(w.consumers)), w.lastKafkaReader()
	reader.ReadAll()
	kafka.ReadAll()
	admin.Check()
	if !w.reach("read", func() bool { return admin.checked && reader.settled() && kafka.settled() }) ||
		!w.reach("groups", func() bool { return w.groupsSettled(reader) }) || !w.reach("level", w.caughtUp) ||
		!w.reach("advertise", w.cluster.advertised) || !w.reach("retention", w.withinRetention) || !w.reach("users and ACLs",
		w.security.everywhere) {
		return
	}
	if !w.reach("demotion", w.demotedLeadNothing) {
		return
	}
	w.security.Test()
	if !w.reach("deletion of users and ACLs", func() bool { return w.security.tested }) {
		return
	}
	w.violate(w.checkHistory(true))
	w.expireProducers(admin)
	w.testTokens()
	w.awaitErasure()
}

func (w *World) checkHistory(complete bool) *oracle.Violation {
	o := oracle.New(&w.history, w.deleted)
	o.Harmed, o.Clocks = w.damageMap.excuses(), w.clocks()
	return o.Judge(complete)
}

func (w *World) over() bool { return w.broken != nil }

// reach runs until settled returns true, and reports a violation after settleTimeout.
func (w *World) reach(phase string, settled func() bool) bool {
	for rounds := 1; ; rounds++ {
		polls := len(w.history.Polls)
		w.scheduler.Run(w.scheduler.Now()+settleTimeout, func() bool { return w.over() || settled() })
		if rounds == maxColdRounds || !w.readsSteadily(w.history.Polls[polls:]) {
			break
		}
	}
	if !w.over() && !settled() {
		// An earlier violation may be the cause.
		w.violate(w.checkHistory(false))
		state := w.describe()
		if phase == "retention" {
			state = w.beyondRetention() + "; " + state
		}
		w.violate(oracle.NewViolation("not-live", "phase %q did not finish within %v (%s): %s",
			phase, settleTimeout, w.describeInjection(), state))
	}
	return !w.over()
}

// describe returns the state of the brokers and of waiting clients for a violation report.
func (w *World) describe() string {
	s := w.cluster.describe() + w.operator.describe() + w.security.describe()
	for _, describe := range w.hooks.describe {
		s += describe()
	}
	for _, p := range w.producers {
		for _, st := range p.streams {
			if len(st.window) > 0 {
				b := st.window[0]
				s += fmt.Sprintf("; %s waits for %v (unacknowledged batches: %d, from sequence %d, attempt %d)",
					p.client.name, b.Partition, len(st.window), b.Sequence, b.Tries)
			}
		}
	}
	return s
}

// describeInjection returns a phrase that says whether faults were injected during the phase.
func (w *World) describeInjection() string {
	if w.injecting {
		return "with faults injected from the start"
	}
	return "with no faults injected in that time"
}

func (w *World) setUp() *Admin {
	admin := newAdmin(w)
	runAll(w.hooks.prepare)
	draw := w.streams.Named("topics")
	for i := range w.options.Topics {
		admin.create("steady-"+strconv.Itoa(i), int32(engine.Between(draw, 1, w.options.Partitions)), func(*Topic) {})
	}
	runAll(w.hooks.setUp)
	return admin
}

func (w *World) startClients(admin *Admin) {
	draw := w.streams.Named("clients")
	for i := range w.options.Producers {
		kind := producingIdempotent
		if i > 0 {
			kind = producing(draw.IntN(int(producingKinds)))
		}
		w.producers = append(w.producers, newProducer(w, i, kind))
		w.producers[i].Start()
	}
	for i := range w.options.Consumers {
		w.consumers = append(w.consumers, newConsumer(w, i))
		w.consumers[i].Start()
	}
	w.startKafka()
	w.startRackConsumers()
	for i := range w.options.Members {
		w.members = append(w.members, newMember(w, i))
		w.members[i].Start()
	}
	runAll(w.hooks.startShared)
	runAll(w.hooks.start)
	newTrimmer(w).Start()
	w.security.Start()
	admin.Start()
}

// settled reports whether all brokers are up, no batch is in flight and the operator is done.
func (w *World) settled() bool {
	for _, p := range w.producers {
		if !p.settled() {
			return false
		}
	}
	return w.cluster.Up() && w.operator.settled()
}

func (w *World) report(c Config) *Report {
	w.trace.Flush()
	r, totals := NewReport(c), w.history.Totals()
	r.Options, r.Simulated, r.Steps, r.Loaded = w.options, w.scheduler.Now(), w.trace.Steps(), w.loaded
	r.Sends, r.Acked, r.Unknown = totals.Sends, totals.Acknowledged, totals.Unknown
	r.Records, r.Polls, r.Faults, r.Marks = totals.Records, totals.Polls, w.plan.Faults, w.marks
	r.Hash, r.Violation = fmt.Sprintf("%016x", w.trace.Hash()), w.broken
	r.Struck, r.Done, r.strikes = w.plan.Struck(), w.plan.Done(), w.plan.Strikes()
	return r
}
