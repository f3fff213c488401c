package kafka

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// forwarder is broker 1. It sends every request to target, and believes that leader leads.
type forwarder struct {
	stubBroker
	leader, target id.Node
	sent           int
}

func (f *forwarder) Self() id.Node                          { return 1 }
func (f *forwarder) Leader(id.Partition) (id.Node, id.Term) { return f.leader, 1 }

func (f *forwarder) route(g exchange.Guard) error {
	if g != nil {
		if err := g(f.target); err != nil {
			return err
		}
	}
	f.sent++
	return nil
}

func (f *forwarder) Produce(p id.Partition, q partitions.Produce, done func(partitions.ProduceAnswer)) {
	f.ProduceGuarded(p, q, nil, done)
}

func (f *forwarder) ProduceGuarded(_ id.Partition, _ partitions.Produce, g exchange.Guard, done func(partitions.ProduceAnswer)) {
	done(partitions.ProduceAnswer{Err: f.route(g)})
}

func (f *forwarder) CoordinateGuarded(q groups.Request, g exchange.Guard, done func(groups.Answer)) func() {
	done(q.Refuse(f.route(g)))
	return func() {}
}

func (f *forwarder) TransactGuarded(q transactions.Request, g exchange.Guard, done func(transactions.Answer)) {
	done(q.Refuse(f.route(g)))
}

// forwarderSession returns a session whose Metadata lists brokers 1 and 2, but not 3.
func forwarderSession(t *testing.T) (*forwarder, *Session, func(kmsg.Request) kmsg.Response) {
	f := &forwarder{stubBroker: newStubBroker(t, nil)}
	s, shared, frames := newTestSession(f)
	s.numbers = fixedView{
		Brokers: []Broker{{Number: 0}, {Number: 1}}, numbers: map[id.Node]int32{1: 0, 2: 1, 3: 2},
	}
	s.redirector = newRedirector(f, s.numbers)
	return f, s, func(req kmsg.Request) kmsg.Response {
		t.Helper()
		*frames = nil
		payload := kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:]
		if _, err := s.Take(payload, shared.Bytes.Hold(), time.Time{}); err != nil {
			t.Fatal(err)
		}
		var frame []byte
		for _, part := range (*frames)[0] {
			frame = append(frame, part...)
		}
		resp := req.ResponseKind()
		if len(frame) == 0 {
			return nil
		} else if err := resp.ReadFrom(frame[8:]); err != nil {
			t.Fatal(err)
		}
		return resp
	}
}

func TestProduceIsNotForwardedToListedLeader(t *testing.T) {
	const plain = batch.NoSequence
	type step struct {
		leader, target id.Node // the known leader before the batch is queued, and where the batch is routed
		sequence       int32
		acks           int16
		after          time.Duration
		sent, closed   bool
	}
	for name, steps := range map[string][]step{
		"listed leader":                   {{leader: 2, target: 2, sequence: plain, acks: 1}, {leader: 2, target: 2, sequence: 7, acks: -1}},
		"unlisted leader":                 {{leader: 3, target: 3, sequence: plain, acks: -1, sent: true}},
		"acks=0":                          {{leader: 2, target: 2, sequence: plain, sent: true}},
		"moved while queued":              {{leader: 1, target: 2, sequence: plain, acks: -1, closed: true}},
		"moved while queued, in sequence": {{leader: 1, target: 2, sequence: 7, acks: -1, sent: true}},
		"moved here behind a refusal": {
			{leader: 2, target: 2, sequence: plain, acks: -1},
			{leader: 1, target: 1, sequence: plain, acks: -1, closed: true},
		},
		"moved here behind a first batch": {
			{leader: 2, target: 2, sequence: 0, acks: -1}, {leader: 1, target: 1, sequence: 1, acks: -1, closed: true},
		},
		"first batch is retried": {
			{leader: 2, target: 2, sequence: 0, acks: -1}, {leader: 1, target: 1, sequence: 0, acks: -1, sent: true},
			{leader: 1, target: 1, sequence: 1, acks: -1, sent: true},
		},
		"moved here later": {
			{leader: 2, target: 2, sequence: plain, acks: -1},
			{leader: 1, target: 1, sequence: plain, acks: -1, after: overtakeWindow, sent: true},
		},
	} {
		f, s, roundTrip := forwarderSession(t)
		for i, step := range steps {
			f.leader, f.target, f.sent = step.leader, step.target, 0
			*f.waited += step.after
			builder := batch.NewBuilder(batch.None)
			builder.Append(1, nil, []byte("a"), nil)
			producer, epoch := id.Producer(5), int16(0)
			if step.sequence == plain {
				producer, epoch = batch.NoProducer, batch.NoEpoch
			}
			records, err := builder.Build(producer, epoch, step.sequence)
			if err != nil {
				t.Fatal(err)
			}
			before := *f.waited
			resp := roundTrip(&kmsg.ProduceRequest{Version: 7, Acks: step.acks, TimeoutMillis: 30_000,
				Topics: []kmsg.ProduceRequestTopic{{
					Topic: "ab", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}},
				}},
			})
			if sent, closed := f.sent > 0, s.ended.Load() != nil; sent != step.sent || closed != step.closed {
				t.Errorf("%s, batch %d: sent = %t, closed = %t", name, i, sent, closed)
			}
			if !step.sent {
				code := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
				if code != codeNotLeader || *f.waited != before {
					t.Errorf("%s, batch %d: code %d after %v", name, i, code, *f.waited-before)
				}
			}
		}
	}
}

func TestFencingRequestsAreGuarded(t *testing.T) {
	f, s, roundTrip := forwarderSession(t)
	disconnected := false
	s.cfg.Disconnected = func() bool { return disconnected }
	for _, c := range []struct {
		target       id.Node
		disconnected bool
		want         int16
	}{
		{1, false, codeNone}, {2, false, codeNotCoordinator}, {3, false, codeNone}, {3, true, codeCoordinatorNotAvailable},
	} {
		f.target, f.sent, disconnected = c.target, 0, c.disconnected
		resp := roundTrip(&kmsg.InitProducerIDRequest{Version: 1, TransactionalID: new("t"), TransactionTimeoutMillis: 1})
		if code := resp.(*kmsg.InitProducerIDResponse).ErrorCode; code != c.want || (f.sent > 0) != (c.want == codeNone) {
			t.Errorf("%+v: code %d, sent %d times", c, code, f.sent)
		}
	}
	f.target, disconnected = 2, false
	for _, c := range []struct {
		req    groups.Request
		fences bool
	}{
		{&groups.ClassicJoin{Instance: "i"}, true}, {&groups.Beat{}, true}, {&groups.ShareBeat{}, true},
		{&groups.ClassicJoin{}, false}, {&groups.Beat{Epoch: 4}, false}, {&groups.CommitOffsets{}, false},
	} {
		s.groupBroker(c.req).Coordinate(c.req, func(a groups.Answer) {
			if errors.Is(a.Refused(), exchange.ErrRedirect) != c.fences {
				t.Errorf("%T%+[1]v returned %v", c.req, a.Refused())
			}
		})
	}
}
