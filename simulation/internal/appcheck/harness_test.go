package appcheck_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/transactions"
	"troupe/simulation"
	"troupe/simulation/internal/appcheck"
	"troupe/simulation/internal/hosting"
	"troupe/simulation/timeline"
)

// world is a simulated broker whose clients a test moves one request at a time.
type world struct {
	t       *testing.T
	cluster hosting.Cluster
	checker *appcheck.Checker
	events  []timeline.Event
	dials   int
}

func newWorld(t *testing.T) *world {
	return newWorldWith(t, "topic orders\ntopic invoices")
}

func newWorldWith(t *testing.T, settings string) *world {
	w := &world{t: t}
	w.checker = appcheck.New(appcheck.Config{
		Now:    func() time.Duration { return w.cluster.Now() },
		Record: func(e timeline.Event) { w.events = append(w.events, e) },
	})
	scenario, err := simulation.ParseHostedScenario("settings", settings)
	w.must(err)
	w.cluster, err = simulation.NewHost(scenario, hosting.Config{
		Start: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), Committed: w.checker.Appended,
		Address: func(_ int, p hosting.Protocol) string { return fmt.Sprintf("broker-a:%d", 1+p) },
		Outside: func(time.Duration) func() { return nil },
	})
	w.must(err)
	t.Cleanup(w.cluster.Close)
	return w
}

func (w *world) must(err error) {
	if w.t.Helper(); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) sleep(d time.Duration) {
	w.cluster.Run(w.cluster.Now()+d, func() bool { return false })
}

// await runs the cluster until a request has completed.
func await[A any](w *world, request func(done func(A))) (answer A) {
	answered := false
	w.cluster.After(0, func() { request(func(a A) { answer, answered = a, true }) })
	if w.cluster.Run(w.cluster.Now()+time.Minute, func() bool { return answered }); !answered {
		w.t.Fatalf("no response; violation: %v", w.cluster.Violation())
	}
	return answer
}

// expect checks the final findings. A note is written in parentheses. A kind may be followed by ": "
// and parts of its message, separated by "...".
func (w *world) expect(rules appcheck.Rules, want ...string) {
	w.t.Helper()
	w.checker.Pending()
	w.sleep(11 * time.Second)
	var got []string
	for _, f := range w.checker.Findings(rules, true) {
		if f.Fails {
			got = append(got, f.String())
		} else {
			got = append(got, "("+string(f.Kind)+"): "+f.Detail())
		}
	}
	if !slices.EqualFunc(got, want, matches) {
		w.t.Errorf("findings:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func matches(text, pattern string) bool {
	for i, part := range strings.Split(pattern, "...") {
		before, after, found := strings.Cut(text, part)
		if !found || i == 0 && before != "" {
			return false
		}
		text = after
	}
	return true
}

const neverCommitted = `(never-committed): group "billing"`

var (
	atLeastOnce = appcheck.Rules{}
	exactlyOnce = appcheck.Rules{ExactlyOnce: true}
)

// client is an instance of a program. By default, its methods use partition 0 and the group "billing".
type client struct {
	*appcheck.Process
	w      *world
	name   string
	broker exchange.Broker

	index         int32
	group, member string
	epoch         int32
	writer        transactions.Writer
	sequence      int32
}

func (w *world) start(name string) *client {
	c := &client{Process: w.checker.Start(name), w: w, name: name, group: "billing", epoch: -1}
	c.connect()
	return c
}

// inGroup returns a second consumer of the same process.
func (c *client) inGroup(group string) *client {
	other := *c
	other.group, other.member, other.epoch = group, "", -1
	return &other
}

// opener is the handler of a connection that carries no frames.
type opener struct {
	hosting.Handler
	opened func(exchange.Broker)
}

func (o opener) Observe(b exchange.Broker) exchange.Broker { o.opened(b); return b }
func (opener) Opened()                                     {}

func (c *client) connect() {
	c.w.dials++
	c.broker = c.Observe(await(c.w, func(done func(exchange.Broker)) {
		c.w.cluster.Dial(&hosting.Machine{Name: c.name}, fmt.Sprint(c.w.dials), 0, hosting.Kafka, opener{opened: done})
	}))
}

func (c *client) partition(topic string) id.Partition {
	return id.Partition{Topic: c.broker.Catalog().Topic(id.Topic(topic)).ID, Number: c.index}
}

// send appends a batch with a record for each letter, which is its key and value.
func (c *client) send(topic, letters string, transaction partitions.Transactional) {
	b := batch.NewBuilder(batch.None)
	for _, letter := range letters {
		b.Append(c.broker.Now().Time, []byte{byte(letter)}, []byte{byte(letter)}, nil)
	}
	q := partitions.Produce{Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation, Transaction: transaction}
	var err error
	if transaction.ID == "" {
		q.Batch, err = b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	} else {
		q.Batch, err = b.BuildTransactional(c.writer.Producer, c.writer.Epoch, c.sequence)
		c.sequence += int32(len(letters))
	}
	c.w.must(err)
	c.w.must(await(c.w, func(done func(partitions.ProduceAnswer)) { c.broker.Produce(c.partition(topic), q, done) }).Err)
}

func (c *client) produce(letters string) { c.send("orders", letters, partitions.Transactional{}) }

func (c *client) fetch(offset id.Offset) {
	c.w.must(await(c.w, func(done func(partitions.FetchAnswer)) {
		c.broker.Fetch(c.partition("orders"), partitions.Fetch{Offset: offset, MaxBytes: 1 << 20}, done)
	}).Err)
}

func (c *client) process(offsets ...int64) {
	for _, offset := range offsets {
		c.w.must(c.Processed("", "orders", 0, offset))
	}
}

func (c *client) coordinate(q groups.Request) groups.Answer {
	c.w.t.Helper()
	a := await(c.w, func(done func(groups.Answer)) { c.broker.Coordinate(q, done) })
	c.w.must(a.Refused())
	return a
}

// join joins with the protocol of KIP-848, and waits for the partition.
func (c *client) join() {
	c.w.dials++
	c.member, c.epoch = fmt.Sprint(c.name, c.w.dials), 0
	for len(c.heartbeat()) == 0 {
		c.w.sleep(time.Second)
	}
}

func (c *client) heartbeat(owned ...id.Partition) []id.Partition {
	a := c.coordinate(&groups.Beat{
		Group: c.group, Member: c.member, Epoch: c.epoch, Session: 60_000, Rebalance: 60_000,
		Topics: []id.Topic{"orders"}, Owned: owned,
	}).(*groups.Beaten)
	c.epoch = a.Epoch
	return a.Partitions
}

func (c *client) joinClassic() { c.joinWith("range") }

// joinWith joins a classic group as its only member, and assigns itself the partition. With every
// assignor it claims to own the partition already.
func (c *client) joinWith(assignor string) {
	subscription := kmsg.ConsumerMemberMetadata{
		Version: 1, Topics: []string{"orders"},
		OwnedPartitions: []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "orders", Partitions: []int32{0}}},
	}
	joined := c.coordinate(&groups.ClassicJoin{
		Group: c.group, Member: c.member, Session: 60_000, Rebalance: 60_000, Type: "consumer",
		Protocols: []groups.Protocol{{Name: assignor, Metadata: subscription.AppendTo(nil)}},
	}).(*groups.ClassicJoined)
	c.member, c.epoch = joined.Member, joined.Epoch
	assignment := kmsg.ConsumerMemberAssignment{
		Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: []int32{0}}},
	}
	c.coordinate(&groups.ClassicSync{
		Group: c.group, Member: c.member, Epoch: c.epoch,
		Assignments: []groups.Assigned{{Member: c.member, Assignment: assignment.AppendTo(nil)}},
	})
}

