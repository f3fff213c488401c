package kafka

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// queueBroker is a broker with the queue "g" on the topic "ab". By default, its partitions accept
// every acknowledgement and deliver offsets 0 to 9 to every OpAcquire.
type queueBroker struct {
	stubBroker
	t        *testing.T
	sessions *ShareSessions
	batch    []byte
	requests []queueCall
	// respond replaces the default. If it returns nil, the request stays pending.
	respond func(queues.Request) *queues.Answer
}

type queueCall struct {
	queues.Request
	partition int32
	done      func(queues.Answer)
	gaveUp    *bool
}

func newQueueBroker(t *testing.T) *queueBroker {
	var drawn uint64
	b := &queueBroker{stubBroker: newStubBroker(t, nil), t: t, batch: batchOf(t, 10)}
	b.sessions = NewShareSessions(exchange.Limits{}, func() uint64 { drawn++; return drawn })
	machine := catalog.NewStateMachine()
	for i, c := range []catalog.Command{
		catalog.Bootstrap{Cluster: 1, Node: 1, At: 1},
		catalog.CreateTopic{Name: "ab", Partitions: 2, Placements: catalog.PlaceOn(2, 1), At: 1},
		catalog.Raise{Level: catalog.MinLevel},
		catalog.OpenQueue{Name: "g", Topics: []id.TopicID{b.state.Topic("ab").ID}},
	} {
		if r := machine.Apply(id.Offset(i), catalog.Batch(c, 1)).(catalog.Result); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	b.state = machine.State()
	return b
}

func (b *queueBroker) Catalog() *catalog.State                { return b.state }
func (b *queueBroker) After(time.Duration, func())            {}
func (b *queueBroker) Leader(id.Partition) (id.Node, id.Term) { return 2, 7 }
func (b *queueBroker) ChangeQueues(_ catalog.QueueCommand, done func(error)) {
	done(partitions.ErrNotReady)
}

func (b *queueBroker) Queue(p id.Partition, r queues.Request, done func(queues.Answer)) func() {
	if len(b.requests) > 1000 {
		b.t.Fatalf("endless requests like %+v", r)
	}
	gaveUp := new(bool)
	b.requests = append(b.requests, queueCall{r, p.Number, done, gaveUp})
	if b.respond == nil {
		done(b.deliver(r))
	} else if a := b.respond(r); a != nil {
		done(*a)
	}
	return func() { *gaveUp = true }
}

func (b *queueBroker) deliver(r queues.Request) queues.Answer {
	a := queues.Answer{Acked: true, Ready: 1000, LockDuration: 30 * time.Second}
	if r.Op == queues.OpAcquire {
		a.Acquired, a.Batches, a.Lock = []queues.Acquired{{Span: queues.Span{Next: 10}, Count: 1}}, [][]byte{b.batch}, 1
	}
	return a
}

// released returns the partitions that got an OpReleaseAll, and forgets all requests.
func (b *queueBroker) released() (numbers []int32) {
	for _, r := range b.requests {
		if r.Op == queues.OpReleaseAll {
			numbers = append(numbers, r.partition)
			if r.Holder.Session == 0 {
				b.t.Error("the locks of all the member's sessions were released")
			}
		}
	}
	b.requests = nil
	return numbers
}

func (b *queueBroker) last() queueCall { return b.requests[len(b.requests)-1] }

// allow replaces the ACLs with ones that let every user read the group and the topic, or one of them.
func (b *queueBroker) allow(resources ...catalog.ResourceType) {
	state := *b.state
	state.Security = &catalog.Security{}
	for _, of := range resources {
		state.Security.Rules = append(state.Security.Rules, catalog.Rule{
			Resource: of, Pattern: catalog.PatternLiteral, Name: "*", Principal: "User:*", Host: "*",
			Operation: catalog.OperationRead, Permission: catalog.PermissionAllow,
		})
	}
	b.state = &state
}

// shareConn is a client's connection to a queueBroker.
type shareConn struct {
	*Session
	broker *queueBroker
	shared *exchange.Shared
	frames *[]protocol.Frame
}

func (b *queueBroker) connect(user string) *shareConn {
	s, shared, frames := newTestSession(b)
	s.shareSessions = b.sessions
	if user != "" {
		s.cfg.Identity = (&access.Policy{}).Begin(access.Peer{Certificate: user})
	}
	return &shareConn{s, b, shared, frames}
}

// request returns a ShareFetch of the member "m" that lists partitions.
func (c *shareConn) request(epoch int32, numbers ...int32) *kmsg.ShareFetchRequest {
	r := &kmsg.ShareFetchRequest{
		Version: 2, GroupID: new("g"), MemberID: new("m"), ShareSessionEpoch: epoch, MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: 500,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: uuidOf(1, c.broker.state.Topic("ab").ID)}},
	}
	for _, n := range numbers {
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: n})
	}
	return r
}

