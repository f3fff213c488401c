package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
)

// transactionProtocol is how a client runs its transactions.
type transactionProtocol uint8

const (
	nativeTransactions transactionProtocol = iota
	kafkaV1                                // the client adds partitions, and transactions share an epoch
	kafkaV2                                // KIP-890
	transactionProtocols
)

func (p transactionProtocol) String() string { return [...]string{"native", "kafka-v1", "kafka-v2"}[p] }

// transactionalProducer is an application that writes transactions. It runs as a series of
// sessions, each with its own connections. An earlier session may still run as a zombie.
type transactionalProducer struct {
	workload *transactionWorkload
	name     string
	protocol transactionProtocol
	random   *rand.Rand
	copier   *copier // nil unless it belongs to the copying group

	ids, sessions, transactions int // counters for names
	finished                    bool
	lastError                   error
}

func newTransactionalProducer(x *transactionWorkload, number int, p transactionProtocol) *transactionalProducer {
	name := fmt.Sprintf("%v-%c", p, 'a'+number)
	return &transactionalProducer{workload: x, name: name, protocol: p, random: x.world.streams.Named(name)}
}

// newClient returns a client without connections.
func (p *transactionalProducer) newClient() *Client {
	p.sessions++
	c := p.workload.world.newClient(fmt.Sprintf("%s-%d", p.name, p.sessions))
	if p.protocol != nativeTransactions {
		c.speakKafka()
		c.kafka.transactions = p.protocol
	}
	return c
}

// restart starts a new session, which fences the earlier ones of its transactional id.
func (p *transactionalProducer) restart() *producerSession {
	s := &producerSession{
		transactionalProducer: p, world: p.workload.world, client: p.newClient(),
		id: fmt.Sprintf("%s-id-%d", p.name, p.ids), writer: transactions.NoWriter,
		timeout: time.Duration(engine.Between(p.random, 1000, 5000)) * time.Millisecond,
	}
	s.init()
	return s
}

// producerSession is one process of a transactionalProducer. It runs one transaction at a time.
type producerSession struct {
	*transactionalProducer
	world   *World
	client  *Client
	id      string
	timeout time.Duration

	writer    transactions.Writer
	sequences map[id.Partition]int32
	// successor is the session that was started to fence this one, or nil.
	successor *producerSession
	// writing is the transaction whose writes may still be sent and retried, or nil.
	writing *transaction
	// needsEpoch is set if a write of this epoch may still arrive. In Kafka's v1 it would join the
	// next transaction, so the session must raise its epoch first.
	needsEpoch bool
}

// maxWriteAttempts is how often a session sends a write before it aborts the transaction.
const maxWriteAttempts = 8

func (s *producerSession) later(f func()) { s.workload.after(2*s.world.options.Pace, f) }

func (s *producerSession) backOff(f func()) { s.workload.after(200*time.Millisecond, f) }

// strikes draws whether a fault happens.
func (s *producerSession) strikes(f Fault, percent int) bool {
	if !s.world.injecting || !engine.Chance(s.random, percent) || !s.world.plan.Strike(f, s.client.name) {
		return false
	}
	s.world.trace.Event(s.client.name, f.String(), "%s", f.Meaning())
	return true
}

// call sends a request to a coordinator.
func (s *producerSession) call(req protocol.Message, done func(protocol.Message, error)) {
	s.client.Call(req, s.workload.timeout(), func(m protocol.Message, err error) {
		s.check(req.API().String(), err)
		done(m, err)
	})
	s.abandonConnection()
}

// check reports the errors that a valid request must never get.
func (s *producerSession) check(request string, err error) {
	if err == nil {
		return
	}
	s.lastError = err
	s.client.moveOn()
	s.world.trace.Event(s.client.name, "failed", "%s: %v", request, err)
	if isAny(err, protocol.CodeInternal, protocol.CodeMalformed, protocol.CodeInvalidRequest, protocol.CodeTooManyTransactions) {
		s.world.violate(oracle.NewViolation("refused", "a valid %s request from %s failed: %v", request, s.client.name, err))
	}
}

func isAny(err error, codes ...protocol.Code) bool {
	for _, code := range codes {
		if errors.Is(err, code) {
			return true
		}
	}
	return false
}

// isFenced reports whether an error means that the session's producer id or epoch is out of date.
func isFenced(err error) bool {
	return isAny(err, protocol.CodeFencedProducer, protocol.CodeProducerMismatch, protocol.CodeUnknownTransactionalID)
}

// abandonConnection sometimes gives up on the request that was just sent, which then arrives late.
func (s *producerSession) abandonConnection() {
	wires := []*Wire{s.client.wire}
	if k := s.client.kafka; k != nil {
		for _, l := range k.client.links {
			wires = append(wires, l.wire)
		}
	}
	for _, wire := range wires {
		if wire != nil && len(wire.up.queue) > 0 && s.strikes(fault.LateRequest, 8) {
			wire.abandon(time.Duration(engine.Between(s.random, 20, 800)) * time.Millisecond)
		}
	}
}