// remove removes a member from the group. If that is another client's, its session expires unnoticed.
func (c *client) remove(other *client) {
	c.coordinate(&groups.Leave{Group: c.group, Members: []groups.Leaving{{Member: other.member}}})
}

func (c *client) leave() { c.remove(c) }

func (c *client) offsets(next id.Offset) groups.CommitOffsets {
	return groups.CommitOffsets{
		Group: c.group, Member: c.member, Epoch: c.epoch,
		Offsets: []groups.Commit{{Partition: c.partition("orders"), Offset: next, LeaderEpoch: -1}},
	}
}

func (c *client) commit(next id.Offset) {
	q := c.offsets(next)
	c.coordinate(&q)
}

func (c *client) transact(q transactions.Request) transactions.Answer {
	a := await(c.w, func(done func(transactions.Answer)) { c.broker.Transact(q, done) })
	c.w.must(a.Refused())
	return a
}

func (c *client) initTransactions() {
	a := c.transact(&transactions.Init{ID: c.name, TimeoutMillis: 60_000, Writer: transactions.NoWriter})
	c.writer, c.sequence = a.(*transactions.Initialized).Writer, 0
}

// write appends records in the open transaction.
func (c *client) write(topic, letters string) {
	c.send(topic, letters, partitions.Transactional{ID: c.name, Add: true})
}

func (c *client) sendOffset(next id.Offset) {
	c.coordinate(&groups.CommitInTransaction{
		CommitOffsets: c.offsets(next), Transaction: partitions.Transactional{ID: c.name, Add: true},
		Producer: c.writer.Producer, ProducerEpoch: c.writer.Epoch,
	})
}

const commit, abort = true, false

func (c *client) end(outcome bool) {
	a := c.transact(&transactions.End{ID: c.name, Writer: c.writer, Commit: outcome, Bump: true, AwaitMarkers: true})
	c.writer, c.sequence = a.(*transactions.Ended).Writer, 0
}

// copy writes an invoice and an offset in one transaction.
func (c *client) copy(next id.Offset, outcome bool) {
	c.write("invoices", "x")
	c.sendOffset(next)
	c.end(outcome)
}

func (c *client) queue(q queues.Request) queues.Answer {
	operations, p := exchange.NewQueues(c.broker, queues.StartEarliest), c.partition("orders")
	c.w.must(await(c.w, func(done func(error)) { operations.Start("jobs", []id.TopicID{p.Topic}, time.Minute, done) }))
	a := await(c.w, func(done func(queues.Answer)) { operations.Do("jobs", p, q, done) })
	c.w.must(a.Err)
	return a
}

func (c *client) acquire(count int32) queues.Lock {
	return c.queue(queues.Request{Op: queues.OpAcquire, MaxRecords: count, MaxBytes: 1 << 20}).Lock
}

func (c *client) acknowledge(lock queues.Lock, how queues.AckType, first, next id.Offset) {
	ack := queues.Ack{Span: queues.Span{First: first, Next: next}, Type: how, Lock: lock}
	c.queue(queues.Request{Op: queues.OpAcknowledge, Acks: []queues.Ack{ack}})
}

// consumer returns a member that has fetched five records, with the keys a to e.
func (w *world) consumer() *client {
	w.start("shop").produce("abcde")
	c := w.start("worker")
	c.join()
	c.fetch(0)
	return c
}

// successor returns a member that has replaced another, and fetched from an offset.
func (w *world) successor(name string, old *client, offset id.Offset) *client {
	c := w.start(name)
	c.remove(old)
	c.join()
	c.fetch(offset)
	return c
}
