package simulation

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
)

// Consumer is a simulated client that reads from the start of the log, follows its tail, and
// occasionally seeks back.
type Consumer struct {
	world        *World
	client       *Client
	random       *rand.Rand
	number       int
	positions    []*position
	timeout      time.Duration // for list offsets requests
	decompressor batch.Decompressor
	// seeks is the percentage of polls before which it seeks back.
	seeks int
	// once makes it read every partition from its start to a fixed end, and then stop.
	once bool
	// backoff is added to the timeout of its fetches. It stays 0 until the load has ended.
	backoff time.Duration
	// early counts the empty responses that came before their wait expired, in the one-second
	// window that starts at since.
	early int
	since time.Duration
	// observe, if set, is called with every poll.
	observe func(*oracle.Poll)
}

// position is a consumer's progress in one partition.
type position struct {
	topic  *Topic
	number int32
	next   id.Offset
	// term is the highest term of any response. Responses with a lower one come from deposed
	// leaders.
	term id.Term
	// served is the end of the records in those responses. Every leader from term on has them.
	served id.Offset
	// damaged is set if the partition reported damage. A consumer of the last phase stops there.
	damaged bool
	// end is where a consumer of the last phase stops, or -1 until that is known.
	end id.Offset
}

func newConsumer(w *World, number int) *Consumer {
	name := clientName("consumer-", number)
	return &Consumer{
		world: w, number: number, client: w.newClient(name), random: w.streams.Named(name), timeout: w.options.Patience, seeks: 2,
	}
}

// Start reads until the load ends.
func (c *Consumer) Start() { c.later(c.poll) }

func (c *Consumer) later(f func()) {
	c.world.scheduler.At(c.client.instance, time.Duration(c.random.Int64N(int64(2*c.world.options.Pace))), f)
}

