package simulation

import (
	"errors"
	"fmt"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// mirrorCopier behaves like `troupe migrate run`. It keeps no state but its position in each partition,
// and at times forgets that too, as if it had been restarted.
type mirrorCopier struct {
	workload *migrationWorkload
	client   *Client
	next     map[id.Partition]id.Offset
}

// step lets the source grow, and then copies from it or follows its log start.
func (c *mirrorCopier) step(p *mirroredPartition, done func()) {
	x := c.workload
	if p.source.end() < p.copied+40 {
		p.source.grow(x.random, x.world.scheduler.Time())
	}
	if engine.Chance(x.random, 3) {
		clear(c.next)
	}
	if x.world.options.TrimEvery > 0 && engine.Chance(x.random, 3) {
		trimmer := &Trimmer{world: x.world, client: c.client, random: x.random}
		end := p.copied
		if harm := x.world.damageMap.sole(p.Partition); harm.Forgets(end) { // the only replica has lost its tail
			end = harm.From
		}
		trimmer.trim(p.topic.Topic, p.Number, trimmer.upTo(end))
	}
	c.copy(p, done)
}

// copy sends one request: for the next batches, or for the partition's end if that is unknown.
func (c *mirrorCopier) copy(p *mirroredPartition, done func()) {
	x, w := c.workload, c.workload.world
	req := &protocol.RestoreRecordsRequest{Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.Number}
	if from, known := c.next[p.Partition]; known {
		req.From = from
		req.Batches, req.Next = p.source.read(from, engine.Between(x.random, 1, 5))
	}
	c.client.Call(req, x.timeout(), func(m protocol.Message, err error) {
		switch {
		case err == nil:
			end := max(req.Next, m.(*protocol.RestoreRecordsResponse).HighWatermark)
			p.recordCopy(c.client.name, end)
			if c.next == nil {
				c.next = map[id.Partition]id.Offset{}
			}
			c.next[p.Partition] = end
		case p.topic.cutoverRequested &&
			(errors.Is(err, protocol.CodeInvalidRequest) || errors.Is(err, protocol.CodeInvalidBatch)):
			w.marks.count(MarkMirrorCopyRejected)
		default:
			w.checkPartitionError(p.Partition, p.topic.Topic, err)
		}
		done()
	})
}

// copied checks that the batches of a RestoreRecords request are durable when it is acknowledged.
func (c *Client) copied(req *protocol.RestoreRecordsRequest) {
	for _, b := range req.Batches {
		if h, err := batch.ParseHeader(b); err == nil && h.Records > 0 {
			p := id.Partition{Topic: req.TopicID, Number: req.Partition}
			c.world.cluster.checkDurable(c.name, protocol.AcksQuorum, p, h.BaseOffset, b)
		}
	}
}

// write sends one record once, and reports whether it was acknowledged.
func (x *migrationWorkload) write(c *Client, p *mirroredPartition, done func(acknowledged bool)) {
	w := x.world
	value := fmt.Sprint(producedPrefix, w.newValue())
	builder := batch.NewBuilder(batch.None)
	builder.Append(w.scheduler.Time(), nil, []byte(value), nil)
	built, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	panicOnError(err)
	req := &protocol.ProduceRequest{
		Topic: p.topic.Name, TopicID: p.topic.ID, Acks: protocol.AcksQuorum,
		Partitions: []protocol.ProducePartition{{Partition: p.Number, Batch: built, ExpectEnd: protocol.NoOffset}},
	}
	c.Send(req, [][]byte{built}, x.timeout(), func(m protocol.Message, err error) {
		if err != nil {
			done(false)
			return
		}
		result := &m.(*protocol.ProduceResponse).Partitions[0]
		if result.Err == nil {
			w.marks.count(MarkMirrorWritten)
			p.recordContent(c.name, result.BaseOffset, value)
		} else {
			c.moveOn()
		}
		done(result.Err == nil)
	})
}

// readSome reads once, usually near the end of what is known.
func (x *migrationWorkload) readSome(c *Client, p *mirroredPartition, done func()) {
	from := max(0, p.end-id.Offset(x.random.IntN(10)))
	if engine.Chance(x.random, 20) {
		from = id.Offset(x.random.Int64N(int64(p.end) + 1))
	}
	x.read(c, p, from, func(id.Offset) { done() })
}

// readAll reads from an offset until it has passed all that is known to exist.
func (x *migrationWorkload) readAll(c *Client, p *mirroredPartition, from id.Offset, done func()) {
	if from >= p.end || p.excused() {
		done()
		return
	}
	x.read(c, p, from, func(next id.Offset) {
		x.after(x.world.options.Pace, func() { x.readAll(c, p, next, done) })
	})
}

// read fetches once and checks the records. done gets the offset to continue at.
func (x *migrationWorkload) read(c *Client, p *mirroredPartition, from id.Offset, done func(next id.Offset)) {
	w := x.world
	req := &protocol.FetchRequest{
		MinBytes: 1, MaxBytes: 1 << (9 + x.random.Int32N(6)), WaitMillis: x.random.Int32N(100),
		Partitions: []protocol.FetchPartition{{Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.Number, Offset: from}},
	}
	c.Call(req, x.timeout(), func(m protocol.Message, err error) {
		if err != nil {
			done(from)
			return
		}
		resp := &m.(*protocol.FetchResponse).Partitions[0]
		if resp.Err != nil {
			w.checkPartitionError(p.Partition, p.topic.Topic, resp.Err)
			c.moveOn()
			if errors.Is(resp.Err, protocol.CodeOffsetOutOfRange) {
				from = max(from, resp.Err.Details.LogStart)
			}
			done(from)
			return
		}
		records, next, err := decodeFetched(resp, from)
		if err != nil {
			w.violate(oracle.NewViolation("damage-served", "%s received an invalid batch from %v: %v", c.name, p.Partition, err))
		}
		p.recordRead(c.name, from, next, records)
		done(next)
	})
}

// decodeFetched returns a response's records from an offset on, without markers, and the next offset.
func decodeFetched(resp *protocol.FetchedPartition, from id.Offset) (records []batch.Record, next id.Offset, err error) {
	next = max(from, resp.NextOffset)
	for _, b := range resp.Batches {
		if h, _ := batch.ParseHeader(b); h.Control() { // Decode reports an invalid header
			continue
		}
		decoded, err := batch.Decode(nil, b, 1<<20)
		if err != nil {
			return nil, from, err
		}
		records = append(records, decoded...)
	}
	return slices.DeleteFunc(records, func(r batch.Record) bool { return r.Offset < from }), next, nil
}

// movesConsumer reports whether the run has a movedConsumer: a quarter of those that ask for mirrors do.
func (c Config) movesConsumer() bool { return c.Mirrors == MirrorsAlways && c.Seed%4 == 3 }

// movedConsumer brings positions from the source, which may be beyond the end of the mirror. Its group
// never commits in this cluster, so until the cut-over each copy of its offset must be taken.
type movedConsumer struct {
	workload *migrationWorkload
	client   *Client
}

func (c *movedConsumer) step(p *mirroredPartition, done func()) {
	x := c.workload
	if p.topic.cutoverRequested {
		done()
		return
	}
	at := max(0, p.source.end()+id.Offset(engine.Between(x.random, 0, 10))-5)
	req := &protocol.CopyOffsetsRequest{Group: "mirror-readers", Offsets: []protocol.OffsetCommit{
		{Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.Number, Offset: at},
	}}
	c.client.Call(req, x.timeout(), func(m protocol.Message, err error) {
		if err == nil && !p.topic.cutoverRequested {
			// A delayed request may have replaced the offset, but only with another copy.
			if o := m.(*protocol.CopyOffsetsResponse).Offsets[0]; o.Err == nil && (o.Own || o.Offset < 0) {
				p.violate("mirror-offset-kept", "a copy of offset %d has left %+v", at, o)
			}
		}
		c.fetch(p, at, done)
	})
}

func (c *movedConsumer) fetch(p *mirroredPartition, at id.Offset, done func()) {
	req := &protocol.FetchRequest{MinBytes: 1, MaxBytes: 512, WaitMillis: 20, Partitions: []protocol.FetchPartition{
		{Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.Number, Offset: at},
	}}
	c.client.Call(req, c.workload.timeout(), func(m protocol.Message, err error) {
		if err == nil && !p.topic.cutoverRequested {
			e := m.(*protocol.FetchResponse).Partitions[0].Err
			if e != nil && errors.Is(e, protocol.CodeOffsetOutOfRange) && at >= e.Details.LogStart {
				p.violate("mirror-resets-consumer", "a fetch from offset %d before the cut-over failed: %v", at, e)
			}
		}
		done()
	})
}
