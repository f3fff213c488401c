package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// queueWorkload runs the clients of work queues and holds their histories. In a run without queues it
// has no topics and does nothing.
type queueWorkload struct {
	world  *World
	random *rand.Rand
	admin  *Admin

	schedule queueSchedule
	expiries expiryChecker

	topics []*Topic
	jobs   *Topic
	dead   *Topic // nil while there is no dead-letter topic
	queues []*simulatedQueue
	logs   []*queueLog
	// states has the state of all queues of a partition after each entry.
	states map[appliedEntry]queueTableCopy

	started  bool // the clients run
	draining bool // workers accept every record that can succeed
	stopped  bool
	busy     int // unfinished operations of administrators, and stalled members
}

// queueRole says what an administrator does to a queue. The settings of every queue change.
type queueRole uint8

const (
	// steadyQueue has the Kafka members, and also reads the topic with transactions.
	steadyQueue queueRole = iota
	// rewoundQueue is reset and redriven.
	rewoundQueue
	// briefQueue is deleted and created again. It has no dead letters, which could not be attributed.
	briefQueue
)

// simulatedQueue is the clients' view of a queue: its name and requested settings.
type simulatedQueue struct {
	name      string
	role      queueRole
	topics    []*Topic
	requested queueSettings
	settings  []*oracle.QueueSettings // all that were ever requested
	releases  []*oracle.QueueRelease
	ids       map[id.TopicID]queues.ID // in the last request of any gateway
	paused    bool                     // workers take no records
	admin     *queueAdmin
	// keepsExhausted is oracle.QueueHistory.KeepsExhausted.
	keepsExhausted bool
}

func (q *simulatedQueue) topicNames() (names []string) {
	for _, t := range q.topics {
		names = append(names, t.Name)
	}
	return names
}

func newQueueWorkload(w *World) *queueWorkload {
	return &queueWorkload{
		world: w, random: w.streams.Named("queue workload"), schedule: newQueueSchedule(w),
		states:   map[appliedEntry]queueTableCopy{},
		expiries: expiryChecker{tables: map[id.Partition]*queues.Table{}, proposed: map[expiry]bool{}},
	}
}

func (x *queueWorkload) enabled() bool { return x.world.options.Queues.Workers > 0 }

// setUp creates the jobs topic.
func (x *queueWorkload) setUp() {
	if !x.enabled() {
		return
	}
	w, name := x.world, "queue-admin"
	w.requested[deadLetterTopic] = requestedCompaction{}
	x.admin = &Admin{world: w, client: w.newClient(name), kafka: w.newKafkaClient(name), random: w.streams.Named(name)}
	x.setDefaultRetention(func() {
		x.admin.create(jobsTopic, int32(engine.Between(x.random, 1, 3)), func(t *Topic) { x.jobs = t })
	})
}

func (x *queueWorkload) ready() bool { return !x.enabled() || x.jobs != nil }

// after calls f after a random time of up to limit.
func (x *queueWorkload) after(limit time.Duration, f func()) {
	x.world.scheduler.At(x.admin.client.instance, time.Duration(x.random.Int64N(int64(limit))), f)
}

// timeout is the clients' request timeout.
func (x *queueWorkload) timeout() time.Duration {
	return x.world.options.Patience + 500*time.Millisecond
}

// start starts the producer, and the other clients as soon as a broker is up.
func (x *queueWorkload) start() {
	if x.enabled() {
		x.produce(x.world.newClient("job-producer"))
		x.trim(&Trimmer{world: x.world, client: x.admin.client, random: x.random})
		x.startQueues()
	}
}

func (x *queueWorkload) startQueues() {
	s := x.world.operator.catalog()
	if s == nil {
		x.after(400*time.Millisecond, x.startQueues)
		return
	}
	x.started = true
	x.startQueue("steady", steadyQueue, s.Level)
	if engine.Chance(x.random, 60) {
		x.startQueue("rewound", rewoundQueue, s.Level)
	} else {
		x.startQueue("brief", briefQueue, s.Level)
	}
	x.busy++
	x.after(4*time.Second, x.createDeadLetterTopic)
}

