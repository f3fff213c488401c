package simulation

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// World is everything of one run.
type World struct {
	streams      Streams
	realFiles    bool // or else the twin keeps the logs
	options      Options
	trace        *Trace
	scheduler    *Scheduler
	plan         *Plan
	marks        Marks
	cluster      *Cluster
	replicas     *ReplicaChecker
	compaction   *compactionChecker
	transactions *transactionWorkload
	queues       *queueWorkload
	damageMap    *DamageMap
	history      oracle.History
	topics       []*Topic
	deleted      map[id.Partition]bool
	producers    []*Producer
	consumers    []*Consumer
	members      []*Member
	given        map[given]string // the member that was told so
	leaderProbe  *leaderProbe
	operator     *Operator
	security     *securityAdmin
	clients      int
	kafka        kafkaAddresses
	values       oracle.Value
	ids          map[id.Producer]bool
	asked        map[string]askedCompaction    // by topic name
	keyed        map[oracle.Value]batch.Record // the records that were sent to topics with keys
	loaded       time.Duration                 // when load began
	lonely       time.Duration                 // until when a topic of one replica may be made of which nobody knows
	healed       time.Duration                 // when trouble ended, or the last broker left after that
	// wrongClocks are those that brokers have had, in the order in which they went wrong.
	wrongClocks []*oracle.WrongClock
	// load tells clients to go on; trouble lets faults happen.
	load, trouble bool
	// broken is the first promise found broken; it ends the run.
	broken *oracle.Violation
}

// Topic is one life of a topic's name, as the clients know it.
type Topic struct {
	Name       string
	ID         id.TopicID
	Born       int32 // partitions that it was created with
	Partitions int32 // that were acknowledged: at least Born
	Wanted     int32 // partitions that were asked for: at least Partitions
	Replicas   int   // of each partition
	// Deleted is set when somebody begins to delete it: from then on, nothing of it need be there.
	Deleted bool
	// Gone is set when that was acknowledged: from then on, it must not be there.
	Gone bool
}

// Options are what a seed draws for its run.
type Options struct {
	Nodes          int // brokers
	Topics         int // that live as long as the run
	Partitions     int // at most, of each
	Producers      int // at least one idempotent
	Consumers      int //
	KafkaProducers int // that speak Kafka's protocol
	KafkaConsumers int // likewise
	// UncommittedBytes limits what a leader has proposed and not applied. If it is not 0, a pipeliner exceeds it.
	UncommittedBytes int
	Members          int           // of consumer groups
	Groups           int           // that they are in
	Pace             time.Duration // mean time between two things a client does
	Patience         time.Duration // how long a client waits for an answer
	ValueBits        int           // a record's value has at most 2 to the power of this many bytes
	SegmentBytes     int           // of a log
	Checkpoint       int           // bytes applied between two checkpoints
	Tail             int           // bytes of applied entries kept in memory
	SlowDisk         time.Duration // the longest storage job
	CrashEvery       time.Duration // mean
	CutEvery         time.Duration // mean time between two cut connections
	DiskCrash        int           // in 10,000 storage steps: the broker dies inside
	DiskError        int           // in 10,000 storage steps: a write or sync fails
	TrimEvery        time.Duration // mean time between two deletions of old records; 0: none
	Damage           int           // in 100 power losses: something durable is damaged
	FullEvery        time.Duration // mean time between two times in which the disk is full; 0: none
	RestAfter        time.Duration // without writes, until a log rests
	AwakeLogs        int           // that hold files open at one time, with real files; 0: any number
	PauseEvery       time.Duration // mean time between two brokers that stand still
	ClockEvery       time.Duration // mean time between two clocks that go wrong
	PanicEvery       time.Duration // mean time between two panics of an actor
	RestartEvery     time.Duration // mean time between two rolling restarts, and between two power losses of all
	WipeEvery        time.Duration // mean time between two brokers that lose their disks
	ReplaceAfter     time.Duration // without a broker, until its replicas are made anew elsewhere
	GossipEvery      time.Duration // mean time between two errors of somebody's view
	ChangeEvery      time.Duration // mean time between two changes of who holds what, or of who is in the cluster
	Late             int           // brokers that join later
	Earlier          []int         // brokers that run an earlier release's program at first
	EarlierLevel     id.Level      // the feature level of that release
	UpgradeEvery     time.Duration // mean time between two of them that get today's
	Weather          Weather       // of the network between brokers
	ScrubBytes       int64         // of old segments verified in a second; 0: none
	CatchUpBytes     int64         // read in a second for followers that have fallen behind
	RoughBirth       bool          // faults happen from the first moment, while the cluster is founded
	// Compaction is set if records have keys and some topics are compacted, with these limits.
	Compaction       bool
	CompactionLimits compaction.Limits
	TrimDelay        time.Duration // for which a leader keeps compacted entries for a lagging follower
	CompactionBytes  int64         // the I/O per second that passes are always allowed
	Transactions     TransactionOptions
	Queues           QueueOptions
	Journal          JournalOptions
	Faults           FaultSet // that may happen
}

