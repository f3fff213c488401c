package simulation

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/schemas"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/schemacheck"
)

const (
	// clientsPerDay is how many short-lived clients of each kind run on each day.
	clientsPerDay = 3
	// briefDays is how long short-lived topics, queues and schemas exist.
	briefDays = 3
)

// topicKinds has the topics that always exist. Each day also has a short-lived topic of one kind.
var topicKinds = [...]struct {
	name     string
	settings map[string]string
}{
	{"plain", nil},
	{"compacted", map[string]string{catalog.CleanupPolicy: policyCompact}},
	{"tiered", map[string]string{catalog.RemoteStorageEnable: "true", localMillis: "3600000", "segment.ms": "3600000"}},
}

// ofDay returns the name of a day's topic, queue and subject.
func ofDay(n int) string { return fmt.Sprintf("brief-%03d", n) }

// runClients does one day's work.
func (c *calendar) runClients() {
	brief := ofDay(c.today)
	c.createTopic(brief, topicKinds[c.today%len(topicKinds)].settings)
	for i := range clientsPerDay {
		topic := topicKinds[i].name
		c.produce(topic, brief)
		c.transact(topic)
		c.consume(topic+"-"+c.name(), topic, true, true)
		c.consume(c.name(), topic, false, true)
		c.consume(c.name(), brief, false, false)
	}
	c.consume("lasting", brief, true, true) // it outlives the topics of its offsets
	c.readTiered()
	c.call(&protocol.CreateQueueRequest{
		Queue: brief, Topics: []string{"plain", brief},
		Settings: map[string]string{"share.auto.offset.reset": "earliest"},
	}, protocol.CodeQueueExists)
	c.work(brief, "plain", brief)
	c.work("workers", "plain", brief)
	c.register(brief)
	if !c.world.injecting {
		c.undelete(c.hide(brief), brief)
	}
	c.deleteDay(c.today - briefDays)
}

// deleteDay deletes the topic, the queue and the subject of a day.
func (c *calendar) deleteDay(n int) {
	if n < 1 {
		return
	}
	name := ofDay(n)
	c.call(&protocol.DeleteQueueRequest{Queue: name, Force: true}, protocol.CodeUnknownQueue)
	c.retry("delete "+name, func(done func(error)) {
		c.client.Call(&protocol.DeleteTopicRequest{Topic: name}, callTimeout, func(protocol.Message, error) {
			if c.catalog().Topic(id.Topic(name)) != nil {
				done(errors.New("the topic still exists"))
				return
			}
			done(nil)
		})
	})
	c.askRegistry(&schemas.Delete{Subject: name, Version: schemas.AllVersions}, schemas.ErrSoftDeleted)
	c.askRegistry(&schemas.Delete{Subject: name, Version: schemas.AllVersions, Permanent: true},
		schemas.ErrSubjectNotFound)
}

const callTimeout = 5 * time.Second

// retry repeats an operation until it succeeds or returns an expected error, which is usually the
// result of an attempt whose response was lost. It reports whether the operation has succeeded.
func (c *calendar) retry(what string, attempt func(done func(error)), expected ...error) bool {
	c.Helper()
	var err error
	for range 200 {
		responded := false
		attempt(func(result error) { err, responded = result, true })
		c.await(what, func() bool { return responded })
		if err == nil || slices.ContainsFunc(expected, func(e error) bool { return errors.Is(err, e) }) {
			return err == nil
		}
		c.run(200 * time.Millisecond)
	}
	c.Fatalf("day %d: %s: %v; %s", c.today, what, err, c.world.cluster.describe())
	return false
}

// call retries a request. It returns nil after an expected error.
func (c *calendar) call(req protocol.Message, expected ...error) (resp protocol.Message) {
	c.Helper()
	attempt := func(done func(error)) {
		var batches [][]byte
		if produce, ok := req.(*protocol.ProduceRequest); ok {
			batches = [][]byte{produce.Partitions[0].Batch}
		}
		c.client.call(&call{request: req, batches: batches, done: func(r protocol.Message, err error) {
			if resp = r; partitionError(r) != nil {
				err = partitionError(r)
			}
			done(err)
		}}, callTimeout)
	}
	if !c.retry(req.API().String(), attempt, expected...) {
		return nil
	}
	return resp
}

func partitionError(resp protocol.Message) *protocol.Error {
	switch r := resp.(type) {
	case *protocol.ProduceResponse:
		return r.Partitions[0].Err
	case *protocol.FetchResponse:
		return r.Partitions[0].Err
	case *protocol.CommitOffsetsResponse:
		return r.Offsets[0].Err
	}
	return nil
}

func (c *calendar) name() string { return fmt.Sprintf("%016x", c.random.Uint64()) }

// createTopic creates a topic with the default retention, as the Kafka port does.
func (c *calendar) createTopic(name string, settings map[string]string) {
	c.world.replicas.placements.request(name)
	command := catalog.CreateTopic{Name: id.Topic(name), Partitions: 1, Settings: settings, InheritsRetention: true}
	c.retry("create "+name, func(done func(error)) {
		c.steady.node.Router().CreateTopic(command, func(_ *catalog.Topic, err error) { done(err) })
	}, catalog.ErrTopicExists)
	if hasCompactPolicy(settings) { // the compaction checker does not know these clients' records
		h := &keyedHistory{installed: map[id.Replica]id.Offset{}}
		h.Unknown = true
		c.world.compaction.histories[id.Partition{Topic: c.catalog().Topic(command.Name).ID}] = h
	}
}

