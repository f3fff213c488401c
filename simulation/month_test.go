package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
	"troupe/simulation/tier"
)

const (
	day = 24 * time.Hour
	// clientsPerDay is how many short-lived clients of each kind run on each day.
	clientsPerDay = 3
)

// month is a cluster of three brokers with default settings whose clocks advance by days.
type month struct {
	*testing.T
	world  *World
	client *Client
	random *rand.Rand
	topic  *Topic
}

// footprint is the state of one broker's replicas.
type footprint struct {
	Producers, Groups            int
	GroupBytes, TransactionBytes int // of the coordinators' snapshots
}

func TestStateLevelsOffWithinAMonth(t *testing.T) {
	tier.Long(t)
	if !apart(t) {
		return
	}
	w := newWorld(Config{Seed: 1, Nodes: 3, Compaction: CompactionNever, calm: true})
	defer w.cluster.close()
	defer w.takeRandomness()()
	w.options.SlowDisk = time.Millisecond
	m := &month{T: t, world: w, client: w.newClient("short-lived"), random: w.streams.Named("names")}
	w.cluster.Start()
	newAdmin(w).place("steady-0", 1, 3, func(topic *Topic) { m.topic = topic })
	m.await("the topic exists", func() bool { return m.topic != nil && w.cluster.Up() })

	// Offsets and transactional IDs are kept for 7 days, so day 8 is the first with all state.
	var limit footprint
	for today := 1; today <= 30; today++ {
		for range clientsPerDay {
			m.produce()
			m.transact()
			m.consume(true, true)
			m.consume(false, true)
			m.consume(false, false)
		}
		if today%10 == 5 {
			w.cluster.brokers[today/10].losePower("in the middle of the month")
			m.await("the broker is back", w.cluster.Up)
		}
		m.advance(day + time.Hour)
		got := m.footprint()
		t.Logf("day %d: %+v", today, got)
		switch {
		case got.Producers > clientsPerDay: // the marker of a transaction that timed out counts as a use
			t.Fatalf("day %d: %d producers are left after an idle day", today, got.Producers)
		case got.Groups > 10*clientsPerDay: // a new coordinator may sweep a day late
			t.Fatalf("day %d: %d groups exceed those that committed within a week", today, got.Groups)
		case today <= 8:
			limit.GroupBytes = max(limit.GroupBytes, got.GroupBytes)
			limit.TransactionBytes = max(limit.TransactionBytes, got.TransactionBytes)
		case got.GroupBytes > limit.GroupBytes*3/2 || got.TransactionBytes > limit.TransactionBytes*3/2:
			t.Fatalf("day %d: the state has grown to %+v, from at most %+v in the first 8 days", today, got, limit)
		case got.Groups < 5*clientsPerDay:
			t.Fatalf("day %d: only %d groups are left, so offsets have expired early", today, got.Groups)
		}
	}
	m.advance(8 * day)
	ids := m.call(&protocol.ListTransactionsRequest{}).(*protocol.ListTransactionsResponse).Transactions
	if got := m.footprint(); got.Producers > 0 || got.Groups > 0 || len(ids) > 0 {
		t.Errorf("after an idle week, %+v and %d transactional IDs are left", got, len(ids))
	}
}

func (m *month) await(what string, done func() bool) {
	m.Helper()
	if !m.world.reach(what, done) {
		m.Fatal(m.world.broken)
	}
}

// advance moves all wall and monotonic clocks ahead. Coordinators treat a jump as a stall of their
// process and postpone their timers, so a further 70 s pass in small steps, which lets them sweep.
func (m *month) advance(d time.Duration) {
	m.Helper()
	s := m.world.scheduler
	s.Run(s.Now()+200*time.Millisecond, m.world.over) // no request is in progress during the jump
	s.now += d
	for end := s.Now() + 70*time.Second; s.Now() < end && !m.world.over(); {
		s.Run(s.Now()+60*time.Millisecond, m.world.over)
		s.now += 700 * time.Millisecond
	}
	s.Run(s.Now()+time.Second, m.world.over)
	m.await("the replicas are in sync", m.world.caughtUp)
}

