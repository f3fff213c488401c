package simulation

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/actors/admin"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// rollbackLoad creates topics and writes to them, before and after a rollback, through the routers of
// random brokers. The rollback excuses only the batches that it left on too few disks.
type rollbackLoad struct {
	phase    *rollback
	world    *World
	instance *engine.Life // of the clients, which are replaced after the rollback
	running  bool
	topics   []*rollbackTopic
	names    int // topics requested so far
	calls    []*routerCall
}

// rollbackTopic is a topic with one partition and one idempotent producer.
type rollbackTopic struct {
	partition id.Partition
	producer  id.Producer // 0 until it is assigned
	sequence  int32
	acked     []*ackedBatch
	trims     bool      // its producer also deletes records, so that followers need snapshots
	trimmed   id.Offset // the highest requested log start
	logs      int       // on the disks that the brokers have after the rollback
	// unsure is set if the rollback may have undone its creation.
	unsure bool
}

// ackedBatch is a batch of one record that was acknowledged.
type ackedBatch struct {
	bytes []byte
	base  id.Offset
	term  id.Term // of the leader that acknowledged it
	// retried is set if a later term may have committed it. Its copies alone then do not protect it.
	retried bool
	copies  int  // on the disks that the brokers have after the rollback
	safe    bool // it must be there at the end
}

// routerCall is a request that is retried until it succeeds.
type routerCall struct {
	what      string
	partition id.Partition
	err       error // of the last attempt
}

const (
	rollbackReplicas = 3
	rollbackQuorum   = rollbackReplicas/2 + 1
)

func newRollbackLoad(x *rollback) *rollbackLoad {
	return &rollbackLoad{phase: x, world: x.world, instance: &engine.Life{}}
}

// replicas returns the replication factor of the topics. A disaster can have a single broker.
func (l *rollbackLoad) replicas() int { return min(rollbackReplicas, len(l.phase.brokers)) }

// call repeats a request until it succeeds. An attempt passes its error to accept, which reports
// whether the result counts.
func (l *rollbackLoad) call(what string, p id.Partition, attempt func(r *actors.Router, accept func(error) bool)) {
	c, instance := &routerCall{what: what, partition: p, err: errLost}, l.instance
	l.calls = append(l.calls, c)
	var try func()
	try = func() {
		b := l.world.operator.contact()
		if b == nil {
			l.later(pollInterval, try)
			return
		}
		ended := false
		accept := func(err error) bool {
			if ended || instance.Over() {
				return false
			}
			if ended, c.err = true, err; err != nil {
				l.later(pollInterval, try)
				return false
			}
			l.calls = slices.DeleteFunc(l.calls, func(other *routerCall) bool { return other == c })
			return true
		}
		l.world.scheduler.At(instance, commandTimeout, func() { accept(errLost) })
		attempt(b.node.Router(), accept)
	}
	l.later(time.Millisecond, try)
}

func (l *rollbackLoad) later(limit time.Duration, f func()) {
	l.world.scheduler.At(l.instance, time.Duration(l.phase.random.Int64N(int64(limit))), f)
}

// waiting describes a request that has not succeeded yet, or returns "".
func (l *rollbackLoad) waiting() string {
	for _, c := range l.calls {
		if !l.phase.logs.stranded(c.partition) {
			return fmt.Sprintf("a client cannot %s %v: %v", c.what, c.partition, c.err)
		}
	}
	return ""
}

// setUp undoes the setting of expireProducers, and creates the first topics.
func (l *rollbackLoad) setUp() {
	command := catalog.AlterSettings{
		Scope: catalog.ScopeCluster, Set: map[string]string{catalog.ProducerIDExpiration: "86400000"},
	}
	topics := 3
	if l.world.undeleter != nil {
		command.Set[catalog.DeletedTopicRetention] = fmt.Sprint(rollbackKeepDeleted.Milliseconds())
		topics++ // for rollbackDeletions
	}
	l.call("change a setting in", catalog.Partition(), func(r *actors.Router, accept func(error) bool) {
		admin.New(r).AlterSettings(command, func(err error) {
			if accept(err) {
				for range topics {
					l.createTopic()
				}
			}
		})
	})
}

