package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/actors"
	"troupe/gateway/protocol"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/internal/network"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
)

// World holds the complete state of one run.
type World struct {
	streams       engine.Streams
	realFiles     bool      // otherwise the twin stores the logs
	root          string    // the directory of the real files; empty for the working directory
	host          *host     // nil unless the clients run outside the scheduler
	long          *longRun  // nil in a short run
	rollback      *rollback // nil until a rollback or a disaster begins
	options       Options
	trace         *engine.Trace
	names         *names
	scheduler     *engine.Scheduler
	plan          *fault.Plan
	marks         Marks
	leases        recentLeases
	cluster       *Cluster
	replicas      *ReplicaChecker
	compaction    *compactionChecker
	transactions  *transactionWorkload
	queues        *queueWorkload
	migration     *migrationWorkload
	schemas       *schemaWorkload
	store         *objectStore
	tiering       *tieringChecker
	undeleter     *undeleteWorkload // nil in a run without it
	idle          *idleSpells       // likewise
	sleep         *sleepChecker
	damageMap     *DamageMap
	history       oracle.History
	topics        []*Topic
	deleted       map[id.Partition]bool
	producers     []*Producer
	consumers     []*Consumer
	members       []*Member
	owners        map[ownerKey]string // the member ID of each partition's owner, by group and epoch
	leaderProbe   *leaderProbe
	followerProbe *followerProbe
	operator      *Operator
	security      *securityAdmin
	clients       int
	kafka         kafkaAddresses
	values        oracle.Value
	ids           map[id.Producer]bool
	requested     map[string]requestedCompaction // by topic name
	keyed         keyedDigests                   // the records that were sent to topics with keys
	loaded        time.Duration                  // when the load started
	// until then, a topic that can spare no replica may be created without any client knowing
	unseenTopicUntil time.Duration
	healed           time.Duration // when the faults ended, or a broker last went down after that
	// wrongClocks lists all clock offsets that brokers have had, in the order in which they
	// started.
	wrongClocks []*wrongClock
	// adapt, if set, changes the options of every broker. retention, if set, is that of all topics.
	adapt     func(*actors.Options)
	retention *requestedRetention
	// indexCacheBytes is that of wal, or 0 for its default.
	indexCacheBytes int
	// load keeps the clients running. injecting enables faults.
	load, injecting bool
	// broken is the first violation. It ends the run.
	broken *oracle.Violation

	hooks         hooks
	movesConsumer bool // see Config.movesConsumer
}

// Topic is the clients' view of one topic. A topic that is recreated under the same name is another
// Topic.
type Topic struct {
	Name       string
	ID         id.TopicID
	Born       int32 // the initial number of partitions
	Partitions int32 // the acknowledged number, at least Born
	Wanted     int32 // the requested number, at least Partitions
	Replicas   int   // the replication factor
	// Deleted is set when its deletion is first requested. From then on, it may be missing.
	Deleted bool
	// Gone is set when its deletion is acknowledged. From then on, it must be missing.
	Gone bool
}