// accepting returns a ShareFetch that accepts n records of partition 0, with a type for each.
func (c *shareConn) accepting(epoch int32, n int) *kmsg.ShareFetchRequest {
	r := c.request(epoch, 0)
	r.Topics[0].Partitions[0].AcknowledgementBatches = []ackBatch{{LastOffset: int64(n - 1), AcknowledgeTypes: slices.Repeat([]int8{1}, n)}}
	return r
}

func (c *shareConn) send(r kmsg.Request) {
	*c.frames = nil
	submit(c.broker.t, c.Session, c.shared, r)
}

func (c *shareConn) response() *kmsg.ShareFetchResponse {
	c.broker.t.Helper()
	if len(*c.frames) != 1 {
		c.broker.t.Fatalf("got %d responses, want 1", len(*c.frames))
	}
	if used := c.shared.Bytes.Used(); used != 0 {
		c.broker.t.Fatalf("%d bytes are still held after the response", used)
	}
	return read[*kmsg.ShareFetchResponse](c.broker.t, c.request(0), (*c.frames)[0])
}

// fetch sends a request, and checks the response's error code.
func (c *shareConn) fetch(r *kmsg.ShareFetchRequest, want int16) *kmsg.ShareFetchResponse {
	c.broker.t.Helper()
	c.send(r)
	resp := c.response()
	if resp.ErrorCode != want {
		c.broker.t.Fatalf("epoch %d: got error code %d (%s), want %d", r.ShareSessionEpoch, resp.ErrorCode, orEmpty(resp.ErrorMessage), want)
	}
	return resp
}

// park sends a fetch that waits for records, and returns its request to the partition.
func (c *shareConn) park(epoch int32) queueCall {
	c.broker.respond = func(queues.Request) *queues.Answer { return nil }
	r := c.request(epoch, 0)
	r.MaxWaitMillis = 500
	c.send(r)
	c.broker.respond = nil
	return c.broker.last()
}

// expectReturned checks that the last response has no records, and that they were given back.
func (c *shareConn) expectReturned() {
	c.broker.t.Helper()
	for _, topic := range c.response().Topics {
		if p := topic.Partitions[0]; len(p.Records)+len(p.AcquiredRecords) > 0 {
			c.broker.t.Errorf("the response has records: %+v", p.AcquiredRecords)
		}
	}
	if r := c.broker.last(); len(r.Acks) != 1 || r.Acks[0].Type != queues.AckReturn || r.Acks[0].Len() != 10 {
		c.broker.t.Errorf("the records were not returned: the last request is %+v", r.Request)
	}
}

func TestBusyShareFetchIsOneWrite(t *testing.T) {
	b := newQueueBroker(t)
	c := b.connect("")
	c.fetch(c.request(0, 0), codeNone)
	b.requests = nil
	c.fetch(c.accepting(1, 10), codeNone)
	if r := b.last(); len(b.requests) != 1 || r.Op != queues.OpAcquire || len(r.Acks) != 1 || r.Acks[0].Len() != 10 {
		t.Errorf("got requests %+v, want one OpAcquire with one Ack", b.requests)
	}
	if !slices.ContainsFunc((*c.frames)[0], func(piece []byte) bool { return len(piece) > 0 && &piece[0] == &b.batch[0] }) {
		t.Error("the batch was copied into the response")
	}
	epoch := int32(1)
	allocations := func(records int) float64 {
		return testing.AllocsPerRun(10, func() { epoch++; b.requests = b.requests[:0]; c.send(c.accepting(epoch, records)) })
	}
	if few, many := allocations(10), allocations(2000); many > few+10 { // encoding the request grows a buffer
		t.Errorf("%v allocations for 2000 records, and %v for 10", many, few)
	}
}