// poll fetches all partitions of a random topic, or lists an offset of one of them.
func (c *Consumer) poll() {
	if !c.world.load && !c.once {
		return
	}
	topics := c.client.topics()
	t := topics[c.random.IntN(len(topics))]
	switch {
	case t.Deleted || !c.once && !c.world.plan.Turn(c.client.name):
		c.later(c.poll)
	case engine.Chance(c.random, 15):
		c.query(c.position(t, c.random.Int32N(t.Partitions)))
		c.later(c.poll)
	default:
		var positions []*position
		for n := range t.Partitions {
			p := c.position(t, n)
			if engine.Chance(c.random, c.seeks) {
				p.next = id.Offset(c.random.Int64N(int64(p.next) + 1))
			}
			positions = append(positions, p)
		}
		c.fetch(positions, int32(c.random.IntN(1000)), func() { c.later(c.poll) })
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

func (c *Consumer) fetch(positions []*position, wait int32, done func()) {
	request := &protocol.FetchRequest{MinBytes: 1, MaxBytes: 1 << (8 + c.random.Int32N(12)), WaitMillis: wait}
	from := make([]id.Offset, len(positions))
	for i, p := range positions {
		from[i] = p.next
		request.Partitions = append(request.Partitions, protocol.FetchPartition{
			Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.number, Offset: p.next,
		})
	}
	invoked := c.world.scheduler.Now()
	timeout := c.world.options.Patience + time.Duration(wait)*time.Millisecond + c.world.coldReadTime()
	c.client.Call(request, timeout+c.backoff, func(m protocol.Message, err error) {
		if err != nil {
			c.backOff(err)
			c.world.checkError(positions[0].topic, err)
			done()
			return
		}
		results := m.(*protocol.FetchResponse).Partitions
		empty := !slices.ContainsFunc(results, hasContent)
		c.checkWake(positions, from, invoked)
		for i, result := range results {
			if !empty && !hasContent(result) && result.HighWatermark == protocol.NoOffset {
				continue // it was not read; an empty response must have the bounds of every partition
			}
			c.take(positions[i], from[i], invoked, &result)
		}
		waited := c.world.scheduler.Now() - invoked
		if waited < time.Duration(wait)*time.Millisecond && empty && c.countEarlyResponse() {
			c.fetch(positions, wait, done)
			return
		}
		done()
	})
}

// maxFetchBackoff is far below the request timeout of real clients.
const maxFetchBackoff = 2 * time.Second

// backOff makes a consumer of the last phase wait longer after a fetch without a response. Its timeout
// may be shorter than one job of a slow disk. The broker is not told that a fetch was abandoned, so
// retries at that rate can keep the disk too busy for any fetch to finish in time.
func (c *Consumer) backOff(err error) {
	if c.once && !c.world.load && errors.Is(err, errLost) {
		c.backoff = min(c.backoff+c.world.options.Patience, maxFetchBackoff)
	}
}

// hasContent reports whether a partition's result has an error, batches or unread records.
func hasContent(p protocol.FetchedPartition) bool {
	return p.Err != nil || len(p.Batches) > 0 || p.NextOffset < p.HighWatermark
}

// maxEarlyResponses is how often per second a broker may end a consumer's wait early with an empty
// response, for example because it is stopping.
const maxEarlyResponses = 20

// countEarlyResponse counts such a response and reports whether to fetch again. Like most clients,
// the consumer does so immediately, so a broker that does not let it wait causes a busy loop.
func (c *Consumer) countEarlyResponse() bool {
	if now := c.world.scheduler.Now(); now > c.since+time.Second {
		c.since, c.early = now, 0
	}
	c.early++
	if c.early > maxEarlyResponses {
		c.world.violate(oracle.NewViolation("consumer-hurried",
			"%s received %d empty fetch responses within one second, each before its max wait expired",
			c.client.name, c.early))
	}
	return c.world.load
}

// take records one partition's fetch result and advances the position past it.
func (c *Consumer) take(p *position, from id.Offset, invoked time.Duration, result *protocol.FetchedPartition) {
	w := c.world
	damaged := result.Err != nil && errors.Is(result.Err, protocol.CodeDamaged)
	p.damaged = damaged && w.damageMap.sole(p.partition()) != nil || w.awaitsTakeover(p.partition(), result.Err)
	if result.Term != 0 && result.Term < p.term { // errors and Kafka responses may have no term
		w.marks.count(MarkStaleAnswer)
		return
	}
	p.term = max(p.term, result.Term)
	c.checkRackRead(p.partition(), result, invoked)
	if result.Err != nil {
		w.checkPartitionError(p.partition(), p.topic, result.Err)
		c.client.moveOn()
		switch start := result.Err.Details.LogStart; {
		case !errors.Is(result.Err, protocol.CodeOffsetOutOfRange) || p.topic.Deleted:
		case from < start:
			w.marks.count(MarkTrimmedAway)
			w.polled(&oracle.Poll{
				Weak: w.several(), Anonymous: c.anonymous(), Client: c.number, Partition: p.partition(), Invoked: invoked, Completed: w.scheduler.Now(),
				Offset: start, LogStart: start, HighWatermark: result.Err.Details.LogEnd, Term: result.Term,
			})
			p.next = max(p.next, start)
		case w.unsettled() && c.client.kafka == nil && (result.Term == 0 || from > p.served):
			// The broker may be a deposed leader that does not know it yet, with a shorter log. A
			// Kafka client would believe the error and reset its offset.
		case w.damageMap.sole(p.partition()).Excuses():
			p.next = min(p.next, result.Err.Details.LogEnd)
		default:
			w.violate(oracle.NewViolation("watermark-fell",
				"%s read %s/%d up to offset %d, but its next fetch failed: %v",
				c.client.name, p.topic.Name, p.number, from, result.Err))
		}
		if !damaged {
			return
		}
	}
	poll := &oracle.Poll{
		Weak: w.several(), Anonymous: c.anonymous(), Client: c.number, Partition: id.Partition{Topic: p.topic.ID, Number: p.number}, Invoked: invoked, Completed: w.scheduler.Now(),
		Offset: from, LogStart: result.LogStart, HighWatermark: result.HighWatermark, Damaged: damaged, Term: result.Term,
	}
	if !c.decode(p, poll, result.Batches) {
		return
	}
	if n := len(poll.Records); n > 0 && result.Term != 0 {
		p.served = max(p.served, poll.Records[n-1].Offset+1)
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

// anonymous reports whether the consumer cannot tell how old the bounds in a response are.
func (c *Consumer) anonymous() bool { return c.client.kafka != nil || c.client.rack != "" }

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
		header, _ := batch.ParseHeader(b) // Decode has validated it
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
		poll.Next = 0
		if len(records) == 0 {
			poll.Next = header.NextOffset()
		}
		for _, r := range records {
			if r.Offset < from {
				continue // the first batch may start below the requested offset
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

// ReadAll reads every partition of every live topic from its start to its current end, retrying on
// errors.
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

// settled reports whether every partition was read to its end.
func (c *Consumer) settled() bool {
	for _, p := range c.positions {
		if !p.topic.Deleted && !p.damaged && (p.end < 0 || p.next < p.end) {
			return false
		}
	}
	return true
}

// maxWakeDelay is how long a fetch may still wait after one of its partitions has acknowledged a
// record, while no fault has happened. It covers a dozen messages on the slowest network.
const maxWakeDelay = 400 * time.Millisecond

// checkWake checks that a fetch that has just completed did not keep waiting while a record was
// available. A lost wake-up loses no data, since the wait ends anyway, so no other invariant would
// detect it.
func (c *Consumer) checkWake(positions []*position, from []id.Offset, invoked time.Duration) {
	w := c.world
	limit := w.scheduler.Now() - maxWakeDelay
	faults := w.plan.Faults
	faults[fault.Retry] = 0 // clients retry without a fault, too
	if invoked >= limit || faults != (Faults{}) {
		return
	}
	if c.client.rack != "" {
		return // a follower may be slower than the majority
	}
	if c.client.kafka != nil && len(positions) > 1 && w.several() {
		return // the client waits for the responses of all leaders
	}
	for _, s := range w.history.Sends {
		if s.Outcome != oracle.OutcomeAcknowledged || s.Quiet || s.Completed >= limit {
			continue
		}
		for i, p := range positions {
			if s.Partition == p.partition() && s.Base >= from[i] {
				w.violate(oracle.NewViolation("wake-lost",
					"%s fetched %v from offset %d at %s and was still waiting %v after offset %d was acknowledged",
					c.client.name, s.Partition, from[i], oracle.Moment(invoked),
					w.scheduler.Now()-max(s.Completed, invoked), s.Base))
				return
			}
		}
	}
}
