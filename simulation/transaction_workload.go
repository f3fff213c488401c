package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
)

// transactionWorkload runs the transactional clients and holds what is known of their transactions.
// In a run without transactions it has no topics and does nothing.
type transactionWorkload struct {
	world  *World
	random *rand.Rand
	admin  *Admin
	keys   *keyWorkload // nil in a run without it; otherwise one of its topics is among topics

	topics        []*Topic
	input, output *Topic
	producers     []*transactionalProducer
	readers       []*committedReader // those of the last phase

	sent    []*sentBatch
	batches map[string]*sentBatch         // by their encoded records
	copies  map[oracle.Value]*transaction // the transaction that has committed each input's copy

	started  bool // the clients run
	draining bool // each producer commits one last transaction
	stopped  bool
}

func newTransactionWorkload(w *World) *transactionWorkload {
	return &transactionWorkload{
		world: w, random: w.streams.Named("transaction workload"),
		batches: map[string]*sentBatch{}, copies: map[oracle.Value]*transaction{},
	}
}

func (x *transactionWorkload) enabled() bool { return x.world.options.Transactions.Producers > 0 }

// setUp creates the two topics that live as long as the run.
func (x *transactionWorkload) setUp() {
	if !x.enabled() {
		return
	}
	w, name := x.world, "transaction-admin"
	w.requested[inputTopic] = requestedCompaction{}
	x.admin = &Admin{world: w, client: w.newClient(name), kafka: w.newKafkaClient(name), random: w.streams.Named(name)}
	x.admin.create(inputTopic, int32(engine.Between(x.random, 1, 2)), func(t *Topic) { x.input = t })
	x.admin.create(outputTopic, int32(engine.Between(x.random, 1, 2)), func(t *Topic) { x.output = t })
}

func (x *transactionWorkload) ready() bool { return !x.enabled() || x.input != nil && x.output != nil }

// after calls f after a random time of up to limit.
func (x *transactionWorkload) after(limit time.Duration, f func()) {
	x.world.scheduler.At(x.admin.client.instance, time.Duration(x.random.Int64N(int64(limit))), f)
}

// start starts the clients as soon as a broker is up.
func (x *transactionWorkload) start() {
	w := x.world
	if !x.enabled() || x.started {
		return
	}
	if w.operator.catalog() == nil {
		x.after(200*time.Millisecond, x.start)
		return
	}
	x.started = true
	o, first := &w.options.Transactions, x.random.IntN(int(transactionProtocols))
	for i := range o.Producers + o.Copiers {
		p := newTransactionalProducer(x, i, transactionProtocol(first+i)%transactionProtocols)
		if i >= o.Producers {
			p.copier = newCopier(p)
		}
		x.producers = append(x.producers, p)
		p.restart()
	}
	for kind := range readerKinds {
		x.newReader("committed-reader", kind).follow()
	}
	x.startRackReaders()
	x.writePlain(w.newClient("plain-producer"))
	x.trim(&Trimmer{world: w, client: x.admin.client})
	x.churn()
}

// pick returns a random partition of a topic that is not deleted.
func (x *transactionWorkload) pick(r *rand.Rand) (*Topic, int32) {
	live := slices.DeleteFunc(slices.Clone(x.topics), func(t *Topic) bool { return t.Deleted })
	t := live[r.IntN(len(live))]
	return t, r.Int32N(t.Partitions)
}

// newBatch draws n records. The caller builds the batch and then calls register.
func (x *transactionWorkload) newBatch(t *Topic, number int32, n int) (*sentBatch, *batch.Builder) {
	w, builder := x.world, batch.NewBuilder(batch.Codec(0))
	b := &sentBatch{topic: t, partition: id.Partition{Topic: t.ID, Number: number}, ackedAt: -1, loggedAt: -1}
	for range n {
		v := w.newValue()
		r := w.newRecord(t, v, x.random.IntN(64), x.random)
		x.keys.placeKey(b.partition, v, &r)
		builder.Append(w.scheduler.Time()-v.Lag(), r.Key, r.Value, r.Headers)
		b.values, b.keys = append(b.values, v), append(b.keys, r.Key)
	}
	x.keys.sentBeside(b)
	return b, builder
}

