package actors

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// The counter is a minimal coordinator: one replicated number that clients increment and read.

func init() { addCoordinatorKind(&counterKind) }

var counterPartition = id.Partition{Topic: catalog.FirstUserTopic - 1}

var counterKind = coordinatorKind[counterRequest, counterResponse]{
	coordinatorTopic: coordinatorTopic{
		topic: counterPartition.Topic, name: "__counter", partitions: 1,
		newStateMachine: func(*Limits) partitions.StateMachine { return &counterMachine{} },
		featureTitle:    "counters", coordinatorTitle: "counter coordinator", topicTitle: "counter topic",
	},
	newCoordinator: func(machine partitions.StateMachine, _ Limits) coordinator[counterRequest, counterResponse] {
		return &counterCoordinator{machine: machine.(*counterMachine), open: map[partitions.Request]bool{}}
	},

	number:        200,
	encodeRequest: func(req counterRequest) []byte { return appendBool(nil, req.increment) },
	decodeRequest: func(b []byte) (counterRequest, error) {
		r := frameReader{rest: b}
		return counterRequest{increment: r.bool()}, r.end("counter request")
	},
	encodeResponse: func(resp counterResponse) []byte { return appendNumbers(nil, int64(resp.value)) },
	decodeResponse: func(_ counterRequest, b []byte, respErr error) (counterResponse, error) {
		r := frameReader{rest: b}
		return counterResponse{value: int(r.u64()), err: respErr}, r.end("counter answer")
	},

	reads:                func(req counterRequest) bool { return !req.increment },
	writes:               counterRequest.increments,
	ordered:              counterRequest.increments,
	fenced:               counterRequest.increments,
	createsTopic:         counterRequest.increments,
	maxWait:              func(counterRequest, *Limits) time.Duration { return 0 },
	responseWithoutTopic: func(counterRequest) counterResponse { return counterResponse{} },
}

type counterRequest struct{ increment bool }

func (req counterRequest) increments() bool             { return req.increment }
func (counterRequest) At() id.Partition                 { return counterPartition }
func (counterRequest) Refuse(err error) counterResponse { return counterResponse{err: err} }

type counterResponse struct {
	value int
	err   error
}

func (resp counterResponse) Refused() error { return resp.err }

// counterMachine counts batches.
type counterMachine struct{ value int }

func (f *counterMachine) Snapshot() []byte { return []byte(strconv.Itoa(f.value)) }

func (f *counterMachine) Apply(id.Offset, []byte) any {
	f.value++
	return f.value
}

func (f *counterMachine) Restore(b []byte) (err error) {
	f.value = 0
	if len(b) > 0 {
		f.value, err = strconv.Atoi(string(b))
	}
	return err
}

type counterCoordinator struct {
	machine *counterMachine
	// open has the requests without a response. Their proposals have the same numbers.
	open   map[partitions.Request]bool
	outbox []func(counterHost)
}

type counterHost = coordinatorHost[counterRequest, counterResponse]

func (c *counterCoordinator) Ask(n partitions.Request, req counterRequest, now partitions.Moment) {
	c.open[n] = true
	if !req.increment {
		c.respond(n, counterResponse{value: c.machine.value})
		return
	}
	b := batch.NewBuilder(batch.None)
	b.Append(now.Time, nil, []byte("increment"), nil)
	encoded, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		panic(err)
	}
	c.outbox = append(c.outbox, func(host counterHost) { host.propose(uint64(n), encoded, false) })
}

func (c *counterCoordinator) respond(n partitions.Request, resp counterResponse) {
	if c.open[n] {
		delete(c.open, n)
		c.outbox = append(c.outbox, func(host counterHost) { host.respond(n, resp) })
	}
}

func (c *counterCoordinator) Concluded(proposal uint64, result partitions.ProduceAnswer, _ partitions.Moment) {
	value, _ := result.Result.(int)
	c.respond(partitions.Request(proposal), counterResponse{value: value, err: result.Err})
}

func (c *counterCoordinator) GiveUp(n partitions.Request) {
	c.respond(n, counterResponse{err: partitions.ErrOutcomeUnknown})
}

func (c *counterCoordinator) Resign(error) {
	for _, n := range slices.Sorted(maps.Keys(c.open)) {
		c.GiveUp(n)
	}
}

func (c *counterCoordinator) flush(host counterHost) bool {
	outbox := c.outbox
	c.outbox = nil
	for _, work := range outbox {
		work(host)
	}
	return len(outbox) > 0
}

func (*counterCoordinator) Lead(id.Term, partitions.Moment) {}
func (*counterCoordinator) Know(*catalog.State)             {}
func (*counterCoordinator) DoubtClock(bool)                 {}
func (*counterCoordinator) Tick(partitions.Moment)          {}
func (*counterCoordinator) Idle() bool                      { return true }
func (*counterCoordinator) report(Meter)                    {}
func (*counterCoordinator) describe(*partitions.Status)     {}

