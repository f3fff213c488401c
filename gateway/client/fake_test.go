package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// fakeBroker is an in-memory broker that keeps the protocol's guarantees, including idempotence.
// Tests can inject faults into produce requests.
type fakeBroker struct {
	limits protocol.Limits
	// fault is called before each produce request with its number, starting at 1. nil serves them
	// all.
	fault func(n int, r *protocol.ProduceRequest) fault

	mu         sync.Mutex
	full       bool          // throttles new connections
	down       bool          // refuses connections
	diskFull   bool          // rejects new topics
	rejected   int           // number of topics rejected for that reason
	skipsWait  bool          // ends every fetch's wait after a millisecond
	topicBytes int           // the topics' batch limit; 0 for the broker's
	tooLarge   int           // number of produce requests rejected for that reason
	latest     id.Timestamp  // the latest timestamp that topics accept; 0 for any
	gate       chan struct{} // if not nil, sessions stop reading requests until it is closed
	topics     map[string]*fakeTopic
	cluster    id.Cluster
	nextTopic  id.TopicID
	producers  id.Producer
	produces   int
	fetches    int
	dials      int
	nodes      map[string]*fakeNode            // by address; nil for a single node that serves every address
	sent       map[string]map[id.Producer]bool // the producer IDs under which each value was sent
	changed    chan struct{}                   // closed and replaced whenever a partition grows
	open       map[*fakeSession]struct{}
	traced     []string        // the API and trace of each request that had a trace context
	group      *fakeGroup      // nil for a broker without groups
	onFetch    func()          // if not nil, called under mu before each fetch is served
	nodeErrors []protocol.Code // of the next drains, demotions and dismissals
	describes  int
	logins     *fakeLogins // nil if no login is required

	coordinator *fakeCoordinator // nil for a broker without transactions
	queue       *fakeQueue       // nil for a broker without queues
}

type fakeTopic struct {
	id         id.TopicID
	partitions []fakePartition
}

type fakePartition struct {
	batches    [][]byte
	start      id.Offset
	next       id.Offset
	term       id.Term
	producers  map[id.Producer][]appended
	compaction protocol.CompactionState
}

type appended struct {
	first, last int32
	base        id.Offset
	epoch       int16
}

// fault is what happens to one produce request.
type fault struct {
	code       protocol.Code // return this error without appending; 0 to serve it
	end        id.Offset     // the log end in the error's details
	term       id.Term       // term of the leader that returns the error
	dropBefore bool          // drop the connection before appending
	dropAfter  bool          // append, and drop the connection instead of responding
	silent     bool          // neither append nor respond
	held       <-chan struct{}
}

func newFakeBroker(topic string, partitions int) *fakeBroker {
	b := &fakeBroker{sent: map[string]map[id.Producer]bool{}, topics: map[string]*fakeTopic{}, changed: make(chan struct{}), open: map[*fakeSession]struct{}{}}
	b.create(topic, partitions)
	return b
}

func (b *fakeBroker) create(topic string, partitions int) {
	b.nextTopic++
	t := &fakeTopic{id: b.nextTopic}
	t.grow(partitions)
	b.topics[topic] = t
}

// grow increases a topic's partition count to partitions.
func (b *fakeBroker) grow(topic string, partitions int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.topics[topic].grow(partitions)
}

func (t *fakeTopic) grow(partitions int) {
	for len(t.partitions) < partitions {
		t.partitions = append(t.partitions, fakePartition{producers: map[id.Producer][]appended{}, term: 1})
	}
}

// client returns a client that connects to the broker through pipes. It is closed when the test
// ends.
func (b *fakeBroker) client(t *testing.T, options ...Option) *Client {
	t.Helper()
	c, err := New(append([]Option{WithBroker("fake:1"), WithDialer(b.dial)}, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		b.closeConnections()
	})
	return c
}

func (b *fakeBroker) dial(_ context.Context, _, address string) (net.Conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.dials++
	node := b.nodes[address]
	if b.down || b.nodes != nil && (node == nil || node.down) {
		return nil, errors.New("connection refused")
	}
	ours, theirs := net.Pipe()
	if b.full {
		go func() {
			_, _ = protocol.ReadFrame(ours, protocol.DefaultFrameBytes)
			brokerErr := protocol.NewError(protocol.CodeThrottled, "there are 3 connections, as many as there may be")
			brokerErr.Details = protocol.Details{Limit: "connections", WaitMillis: 100}
			buffers := net.Buffers(protocol.EncodeError(0, brokerErr))
			_, _ = buffers.WriteTo(ours)
			_ = ours.Close()
		}()
		return theirs, nil
	}
	s := &fakeSession{broker: b, node: node, conn: ours, closed: make(chan struct{})}
	b.open[s] = struct{}{}
	go s.serve()
	return theirs, nil
}