func (x *transactionWorkload) register(b *sentBatch, built []byte, err error) {
	panicOnError(err)
	b.bytes = slices.Clone(built)
	x.sent, x.batches[string(built[batch.HeaderSize:])] = append(x.sent, b), b
}

// unregister forgets a batch that was refused, if it is registered.
func (x *transactionWorkload) unregister(built []byte) {
	records := string(built[batch.HeaderSize:])
	if b := x.batches[records]; b != nil {
		x.sent = slices.DeleteFunc(x.sent, func(other *sentBatch) bool { return other == b })
		delete(x.batches, records)
	}
}

// produce sends a batch once.
func (x *transactionWorkload) produce(c *Client, transactionalID string, b *sentBatch, done func(error)) {
	req := &protocol.ProduceRequest{
		Topic: b.topic.Name, TopicID: b.topic.ID, Acks: protocol.AcksQuorum, TransactionalID: transactionalID,
		Partitions: []protocol.ProducePartition{{Partition: b.partition.Number, Batch: b.bytes, ExpectEnd: protocol.NoOffset}},
	}
	c.Send(req, [][]byte{b.bytes}, x.timeout(), func(m protocol.Message, err error) {
		if err == nil {
			if resp := &m.(*protocol.ProduceResponse).Partitions[0]; resp.Err != nil {
				err = resp.Err
			} else {
				b.ackedAt = resp.BaseOffset
			}
		}
		if err == nil || outcomeOf(err) == protocol.Done {
			b.acked, err = true, nil
			x.keys.acknowledgedBeside(b)
		} else {
			x.world.checkPartitionError(b.partition, b.topic, err)
		}
		done(err)
	})
}

// timeout is the clients' request timeout. A transaction's requests wait for several partitions.
func (x *transactionWorkload) timeout() time.Duration {
	return x.world.options.Patience + 500*time.Millisecond
}

// writePlain puts records outside transactions between those of the transactional producers.
func (x *transactionWorkload) writePlain(c *Client) {
	x.after(300*time.Millisecond, func() {
		if !x.world.load {
			return
		}
		if x.world.plan.Turn(c.name) {
			t, number := x.pick(x.random)
			b, builder := x.newBatch(t, number, engine.Between(x.random, 1, 3))
			built, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
			x.register(b, built, err)
			x.produce(c, "", b, func(error) {})
		}
		x.writePlain(c)
	})
}

// trim deletes records of the output topic, at times beyond the stable offset.
func (x *transactionWorkload) trim(t *Trimmer) {
	w := x.world
	if w.options.TrimEvery == 0 {
		return
	}
	x.after(6*w.options.TrimEvery, func() {
		if !w.load {
			return
		}
		number := x.random.Int32N(x.output.Partitions)
		if h := x.history(id.Partition{Topic: x.output.ID, Number: number}); h != nil && w.plan.Turn("transaction-trimmer") {
			t.random = x.random
			t.trim(x.output, number, t.upTo(h.transactions.end))
		}
		x.trim(t)
	})
}

// churn creates a topic, and deletes it while transactions write to it.
func (x *transactionWorkload) churn() {
	x.after(8*time.Second, func() {
		if !x.world.load || !x.world.plan.Turn(x.admin.client.name) {
			return
		}
		x.admin.create(transactionTopicPrefix+"brief-"+strconv.Itoa(len(x.topics)), 1, func(t *Topic) {
			x.after(4*time.Second, func() { x.admin.remove(t, x.churn) })
		})
	})
}

// repeatMarker sometimes sends an applied marker again, as a deposed coordinator would.
func (x *transactionWorkload) repeatMarker(p id.Partition, m batch.Marker, hasOffsets bool) {
	w := x.world
	if !w.injecting || !engine.Chance(x.random, 20) {
		return
	}
	if hasOffsets && engine.Chance(x.random, 50) {
		p = groups.PartitionOf(copyingGroup)
	}
	x.after(500*time.Millisecond, func() {
		b := w.cluster.brokers[x.random.IntN(len(w.cluster.brokers))]
		if !b.Up() || b.instance.Paused() || !w.plan.Strike(fault.RepeatedMarker, fmt.Sprintf("%s, %v", b.name, p)) {
			return
		}
		w.trace.Event(b.name, "repeats marker", "%v: %+v", p, m)
		b.node.Router().Mark(p, partitions.Marker{
			Producer: m.Producer, Epoch: m.Epoch, Number: partitions.TransactionNumber(m.Number), Commit: m.Commit,
			CoordinatorTerm: id.Term(m.CoordinatorEpoch),
		}, func(partitions.MarkerAnswer) {})
	})
}