// drawNodes draws how many brokers there are.
func drawNodes(r *rand.Rand) int {
	switch {
	case chance(r, 35):
		return 1
	case chance(r, 60):
		return 3
	}
	return between(r, 4, 5)
}

// drawLate draws how many of so many brokers join later: three found the cluster at least.
func drawLate(r *rand.Rand, nodes int) int {
	if nodes <= 3 {
		return 0
	}
	return r.IntN(nodes - 2)
}

func drawOptions(r *rand.Rand) Options {
	o := Options{
		Topics: between(r, 1, 2), Partitions: between(r, 1, 3), Producers: between(r, 2, 5), Consumers: between(r, 1, 3),
		Pace: time.Duration(between(r, 10, 60)) * time.Millisecond, Patience: time.Duration(between(r, 100, 1500)) * time.Millisecond,
		ValueBits: between(r, 3, 11), SegmentBytes: 1 << between(r, 11, 18), Checkpoint: 1 << between(r, 12, 18), Tail: 1 << between(r, 10, 18),
		SlowDisk:   time.Duration(between(r, 5, 400)) * time.Millisecond,
		CrashEvery: time.Duration(between(r, 1500, 6000)) * time.Millisecond,
		CutEvery:   time.Duration(between(r, 500, 4000)) * time.Millisecond,
		DiskCrash:  r.IntN(60), DiskError: r.IntN(40), RoughBirth: chance(r, 30),
	}
	if chance(r, 80) {
		o.TrimEvery = time.Duration(between(r, 100, 1200)) * time.Millisecond
	}
	if chance(r, 50) {
		o.FullEvery = time.Duration(between(r, 3000, 10_000)) * time.Millisecond
	}
	o.PauseEvery = time.Duration(between(r, 4000, 20_000)) * time.Millisecond
	o.ClockEvery = time.Duration(between(r, 2000, 20_000)) * time.Millisecond
	o.PanicEvery = time.Duration(between(r, 5000, 30_000)) * time.Millisecond
	o.RestartEvery = time.Duration(between(r, 10_000, 60_000)) * time.Millisecond
	o.WipeEvery = time.Duration(between(r, 4000, 20_000)) * time.Millisecond
	o.ReplaceAfter = time.Duration(between(r, 4000, 40_000)) * time.Millisecond
	o.GossipEvery = time.Duration(between(r, 1000, 8000)) * time.Millisecond
	o.RestAfter = time.Duration(between(r, 50, 3000)) * time.Millisecond
	if chance(r, 30) {
		o.ScrubBytes = 1 << between(r, 12, 18)
	}
	o.CatchUpBytes = 1 << between(r, 13, 20)
	o.ChangeEvery = time.Duration(between(r, 1000, 10_000)) * time.Millisecond
	return o
}

// drawAwake draws how many of a broker's logs may hold files open: in half of the runs fewer than it has.
func drawAwake(r *rand.Rand) int {
	if chance(r, 50) {
		return 0
	}
	return between(r, 1, 4)
}