// Options are the parameters that a seed draws for its run.
type Options struct {
	Nodes          int // brokers
	Racks          int // that the brokers are in; 0: none
	Topics         int // that exist for the whole run
	Partitions     int // the maximum initial number per topic
	Producers      int // native; at least one is idempotent
	Consumers      int // native
	KafkaProducers int // that use the Kafka protocol
	KafkaConsumers int // likewise
	// UncommittedBytes limits what a leader has proposed and not applied. If it is not 0, a pipeliner exceeds it.
	UncommittedBytes int
	Members          int             // of consumer groups
	Groups           int             // consumer groups
	Pace             time.Duration   // mean time between two operations of a client
	Patience         time.Duration   // the clients' request timeout
	ValueBits        int             // a record's value has at most 2 to the power of this many bytes
	SegmentBytes     int             // of a log
	Checkpoint       int             // bytes applied between two checkpoints
	Tail             int             // bytes of applied entries kept in memory
	SlowDisk         time.Duration   // the maximum duration of a storage job
	CrashEvery       time.Duration   // mean time between two crashes
	CutEvery         time.Duration   // mean time between two cut connections
	DiskCrash        int             // crashes per 10,000 storage operations
	DiskError        int             // I/O errors per 10,000 storage operations
	TrimEvery        time.Duration   // mean time between two deletions of old records; 0: none
	Damage           int             // percentage of power losses that corrupt durable data
	FullEvery        time.Duration   // mean time between two full disks; 0: never
	RestAfter        time.Duration   // idle time after which a log releases its memory
	AwakeLogs        int             // the maximum number of logs with open files, with real files; 0: no limit
	PauseEvery       time.Duration   // mean time between two pauses
	ClockEvery       time.Duration   // mean time between two clock faults
	PanicEvery       time.Duration   // mean time between two panics of an actor
	RestartEvery     time.Duration   // mean time between two rolling restarts, and between two blackouts
	WipeEvery        time.Duration   // mean time between two wiped disks
	ReplaceAfter     time.Duration   // how long a broker may be down before its replicas are replaced
	GossipEvery      time.Duration   // mean time between two gossip faults
	ChangeEvery      time.Duration   // mean time between two operations of the operator
	Late             int             // brokers that join later
	Earlier          []int           // brokers that start with an earlier release
	EarlierLevel     id.Level        // the feature level of that release
	OldLevel         id.Level        // of the catalog that the brokers start from instead; 0: none
	UpgradeEvery     time.Duration   // mean time between two broker upgrades
	Weather          network.Weather // of the network between brokers
	ScrubBytes       int64           // of old segments verified in a second; 0: none
	CatchUpBytes     int64           // read in a second for followers that have fallen behind
	RoughBirth       bool            // faults start immediately, while the cluster is bootstrapped
	// Compaction is set if records have keys and some topics are compacted, with these limits.
	Compaction       bool
	CompactionLimits compaction.Limits
	TrimDelay        time.Duration // for which a leader keeps compacted entries for a lagging follower
	CompactionBytes  int64         // the I/O per second that passes are always allowed
	Transactions     TransactionOptions
	Queues           QueueOptions
	Mirrors          bool // topics are migrated from another cluster
	Schemas          SchemaOptions
	Tiering          TieringOptions
	Journal          JournalOptions
	DegradeEvery     time.Duration // the mean time between two lasting faults; 0: there are none
	LeaderDelay      time.Duration // see actors.Limits
	Faults           fault.Set     // the enabled kinds

	KeepDeleted time.Duration // how long deleted topics can be undeleted, or 0
	IdleEvery   time.Duration // the mean time between two idle spells; 0: there are none
	Streams     StreamsOptions
	Keys        KeyOptions
}

// drawNodes draws the number of brokers.
func drawNodes(r *rand.Rand) int {
	switch {
	case engine.Chance(r, 35):
		return 1
	case engine.Chance(r, 60):
		return 3
	}
	return engine.Between(r, 4, 5)
}

// drawLate draws the number of brokers that join later. At least three are there from the start.
func drawLate(r *rand.Rand, nodes int) int {
	if nodes <= 3 {
		return 0
	}
	return r.IntN(nodes - 2)
}