// startQueue sets a queue's settings, and then starts its workers and its administrator.
func (x *queueWorkload) startQueue(name string, role queueRole, level id.Level) {
	w, q := x.world, &simulatedQueue{name: name, role: role, topics: []*Topic{x.jobs}, ids: map[id.TopicID]queues.ID{}}
	q.requested.KeyOrder = engine.Chance(x.random, 50)
	q.requested.DeadLetters = role != briefQueue && engine.Chance(x.random, 80)
	q.keepsExhausted = !q.requested.DeadLetters && level >= catalog.SafeDefaults
	if output := w.transactions.output; role == steadyQueue && output != nil {
		q.topics, q.requested.readCommitted = append(q.topics, output), engine.Chance(x.random, 70)
	}
	if role == briefQueue {
		q.settings = append(q.settings, defaultQueueSettings()) // a late request creates it again
	}
	x.queues = append(x.queues, q)
	x.schedule.configure(q)
	q.admin = x.newQueueAdmin(q)
	x.busy++
	q.admin.configure(func() {
		for i := range w.options.Queues.Workers {
			x.newNativeWorker(q, name+"-worker-"+strconv.Itoa(i)).work()
		}
		for i := 0; role == steadyQueue && i < w.options.Queues.Members; i++ {
			x.startMember(q, i, 0)
		}
		q.admin.done()
	})
}

// produce writes jobs while there is load. It sends each batch once.
func (x *queueWorkload) produce(c *Client) {
	w := x.world
	x.after(300*time.Millisecond, func() {
		if !w.load {
			return
		}
		x.produce(c)
		if !w.plan.Turn(c.name) {
			return
		}
		builder := batch.NewBuilder(batch.Codec(0))
		for range engine.Between(x.random, 1, 6) {
			v := w.newValue()
			r := x.newJob(v)
			builder.Append(w.scheduler.Time()-v.Lag()+x.schedule.lead(), r.Key, r.Value, r.Headers)
		}
		built, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		panicOnError(err)
		p := protocol.ProducePartition{Partition: x.random.Int32N(x.jobs.Partitions), Batch: built, ExpectEnd: protocol.NoOffset}
		req := &protocol.ProduceRequest{
			Topic: jobsTopic, TopicID: x.jobs.ID, Acks: protocol.AcksQuorum, Partitions: []protocol.ProducePartition{p},
		}
		c.Send(req, [][]byte{built}, x.timeout(), func(protocol.Message, error) {})
	})
}

// newJob draws the record that carries v.
func (x *queueWorkload) newJob(v oracle.Value) batch.Record {
	w, record := x.world, batch.Record{Value: v.Encode(x.random.IntN(64))}
	if w.requestedCompaction(jobsTopic).policy != "" || engine.Chance(x.random, 90) {
		record.Key = strconv.AppendInt([]byte("key-"), int64(x.random.IntN(w.options.Queues.Keys)), 10)
	}
	if engine.Chance(x.random, 3) {
		record.Value = nil
	}
	if record.Value == nil || engine.Chance(x.random, 20) {
		record.Headers = []batch.RecordHeader{{Key: valueHeader, Value: v.Encode(0)}}
	}
	w.keyed.add(v, &record)
	return record
}

// trim deletes jobs, at times unfinished ones.
func (x *queueWorkload) trim(t *Trimmer) {
	w := x.world
	if w.options.TrimEvery == 0 {
		return
	}
	x.after(30*w.options.TrimEvery, func() {
		if !w.load {
			return
		}
		number := x.random.Int32N(x.jobs.Partitions)
		h := w.compaction.histories[id.Partition{Topic: x.jobs.ID, Number: number}]
		if h != nil && !h.Unknown && w.plan.Turn("job-trimmer") {
			t.trim(x.jobs, number, t.upTo(h.next))
		}
		x.trim(t)
	})
}