// call sends a request until it succeeds.
func (m *month) call(req protocol.Message) (resp protocol.Message) {
	m.Helper()
	var err error
	for range 100 {
		responded := false
		done := func(r protocol.Message, failure error) { resp, err, responded = r, failure, true }
		if produce, ok := req.(*protocol.ProduceRequest); ok {
			m.client.Send(produce, [][]byte{produce.Partitions[0].Batch}, 5*time.Second, done)
		} else {
			m.client.Call(req, 5*time.Second, done)
		}
		m.await(req.API().String(), func() bool { return responded })
		if r, ok := resp.(*protocol.ProduceResponse); ok && r.Partitions[0].Err != nil {
			err = r.Partitions[0].Err
		}
		if r, ok := resp.(*protocol.CommitOffsetsResponse); ok && r.Offsets[0].Err != nil {
			err = r.Offsets[0].Err
		}
		var rejection *protocol.Error
		if err == nil || errors.As(err, &rejection) && !rejection.Retriable {
			break
		}
		m.world.scheduler.Run(m.world.scheduler.Now()+100*time.Millisecond, m.world.over)
	}
	if err != nil {
		m.Fatalf("%v: %v", req.API(), err)
	}
	return resp
}

func (m *month) name() string { return fmt.Sprintf("%016x", m.random.Uint64()) }

// write sends the first and only batch of a producer.
func (m *month) write(transactionalID string, producer id.Producer, epoch int16) {
	builder := batch.NewBuilder(batch.None)
	builder.Append(m.world.scheduler.rightNow(), nil, []byte("value"), nil)
	build := builder.Build
	if transactionalID != "" {
		build = builder.BuildTransactional
	}
	b, err := build(producer, epoch, 0)
	must(m.T, err)
	m.call(&protocol.ProduceRequest{
		Topic: m.topic.Name, Acks: protocol.AcksQuorum, TransactionalID: transactionalID,
		Partitions: []protocol.ProducePartition{{Batch: b, ExpectEnd: protocol.NoOffset}},
	})
}

func (m *month) produce() {
	p := m.call(&protocol.InitProducerRequest{}).(*protocol.InitProducerResponse)
	m.write("", p.Producer, p.Epoch)
}

// transact uses a new transactional ID once. A third of the transactions are left to time out.
func (m *month) transact() {
	name := m.name()
	req := &protocol.InitTransactionsRequest{TransactionalID: name, TimeoutMillis: 60_000, Producer: -1, Epoch: -1}
	p := m.call(req).(*protocol.InitTransactionsResponse)
	m.write(name, p.Producer, p.Epoch)
	if n := m.random.IntN(3); n > 0 {
		m.call(&protocol.EndTransactionRequest{TransactionalID: name, Producer: p.Producer, Epoch: p.Epoch, Commit: n == 1})
	}
}

// consume joins a new group. A member that does not leave is removed by its session timeout.
func (m *month) consume(commit, leave bool) {
	group := m.name()
	join := &protocol.GroupHeartbeatRequest{Group: group, Member: m.name(), Topics: []string{m.topic.Name}}
	member := m.call(join).(*protocol.GroupHeartbeatResponse)
	if commit {
		m.call(&protocol.CommitOffsetsRequest{
			Group: group, Member: member.Member, Epoch: member.Epoch,
			Offsets: []protocol.OffsetCommit{{Topic: m.topic.Name, Offset: 1}},
		})
	}
	if leave {
		m.call(&protocol.LeaveGroupRequest{Group: group, Members: []protocol.LeavingMember{{Member: member.Member}}})
	}
}

// footprint returns the largest state among the brokers, each of which has a replica of every partition.
func (m *month) footprint() (largest footprint) {
	for _, b := range m.world.cluster.brokers {
		var f footprint
		for _, l := range b.logs.logs {
			if l.owner == nil {
				continue
			}
			f.Producers += l.owner.Status().Producers
			switch l.partition.Topic {
			case groups.TopicID:
				f.GroupBytes += len(l.owner.StateMachine().Snapshot())
			case transactions.TopicID:
				f.TransactionBytes += len(l.owner.StateMachine().Snapshot())
			}
		}
		largest.Producers = max(largest.Producers, f.Producers)
		largest.GroupBytes = max(largest.GroupBytes, f.GroupBytes)
		largest.TransactionBytes = max(largest.TransactionBytes, f.TransactionBytes)
	}
	largest.Groups = len(m.call(&protocol.ListGroupsRequest{}).(*protocol.ListGroupsResponse).Groups)
	return largest
}