// start writes to all topics that certainly exist, and creates two more.
func (l *rollbackLoad) start() {
	l.running = true
	l.probe()
	l.later(rollbackLoadTime, l.createTopic)
	if l.phase.logs.afterLoss() {
		l.createTopic() // competes for the catalog's first command
	} else {
		l.later(rollbackLoadTime, l.createTopic)
	}
}

func (l *rollbackLoad) stop() { l.running = false }

// probe writes at least once to every topic that certainly exists.
func (l *rollbackLoad) probe() {
	for _, t := range l.topics {
		if !t.unsure {
			l.produce(t)
		}
	}
}

func (l *rollbackLoad) createTopic() {
	x := l.phase
	l.names++
	command := catalog.CreateTopic{
		Name: id.Topic(fmt.Sprintf("restored-%d", l.names)), Partitions: 1, Placements: make([][]id.Node, 1),
		Settings: x.tieredSettings(),
	}
	for _, i := range x.random.Perm(len(x.brokers))[:l.replicas()] {
		command.Placements[0] = append(command.Placements[0], x.brokers[i].identity)
	}
	l.call("create a topic in", catalog.Partition(), func(r *actors.Router, accept func(error) bool) {
		r.CreateTopic(command, func(created *catalog.Topic, err error) {
			if errors.Is(err, catalog.ErrTopicExists) {
				err = nil
			}
			if !accept(err) {
				return
			}
			t := &rollbackTopic{
				partition: id.Partition{Topic: created.ID}, trims: engine.Chance(x.random, 30),
				unsure: l.running && !x.logs.afterLoss(),
			}
			l.topics, l.world.names.topics[created.ID] = append(l.topics, t), string(command.Name)
			l.produce(t)
		})
	})
}

// produce appends a batch, and further ones while the load is running.
func (l *rollbackLoad) produce(t *rollbackTopic) {
	w, random := l.world, l.phase.random
	if t.producer == 0 {
		l.initProducer(t)
		return
	}
	builder := batch.NewBuilder(batch.None)
	builder.Append(w.scheduler.Time(), nil, w.newValue().Encode(random.IntN(1<<w.options.ValueBits)), nil)
	built, err := builder.Build(t.producer, 0, t.sequence)
	panicOnError(err)
	t.sequence++
	request := partitions.Produce{Batch: built, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}
	l.call("write to", t.partition, func(r *actors.Router, accept func(error) bool) {
		r.Produce(t.partition, request, func(a partitions.ProduceAnswer) {
			if !accept(a.Err) {
				return
			}
			l.acknowledged(t, &ackedBatch{bytes: built, base: a.Base, term: a.Term, retried: a.Duplicate, safe: true})
			if !l.running {
				return
			}
			if engine.Chance(random, 3) {
				t.producer = 0
			}
			l.later(max(pollInterval, w.idle.left()), func() {
				if t.trims && engine.Chance(random, 10) {
					l.trim(t, a.Base)
				}
				if l.running {
					l.produce(t)
				}
			})
		})
	})
}

func (l *rollbackLoad) initProducer(t *rollbackTopic) {
	l.call("get a producer ID from", catalog.Partition(), func(r *actors.Router, accept func(error) bool) {
		r.InitProducer(func(producer id.Producer, _ int16, err error) {
			if accept(err) {
				l.world.newProducerID(producer)
				t.producer, t.sequence = producer, 0
				l.produce(t)
			}
		})
	})
}

func (l *rollbackLoad) trim(t *rollbackTopic, before id.Offset) {
	if b := l.world.operator.contact(); b != nil {
		t.trimmed = max(t.trimmed, before)
		request := partitions.DeleteRecords{Before: before}
		b.node.Router().DeleteRecords(t.partition, request, func(partitions.DeleteAnswer) {})
	}
}

// acknowledged checks that a batch is durable on a quorum.
func (l *rollbackLoad) acknowledged(t *rollbackTopic, a *ackedBatch) {
	t.acked = append(t.acked, a)
	l.world.trace.Event("producer", "acknowledged", "offset %d of %v", a.base, t.partition)
	quorum := l.replicas()/2 + 1
	if l.regrows(t.partition) {
		quorum = 1
	}
	l.world.cluster.checkHolders("a producer", quorum, t.partition, a.base, a.bytes)
}