// partitions returns the partitions of the topics that are not deleted.
func (x *transactionWorkload) partitions() (all []*position) {
	for _, t := range x.topics {
		for n := range t.Partitions {
			if !t.Deleted {
				all = append(all, &position{topic: t, number: n})
			}
		}
	}
	return all
}

// excused reports whether the only replica of a partition was damaged. Such a partition may reject
// markers until an operator repairs it, so transactions need not finish.
func (x *transactionWorkload) excused() bool {
	return slices.ContainsFunc(x.partitions(), func(p *position) bool {
		return x.world.damageMap.sole(p.partition()).Excuses()
	})
}

// stuck returns a partition's oldest open transaction if that need not finish, and otherwise nil. The
// partition itself may be sound: a coordinator decides nothing for an id while a marker of that id's
// previous transaction is rejected elsewhere.
func (x *transactionWorkload) stuck(h *keyedHistory) *openTransaction {
	if h.transactions == nil || len(h.transactions.open) == 0 || !x.excused() {
		return nil
	}
	return h.transactions.open[0]
}

// finish runs after the faults. Every producer must commit a transaction, every open transaction
// must end, and the copying group must copy all its input.
func (x *transactionWorkload) finish() bool {
	w := x.world
	x.start()
	if !x.started {
		return true
	}
	w.trace.Event("run", "transact", "until no transaction is open")
	x.draining = true
	defer func() { x.stopped = true }()
	return x.await("not-live", x.unfinishedProducer) && x.await("copy-missing", x.uncopied) &&
		x.await("copy-missing", x.watchOffsets()) && x.stop()
}

func (x *transactionWorkload) stop() bool {
	x.stopped = true
	return x.await("transaction-hanging", x.hanging)
}

// await runs until obstacle returns "", and otherwise reports it as a violation. An open transaction
// is the likely cause of any obstacle, so it takes precedence.
func (x *transactionWorkload) await(invariant string, obstacle func() string) bool {
	w, why := x.world, ""
	for deadline := w.scheduler.Now() + settleTimeout; !w.over() && !x.excused(); {
		why = obstacle()
		if why == "" {
			break
		}
		if w.scheduler.Now() >= deadline {
			if open := x.hanging(); open != "" {
				invariant, why = "transaction-hanging", open+"; "+why
			}
			w.violate(oracle.NewViolation(invariant, "after %v without faults, %s: %s", settleTimeout, why, w.describe()))
		}
		w.scheduler.Run(w.scheduler.Now()+100*time.Millisecond, w.over)
	}
	return !w.over()
}

func (x *transactionWorkload) unfinishedProducer() string {
	for _, p := range x.producers {
		if p.copier == nil && !p.finished {
			return fmt.Sprintf("%s cannot commit a transaction (last error: %v)", p.name, p.lastError)
		}
	}
	return ""
}

func (x *transactionWorkload) hanging() string {
	for _, p := range x.partitions() {
		if h := x.history(p.partition()); h != nil && len(h.transactions.open) > 0 {
			o := h.transactions.open[0]
			return fmt.Sprintf("%+v is still open at offset %d of %v", o.Begin, o.first, h.partition)
		}
	}
	return ""
}

// readAll has a reader of each kind read every partition to its end.
func (x *transactionWorkload) readAll() bool {
	if !x.started {
		return true
	}
	for kind := range readerKinds {
		r := x.newReader("last-reader", kind)
		x.readers = append(x.readers, r)
		r.readToEnd(x.partitions())
	}
	if x.await("not-live", x.unread) {
		x.world.violate(x.checkWrites())
	}
	return !x.world.over()
}

func (x *transactionWorkload) unread() string {
	for _, r := range x.readers {
		if r.behind != "" {
			return r.behind
		}
	}
	return ""
}