func (b *fakeBroker) closeConnections() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for s := range b.open {
		_ = s.conn.Close()
	}
}

// values returns the values in a partition, in order. It fails the test if a stored batch is
// invalid.
func (b *fakeBroker) values(t *testing.T, topic string, partition int) []string {
	t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	var values []string
	for _, stored := range b.topics[topic].partitions[partition].batches {
		rs, err := batch.Decode(nil, stored, 1<<26)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range rs {
			values = append(values, string(r.Value))
		}
	}
	return values
}

type fakeSession struct {
	broker *fakeBroker
	node   *fakeNode // nil: there is only one
	conn   net.Conn
	write  sync.Mutex
	closed chan struct{}
	login  fakeLogin
}

func (s *fakeSession) serve() {
	defer func() {
		close(s.closed)
		_ = s.conn.Close()
		s.broker.mu.Lock()
		delete(s.broker.open, s)
		s.broker.mu.Unlock()
	}()
	for {
		payload, err := protocol.ReadFrame(s.conn, protocol.DefaultFrameBytes)
		if err != nil {
			return
		}
		h, body, err := protocol.ParseRequest(payload)
		if err != nil {
			return
		}
		if s.node != nil && !s.node.receive(h) {
			continue
		}
		if gate := s.broker.readGate(); gate != nil && h.API != protocol.APIHello {
			<-gate
		}
		m := h.API.NewRequest()
		trace, err := body.DecodeRequest(m)
		if trace != nil {
			s.broker.mu.Lock()
			s.broker.traced = append(s.broker.traced, h.API.String()+" "+trace.TraceID()[:4])
			s.broker.mu.Unlock()
		}
		if err != nil {
			s.respond(protocol.EncodeError(h.Correlation, protocol.NewError(protocol.CodeInvalidRequest, "%v", err)))
			continue
		}
		if e := s.broker.logins.checkLogin(&s.login, m); e != nil {
			s.respond(protocol.EncodeError(h.Correlation, e))
			continue
		}
		if f, ok := m.(*protocol.FetchRequest); ok {
			go s.fetch(h.Correlation, f)
			continue
		}
		if !s.handle(h.Correlation, m) {
			return
		}
	}
}

// stopReading makes the broker keep its connections open but stop reading, for the rest of the
// test.
func (b *fakeBroker) stopReading(t *testing.T) {
	gate := make(chan struct{})
	t.Cleanup(func() { close(gate) })
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gate = gate
}

func (b *fakeBroker) readGate() chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.gate
}

// respond writes from a separate goroutine, because a pipe has no buffer.
func (s *fakeSession) respond(f protocol.Frame) {
	if s.node.silent() {
		return
	}
	s.write.Lock()
	go func() {
		defer s.write.Unlock()
		buffers := net.Buffers(f)
		_, _ = buffers.WriteTo(s.conn)
	}()
}

