package kafka

import (
	"encoding/binary"
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
	"troupe/partitions/queues"
	"troupe/partitions/transactions"
)

// stubBroker has one topic, "ab", and completes every request with a fixed error, which may be nil.
type stubBroker struct {
	exchange.Broker
	state  *catalog.State
	err    error
	waited *time.Duration // the sum of all calls of After
}

func newStubBroker(t testing.TB, err error) stubBroker {
	machine := catalog.NewStateMachine()
	for i, c := range []catalog.Command{
		catalog.Bootstrap{Cluster: 1, Node: 1, At: 1},
		catalog.CreateTopic{Name: "ab", Partitions: 2, Placements: catalog.PlaceOn(2, 1), At: 1},
		catalog.Raise{Level: catalog.MinLevel},
	} {
		if r := machine.Apply(id.Offset(i), catalog.Batch(c, 1)).(catalog.Result); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return stubBroker{state: machine.State(), err: err, waited: new(time.Duration)}
}

func (m stubBroker) Catalog() *catalog.State  { return m.state }
func (m stubBroker) Refresh(done func(error)) { done(m.err) }

func (m stubBroker) Brokers() partitions.ClusterView { return m.Cluster() }

func (m stubBroker) Cluster() partitions.ClusterView {
	return partitions.ClusterView{Cluster: 1, Self: 1}
}
func (m stubBroker) Now() partitions.Moment {
	return partitions.Moment{Time: 1, Elapsed: 1 + *m.waited}
}
func (m stubBroker) After(d time.Duration, f func())                      { *m.waited += d; f() }
func (m stubBroker) NewStream() uint64                                    { return 1 }
func (m stubBroker) Leader(id.Partition) (id.Node, id.Term)               { return 1, 1 }
func (m stubBroker) DeleteTopic(_ id.TopicID, d func(error))              { d(m.err) }
func (m stubBroker) AlterSettings(_ catalog.AlterSettings, d func(error)) { d(m.err) }
func (m stubBroker) InitProducer(d func(id.Producer, int16, error))       { d(0, 0, m.err) }

func (m stubBroker) CreateTopic(_ catalog.CreateTopic, done func(*catalog.Topic, error)) {
	done(nil, m.err)
}
func (m stubBroker) AddPartitions(_ catalog.AddPartitions, done func(*catalog.Topic, error)) {
	done(nil, m.err)
}
func (m stubBroker) ChangeSecurity(_ catalog.SecurityCommand, done func(error)) { done(m.err) }
func (m stubBroker) AlterTopic(_ catalog.AlterTopic, done func(*catalog.Topic, error)) {
	done(nil, m.err)
}

func (m stubBroker) Produce(_ id.Partition, _ partitions.Produce, done func(partitions.ProduceAnswer)) {
	done(partitions.ProduceAnswer{Err: m.err})
}

func (m stubBroker) Fetch(_ id.Partition, _ partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	done(partitions.FetchAnswer{Err: m.err})
	return func() {}
}

func (m stubBroker) ListOffsets(_ id.Partition, _ partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	done(partitions.OffsetAnswer{Err: m.err})
}

func (m stubBroker) DeleteRecords(_ id.Partition, _ partitions.DeleteRecords, done func(partitions.DeleteAnswer)) {
	done(partitions.DeleteAnswer{Err: m.err})
}

func (m stubBroker) Describe(_ id.Partition, done func(partitions.Status)) {
	done(partitions.Status{})
}

func (m stubBroker) DescribeHere(_ id.Partition, done func(partitions.Status)) {
	done(partitions.Status{})
}

func (m stubBroker) AdvanceRestore(_ catalog.AdvanceRestore, done func(error)) { done(m.err) }

func (m stubBroker) DiskSpace() partitions.Space { return partitions.Space{} }

func (m stubBroker) Producers(_ id.Partition, done func([]partitions.ActiveProducer, error)) {
	done(nil, m.err)
}

func (m stubBroker) Keys(_ id.Partition, _ keyindex.Request, done func(keyindex.Response)) {
	done(keyindex.Response{Err: m.err})
}

func (m stubBroker) TransferLeader(_ id.Partition, _ id.Replica, done func(bool, error)) {
	done(false, m.err)
}

func (m stubBroker) Coordinate(q groups.Request, done func(groups.Answer)) func() {
	done(q.Refuse(m.err))
	return func() {}
}

func (m stubBroker) ChangeQueues(_ catalog.QueueCommand, done func(error)) { done(m.err) }

func (m stubBroker) Queue(_ id.Partition, _ queues.Request, done func(queues.Answer)) func() {
	done(queues.Answer{Err: m.err})
	return func() {}
}

func (m stubBroker) Transact(q transactions.Request, done func(transactions.Answer)) {
	done(q.Refuse(m.err))
}

// newTestSession returns a session that encodes its replies at once, and collects them in a list.
func newTestSession(b exchange.Broker) (*Session, *exchange.Shared, *[]protocol.Frame) {
	limits, frames := exchange.Limits{}.WithDefaults(), new([]protocol.Frame)
	shared := exchange.NewShared(limits, 1)
	if _, forwards := b.(interface{ route(exchange.Guard) error }); !forwards {
		b = unguarded{b}
	}
	return NewSession(exchange.ConnConfig{
		Broker: b, Limits: limits, Shared: shared, Identity: access.Anybody(), Run: func(f func()) { f() },
		Send: func(r exchange.Reply) { *frames = append(*frames, r.Frame()); r.Done() },
	}, Protocol{Numbers: OneAddress{Host: "here", Port: 1}, CreatesTopics: true}), shared, frames
}

// encodeFullRequest encodes a request with every field set, with both known and unknown names.
func encodeFullRequest(a *api, version int16) []byte {
	r := kmsg.RequestForKey(a.key)
	fill(reflect.ValueOf(r).Elem())
	r.SetVersion(version)
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, r, 7)[4:]
}