// TestShareErrors has the partition fail in every way. No acknowledgement may look successful, and Java's
// consumer must survive each fetch error.
func TestShareErrors(t *testing.T) {
	want := map[error]int16{
		partitions.ErrOutcomeUnknown: codeRequestTimedOut, partitions.ErrNotLeader: codeNotLeader, queues.ErrInvalid: codeInvalidRequest,
		queues.ErrLockLost: codeInvalidRecordState, queues.ErrFinished: codeInvalidRecordState, queues.ErrUnknown: codeUnknownTopic,
		fmt.Errorf("%w: %w", queues.ErrLockLost, partitions.ErrOutcomeUnknown): codeRequestTimedOut,
		errors.New("surprise"): codeUnknownServerError,
	}
	for _, row := range exchange.Codes {
		want[row.Sentinel] += 0
	}
	delete(want, access.ErrNotAuthorized) // not an error of partitions
	survived := []int16{codeNotLeader, codeStorageError, codeOffsetNotAvailable, codeUnknownTopic, codeUnknownTopicID, codeUnknownServerError}
	b := newQueueBroker(t)
	for err, code := range want {
		c := b.connect("")
		c.numbers, b.respond = twoBrokers{}, nil
		c.fetch(c.request(0, 0), codeNone)
		b.respond = func(r queues.Request) *queues.Answer {
			if r.Op == queues.OpStart {
				return &queues.Answer{}
			}
			return &queues.Answer{Err: err}
		}
		resp := c.fetch(c.accepting(1, 10), codeNone)
		p := resp.Topics[0].Partitions[0]
		if p.AcknowledgeErrorCode == codeNone || code != 0 && p.AcknowledgeErrorCode != code || !slices.Contains(survived, p.ErrorCode) {
			t.Errorf("%v: got code %d for the fetch, and %d for the acknowledgement", err, p.ErrorCode, p.AcknowledgeErrorCode)
		}
		hinted := p.CurrentLeader.LeaderID == 1 && p.CurrentLeader.LeaderEpoch == 7 && len(resp.NodeEndpoints) == 1 && resp.NodeEndpoints[0].Host == "b"
		if moved := p.ErrorCode == codeNotLeader || p.AcknowledgeErrorCode == codeNotLeader; moved != hinted || !moved && p.CurrentLeader.LeaderID != -1 {
			t.Errorf("%v: got leader %+v at %+v", err, p.CurrentLeader, resp.NodeEndpoints)
		}
		c.Close()
	}
}

func TestShareSessionEndsWithItsConnection(t *testing.T) {
	b := newQueueBroker(t)
	old, c := b.connect(""), b.connect("")
	old.fetch(old.request(0, 0), codeNone)
	holder := b.last().Holder
	c.fetch(c.request(0, 1), codeNone)
	if got := b.last().Holder; got != holder {
		t.Errorf("the reopened session is %+v, want %+v, which has the locks", got, holder)
	}
	old.Close()
	if b.released() != nil {
		t.Error("the previous connection released the locks of a reopened session")
	}
	c.fetch(c.request(1), codeNone)
	c.Close()
	if !slices.Equal(b.released(), []int32{0, 1}) {
		t.Error("want a release in both partitions, including the one that is no longer fetched")
	}
	c.fetch(c.request(0, 0), codeShareSessionNotFound) // a request that was read before the connection ended
	if n := b.sessions.Stats().Sessions; n != 0 {
		t.Errorf("%d sessions are left", n)
	}
	c = b.connect("")
	c.fetch(c.request(0, 0), codeNone)
	if b.last().Holder.Session == holder.Session {
		t.Error("a new session has the number of a closed one, so a late release could take its locks")
	}
}

func TestAbandonedShareFetchReturnsItsRecords(t *testing.T) {
	for name, abandon := range map[string]func(c, other *shareConn){
		"reopened":     func(_, other *shareConn) { other.fetch(other.request(0), codeNone) },
		"closed":       func(_, other *shareConn) { other.fetch(other.request(finalEpoch), codeNone) },
		"disconnected": func(c, _ *shareConn) { c.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			b := newQueueBroker(t)
			c := b.connect("")
			waiting := c.park(0)
			abandon(c, b.connect(""))
			if !*waiting.gaveUp {
				t.Error("the fetch still waits")
			}
			waiting.done(b.deliver(waiting.Request))
			c.expectReturned()
		})
	}
}

func TestShareSessionBelongsToItsUser(t *testing.T) {
	b := newQueueBroker(t)
	b.allow(catalog.ResourceGroup, catalog.ResourceTopic)
	ann, bob := b.connect("ann"), b.connect("bob")
	ann.fetch(ann.request(0, 0), codeNone)
	bob.fetch(bob.request(1), codeShareSessionNotFound)
	bob.fetch(bob.request(finalEpoch), codeShareSessionNotFound)
	bob.fetch(bob.request(0), codeNone)
	bob.Close()
	if again := b.connect("ann"); b.released() != nil || len(again.fetch(again.request(1), codeNone).Topics) != 1 {
		t.Error("another user changed the session")
	}
}