// write sends the first and only batch of a producer. It sets the day's key and deletes an older
// one.
func (c *calendar) write(topic, transactionalID string, producer id.Producer, epoch int16) id.Offset {
	builder, now := batch.NewBuilder(batch.None), c.world.scheduler.Time()
	builder.Append(now, []byte(ofDay(c.today)), make([]byte, 200), nil)
	builder.Append(now, []byte(ofDay(c.today-briefDays)), nil, nil)
	build := builder.Build
	if transactionalID != "" {
		build = builder.BuildTransactional
	}
	b, err := build(producer, epoch, 0)
	must(c.T, err)
	return c.call(&protocol.ProduceRequest{
		Topic: topic, Acks: protocol.AcksQuorum, TransactionalID: transactionalID,
		Partitions: []protocol.ProducePartition{{Batch: b, ExpectEnd: protocol.NoOffset}},
	}).(*protocol.ProduceResponse).Partitions[0].BaseOffset
}

func (c *calendar) produce(topics ...string) {
	p := c.call(&protocol.InitProducerRequest{}).(*protocol.InitProducerResponse)
	for _, topic := range topics {
		if offset := c.write(topic, "", p.Producer, p.Epoch); topic == "tiered" {
			c.tieredOffsets = append(c.tieredOffsets, offset)
		}
	}
}

// readTiered reads the records of four days ago, which are in the bucket.
func (c *calendar) readTiered() {
	if c.today <= 4 || c.world.scheduler.Now() < c.world.store.downUntil {
		return
	}
	part := protocol.FetchPartition{Topic: "tiered", Offset: c.tieredOffsets[c.today-5]}
	req := &protocol.FetchRequest{
		Partitions: []protocol.FetchPartition{part}, MinBytes: 1, MaxBytes: 1, WaitMillis: 500,
	}
	c.client.Call(req, callTimeout, func(resp protocol.Message, err error) {
		if err == nil && len(resp.(*protocol.FetchResponse).Partitions[0].Batches) > 0 {
			c.coldReads++
		}
	})
}

// transact uses a new transactional ID once. A third of the transactions are left to time out.
func (c *calendar) transact(topic string) {
	name := c.name()
	req := &protocol.InitTransactionsRequest{TransactionalID: name, TimeoutMillis: 60_000, Producer: -1, Epoch: -1}
	p := c.call(req).(*protocol.InitTransactionsResponse)
	c.write(topic, name, p.Producer, p.Epoch)
	if n := c.random.IntN(3); n > 0 {
		c.call(&protocol.EndTransactionRequest{
			TransactionalID: name, Producer: p.Producer, Epoch: p.Epoch, Commit: n == 1,
		})
	}
}

// consume joins a group. A member that does not leave is removed by its session timeout.
func (c *calendar) consume(group, topic string, commit, leave bool) {
	join := &protocol.GroupHeartbeatRequest{Group: group, Member: c.name(), Topics: []string{topic}}
	member := c.call(join).(*protocol.GroupHeartbeatResponse)
	if commit {
		c.call(&protocol.CommitOffsetsRequest{
			Group: group, Member: member.Member, Epoch: member.Epoch,
			Offsets: []protocol.OffsetCommit{{Topic: topic, Offset: 1}},
		}, protocol.CodeUnknownMember)
	}
	if leave {
		c.call(&protocol.LeaveGroupRequest{Group: group, Members: []protocol.LeavingMember{{Member: member.Member}}},
			protocol.CodeUnknownMember)
	}
}

// work takes records from a queue. It accepts most of them, and lets the locks of the others
// expire.
func (c *calendar) work(queue string, topics ...string) {
	req := &protocol.AcquireRequest{Queue: queue, Topics: topics, MaxRecords: 20, MaxBytes: 1 << 20, WaitMillis: 100}
	var acks []protocol.Ack
	for _, d := range c.call(req).(*protocol.AcquireResponse).Deliveries {
		for _, a := range d.Acquired {
			if c.acquired++; engine.Chance(c.random, 80) {
				acks = append(acks, protocol.Ack{
					Topic: d.Topic, QueueID: d.QueueID, Lock: d.Lock, Offset: a.Offset, Count: a.Count,
					Type: protocol.AckAccept,
				})
			}
		}
	}
	if len(acks) > 0 {
		c.call(&protocol.AcknowledgeRequest{Queue: queue, Acks: acks})
	}
}

func (c *calendar) register(subject string) {
	s := schemas.Schema{Type: "AVRO", Text: "schema of " + subject}
	s.Hash = schemacheck.Hash(&s)
	s.GUID = schemas.GUID(s.Hash[:])
	view := c.askRegistry(&schemas.GetSubject{Subject: subject})
	c.askRegistry(&schemas.Register{Subject: subject, Revision: view.Revision, Schema: s}, schemas.ErrStale)
}

func (c *calendar) askRegistry(req schemas.Request, expected ...error) (resp schemas.Response) {
	c.Helper()
	c.retry(fmt.Sprintf("%T", req), func(done func(error)) {
		c.steady.node.Router().Schemas(req, func(r schemas.Response) {
			resp = r
			done(r.Err)
		})
	}, expected...)
	return resp
}
