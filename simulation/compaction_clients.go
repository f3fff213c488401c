package simulation

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// The numbers of the clients that only runs with compaction have.
const (
	keylessProducer  = firstKafka - 1
	firstTableReader = firstKafka - 3
)

// startCompactionClients starts a producer of keyless records, a native and a Kafka table reader,
// and an administrator that switches policies and forces passes.
func (w *World) startCompactionClients() {
	if !w.options.Compaction {
		return
	}
	p := newProducer(w, keylessProducer, producingOnce)
	p.keyless = true
	if engine.Chance(p.random, 50) {
		p.client.speakKafka()
	}
	w.producers = append(w.producers, p)
	p.Start()
	(&tableReader{Consumer: newConsumer(w, firstTableReader)}).next()
	(&tableReader{Consumer: w.newKafkaConsumer(firstTableReader + 1)}).next()
	w.compactionAdmin().next()
}

// keylessRejected reports whether err is the expected rejection of a batch with a keyless record.
func (s *stream) keylessRejected(b *sending, err error) bool {
	w := s.producer.world
	if !b.keyless || !errors.Is(err, protocol.CodeInvalidBatch) || w.requestedCompaction(s.topic.Name).policy == "" {
		return false
	}
	w.marks.count(MarkKeylessRefused)
	return true
}

// tableReader repeatedly reads a partition from its start to its current end, as a client does
// that restores a table.
type tableReader struct {
	*Consumer
	topics []*Topic // nil: any
}

// next pauses, and then starts another read.
func (r *tableReader) next() {
	w := r.world
	w.scheduler.At(r.client.instance, time.Duration(engine.Between(r.random, 10, 600))*time.Millisecond, func() {
		if !w.load {
			return
		}
		topics := r.topics
		if topics == nil {
			topics = r.client.topics()
		}
		t := topics[r.random.IntN(len(topics))]
		if t.Deleted || !w.plan.Turn(r.client.name) {
			r.next()
			return
		}
		p := r.position(t, r.random.Int32N(t.Partitions))
		p.next, p.end = 0, -1
		r.read(p, &oracle.TableRead{Partition: p.partition(), Started: w.scheduler.Now()})
	})
}

// read fetches until it reaches the highest high watermark that any response has shown. A pass may
// remove a value whose successor lies beyond the end that an earlier response showed.
func (r *tableReader) read(p *position, read *oracle.TableRead) {
	w := r.world
	r.observe = func(poll *oracle.Poll) {
		p.end = max(p.end, poll.HighWatermark)
		for _, record := range poll.Records {
			read.Values = append(read.Values, record.Value)
		}
	}
	r.fetch([]*position{p}, 0, func() {
		read.End, read.Finished = p.next, w.scheduler.Now()
		switch {
		case p.damaged || read.Finished-read.Started >= w.requestedCompaction(p.topic.Name).deleteRetention:
			r.next()
		case p.end < 0 || p.next < p.end:
			r.later(func() { r.read(p, read) })
		default:
			w.compaction.tableRead(read)
			r.next()
		}
	})
}

// tableRead passes a read to the oracle, unless a wrong clock may have caused an early purge since
// the read started.
func (c *compactionChecker) tableRead(read *oracle.TableRead) {
	h := c.histories[read.Partition]
	if h == nil || slices.ContainsFunc(h.earlyPurges, func(at time.Duration) bool { return at >= read.Started }) {
		return
	}
	c.world.history.Tables = append(c.world.history.Tables, read)
	if h.point().Through > 0 {
		c.world.marks.count(MarkTableRead)
	}
}

// compactionAdmin turns compaction on and off, and forces passes.
type compactionAdmin struct {
	*Admin
	enabled map[*Topic]bool // whether its last request turned compaction on
}

// compactionAdmin returns a new one with its own connections.
func (w *World) compactionAdmin() *compactionAdmin {
	name := "compaction-admin-" + strconv.Itoa(w.clients)
	admin := &Admin{world: w, client: w.newClient(name), kafka: w.newKafkaClient(name), random: w.streams.Named(name)}
	return &compactionAdmin{Admin: admin, enabled: map[*Topic]bool{}}
}

// next pauses, and then does one operation.
func (a *compactionAdmin) next() {
	w := a.world
	w.scheduler.At(a.client.instance, time.Duration(engine.Between(a.random, 50, 1500))*time.Millisecond, func() {
		if !w.load {
			return
		}
		topics := w.long.inUse(w.allTopics())
		t := topics[a.random.IntN(len(topics))]
		switch requested := w.requestedCompaction(t.Name); {
		case t.Deleted || !w.plan.Turn("compaction-admin"):
		case requested.switched && (!a.enabled[t] || engine.Chance(a.random, 30)):
			a.setPolicy(t, !a.enabled[t], func(bool) {})
		default:
			a.force(t, a.random.Int32N(t.Partitions))
		}
		a.next()
	})
}

// setPolicy makes one attempt to turn compaction on or off.
func (a *compactionAdmin) setPolicy(t *Topic, on bool, done func(ok bool)) {
	w := a.world
	if w.operator.catalog() == nil {
		done(false)
		return
	}
	settings := map[string]string{"cleanup.policy": policyDelete}
	a.enabled[t] = on
	if on {
		settings = w.requestedCompaction(t.Name).settings()
	}
	finish := func(ok bool) {
		if ok {
			w.marks.count(MarkPolicySwitched)
			w.trace.Event("catalog", "policy", "%s has cleanup.policy=%s", t.Name, settings["cleanup.policy"])
		}
		done(ok)
	}
	if engine.Chance(a.random, 50) {
		a.alterViaKafka(t, settings, finish)
		return
	}
	req := &protocol.AlterTopicRequest{Topic: t.Name, TopicID: t.ID, Settings: settings}
	a.client.Call(req, w.options.Patience, func(_ protocol.Message, err error) { finish(err == nil) })
}

// force asks a random broker to compact a partition. The response may never come.
func (a *compactionAdmin) force(t *Topic, number int32) {
	w, p := a.world, id.Partition{Topic: t.ID, Number: number}
	b := w.cluster.brokers[a.random.IntN(len(w.cluster.brokers))]
	if !b.Up() || b.dark {
		return
	}
	b.node.Router().Compact(p, func(resp partitions.CompactAnswer) {
		if resp.Err != nil {
			return
		}
		w.marks.count(MarkPassForced)
		w.trace.Event("compaction", "forced", "%v through offset %d", p, resp.Through)
		if w.requestedCompaction(t.Name).policy == "" {
			w.violate(oracle.NewViolation("compacted-unasked",
				"%v was never given a compact policy, but a request to compact it succeeded", p))
		}
	})
}