// regrows reports whether a recovery has left a partition with one replica, and the others are not back yet.
func (l *rollbackLoad) regrows(p id.Partition) bool {
	s := l.world.operator.catalog()
	if s == nil {
		return false
	}
	a, _ := s.Assignment(p)
	return len(a.Recoveries) > 0 && (len(a.Replicas) < l.replicas() || a.Moving())
}

// countCopies counts the batches on a broker's disk, which will be as it is now after the rollback.
// keepsRunning is set if the broker is not restarted first.
func (l *rollbackLoad) countCopies(b *Broker, keepsRunning bool) {
	for _, t := range l.topics {
		if l.phase.logs.reachedTerm(b, t.partition, 1) {
			t.logs++
		}
		for _, a := range t.acked {
			// A deposed leader may hold an earlier attempt at the same offset. That is another entry.
			if !l.phase.logs.reachedTerm(b, t.partition, a.term) ||
				keepsRunning && l.phase.logs.mayTruncate(b, t.partition, a.base) {
				continue
			}
			if !a.retried && b.drive.Missing(t.partition, a.base, a.bytes) == "" {
				a.copies++
			}
		}
	}
}

// restart decides which batches must have survived the rollback, and starts new producers.
func (l *rollbackLoad) restart() {
	l.instance.End()
	l.instance, l.calls = &engine.Life{}, nil
	for _, t := range l.topics {
		needed := rollbackQuorum
		if l.phase.logs.moved[t.partition] {
			// A quorum of the old voters, and of the new ones. Several replicas can move at once.
			needed = max(needed+1, t.logs-rollbackQuorum+1)
		} else if l.phase.together {
			needed = 1
		}
		safe := false // a batch that survives keeps its predecessors
		for _, a := range slices.Backward(t.acked) {
			safe = safe || a.copies >= needed
			a.safe = safe
		}
		t.producer = 0
	}
	l.start()
}

// readAll checks that every topic has its safe batches.
func (l *rollbackLoad) readAll() {
	for _, t := range l.topics {
		if s := l.world.operator.catalog(); !t.unsure || s.Topics.At(t.partition.Topic) != nil {
			l.read(t, slices.DeleteFunc(t.acked, func(a *ackedBatch) bool { return !a.safe || a.base < t.trimmed }))
		}
	}
}

func (l *rollbackLoad) read(t *rollbackTopic, wanted []*ackedBatch) {
	if len(wanted) == 0 {
		return
	}
	request := partitions.Fetch{Offset: wanted[0].base, MaxBytes: 1 << 20}
	l.call("read", t.partition, func(r *actors.Router, accept func(error) bool) {
		r.Fetch(t.partition, request, func(a partitions.FetchAnswer) {
			if !accept(inconclusive(&a, request.Offset)) {
				return
			}
			left := wanted
			for len(left) > 0 && slices.ContainsFunc(a.Batches, left[0].equal) {
				left = left[1:]
			}
			if len(left) == len(wanted) {
				l.world.violate(oracle.NewViolation("lost-write",
					"%v lacks the record that it acknowledged at offset %d, and no loss of a disk explains that",
					t.partition, left[0].base))
			}
			l.read(t, left)
		})
	})
}

var errNoRecordsYet = errors.New("the fetch returned no records, although it is below the high watermark")

// inconclusive returns an error if a response does not show what the partition has at an offset. A fetch
// returns nothing if a download from the bucket takes too long, and a consumer then repeats it.
func inconclusive(a *partitions.FetchAnswer, offset id.Offset) error {
	switch {
	case errors.Is(a.Err, partitions.ErrOffsetOutOfRange) && !errors.Is(a.Err, partitions.ErrDamaged):
		return nil
	case a.Err == nil && len(a.Batches) == 0 && a.Skip == 0 && offset < a.HighWatermark:
		return errNoRecordsYet
	}
	return a.Err
}

func (a *ackedBatch) equal(stored []byte) bool {
	h, err := batch.ParseHeader(stored)
	return err == nil && h.BaseOffset == a.base && bytes.Equal(stored[batch.HeaderSize:], a.bytes[batch.HeaderSize:])
}