func (*counterCoordinator) AppendLimitUsage(all []partitions.LimitUsage) []partitions.LimitUsage {
	return all
}

// counterFrames returns a sample request and response.
func counterFrames() []namedFrame {
	head := peerRequest{incarnation: 3, number: 0x31, kindNumber: counterKind.number}
	q := &coordinatorCall[counterRequest, counterResponse]{kind: &counterKind, req: counterRequest{increment: true}}
	request := requestFrame(head.incarnation, counterPartition, q, 0)
	setNumber(request, head.number)
	response := encodeCoordinated(head, counterKind.encodeResponse(counterResponse{value: 7}), nil)
	return []namedFrame{{fmt.Sprint("request ", head.kindNumber), request}, {fmt.Sprint("answer ", head.kindNumber), response}}
}

func (b *testBroker) sendCounter(req counterRequest) *responses[counterResponse] {
	got := &responses[counterResponse]{}
	counterKind.send(b.node.Router(), req, got.take)
	return got
}

func (b *testBroker) expectCounter(req counterRequest, want int) {
	b.cluster.t.Helper()
	got := b.sendCounter(req)
	b.cluster.until("answered", func() bool { return len(got.all) > 0 })
	if resp := got.only(b.cluster.t); resp.err != nil || resp.value != want {
		b.cluster.t.Fatalf("%+v through broker %d: got %d, %v, want %d", req, b.id, resp.value, resp.err, want)
	}
}

func TestSecondCoordinatorFailsOver(t *testing.T) {
	c, topic := newGroupsCluster(t)
	read, increment := counterRequest{}, counterRequest{increment: true}

	c.brokers[0].expectCounter(read, 0)
	if c.brokers[0].node.Router().Catalog().Topics.At(counterPartition.Topic) != nil {
		t.Fatal("a read created the topic")
	}
	// The two topics are created at the same time.
	committed, _ := c.brokers[0].coordinate(commitTo("g", topic, 5))
	for i, b := range c.brokers {
		b.expectCounter(increment, i+1)
	}
	c.until("committed", func() bool { return len(committed.all) > 0 })

	dead := c.leader(counterPartition)
	dead.kill()
	c.leader(counterPartition)
	c.brokers[dead.id%3].expectCounter(increment, 4)
	dead.start()
	c.until("restarted", func() bool { return len(dead.ready) == 1 })

	// An isolated coordinator neither serves a read nor reports that a write has failed.
	isolated := c.leader(counterPartition)
	isolate := func(apart bool) {
		for _, b := range c.brokers {
			if b != isolated {
				c.split(isolated, b, apart)
			}
		}
	}
	isolate(true)
	staleRead, lostWrite := isolated.sendCounter(read), isolated.sendCounter(increment)
	c.until("answered in isolation", func() bool { return len(staleRead.all) > 0 && len(lostWrite.all) > 0 })
	if resp := staleRead.only(t); resp.err == nil {
		t.Errorf("the isolated coordinator served a read: %d", resp.value)
	}
	if err := lostWrite.only(t).err; !errors.Is(err, partitions.ErrOutcomeUnknown) {
		t.Errorf("write to the isolated coordinator: got %v, want %v", err, partitions.ErrOutcomeUnknown)
	}
	c.until("another broker leads", func() bool {
		return slices.ContainsFunc(c.brokers, func(b *testBroker) bool {
			return b != isolated && b.node.router.find(counterPartition).leading()
		})
	})
	isolate(false)
	c.leader(counterPartition)
	for _, b := range c.brokers {
		b.expectCounter(read, 4)
	}
	if err := committed.only(t).Refused(); err != nil || c.brokers[0].committed("g") != 5 {
		t.Errorf("the group's commit: %v", err)
	}
}

func TestCoordinatorRefusesRequestsOfAnotherKind(t *testing.T) {
	c, topic := newGroupsCluster(t)
	c.brokers[0].expectCounter(counterRequest{increment: true}, 1)
	for _, p := range []id.Partition{counterPartition, at(topic, 0)} {
		got := &responses[groups.Answer]{}
		req := commitTo("g", topic, 1)
		q := &coordinatorCall[groups.Request, groups.Answer]{kind: &groupKind, req: req, done: got.take}
		c.leader(p).node.Router().send(p, q)
		c.run()
		if err := got.only(t).Refused(); !errors.Is(err, partitions.ErrUnknownTopic) {
			t.Errorf("group request to %v: got %v, want %v", p, err, partitions.ErrUnknownTopic)
		}
	}
}