// Whatever error the broker returns, each version of each request gets one response that kmsg can
// decode.
func TestEveryRequestIsAnswered(t *testing.T) {
	for _, row := range append(exchange.Codes, struct {
		Sentinel error
		Code     protocol.Code
	}{errors.New("surprise"), protocol.CodeInternal}) {
		b := newStubBroker(t, row.Sentinel)
		for i := range apis {
			a := &apis[i]
			for version := a.minVersion; version <= a.maxVersion; version++ {
				s, shared, frames := newTestSession(b)
				if _, err := s.Take(encodeFullRequest(a, version), shared.Bytes.Hold(), time.Time{}); err != nil {
					t.Fatalf("%s version %d: %v", a.name, version, err)
				}
				if len(*frames) != 1 || shared.Bytes.Used() != 0 {
					t.Fatalf("%s version %d: %d answers, %d bytes held", a.name, version, len(*frames), shared.Bytes.Used())
				}
				whole := (*frames)[0].Payload()
				if binary.BigEndian.Uint32(whole) != 7 {
					t.Errorf("%s version %d: another correlation", a.name, version)
				}
				resp := kmsg.ResponseForKey(a.key)
				resp.SetVersion(version)
				whole = whole[4:]
				if version >= a.flexible && a.key != keyApiVersions {
					whole = whole[1:]
				}
				if err := resp.ReadFrom(whole); err != nil {
					t.Errorf("%s version %d: %v", a.name, version, err)
				}
			}
		}
	}
}

// readCode returns no code that Java's consumer treats as fatal.
func TestReadersGoOn(t *testing.T) {
	fine := map[int16]bool{0: true, 1: true, 3: true, 6: true, 9: true, 29: true, 56: true, 74: true, 75: true, 78: true, 100: true, 103: true, -1: true}
	for _, row := range exchange.Codes {
		if code := new(call).readCode(row.Sentinel); !fine[code] {
			t.Errorf("%v is told as %d", row.Sentinel, code)
		}
	}
}

// Every native code that a Kafka request can cause has a Kafka code.
func TestEveryCodeIsKnown(t *testing.T) {
	for _, row := range exchange.Codes {
		never := row.Code == protocol.CodeInternal || row.Code == protocol.CodeOffsetMismatch || row.Code >= protocol.CodeUnknownBroker
		if _, known := codes[row.Code]; !known && !never {
			t.Errorf("%v has no code of Kafka's", row.Code)
		}
	}
}

func FuzzTake(f *testing.F) {
	for i := range apis {
		f.Add(encodeFullRequest(&apis[i], apis[i].minVersion))
		f.Add(encodeFullRequest(&apis[i], apis[i].maxVersion))
	}
	b := newStubBroker(f, partitions.ErrNotReady)
	f.Fuzz(func(t *testing.T, payload []byte) {
		s, shared, frames := newTestSession(b)
		_, err := s.Take(payload, shared.Bytes.Hold(), time.Time{})
		if len(*frames) != 1 || shared.Bytes.Used() != 0 {
			t.Errorf("%d answers, %d bytes held", len(*frames), shared.Bytes.Used())
		}
		if err != nil && (*frames)[0].Len() > 0 && len(payload) > 0 && payload[1] != 0 {
			t.Errorf("an answer beside %v", err)
		}
	})
}
