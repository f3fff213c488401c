package simulation

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// Consumer is a simulated client that reads: from the start, then at the tail, and now and then from somewhere else again.
type Consumer struct {
	world        *World
	client       *Client
	random       *rand.Rand
	number       int
	positions    []*position
	patience     time.Duration // how long it waits for an answer to a question
	decompressor batch.Decompressor
	// once makes it read every partition from its start to a given end, and then stop.
	once bool
	// early counts answers without anything that came before the wait was over, since a moment at most a second ago.
	early int
	since time.Duration
	// observe, if set, is called with every poll.
	observe func(*oracle.Poll)
}

// position is how far a consumer has come in one partition.
type position struct {
	topic  *Topic
	number int32
	next   id.Offset
	// term is the highest that an answer was of: those of earlier ones come from leaders that were deposed.
	term id.Term
	// damaged: a consumer of the last phase was told so, and reads no further.
	damaged bool
	// end is where a consumer of the last phase stops: -1 until it is known.
	end id.Offset
}

func newConsumer(w *World, number int) *Consumer {
	name := "consumer-" + string(rune('a'+number))
	return &Consumer{world: w, number: number, client: w.newClient(name), random: w.streams.Named(name), patience: w.options.Patience}
}

// Start begins to read, and goes on until the world stops its load.
func (c *Consumer) Start() { c.later(c.poll) }

func (c *Consumer) later(f func()) {
	c.world.scheduler.At(c.client.life, time.Duration(c.random.Int64N(int64(2*c.world.options.Pace))), f)
}

// poll asks for all partitions of some topic, or for the end of one of them.
func (c *Consumer) poll() {
	if !c.world.load && !c.once {
		return
	}
	topics := c.client.topics()
	t := topics[c.random.IntN(len(topics))]
	switch {
	case t.Deleted || !c.once && !c.world.plan.turn(c.client.name):
		c.later(c.poll)
	case chance(c.random, 15):
		c.ask(c.position(t, c.random.Int32N(t.Partitions)))
		c.later(c.poll)
	default:
		var asked []*position
		for n := range t.Partitions {
			p := c.position(t, n)
			if chance(c.random, 2) {
				p.next = id.Offset(c.random.Int64N(int64(p.next) + 1))
			}
			asked = append(asked, p)
		}
		c.fetch(asked, int32(c.random.IntN(1000)), func() { c.later(c.poll) })
	}
}

func (c *Consumer) position(t *Topic, number int32) *position {
	for _, p := range c.positions {
		if p.topic == t && p.number == number {
			return p
		}
	}
	p := &position{topic: t, number: number, end: -1}
	c.positions = append(c.positions, p)
	return p
}

func (c *Consumer) fetch(asked []*position, wait int32, done func()) {
	request := &protocol.FetchRequest{MinBytes: 1, MaxBytes: 1 << (8 + c.random.Int32N(12)), WaitMillis: wait}
	from := make([]id.Offset, len(asked))
	for i, p := range asked {
		from[i] = p.next
		request.Partitions = append(request.Partitions, protocol.FetchPartition{
			Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.number, Offset: p.next,
		})
	}
	invoked := c.world.scheduler.Now()
	patience := c.world.options.Patience + time.Duration(wait)*time.Millisecond
	c.client.Call(request, patience, func(m protocol.Message, err error) {
		if err != nil {
			c.world.answered(asked[0].topic, err)
			done()
			return
		}
		answers := m.(*protocol.FetchResponse).Partitions
		empty := !slices.ContainsFunc(answers, tellsSomething)
		c.checkWake(asked, from, invoked)
		for i, answer := range answers {
			if !empty && !tellsSomething(answer) && answer.HighWatermark == protocol.NoOffset {
				continue // it was not read; an empty response must have the bounds of every partition
			}
			c.take(asked[i], from[i], invoked, &answer)
		}
		waited := c.world.scheduler.Now() - invoked
		if waited < time.Duration(wait)*time.Millisecond && empty && c.hurried() {
			c.fetch(asked, wait, done)
			return
		}
		done()
	})
}

// tellsSomething tells whether a partition's answer is more than that nothing has come.
func tellsSomething(p protocol.FetchedPartition) bool {
	return p.Err != nil || len(p.Batches) > 0 || p.NextOffset < p.HighWatermark
}

// mostEarly is how often in a second a broker may end the wait of one consumer early, with nothing: it stops, say.
const mostEarly = 20

// hurried takes note of such an answer. Like most clients, a consumer asks again at once then: if brokers do not let it wait, they
// have to answer it as fast as they can.
func (c *Consumer) hurried() bool {
	if now := c.world.scheduler.Now(); now > c.since+time.Second {
		c.since, c.early = now, 0
	}
	if c.early++; c.early > mostEarly {
		c.world.violate(oracle.NewViolation("consumer-hurried",
			"%s received %d empty fetch responses within one second, each before its max wait expired",
			c.client.name, c.early))
	}
	return c.world.load
}

