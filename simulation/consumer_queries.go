package simulation

import (
	"errors"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// query sends a random request other than a fetch, without waiting for the response.
func (c *Consumer) query(p *position) {
	switch c.random.IntN(5) {
	case 0:
		c.list(p, func(id.Offset) {})
	case 1:
		c.earliest(p)
	case 2:
		c.search(p)
	case 3:
		c.describe(p.topic)
	default:
		c.metadata()
	}
}

// list requests a partition's end offset. It calls found only on success.
func (c *Consumer) list(p *position, found func(id.Offset)) {
	c.offsets(p, protocol.OffsetLatest, protocol.NoTimestamp, func(invoked time.Duration, l *protocol.ListedOffset) {
		c.recordOffsets(p, invoked, l.Term, l.LogStart, l.Offset, false)
		lists := c.world.history.Lists
		lists[len(lists)-1].Exact = true
		found(l.Offset)
	})
}

func (c *Consumer) recordOffsets(p *position, invoked time.Duration, term id.Term, earliest, latest id.Offset, weak bool) {
	c.world.history.Lists = append(c.world.history.Lists, &oracle.List{
		Weak: weak, Term: term, Client: c.number, Partition: p.partition(), Invoked: invoked, Completed: c.world.scheduler.Now(),
		Earliest: earliest, Latest: latest,
	})
}

// earliest requests a partition's start offset. Leadership is not confirmed for that, so with
// several brokers the result may be stale.
func (c *Consumer) earliest(p *position) {
	c.offsets(p, protocol.OffsetEarliest, protocol.NoTimestamp, func(invoked time.Duration, l *protocol.ListedOffset) {
		if l.Offset != l.LogStart || l.Offset > l.HighWatermark {
			c.world.violate(oracle.NewViolation("inconsistent-answer",
				"%s requested the start offset of %v and received %d, which contradicts the response's log start %d "+
					"or high watermark %d",
				c.client.name, p.partition(), l.Offset, l.LogStart, l.HighWatermark))
		}
		c.recordOffsets(p, invoked, l.Term, l.Offset, l.HighWatermark, c.world.several())
	})
}

// search looks up the first record at or after a random time of the run, which may be slightly in
// the future.
func (c *Consumer) search(p *position) {
	w := c.world
	now := w.scheduler.Time()
	first := engine.Epoch
	if w.long != nil { // older records are deleted
		first = max(engine.Epoch, now-id.Timestamp(2*archiveEvery.Milliseconds()))
	}
	at := first + id.Timestamp(c.random.Int64N(int64(now-first)+200))
	c.offsets(p, protocol.OffsetAtTime, at, func(invoked time.Duration, l *protocol.ListedOffset) {
		if l.Time == protocol.NoTimestamp {
			w.marks.count(MarkNothingSince)
		} else {
			w.marks.count(MarkFoundByTime)
		}
		w.history.Searches = append(w.history.Searches, &oracle.Search{
			Weak: w.several(), Term: l.Term, Client: c.number, Partition: p.partition(), Invoked: invoked, Completed: w.scheduler.Now(),
			At: at, Offset: l.Offset, Time: l.Time, HighWatermark: l.HighWatermark,
		})
	})
}

func (c *Consumer) offsets(p *position, at protocol.OffsetAt, since id.Timestamp, found func(time.Duration, *protocol.ListedOffset)) {
	w := c.world
	request := &protocol.ListOffsetsRequest{Partitions: []protocol.OffsetPartition{{
		Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.number, At: at, Time: since,
	}}}
	invoked := w.scheduler.Now()
	c.client.Call(request, c.timeout, func(m protocol.Message, err error) {
		if err != nil {
			w.checkError(p.topic, err)
			return
		}
		result := &m.(*protocol.ListOffsetsResponse).Partitions[0]
		if result.Err != nil {
			p.damaged = errors.Is(result.Err, protocol.CodeDamaged) && w.damageMap.sole(p.partition()) != nil
			w.checkPartitionError(p.partition(), p.topic, result.Err)
			c.client.moveOn()
			return
		}
		if at != protocol.OffsetLatest && result.Term < p.term {
			return // from a deposed leader; clients discard that unless a quorum has confirmed it
		}
		p.term = max(p.term, result.Term)
		found(invoked, result)
	})
}

// describe describes a topic. The offsets of a ready partition go into the history.
func (c *Consumer) describe(t *Topic) {
	w := c.world
	invoked, minPartitions := w.scheduler.Now(), t.Partitions
	if w.several() { // a broker with an outdated catalog may respond
		minPartitions = t.Born
	}
	c.client.Call(&protocol.DescribeTopicRequest{Topic: t.Name, TopicID: t.ID}, w.options.Patience, func(m protocol.Message, err error) {
		if err != nil {
			w.checkError(t, err)
			return
		}
		r := m.(*protocol.DescribeTopicResponse)
		if r.TopicID != t.ID || r.Topic != t.Name || !t.fits(len(r.Partitions), minPartitions) {
			w.violate(oracle.NewViolation("topic-lost", "%s (%v) should have %d to %d partitions, but is described "+
				"as %+v",
				t.Name, t.ID, minPartitions, t.Wanted, r))
			return
		}
		for _, d := range r.Partitions {
			if p := c.position(t, d.Partition); d.Ready && d.Term >= p.term {
				p.term = d.Term
				c.recordOffsets(p, invoked, d.Term, d.LogStart, d.HighWatermark, w.several())
			}
		}
	})
}

// metadata requests all topics and compares them with the clients' view.
func (c *Consumer) metadata() {
	known := make([]knownTopic, len(c.world.topics))
	for i, t := range c.world.topics {
		known[i] = knownTopic{t, t.Gone, t.Partitions}
	}
	c.client.Call(&protocol.MetadataRequest{}, c.world.options.Patience, func(m protocol.Message, err error) {
		if err == nil && !c.world.unsettled() {
			c.world.compareTopics(m.(*protocol.MetadataResponse), known)
		}
	})
}

// knownTopic is the clients' view of a topic when a request was sent.
type knownTopic struct {
	*Topic
	gone          bool  // it was certainly deleted
	minPartitions int32 // the number of partitions that it certainly had
}

// fits reports whether a topic can have n partitions: at least the confirmed number, and at most
// the requested one.
func (t *Topic) fits(n int, minPartitions int32) bool {
	return n >= int(minPartitions) && n <= int(t.Wanted)
}

// compareTopics checks a list of all topics against the clients' view when the list was requested.
func (w *World) compareTopics(r *protocol.MetadataResponse, known []knownTopic) {
	listed := map[id.TopicID]protocol.MetadataTopic{}
	for _, t := range r.Topics {
		listed[t.TopicID] = t
	}
	for _, t := range known {
		l, there := listed[t.ID]
		switch {
		case t.gone && there:
			w.violate(oracle.NewViolation("topic-undead", "%s (%v) was deleted, but is still listed", t.Name, t.ID))
		case !there && w.undeleter.mayHide(t.ID):
		case !t.Deleted && (!there || l.Topic != t.Name || !t.fits(len(l.Partitions), t.minPartitions)):
			w.violate(oracle.NewViolation("topic-lost",
				"%s (%v) was created and should have %d to %d partitions, but is listed as %+v",
				t.Name, t.ID, t.minPartitions, t.Wanted, l))
		}
	}
}

func (p *position) partition() id.Partition { return id.Partition{Topic: p.topic.ID, Number: p.number} }