func drawOptions(r *rand.Rand) Options {
	o := Options{
		Topics: engine.Between(r, 1, 2), Partitions: engine.Between(r, 1, 3), Producers: engine.Between(r, 2, 5), Consumers: engine.Between(r, 1, 3),
		Pace: time.Duration(engine.Between(r, 10, 60)) * time.Millisecond, Patience: time.Duration(engine.Between(r, 100, 1500)) * time.Millisecond,
		ValueBits: engine.Between(r, 3, 11), SegmentBytes: 1 << engine.Between(r, 11, 18), Checkpoint: 1 << engine.Between(r, 12, 18), Tail: 1 << engine.Between(r, 10, 18),
		SlowDisk:   time.Duration(engine.Between(r, 5, 400)) * time.Millisecond,
		CrashEvery: time.Duration(engine.Between(r, 1500, 6000)) * time.Millisecond,
		CutEvery:   time.Duration(engine.Between(r, 500, 4000)) * time.Millisecond,
		DiskCrash:  r.IntN(60), DiskError: r.IntN(40), RoughBirth: engine.Chance(r, 30),
	}
	if engine.Chance(r, 80) {
		o.TrimEvery = time.Duration(engine.Between(r, 100, 1200)) * time.Millisecond
	}
	if engine.Chance(r, 50) {
		o.FullEvery = time.Duration(engine.Between(r, 3000, 10_000)) * time.Millisecond
	}
	o.PauseEvery = time.Duration(engine.Between(r, 4000, 20_000)) * time.Millisecond
	o.ClockEvery = time.Duration(engine.Between(r, 2000, 20_000)) * time.Millisecond
	o.PanicEvery = time.Duration(engine.Between(r, 5000, 30_000)) * time.Millisecond
	o.RestartEvery = time.Duration(engine.Between(r, 10_000, 60_000)) * time.Millisecond
	o.WipeEvery = time.Duration(engine.Between(r, 4000, 20_000)) * time.Millisecond
	o.ReplaceAfter = time.Duration(engine.Between(r, 4000, 40_000)) * time.Millisecond
	o.GossipEvery = time.Duration(engine.Between(r, 1000, 8000)) * time.Millisecond
	o.RestAfter = time.Duration(engine.Between(r, 50, 3000)) * time.Millisecond
	if engine.Chance(r, 30) {
		o.ScrubBytes = 1 << engine.Between(r, 12, 18)
	}
	o.CatchUpBytes = 1 << engine.Between(r, 13, 20) % (1 << 19) // sometimes 0, which is automatic
	o.ChangeEvery = time.Duration(engine.Between(r, 1000, 10_000)) * time.Millisecond
	return o
}

// drawAwake draws the limit on a broker's logs with open files. In half of the runs it is low, and
// otherwise there is none.
func drawAwake(r *rand.Rand) int {
	if engine.Chance(r, 50) {
		return 0
	}
	return engine.Between(r, 1, 4)
}

func (w *World) newClient(name string) *Client {
	w.clients++
	return &Client{world: w, name: name, instance: &engine.Life{}, random: w.streams.Named(name + "'s brokers")}
}

func (w *World) newValue() oracle.Value {
	w.values++
	return w.values
}

func (w *World) newTopic(name string, topic id.TopicID, partitions int32, replicas int) *Topic {
	t := &Topic{Name: name, ID: topic, Born: partitions, Partitions: partitions, Wanted: partitions, Replicas: replicas}
	list := &w.topics
	for _, owner := range w.hooks.owners {
		if owner.owns(name) {
			list = owner.topics
		}
	}
	*list = append(*list, t)
	w.names.topics[topic] = name
	w.trace.Event("catalog", "topic", "%s has %d partitions and replication factor %d", name, partitions, replicas)
	return t
}

// allTopics returns the topics of all clients, including the workloads' own.
func (w *World) allTopics() []*Topic {
	all := slices.Clone(w.topics)
	for _, owner := range w.hooks.owners {
		all = append(all, *owner.topics...)
	}
	return all
}

// several reports whether the run has several brokers, so that a response may come from one with
// outdated state.
func (w *World) several() bool { return len(w.cluster.brokers) > 1 }

// unsettled reports whether brokers may disagree: there are several, and the load or the faults
// have not ended, or only recently.
func (w *World) unsettled() bool {
	return w.several() && (w.injecting || w.load || w.scheduler.Now() < w.healed+settleTime)
}

// settleTime is how long after the last fault all brokers are up to date.
const settleTime = 10 * time.Second

// newProducerID checks that no producer ID is assigned twice.
func (w *World) newProducerID(p id.Producer) {
	if w.ids[p] {
		w.violate(oracle.NewViolation("producer-id-reused", "producer ID %d was assigned twice", p))
	}
	w.ids[p] = true
}