// take records what one partition's answer holds, and moves on behind it.
func (c *Consumer) take(p *position, from id.Offset, invoked time.Duration, answer *protocol.FetchedPartition) {
	w := c.world
	damaged := answer.Err != nil && errors.Is(answer.Err, protocol.CodeDamaged)
	p.damaged = damaged && w.damageMap.sole(p.partition()) != nil
	if answer.Term != 0 && answer.Term < p.term { // errors may be of no term, and answers in Kafka's protocol tell of none
		w.marks.count(MarkStaleAnswer)
		return
	}
	p.term = max(p.term, answer.Term)
	if answer.Err != nil {
		w.refused(p.partition(), p.topic, answer.Err)
		c.client.moveOn()
		switch start := answer.Err.Details.LogStart; {
		case !errors.Is(answer.Err, protocol.CodeOffsetOutOfRange) || p.topic.Deleted:
		case from < start:
			w.marks.count(MarkTrimmedAway)
			w.polled(&oracle.Poll{
				Weak: w.several(), Anonymous: c.client.kafka != nil, Client: c.number, Partition: p.partition(), Invoked: invoked, Completed: w.scheduler.Now(),
				Offset: start, LogStart: start, HighWatermark: answer.Err.Details.LogEnd, Term: answer.Term,
			})
			p.next = max(p.next, start)
		case w.unsettled() && c.client.kafka == nil:
			// A leader that was deposed and does not know it: its log may be shorter. Kafka's clients go by what they are told, and begin elsewhere.
		case w.damageMap.sole(p.partition()).Excuses():
			p.next = min(p.next, answer.Err.Details.LogEnd)
		default:
			w.violate(oracle.NewViolation("watermark-fell",
				"%s read %s/%d up to offset %d, but its next fetch failed: %v",
				c.client.name, p.topic.Name, p.number, from, answer.Err))
		}
		if !damaged {
			return
		}
	}
	poll := &oracle.Poll{
		Weak: w.several(), Anonymous: c.client.kafka != nil, Client: c.number, Partition: id.Partition{Topic: p.topic.ID, Number: p.number}, Invoked: invoked, Completed: w.scheduler.Now(),
		Offset: from, LogStart: answer.LogStart, HighWatermark: answer.HighWatermark, Damaged: damaged, Term: answer.Term,
	}
	if !c.decode(p, poll, answer.Batches) {
		return
	}
	w.polled(poll)
	if c.observe != nil {
		c.observe(poll)
	}
	if p.next != from {
		return
	}
	if n := len(poll.Records); n > 0 {
		p.next = poll.Records[n-1].Offset + 1
	}
	p.next = max(p.next, poll.Next)
}

// decode adds the records of batches to a poll, and reports whether all of them were valid.
func (c *Consumer) decode(p *position, poll *oracle.Poll, batches [][]byte) bool {
	w, from := c.world, poll.Offset
	for i, b := range batches {
		records, err := c.decompressor.Decode(nil, b, 1<<20)
		if err != nil {
			w.violate(oracle.NewViolation("damage-served", "%s received a corrupt batch from %s/%d: %v",
				c.client.name, p.topic.Name, p.number, err))
			return false
		}
		header, _ := batch.ParseHeader(b) // it was decoded
		switch {
		case c.client.kafka != nil: // its responses also jump over empty batches
			if header.Control() && header.Producer == batch.NoProducer {
				records = nil
			}
		case i > 0:
			previous, _ := batch.ParseHeader(batches[i-1])
			w.violate(w.compaction.checkJump(poll.Partition, previous.NextOffset(), header.BaseOffset))
		case header.BaseOffset > from:
			w.violate(w.compaction.checkJump(poll.Partition, from, header.BaseOffset))
		}
		if poll.Next = 0; len(records) == 0 {
			poll.Next = header.NextOffset()
		}
		for _, r := range records {
			if r.Offset < from {
				continue // the first batch may begin below the offset asked for
			}
			v, ok := w.identify(&r)
			if !ok {
				w.violate(oracle.NewViolation("damage-served",
					"offset %d of %s/%d holds a record that was never produced", r.Offset, p.topic.Name, p.number))
				return false
			}
			poll.Records = append(poll.Records, oracle.Seen{Offset: r.Offset, Value: v, Stamp: r.Timestamp})
		}
	}
	return true
}

// ReadAll reads every partition of every living topic from its start to the end that it has now, asking until it is answered.
func (c *Consumer) ReadAll() {
	c.once = true
	for _, t := range c.client.topics() {
		for n := range t.Partitions {
			if !t.Deleted {
				p := c.position(t, n)
				p.next = 0
				c.readOn(p)
			}
		}
	}
}

func (c *Consumer) readOn(p *position) {
	again := func() { c.later(func() { c.readOn(p) }) }
	switch {
	case p.damaged:
	case p.end < 0:
		c.list(p, func(end id.Offset) { p.end = end })
		again()
	case p.next < p.end:
		c.fetch([]*position{p}, 0, again)
	}
}

// settled tells that everything was read to its end.
func (c *Consumer) settled() bool {
	for _, p := range c.positions {
		if !p.topic.Deleted && !p.damaged && (p.end < 0 || p.next < p.end) {
			return false
		}
	}
	return true
}