func TestShareFetchNeedsACLs(t *testing.T) {
	const topicDenied, groupDenied = 29, 30
	b := newQueueBroker(t)
	b.allow(catalog.ResourceGroup)
	c := b.connect("ann")
	c.fetch(c.request(0, 0), codeNone)
	p := c.fetch(c.accepting(1, 10), codeNone).Topics[0].Partitions[0]
	if p.ErrorCode != topicDenied || p.AcknowledgeErrorCode != topicDenied || len(b.requests) > 0 {
		t.Errorf("without a right to the topic: got %+v after %d requests", p, len(b.requests))
	}
	for _, left := range []catalog.ResourceType{catalog.ResourceGroup, catalog.ResourceTopic} {
		b.allow(catalog.ResourceGroup, catalog.ResourceTopic)
		waiting := c.park(0)
		b.allow(left)
		waiting.done(b.deliver(waiting.Request))
		c.expectReturned()
	}
	c.fetch(c.request(1), groupDenied)
}

func TestShareSessionLimits(t *testing.T) {
	b := newQueueBroker(t)
	b.sessions.maxCharged = 10
	c := b.connect("")
	open := func(member, count int, want int16) {
		t.Helper()
		r := c.request(0)
		for n := range count {
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: int32(n)})
		}
		r.MemberID = new(fmt.Sprint(member))
		c.fetch(r, want)
	}
	open(0, freeSharePartitions+10, codeNone)
	open(1, freeSharePartitions+1, codeShareSessionLimit)
	open(1, freeSharePartitions, codeNone)
	open(0, freeSharePartitions+5, codeNone)
	open(2, freeSharePartitions+5, codeNone)
	open(3, 1, codeNone)
	open(maxConnectionShareSessions, 1, codeShareSessionLimit)
	c.Close()
	if stats, charged := b.sessions.Stats(), b.sessions.charged.Load(); stats != (ShareSessionStats{Refused: 2}) || charged != 0 {
		t.Errorf("got %+v with %d partitions charged, want 2 refusals and nothing else", stats, charged)
	}
}

// TestShareFetchIsChargedForItsSession sends small requests in a large session.
func TestShareFetchIsChargedForItsSession(t *testing.T) {
	const size = 2000
	numbers := make([]int32, catalog.MaxPartitionsInAll+1)
	for i := range numbers {
		numbers[i] = int32(i + 1) // only partition 1 exists
	}
	b := newQueueBroker(t)
	c := b.connect("")
	c.fetch(c.request(0, numbers...), codeShareSessionLimit)
	c.fetch(c.request(0, numbers[:size]...), codeNone)
	b.respond = func(queues.Request) *queues.Answer { return nil }
	r := c.request(1)
	r.MaxWaitMillis = 500
	c.send(r)
	if used := c.shared.Bytes.Used(); len(*c.frames) > 0 || used < size*sharePartBytes {
		t.Errorf("a waiting fetch holds %d bytes for %d partitions", used, size)
	}
	b.respond = nil
	b.last().done(b.deliver(b.last().Request))
	c.response()

	c.shared.Bytes = exchange.NewBudget(size * sharePartBytes / 2)
	if resp := c.fetch(c.request(2), codeNone); resp.ThrottleMillis == 0 || len(resp.Topics) > 0 {
		t.Errorf("without memory: got %d topics and a throttle time of %d ms", len(resp.Topics), resp.ThrottleMillis)
	}
	large := c.openShares[0].rotation
	c.fetch(c.request(0), codeNone)
	if c.openShares[0].rotation == large {
		t.Error("an emptied session still remembers its partitions")
	}
}

func TestShareSessionEpochWraps(t *testing.T) {
	c := newQueueBroker(t).connect("")
	c.fetch(c.request(0), codeNone)
	c.openShares[0].epoch = math.MaxInt32
	c.fetch(c.request(math.MaxInt32), codeNone)
	c.fetch(c.request(1), codeNone)
}

// TestThrottledShareFetchAcknowledges checks that a broker without memory for records still finishes some.
func TestThrottledShareFetchAcknowledges(t *testing.T) {
	b := newQueueBroker(t)
	c := b.connect("")
	c.fetch(c.request(0, 0), codeNone)
	c.shared.Bytes = exchange.NewBudget(1 << 20)
	resp := c.fetch(c.accepting(1, 10), codeNone)
	p, r := resp.Topics[0].Partitions[0], b.last()
	if resp.ThrottleMillis == 0 || p.AcknowledgeErrorCode != codeNone || len(p.Records) > 0 || r.Op != queues.OpAcknowledge || len(r.Acks) != 1 {
		t.Errorf("got %+v after the request %+v", resp, r.Request)
	}
}