func (s *fakeSession) handle(correlation uint64, m protocol.Message) bool {
	b := s.broker
	b.mu.Lock()
	defer b.mu.Unlock()
	if handled, connected := b.coordinator.handle(s, correlation, m); handled {
		return connected
	}
	if handled, connected := b.queue.handle(s, correlation, m); handled {
		return connected
	}
	var resp protocol.Message
	switch m := m.(type) {
	case *protocol.HelloRequest:
		resp = &protocol.HelloResponse{Version: "fake", Cluster: b.cluster, APIs: s.node.versions(), Limits: b.limits}
	case *protocol.PingRequest:
		resp = &protocol.PingResponse{}
	case *protocol.AuthenticateRequest:
		step, e := b.logins.step(&s.login, m)
		if e != nil {
			s.respond(protocol.EncodeError(correlation, e))
			return true
		}
		resp = step
	case *protocol.InitProducerRequest:
		b.producers++
		resp = &protocol.InitProducerResponse{Producer: b.producers}
	case *protocol.MetadataRequest:
		resp = s.node.metadata(b.metadata(m))
	case *protocol.CreateTopicRequest:
		if e := s.node.noCatalog(); e != nil {
			s.respond(protocol.EncodeError(correlation, e))
			return true
		}
		if b.diskFull {
			b.rejected++
			s.respond(protocol.EncodeError(correlation, protocol.NewError(protocol.CodeDiskFull, "a fault")))
			return true
		}
		b.create(m.Topic, int(m.Partitions))
		resp = &protocol.CreateTopicResponse{Topic: m.Topic, TopicID: b.topics[m.Topic].id, Partitions: m.Partitions}
	case *protocol.DrainNodeRequest:
		return s.respondToNodeOperation(correlation, &protocol.DrainNodeResponse{})
	case *protocol.DemoteNodeRequest:
		return s.respondToNodeOperation(correlation, &protocol.DemoteNodeResponse{})
	case *protocol.DismissNodeRequest:
		return s.respondToNodeOperation(correlation, &protocol.DismissNodeResponse{})
	case *protocol.DescribeTopicRequest:
		resp = b.describe(m)
	case *protocol.ListOffsetsRequest:
		resp = b.listOffsets(m)
	case *protocol.ProduceRequest:
		b.produces++
		var f fault
		if b.fault != nil {
			f = b.fault(b.produces, m)
		}
		switch {
		case f.silent:
			return true
		case f.dropBefore:
			return false
		case s.node.leaderError(m.Topic, m.Partitions[0].Partition) != nil:
			resp = produced(protocol.ProducedPartition{Partition: m.Partitions[0].Partition, Err: s.node.leaderError(m.Topic, m.Partitions[0].Partition), BaseOffset: -1})
		case f.code != 0:
			brokerErr := protocol.NewError(f.code, "a fault")
			brokerErr.Details.LogEnd = f.end
			resp = produced(protocol.ProducedPartition{Partition: m.Partitions[0].Partition, Err: brokerErr, BaseOffset: -1, Term: f.term})
		default:
			resp = produced(b.produce(m))
		}
		if f.dropAfter {
			return false
		}
		if f.held != nil {
			go func() {
				select {
				case <-f.held:
					s.respond(protocol.EncodeResponse(correlation, resp))
				case <-s.closed:
				}
			}()
			return true
		}
	default:
		if b.group != nil {
			b.group.handle(s, correlation, m)
			return true
		}
		s.respond(protocol.EncodeError(correlation, protocol.NewError(protocol.CodeUnknownAPI, "the fake has no %v", m.API())))
		return true
	}
	s.respond(protocol.EncodeResponse(correlation, resp))
	return true
}

func produced(p protocol.ProducedPartition) *protocol.ProduceResponse {
	return &protocol.ProduceResponse{Partitions: []protocol.ProducedPartition{p}}
}

func (b *fakeBroker) metadata(m *protocol.MetadataRequest) *protocol.MetadataResponse {
	resp := &protocol.MetadataResponse{Nodes: []protocol.MetadataNode{{Node: 1, Gateway: "fake:1", Alive: true}}}
	for _, name := range m.Topics {
		meta := protocol.MetadataTopic{Topic: name}
		if t := b.topics[name]; t != nil {
			meta.TopicID = t.id
			for i := range t.partitions {
				meta.Partitions = append(meta.Partitions, protocol.MetadataPartition{Partition: int32(i), Leader: 1, Replicas: []id.Node{1}})
			}
		} else {
			meta.Err = protocol.NewError(protocol.CodeUnknownTopic, "no topic %s", name)
		}
		resp.Topics = append(resp.Topics, meta)
	}
	return resp
}

func (b *fakeBroker) listOffsets(m *protocol.ListOffsetsRequest) *protocol.ListOffsetsResponse {
	resp := new(protocol.ListOffsetsResponse)
	for _, q := range m.Partitions {
		p := &b.topics[q.Topic].partitions[q.Partition]
		l := protocol.ListedOffset{Topic: q.Topic, Partition: q.Partition, Offset: p.start, Time: -1, LogStart: p.start, HighWatermark: p.next, Term: p.term}
		switch q.At {
		case protocol.OffsetLatest:
			l.Offset = p.next
		case protocol.OffsetAtTime:
			l.Offset = p.next
			for _, stored := range p.batches {
				if h, _ := batch.ParseHeader(stored); h.MaxTimestamp >= q.Time {
					l.Offset, l.Time = h.BaseOffset, h.MaxTimestamp
					break
				}
			}
		}
		resp.Partitions = append(resp.Partitions, l)
	}
	return resp
}