// init gets a new epoch, which aborts the open transaction.
func (s *producerSession) init() {
	req := &protocol.InitTransactionsRequest{
		TransactionalID: s.id, TimeoutMillis: int32(s.timeout.Milliseconds()), Producer: s.writer.Producer, Epoch: s.writer.Epoch,
	}
	s.call(req, func(m protocol.Message, err error) {
		switch {
		case err == nil:
			resp := m.(*protocol.InitTransactionsResponse)
			s.adopt(resp.Producer, resp.Epoch)
			s.later(s.begin)
		case s.successor != nil || s.workload.stopped:
		case isFenced(err): // by a delayed or duplicated first request
			s.backOff(func() { s.restart() })
		default:
			s.backOff(s.init)
		}
	})
}

func (s *producerSession) adopt(producer id.Producer, epoch int16) {
	if s.writer != transactions.NoWriter && producer != s.writer.Producer {
		s.world.marks.count(MarkEpochsExhausted)
	}
	s.writer = transactions.Writer{Producer: producer, Epoch: epoch}
	s.sequences, s.needsEpoch = map[id.Partition]int32{}, false
}

// begin starts the next transaction.
func (s *producerSession) begin() {
	x := s.workload
	switch {
	case x.stopped || s.finished || s.successor != nil && !s.world.load:
	case s.needsEpoch:
		s.init()
	case !x.draining && (!s.world.load || !s.world.plan.Turn(s.name)):
		s.backOff(s.begin)
	case s.copier != nil:
		s.copier.poll(s)
	default:
		t := s.newTransaction()
		if x.draining {
			for _, p := range x.partitions() {
				s.addBatch(t, p.topic, p.number, 1)
			}
		}
		for range engine.Between(s.random, 1, 3) {
			topic, number := x.pick(s.random)
			s.addBatch(t, topic, number, engine.Between(s.random, 1, 4))
		}
		s.write(t, func() { s.decide(t) })
	}
}

func (s *producerSession) newTransaction() *transaction {
	s.transactions++
	s.writing = &transaction{name: fmt.Sprintf("transaction %d of %s", s.transactions, s.name)}
	s.world.trace.Event(s.client.name, "begins", "%s as %s %+v", s.writing.name, s.id, s.writer)
	return s.writing
}

func (s *producerSession) addBatch(t *transaction, topic *Topic, number int32, records int) *sentBatch {
	b, builder := s.workload.newBatch(topic, number, records)
	built, err := builder.BuildTransactional(s.writer.Producer, s.writer.Epoch, s.sequences[b.partition])
	s.workload.register(b, built, err)
	s.sequences[b.partition] += int32(records)
	b.transaction, t.batches = t, append(t.batches, b)
	return b
}

// retry calls send until it succeeds, and then calls done. It aborts the transaction after a final
// error or too many attempts, and stops if the transaction has ended meanwhile.
func (s *producerSession) retry(t *transaction, send func(done func(error)), done func()) {
	attempts := 0
	var attempt func()
	attempt = func() {
		if s.writing != t {
			return
		}
		attempts++
		send(func(err error) {
			switch {
			case s.writing != t:
			case err == nil:
				done()
			case attempts == maxWriteAttempts || isFenced(err) ||
				isAny(err, protocol.CodeTransactionState, protocol.CodeUnknownMember, protocol.CodeStaleMember):
				s.abandon(t)
			default:
				s.backOff(attempt)
			}
		})
	}
	attempt()
}

// write sends a transaction's batches, and calls done once all are acknowledged.
func (s *producerSession) write(t *transaction, done func()) {
	if s.world.load && engine.Chance(s.random, 10) { // abort while the writes are in flight
		s.workload.after(40*time.Millisecond, func() {
			if s.writing == t {
				s.abandon(t)
			}
		})
	}
	if s.protocol == kafkaV1 {
		s.writeInOrder(t, t.batches, done)
		return
	}
	left := len(t.batches)
	for _, b := range t.batches {
		s.produce(t, b, func() {
			left--
			if left == 0 {
				done()
			}
		})
	}
}

// writeInOrder adds each batch's partition and then sends the batch. In Kafka's v1 a partition
// accepts any first sequence, so a batch must not overtake another.
func (s *producerSession) writeInOrder(t *transaction, left []*sentBatch, done func()) {
	if len(left) == 0 {
		done()
		return
	}
	s.enlist(t, left[0], func() { s.produce(t, left[0], func() { s.writeInOrder(t, left[1:], done) }) })
}

