package simulation

import (
	"math/rand/v2"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// producing is the kind of a simulated producer.
type producing uint8

const (
	// producingIdempotent retries unacknowledged batches in order with the same sequence numbers,
	// and sometimes resends acknowledged ones.
	producingIdempotent producing = iota
	// producingOnce never retries, so the outcome of a batch without a response stays unknown.
	producingOnce
	// producingRepeats retries without idempotence.
	producingRepeats
	// producingLeader uses acks=leader, or acks=1 on the Kafka port, and never retries.
	producingLeader
	// producingQuiet uses acks=none and never retries.
	producingQuiet
	// producingRecords sends records instead of a batch, and never retries.
	producingRecords
	// producingExpecting sets an expected offset, and retries until it knows the outcome. At most
	// one attempt can succeed.
	producingExpecting
	producingKinds
)

var producingNames = [producingKinds]string{
	producingIdempotent: "idempotent", producingOnce: "once", producingRepeats: "repeats", producingLeader: "leader",
	producingQuiet: "quiet", producingRecords: "records", producingExpecting: "expecting",
}

// String returns the kind's name.
func (p producing) String() string { return producingNames[p] }

// inFlight is Kafka's limit on an idempotent producer's unacknowledged batches per partition.
const inFlight = 5

// inFlight returns the producer's limit on unacknowledged batches per partition. With an expected
// offset, it must know the outcome of the previous batch.
func (p *Producer) inFlight() int {
	if p.kind == producingExpecting {
		return 1
	}
	return inFlight
}

// remembered is how many acknowledged batches a producer keeps for stale resends. It is more than a
// broker remembers.
const remembered = 8

// Producer is a simulated client that writes.
type Producer struct {
	world      *World
	client     *Client
	kind       producing
	random     *rand.Rand
	codec      batch.Codec
	compressor batch.Compressor
	number     int
	id         id.Producer // 0 until assigned, or if not idempotent
	epoch      int16
	streams    []*stream
	keyless    bool // it sends some records without a key to topics with keys
	probed     bool // Probe has sent everything
}

func newProducer(w *World, number int, kind producing) *Producer {
	p := &Producer{world: w, kind: kind, number: number, random: w.streams.Named("producer " + kind.String() + string(rune('a'+number)))}
	p.client = w.newClient("producer-" + string(rune('a'+number)))
	if kind != producingRecords && engine.Chance(p.random, 30) {
		p.codec = batch.Codec(p.random.IntN(int(batch.Zstd) + 1))
	}
	return p
}

// stream returns the producer's stream for a partition, creating it if needed.
func (p *Producer) stream(t *Topic, number int32) *stream {
	for _, s := range p.streams {
		if s.topic == t && s.number == number {
			return s
		}
	}
	s := &stream{producer: p, topic: t, number: number}
	p.streams = append(p.streams, s)
	return s
}

// settled reports whether the producer has no batch in flight.
func (p *Producer) settled() bool {
	for _, s := range p.streams {
		if len(s.window) > 0 {
			return false
		}
	}
	return true
}

// Start produces until the load ends.
func (p *Producer) Start() {
	if p.kind == producingIdempotent && p.id == 0 {
		p.init(p.Start)
		return
	}
	p.later(p.produce)
}

func (p *Producer) later(f func()) {
	p.world.scheduler.At(p.client.instance, time.Duration(p.random.Int64N(int64(2*p.world.options.Pace))), f)
}

// ready calls then once the producer has an ID.
func (p *Producer) ready(then func()) {
	if p.id == 0 {
		p.init(func() { p.ready(then) })
		return
	}
	then()
}

// renew starts over with a new producer ID, like a restarted client. The outcomes of all earlier
// batches must be known.
func (p *Producer) renew() {
	p.id = 0
	for _, s := range p.streams {
		s.next = 0
	}
	p.Start()
}

// init requests a producer ID, and calls then whether or not that succeeds.
func (p *Producer) init(then func()) {
	p.client.Call(&protocol.InitProducerRequest{}, p.world.options.Patience, func(m protocol.Message, err error) {
		if r, ok := m.(*protocol.InitProducerResponse); ok && err == nil {
			p.world.newProducerID(r.Producer)
			p.id, p.epoch = r.Producer, r.Epoch
		}
		p.later(then)
	})
}

func (p *Producer) produce() {
	if !p.world.load {
		return
	}
	if p.world.idle.left() > 0 {
		p.later(p.produce)
		return
	}
	topics := p.client.topics()
	t := topics[p.random.IntN(len(topics))]
	s := p.stream(t, p.random.Int32N(t.Partitions))
	switch {
	case !p.world.plan.Turn(p.client.name):
	case p.kind == producingIdempotent && engine.Chance(p.random, 1) && p.settled():
		p.renew()
		return
	case s.readOnly() && len(s.window) == 0:
	case p.kind == producingIdempotent && len(s.acked) > 0 && engine.Chance(p.random, 5) && p.world.plan.Strike(fault.StaleResend, p.client.name):
		s.resendAcked(s.acked[p.random.IntN(len(s.acked))])
	case len(s.window) < p.inFlight() && !s.holdsBack() && !s.topic.Deleted:
		s.send()
	}
	p.later(p.produce)
}