func (b *fakeBroker) produce(m *protocol.ProduceRequest) protocol.ProducedPartition {
	in := m.Partitions[0]
	out := protocol.ProducedPartition{Partition: in.Partition, BaseOffset: -1, AppendTime: -1}
	reject := func(c protocol.Code) protocol.ProducedPartition {
		out.Err = protocol.NewError(c, "the fake says so")
		return out
	}
	t := b.topics[m.Topic]
	switch {
	case t == nil:
		return reject(protocol.CodeUnknownTopic)
	case m.TopicID != 0 && m.TopicID != t.id:
		return reject(protocol.CodeTopicRecreated)
	}
	if b.topicBytes > 0 && len(in.Batch) > b.topicBytes {
		b.tooLarge++
		return reject(protocol.CodeBatchTooLarge)
	}
	h, err := batch.Validate(in.Batch, batch.Limits{Bytes: 1 << 20, Decompressed: 1 << 26, Records: 1 << 20, Headers: 1 << 20, RecordHeaders: 1 << 10})
	if err != nil {
		return reject(protocol.CodeInvalidBatch)
	}
	if b.latest > 0 && h.MaxTimestamp > b.latest {
		return b.rejectTimes(in.Batch, out)
	}
	p := &t.partitions[in.Partition]
	out.Term = p.term
	if rs, err := batch.Decode(nil, in.Batch, 1<<26); err == nil {
		for _, r := range rs {
			if b.sent[string(r.Value)] == nil {
				b.sent[string(r.Value)] = map[id.Producer]bool{}
			}
			b.sent[string(r.Value)][h.Producer] = true
		}
	}
	if h.Idempotent() {
		known := p.producers[h.Producer]
		if len(known) > 0 && known[0].epoch < h.Epoch {
			known = nil
		}
		for _, a := range known {
			if a.first == h.FirstSequence && a.last == h.LastSequence() {
				out.BaseOffset, out.Duplicate = a.base, true
				return out
			}
		}
		switch {
		case len(known) == 0 && h.FirstSequence != 0:
			return reject(protocol.CodeUnknownProducer)
		case len(known) > 0 && batch.NextSequence(known[len(known)-1].last, 1) != h.FirstSequence:
			return reject(protocol.CodeOutOfOrderSequence)
		}
		known = append(known, appended{h.FirstSequence, h.LastSequence(), p.next, h.Epoch})
		p.producers[h.Producer] = known[max(0, len(known)-5):]
	}
	stored := append([]byte(nil), in.Batch...)
	batch.Stamp(stored, p.next, p.term)
	out.BaseOffset = p.next
	p.next += id.Offset(h.Records)
	p.batches = append(p.batches, stored)
	close(b.changed)
	b.changed = make(chan struct{})
	return out
}

// rejectTimes reports the first record whose timestamp is too late.
func (b *fakeBroker) rejectTimes(in []byte, out protocol.ProducedPartition) protocol.ProducedPartition {
	records, _ := batch.Decode(nil, in, 1<<26)
	at := slices.IndexFunc(records, func(r batch.Record) bool { return r.Timestamp > b.latest })
	out.Err = protocol.NewError(protocol.CodeInvalidBatch, "record %d is dated too late", at)
	out.Err.Details = protocol.Details{Record: int32(at), LatestTime: b.latest}
	return out
}

// fetch is a long poll.
func (s *fakeSession) fetch(correlation uint64, m *protocol.FetchRequest) {
	wait := time.Duration(m.WaitMillis) * time.Millisecond
	s.broker.mu.Lock()
	s.broker.fetches++
	if s.broker.onFetch != nil {
		s.broker.onFetch()
	}
	if s.broker.skipsWait {
		wait = min(wait, time.Millisecond)
	}
	s.broker.mu.Unlock()
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for last := false; ; {
		s.broker.mu.Lock()
		resp, full := s.broker.fetched(m)
		full = s.node.rejectFetch(resp) || full
		changed := s.broker.changed
		s.broker.mu.Unlock()
		if full || last || m.MinBytes == 0 {
			s.respond(protocol.EncodeResponse(correlation, resp))
			return
		}
		select {
		case <-changed:
		case <-timer.C:
			last = true
		case <-s.closed:
			return
		}
	}
}

func (b *fakeBroker) fetched(m *protocol.FetchRequest) (resp *protocol.FetchResponse, full bool) {
	resp = new(protocol.FetchResponse)
	for _, q := range m.Partitions {
		p := &b.topics[q.Topic].partitions[q.Partition]
		f := protocol.FetchedPartition{Topic: q.Topic, Partition: q.Partition, LogStart: p.start, HighWatermark: p.next, Term: p.term, NextOffset: q.Offset}
		if q.Offset < p.start || q.Offset > p.next {
			f.Err = protocol.NewError(protocol.CodeOffsetOutOfRange, "asked for %d", q.Offset)
			f.Err.Details = protocol.Details{Asked: q.Offset, LogStart: p.start, LogEnd: p.next}
			full = true
		}
		size := 0
		for _, stored := range p.batches {
			h, _ := batch.ParseHeader(stored)
			if f.Err != nil || h.NextOffset() <= q.Offset || (size > 0 && size+len(stored) > int(q.MaxBytes)) {
				continue
			}
			f.Batches, f.NextOffset, full = append(f.Batches, stored), h.NextOffset(), true
			size += len(stored)
		}
		resp.Partitions = append(resp.Partitions, f)
	}
	return resp, full
}