func (w *World) newClient(name string) *Client {
	w.clients++
	return &Client{world: w, name: name, life: &Life{}, random: w.streams.Named(name + "'s brokers")}
}

func (w *World) newValue() oracle.Value {
	w.values++
	return w.values
}

func (w *World) newTopic(name string, topic id.TopicID, partitions int32, replicas int) *Topic {
	t := &Topic{Name: name, ID: topic, Born: partitions, Partitions: partitions, Wanted: partitions, Replicas: replicas}
	switch {
	case isTransactionTopic(name):
		w.transactions.topics = append(w.transactions.topics, t)
	case isQueueTopic(name):
		w.queues.topics = append(w.queues.topics, t)
	default:
		w.topics = append(w.topics, t)
	}
	w.trace.event("catalog", "topic", "%s has ID %v, %d partitions and replication factor %d",
		name, topic, partitions, replicas)
	return t
}

// several tells that there are other brokers: then one may answer that does not know the newest.
func (w *World) several() bool { return len(w.cluster.brokers) > 1 }

// unsettled tells that a broker may not know yet what others do: there are several, and there is or was trouble just now.
func (w *World) unsettled() bool {
	return w.several() && (w.trouble || w.load || w.scheduler.Now() < w.healed+settleTime)
}

// settleTime is how long after the last fault everybody knows everything.
const settleTime = 10 * time.Second

// newProducerID holds the broker to giving each producer id once.
func (w *World) newProducerID(p id.Producer) {
	if w.ids[p] {
		w.violate(oracle.NewViolation("producer-id-reused", "producer ID %d was assigned twice", p))
	}
	w.ids[p] = true
}

// violate notes a broken promise. The first one counts, and ends the run after this step.
func (w *World) violate(v *oracle.Violation) {
	if v != nil && w.broken == nil {
		w.broken = v
		w.trace.event("invariant", "BROKEN", "%v", v)
	}
}

// acknowledged notes that a client was told that its batch is durable.
func (w *World) acknowledged(s *oracle.Send) {
	w.trace.mix(uint64(s.Values[0]))
	w.trace.event("producer-"+string(rune('a'+s.Client)), "acknowledged",
		"%v at offset %d: %d records starting with value %d, after %d attempts",
		s.Partition, s.Base, len(s.Values), s.Values[0], s.Tries)
}

func (w *World) polled(p *oracle.Poll) {
	w.history.Polls = append(w.history.Polls, p)
	if len(p.Records) == 0 {
		return
	}
	if p.Completed-p.Invoked > 50*time.Millisecond {
		w.marks.count(MarkParked)
	}
	w.trace.event("consumer-"+string(rune('a'+p.Client)), "read", "%v from offset %d: %d records, high watermark %d",
		p.Partition, p.Offset, len(p.Records), p.HighWatermark)
}

// answered looks at a refusal.
func (w *World) answered(t *Topic, err error) {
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
		if !t.Deleted && !w.unsettled() {
			w.violate(oracle.NewViolation("topic-lost",
				"%s (%v) was created and never deleted, but a client received: %v", t.Name, t.ID, err))
		}
	case datedAhead(err) && slices.ContainsFunc(w.wrongClocks, func(c *oracle.WrongClock) bool { return c.Ahead < -mostAhead }):
		// Right by a clock that is that far behind.
	case errors.Is(err, protocol.CodeInternal), errors.Is(err, protocol.CodeMalformed), errors.Is(err, protocol.CodeInvalidRequest),
		errors.Is(err, protocol.CodeInvalidBatch):
		w.violate(oracle.NewViolation("refused", "a valid request to %s failed: %v", t.Name, err))
	}
}

// mostAhead is how far ahead of a broker's clock topics take records: what message.timestamp.after.max.ms is unless chosen.
const mostAhead = time.Hour

// datedAhead tells that a batch was refused for the time of a record.
func datedAhead(err error) bool {
	var refusal *protocol.Error
	return errors.As(err, &refusal) && refusal.Details.LatestTime != 0
}
