package simulation

import (
	"crypto/rand"
	"fmt"
	"io"
	"strconv"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// Config says what to run.
type Config struct {
	Seed uint64
	// Length is the virtual time under load and faults; 0: DefaultLength.
	Length time.Duration
	// Trace takes a line for each event worth seeing; nil: nobody looks.
	Trace io.Writer
	// Nodes is how many brokers there are; 0: the seed draws it.
	Nodes int
	// Choice is what of the seed may come to pass.
	Choice Choice
	// RealDisk lets the production wal keep the logs, over real files, in place of its twin. The run has the process's working
	// directory for itself then.
	RealDisk bool
	// Compaction says whether the run has compacted topics. If it has, RealDisk is implied.
	Compaction CompactionMode
	// Transactions says whether the run has transactional clients.
	Transactions TransactionMode
	// Queues says whether the run has work queues.
	Queues QueueMode
	// calm: the seed draws no fault.
	calm bool
}

// DefaultLength is how long a run is under load, unless told otherwise.
const DefaultLength = 20 * time.Second

// patienceAtRest is how long everything may take to settle once all faults are over.
const patienceAtRest = 60 * time.Second

// Report is what became of a run.
type Report struct {
	Scenario     string `json:",omitempty"` // its name, where that is what was run
	Seed         uint64
	RealDisk     bool            `json:",omitempty"`
	Compaction   CompactionMode  `json:",omitempty"`
	Transactions TransactionMode `json:",omitempty"`
	Queues       QueueMode       `json:",omitempty"`
	Options      Options
	Length       time.Duration
	Simulated    time.Duration // virtual time that passed in all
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
	// Choice is what of the seed was to come to pass. Struck and Done are what did, of faults and of operations.
	Choice Choice
	Struck Selection
	Done   Selection
	Loaded time.Duration // when the load began; 0: it never did

	strikes []Strike
}

// Replay is the command that runs the same again, with every event printed.
func (r *Report) Replay() string {
	if r.Scenario != "" {
		return fmt.Sprintf("go run ./cmd/troupe-sim --scenario %s --seed %d --trace", r.Scenario, r.Seed)
	}
	disk := ""
	if r.RealDisk {
		disk = " --disk real"
	}
	if r.Compaction != CompactionAuto {
		disk += " --compaction " + string(r.Compaction)
	}
	if r.Transactions != TransactionsAuto {
		disk += " --transactions " + string(r.Transactions)
	}
	if r.Queues != QueuesAuto {
		disk += " --queues " + string(r.Queues)
	}
	return fmt.Sprintf("go run ./cmd/troupe-sim --seed %d --nodes %d --length %v%s%s --trace", r.Seed, r.Options.Nodes, r.Length, disk, r.Choice.flags())
}

// Run runs one seed: a broker under load and faults, then at rest, then read whole and judged. It replaces
// crypto/rand.Reader meanwhile, so only one may run in a process at a time.
func Run(c Config) *Report {
	if c.Length == 0 {
		c.Length = DefaultLength
	}
	if c.realFiles() {
		leave, err := enterRoot()
		demand(err)
		defer leave()
	}
	w := newWorld(c)
	defer w.cluster.cease()
	defer w.takeRandomness()()
	w.live(c.Length)
	return w.report(c)
}

// takeRandomness has raft draw from the run's stream, until the returned function gives the system's back.
func (w *World) takeRandomness() (giveBack func()) {
	system := rand.Reader
	rand.Reader = w.streams.Reader("raft")
	return func() { rand.Reader = system }
}

func newWorld(c Config) *World {
	streams := Streams{c.Seed}
	w := &World{
		streams: streams, realFiles: c.realFiles(), options: drawOptions(streams.Named("options")), trace: NewTrace(c.Trace),
		deleted: map[id.Partition]bool{}, given: map[given]string{}, kafka: newKafkaAddresses(), ids: map[id.Producer]bool{}, plan: &Plan{choice: c.Choice},
		asked: map[string]askedCompaction{}, keyed: map[oracle.Value]batch.Record{},
	}
	if w.options.Nodes = drawNodes(streams.Named("nodes")); c.Nodes > 0 {
		w.options.Nodes = c.Nodes
	}
	talk := streams.Named("kafka's clients")
	w.options.KafkaProducers, w.options.KafkaConsumers = talk.IntN(3), talk.IntN(2)
	w.options.UncommittedBytes = drawUncommittedBytes(streams.Named("overload"))
	w.options.Members, w.options.Groups = drawMembers(streams.Named("consumer groups"))
	w.options.Late = drawLate(streams.Named("late"), w.options.Nodes)
	w.options.AwakeLogs = drawAwake(streams.Named("awake logs"))
	upgrade := streams.Named("upgrade")
	w.options.Earlier, w.options.UpgradeEvery = drawEarlier(upgrade, w.options.Nodes), time.Duration(between(upgrade, 2000, 20_000))*time.Millisecond
	w.options.EarlierLevel = catalog.FirstLevel
	w.scheduler = NewScheduler(streams.Named("scheduler"), w.trace)
	w.trace.now, w.plan.now = w.scheduler.Now, w.scheduler.Now
	w.options.Faults = c.Choice.Faults
	w.options.Damage, w.options.Weather = drawDamage(streams.Named("damage")), drawWeather(streams.Named("weather"))
	if c.compacts() {
		w.options.enableCompaction(streams.Named("compaction limits"))
	}
	if c.transacts() {
		w.options.enableTransactions(streams.Named("transaction options"))
	}
	if c.hasQueues() {
		w.options.enableQueues(streams.Named("queue options"))
	}
	if w.realFiles {
		w.options.Journal = drawJournal(streams.Named("journal"))
	}
	if c.calm {
		w.options.calm()
	}
	w.replicas, w.damageMap, w.operator = newReplicaChecker(w), newDamageMap(w), newOperator(w)
	w.cluster, w.compaction = newCluster(w), newCompactionChecker(w)
	w.transactions, w.queues = newTransactionWorkload(w), newQueueWorkload(w)
	w.scheduler.after = w.cluster.afterStep
	w.leaderProbe, w.security = newLeaderProbe(w), newSecurityAdmin(w)
	return w
}

// live runs all phases, as far as no promise is broken.
func (w *World) live(length time.Duration) {
	w.trace.event("run", "setup", "%+v", w.options)
	if w.options.RoughBirth {
		w.trouble = true
		w.cluster.Trouble()
		w.cluster.any().crashWithin(200 * time.Millisecond)
	}
	w.cluster.Start()
	admin := w.setUp()
	ready := func() bool { return len(w.topics) == w.options.Topics && w.transactions.ready() && w.queues.ready() }
	if !w.reach("setup", ready) {
		return
	}
	w.trace.event("run", "load", "for %v", length)
	w.load, w.loaded = true, w.scheduler.Now()
	w.startClients(admin)
	if !w.trouble {
		w.trouble = true
		w.cluster.Trouble()
	}
	w.scheduler.Run(w.scheduler.Now()+length, w.over)
	w.rest(admin)
}

// rest ends load and faults, and demands that everything comes to rest and keeps what it promised.
func (w *World) rest(admin *Admin) {
	w.load, w.trouble, w.healed = false, false, w.scheduler.Now()
	w.trace.event("run", "settle", "no more faults are injected")
	w.cluster.Heal()
	if !w.reach("rest", w.settled) {
		return
	}
	if w.cluster.earlier() {
		w.marks.count(MarkHalfUpgraded)
		w.scheduler.Run(w.scheduler.Now()+restHalfUpgraded, w.over)
	}
	if w.cluster.finishUpgrade(); !w.reach("upgrade", w.cluster.raised) || !w.unblockCompaction() {
		return
	}
	if w.several() && chance(w.cluster.random, 40) {
		w.scheduler.Run(w.healed+settleTime, w.over) // until the voters of every partition are known for sure
		w.cluster.dark()
	}
	w.trace.event("run", "write", "to every partition")
	probe := newProducer(w, len(w.producers), producingIdempotent)
	w.producers = append(w.producers, probe)
	probe.Probe()
	if !w.reach("write", func() bool { return probe.probed && probe.settled() }) {
		return
	}
	if !w.transactions.finish() || !w.queues.finish() || !w.finishCompaction() || !w.transactions.readAll() {
		return
	}
	w.trace.event("run", "read", "all partitions, from the start")
	reader, kafka := newConsumer(w, len(w.consumers)), w.lastKafkaReader()
	reader.ReadAll()
	kafka.ReadAll()
	admin.Check()
	if !w.reach("read", func() bool { return admin.checked && reader.settled() && kafka.settled() }) ||
		!w.reach("groups", func() bool { return w.grouped(reader) }) || !w.reach("level", w.level) ||
		!w.reach("advertise", w.cluster.advertised) || !w.reach("retention", w.bounded) || !w.reach("users and ACLs",
		w.security.everywhere) {
		return
	}
	if w.security.Test(); !w.reach("deletion of users and ACLs", func() bool { return w.security.tested }) {
		return
	}
	w.violate(w.judge(true))
	w.expireProducers(admin)
}

func (w *World) judge(complete bool) *oracle.Violation {
	o := oracle.New(&w.history, w.deleted)
	o.Harmed, o.Clocks = w.damageMap.excuses(), &oracle.Clocks{Start: epoch, Wrong: w.wrongClocks}
	return o.Judge(complete)
}

func (w *World) over() bool { return w.broken != nil }

// reach runs until something is so. It must become so: without faults, and with those of a rough birth, which leave the
// broker time enough to be founded.
func (w *World) reach(phase string, settled func() bool) bool {
	w.scheduler.Run(w.scheduler.Now()+patienceAtRest, func() bool { return w.over() || settled() })
	if !w.over() && !settled() {
		// What went wrong before may be why.
		w.violate(w.judge(false))
		w.violate(oracle.NewViolation("not-live", "phase %q did not finish within %v (%s): %s",
			phase, patienceAtRest, w.recently(), w.describe()))
	}
	return !w.over()
}

// describe says for a report what the brokers are doing, and what clients wait for.
func (w *World) describe() string {
	s := w.cluster.describe() + w.operator.describe() + w.security.describe() + w.compaction.describe()
	for _, p := range w.producers {
		for _, st := range p.streams {
			for _, b := range st.window {
				s += fmt.Sprintf("; %s sent the batch with sequence %d to partition %v (%d attempts)",
					p.client.name, b.Sequence, b.Partition, b.Tries)
			}
		}
	}
	return s
}

// recently says what stood in the way of a phase.
func (w *World) recently() string {
	if w.trouble {
		return "with faults injected from the start"
	}
	return "with no faults injected in that time"
}

func (w *World) setUp() *Admin {
	admin := newAdmin(w)
	draw := w.streams.Named("topics")
	for i := range w.options.Topics {
		admin.create("steady-"+strconv.Itoa(i), int32(between(draw, 1, w.options.Partitions)), func(*Topic) {})
	}
	w.transactions.setUp()
	w.queues.setUp()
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
	for i := range w.options.Members {
		w.members = append(w.members, newMember(w, i))
		w.members[i].Start()
	}
	w.startCompactionClients()
	w.transactions.start()
	w.queues.start()
	newTrimmer(w).Start()
	w.security.Start()
	admin.Start()
}

// settled tells that the broker is up and nothing of the load is unanswered.
func (w *World) settled() bool {
	for _, p := range w.producers {
		if !p.settled() {
			return false
		}
	}
	return w.cluster.Up() && w.operator.settled()
}

func (w *World) report(c Config) *Report {
	r := &Report{
		Seed: c.Seed, RealDisk: c.RealDisk, Compaction: c.Compaction, Options: w.options, Length: c.Length, Simulated: w.scheduler.Now(), Steps: w.trace.steps,
		Sends: len(w.history.Sends), Polls: len(w.history.Polls), Faults: w.plan.Faults, Marks: w.marks,
		Transactions: c.Transactions, Queues: c.Queues,
		Hash: fmt.Sprintf("%016x", w.trace.Hash()), Violation: w.broken,
		Choice: c.Choice, Struck: w.plan.struck(), Done: w.plan.done(), Loaded: w.loaded, strikes: w.plan.strikes,
	}
	for _, s := range w.history.Sends {
		r.Records += len(s.Values)
		switch s.Outcome {
		case oracle.OutcomeAcknowledged:
			r.Acked++
		case oracle.OutcomeUnknown:
			r.Unknown++
		}
	}
	return r
}