// violate records a violation, unless v is nil. Only the first counts. It ends the run after this
// step.
func (w *World) violate(v *oracle.Violation) {
	if v == nil || w.broken != nil {
		return
	}
	named := *v
	named.Evidence = shiftMoments(w.names.rewrite(v.Evidence), w.trace.Origin())
	w.broken = &named
	w.trace.MixEvent("invariant", "BROKEN")
	w.trace.Record(timeline.Event{Kind: timeline.KindViolation, Source: "check", What: v.Invariant, Detail: named.Evidence})
}

// acknowledged records that a batch was acknowledged to its client.
func (w *World) acknowledged(s *oracle.Send) {
	w.trace.Mix(uint64(s.Values[0]))
	w.trace.MixEvent("producer-"+engine.Letter(s.Client), "acknowledged")
	if !w.trace.On() {
		return
	}
	e := timeline.Event{
		Kind: timeline.KindProduce, Source: clientName("producer-", s.Client), What: "acknowledged",
		Detail: fmt.Sprintf("first value %d, attempt %d", s.Values[0], s.Tries),
	}
	if s.Base >= 0 {
		e.Offset, e.Count = int64(s.Base), int64(len(s.Values))
	}
	w.recordPartition(s.Partition, e)
}

func (w *World) polled(p *oracle.Poll) {
	w.history.Polls = append(w.history.Polls, p)
	if len(p.Records) == 0 {
		return
	}
	if p.Completed-p.Invoked > 50*time.Millisecond {
		w.marks.count(MarkParked)
	}
	w.trace.MixEvent("consumer-"+engine.Letter(p.Client), "read")
	if !w.trace.On() {
		return
	}
	name, group := w.readerName(p.Client)
	first, last := p.Records[0].Offset, p.Records[len(p.Records)-1].Offset
	w.recordPartition(p.Partition, timeline.Event{
		Kind: timeline.KindFetch, Source: name, What: "read", Group: group, Offset: int64(first), Count: int64(last-first) + 1,
		Detail: fmt.Sprintf("high watermark %d", p.HighWatermark),
	})
}

// checkError counts marks for a request's error, and checks that the error is justified.
func (w *World) checkError(t *Topic, err error) {
	switch {
	case errors.Is(err, protocol.CodeOutcomeUnknown):
		w.marks.count(MarkOutcomeUnknown)
	case errors.Is(err, protocol.CodeNotReady), errors.Is(err, protocol.CodeNotLeader):
		w.marks.count(MarkNotReady)
	case errors.Is(err, protocol.CodeDiskFull):
		w.marks.count(MarkRefusedFull)
	case errors.Is(err, protocol.CodeOutOfOrderSequence):
		w.marks.count(MarkSequenceRefused)
	case errors.Is(err, protocol.CodeUnknownTopic), errors.Is(err, protocol.CodeTopicRecreated):
		if !t.Deleted && !w.unsettled() && !w.undeleter.mayHide(t.ID) {
			w.violate(oracle.NewViolation("topic-lost",
				"%s (%v) was created and never deleted, but a client received: %v", t.Name, t.ID, err))
		}
	case datedAhead(err) && w.timeBehind(w.scheduler.Now()) > maxTimestampAhead:
	case errors.Is(err, protocol.CodeInternal), errors.Is(err, protocol.CodeMalformed), errors.Is(err, protocol.CodeInvalidRequest),
		errors.Is(err, protocol.CodeInvalidBatch):
		w.violate(oracle.NewViolation("refused", "a valid request to %s failed: %v", t.Name, err))
	}
}

// maxTimestampAhead is the default of message.timestamp.after.max.ms: how far a record may be ahead
// of the broker's clock.
const maxTimestampAhead = time.Hour

// datedAhead reports whether a batch was rejected for a timestamp in the future.
func datedAhead(err error) bool {
	var rejection *protocol.Error
	return errors.As(err, &rejection) && rejection.Details.LatestTime != 0
}

// panicOnError stops the simulation on an error that is not part of the test, such as an I/O error
// of the host.
func panicOnError(err error) {
	if err != nil {
		panic(err)
	}
}