// queueTimeout is how long the queues may take to finish a record after the faults. It outlasts a
// lock with the default duration.
const queueTimeout = settleTimeout

// finish runs after the faults. The workers must drain every queue, and all histories must be valid.
func (x *queueWorkload) finish() bool {
	w := x.world
	if !x.enabled() {
		return true
	}
	w.trace.Event("run", "drain", "all queues")
	x.draining = true
	lowest, deadline := int64(1<<62), w.scheduler.Now()+queueTimeout
	for !w.over() {
		lag, why := x.undrained()
		if why == "" {
			break
		}
		if lag < lowest {
			lowest, deadline = lag, w.scheduler.Now()+queueTimeout
		}
		x.unschedule(w.scheduler.Now() + queueTimeout - deadline)
		if w.scheduler.Now() >= deadline {
			w.violate(x.check())
			w.violate(oracle.NewViolation("queue-unfinished", "after %v without faults or progress, %s: %s",
				queueTimeout, why, w.describe()))
		}
		w.scheduler.Run(w.scheduler.Now()+250*time.Millisecond, w.over)
	}
	x.stopped = true
	w.violate(x.check())
	return !w.over()
}

// undrained asks for the status of every partition that is not drained yet. It returns their last
// known lag and a description of one of them, or "" if there is none.
func (x *queueWorkload) undrained() (lag int64, why string) {
	s := x.world.operator.catalog()
	if !x.started || x.busy > 0 || s == nil {
		return 1 << 61, "an admin operation on a queue has not finished"
	}
	if dead := s.Topics.At(x.dead.ID); dead != nil && !dead.AcceptsDeadLetters() {
		x.enableDeadLetters(true, func() {}) // a late request has disabled them
	}
	for _, q := range x.queues {
		for _, t := range q.topics {
			for n := range t.Partitions {
				p, queue := id.Partition{Topic: t.ID, Number: n}, s.QueueID(q.name, t.ID)
				if x.excused(p) {
					continue
				}
				why = cmp.Or(x.leftover(s, p), why)
				if queue == 0 {
					lag, why = lag+1<<30, fmt.Sprintf("queue %s is not subscribed to topic %s", q.name, t.Name)
				} else if log := x.log(q, queue, p); log.deleted {
					x.world.violate(oracle.NewViolation("queue-inherited",
						"%s was deleted, but its queue ID is still in use", log.Name))
				} else if log.End == nil {
					x.describe(log)
					lag, why = lag+log.lag(), fmt.Sprintf("%s has the status %+v (error: %v)", log.Name, log.status, log.err)
				}
			}
		}
	}
	return lag, why
}

// excused reports whether a queue need not finish in a partition, because the only replica of that
// partition, or of one that it depends on, was damaged.
func (x *queueWorkload) excused(p id.Partition) bool {
	w := x.world
	return w.damageMap.sole(p) != nil || p.Topic != x.jobs.ID && w.transactions.excused() ||
		slices.ContainsFunc(x.topics, func(t *Topic) bool {
			return t != x.jobs && w.damageMap.sole(id.Partition{Topic: t.ID}) != nil
		})
}

// describe asks a random broker for a queue's status, and checks the history once the lag is 0.
func (x *queueWorkload) describe(log *queueLog) {
	b := x.world.operator.contact()
	if b == nil || b.dark {
		return
	}
	req := queues.Request{Op: queues.OpDescribe, Queue: log.id, Detail: true}
	b.node.Router().Queue(log.partition, req, func(a queues.Answer) {
		log.err = a.Err
		if a.Err != nil || log.End != nil {
			return
		}
		log.status = *a.Status
		if a.Status.Started && unfinished(a.Status) == 0 {
			log.End = &oracle.QueueEnd{Totals: &log.status.Totals, Kept: log.status.KeptSpans}
			x.world.violate(x.checkLog(log))
			x.countTotals(log)
		}
	})
}