// enlist adds the partition of a batch to the transaction, or for nil that of the copying group.
func (s *producerSession) enlist(t *transaction, b *sentBatch, done func()) {
	s.retry(t, func(finished func(error)) {
		s.client.kafka.enlist(s.id, s.writer, b, s.workload.timeout(), func(err error) {
			s.check("AddPartitionsToTxn", err)
			finished(err)
		})
		s.abandonConnection()
	}, done)
}

func (s *producerSession) produce(t *transaction, b *sentBatch, done func()) {
	s.retry(t, func(finished func(error)) {
		s.workload.produce(s.client, s.id, b, func(err error) {
			s.check("Produce", err)
			finished(err)
		})
		s.abandonConnection()
	}, done)
}

// abandon aborts a transaction whose writes are not all acknowledged.
func (s *producerSession) abandon(t *transaction) {
	s.writing, s.needsEpoch = nil, true
	if s.copier != nil {
		s.copier.rewind()
	}
	if engine.Chance(s.random, 30) {
		s.later(s.init)
		return
	}
	s.end(t, false, false, s.ended)
}

// decide ends a transaction whose writes are all acknowledged, unless a fault intervenes.
func (s *producerSession) decide(t *transaction) {
	s.writing = nil
	commit := !s.world.load || engine.Chance(s.random, 70)
	end := func() { s.end(t, commit, false, s.ended) }
	switch {
	case s.successor != nil:
		end()
	case s.strikes(fault.ProducerVanishes, 3):
		if engine.Chance(s.random, 50) {
			s.ids++ // only the timeout can end the transaction
		}
		if s.copier != nil {
			s.copier.leave()
		}
		s.backOff(func() { s.restart() })
	case s.strikes(fault.ProducerStalls, 5):
		if s.copier != nil {
			s.copier.leave() // another member takes over while the offsets are pending
		}
		s.workload.after(s.timeout*5/4, end)
	case s.copier == nil && s.strikes(fault.ZombieProducer, 4):
		s.successor = s.restart()
		s.backOff(end)
	case s.copier == nil && s.protocol != nativeTransactions && s.strikes(fault.ResumedCommit, 8):
		s.resume(t, engine.Between(s.random, 1, 2))
	default:
		end()
	}
}

// resume commits as Flink does after a restart: from new connections, with the saved producer id
// and epoch and without InitProducerId. After a second restart it repeats the commit.
func (s *producerSession) resume(t *transaction, restarts int) {
	s.client = s.newClient()
	s.client.kafka.transactions = kafkaV1 // EndTxn up to version 4, also for a v2 transaction
	s.backOff(func() {
		s.end(t, true, t.commitSent, func(*protocol.EndTransactionResponse) {
			if restarts > 1 {
				s.resume(t, restarts-1)
			} else {
				s.restart()
			}
		})
	})
}

// end retries a commit or abort until it gets a final response, which is nil for an error. maybe is
// set if an earlier request may have taken effect.
func (s *producerSession) end(t *transaction, commit, maybe bool, done func(*protocol.EndTransactionResponse)) {
	w := s.world
	if n := s.successor; !t.commitSent && n != nil && n.writer != transactions.NoWriter {
		w.violate(t.observe(aborted, n.client.name+" had fenced its producer"))
	}
	t.commitSent = commit
	req := &protocol.EndTransactionRequest{TransactionalID: s.id, Producer: s.writer.Producer, Epoch: s.writer.Epoch, Commit: commit}
	s.call(req, func(m protocol.Message, err error) {
		switch {
		case err == nil:
			result, mark := aborted, MarkTransactionAborted
			if commit {
				result, mark = committed, MarkTransactionCommitted
			}
			w.marks.count(mark)
			w.trace.Event(s.client.name, result.String(), "%s", t.name)
			w.violate(t.observe(result, "the response to "+s.client.name))
			s.finished = s.finished || s.copier == nil && s.workload.draining && commit
			done(m.(*protocol.EndTransactionResponse))
		case isFenced(err) && maybe: // the coordinator remembers only an id's last decision
			done(nil)
		case isFenced(err) || errors.Is(err, protocol.CodeTransactionState):
			w.marks.count(MarkTransactionRefused)
			w.violate(t.observe(aborted, fmt.Sprintf("%s received: %v", s.client.name, err)))
			done(nil)
		default:
			s.backOff(func() { s.end(t, commit, maybe || outcomeOf(err) == protocol.Unknown, done) })
		}
		if s.copier != nil && (err != nil || !commit) {
			s.copier.rewind()
		}
	})
}

// ended goes on to the next transaction.
func (s *producerSession) ended(resp *protocol.EndTransactionResponse) {
	if resp == nil {
		s.needsEpoch = true
	} else if s.protocol != kafkaV1 {
		s.adopt(resp.Producer, resp.Epoch)
	}
	if engine.Chance(s.random, 50) { // while the markers are in flight
		s.begin()
		return
	}
	s.later(s.begin)
}
