package simulation

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// keyClient sends requests to the topics of a keyWorkload, and has their responses checked.
type keyClient struct {
	*keyWorkload
	client  *Client
	timeout time.Duration
	codec   batch.Codec
	// versions has the versions that it has seen lately, of any key, and ids has its last appends with an ID.
	versions []id.Offset
	ids      []keyAppend
}

type keyAppend struct {
	topic *keyTopic
	key   []byte
	write oracle.KeyWrite
}

func (x *keyWorkload) newKeyClient(name string) *keyClient {
	c := &keyClient{keyWorkload: x, client: x.world.newClient(name), timeout: x.world.options.Patience}
	if engine.Chance(x.random, 50) {
		c.timeout += 2 * time.Second // a leader's own wait ends first
	}
	if engine.Chance(x.random, 40) {
		c.codec = batch.Codec(x.random.IntN(int(batch.Zstd) + 1))
	}
	return c
}

// startClients starts those that wait for each response, a producer for each protocol, and a probe on each broker.
func (x *keyWorkload) startClients() {
	w := x.world
	for i := range w.options.Keys.Clients {
		x.newKeyClient("key-client-" + engine.Letter(i)).next()
	}
	native, kafka := x.newKeyClient("key-producer"), x.newKeyClient("key-kafka-producer")
	kafka.client.speakKafka()
	x.repeat(native.client.name, 6*w.options.Pace, native.produce)
	x.repeat(kafka.client.name, 6*w.options.Pace, kafka.produce)
	for _, b := range w.cluster.brokers {
		c := x.newKeyClient("key-probe-" + engine.Letter(b.number))
		c.client.home, c.timeout = b, 5*time.Second
		x.repeat(c.client.name, 400*time.Millisecond, c.probe)
	}
}

// next pauses, and then does one operation.
func (c *keyClient) next() {
	c.after(2*c.world.options.Pace, func() {
		t := c.pick(c.client.name)
		if t == nil {
			c.next()
			return
		}
		switch key, draw := c.drawKey(), c.random.IntN(100); {
		case draw < 40:
			c.update(t, key)
		case draw < 50:
			c.insist(keyAppend{t, key, oracle.KeyWrite{IfVersion: oracle.NoVersion, IfNew: true, ID: c.drawID()}}, 4)
		case draw < 62:
			c.insist(keyAppend{t, key, oracle.KeyWrite{IfVersion: oracle.NoVersion, ID: c.drawID()}}, 4)
		case draw < 70 && len(c.ids) > 0:
			c.insist(c.ids[c.random.IntN(len(c.ids))], 1)
		default:
			c.readAll(t, c.drawRead(t, key), oracle.NoVersion, func(*protocol.ReadKeyResponse, id.Offset, error) { c.next() })
		}
	})
}

// probe sends a request without waiting for earlier ones, so that some reach a leader that is paused or cut off.
func (c *keyClient) probe(t *keyTopic) {
	key := c.drawKey()
	if engine.Chance(c.random, 50) {
		c.read(t, c.drawRead(t, key), func(*protocol.ReadKeyResponse, error) {})
		return
	}
	c.append(t, key, oracle.KeyWrite{IfVersion: id.Offset(c.random.IntN(4))}, func(error) {})
}

func (c *keyClient) newID() string { return "id-" + strconv.Itoa(int(c.world.newValue())) }

func (c *keyClient) drawID() string {
	if engine.Chance(c.random, 30) {
		return ""
	}
	return c.newID()
}

// update reads a key's newest record, and appends unless the key changes.
func (c *keyClient) update(t *keyTopic, key []byte) {
	req := c.newRead(t, key)
	req.NewestFirst, req.Limit = true, 1
	c.read(t, req, func(resp *protocol.ReadKeyResponse, err error) {
		if err != nil || !resp.Current {
			c.next()
			return
		}
		c.insist(keyAppend{t, key, oracle.KeyWrite{IfVersion: resp.Version, IfNew: resp.Version == oracle.NoVersion, ID: c.drawID()}}, 4)
	})
}

// insist appends, and retries with the same ID after an unknown outcome. At times it sends two attempts at once.
func (c *keyClient) insist(a keyAppend, attempts int) {
	if a.write.ID != "" {
		c.ids = append(c.ids[max(0, len(c.ids)-15):], a)
		if engine.Chance(c.random, 10) {
			c.append(a.topic, a.key, a.write, func(error) {})
		}
	}
	c.append(a.topic, a.key, a.write, func(err error) {
		if err != nil && outcomeOf(err) == protocol.Unknown && a.write.ID != "" && attempts > 1 {
			c.after(100*time.Millisecond, func() { c.insist(a, attempts-1) })
		} else {
			c.next()
		}
	})
}

func (c *keyClient) newRead(t *keyTopic, key []byte) *protocol.ReadKeyRequest {
	return &protocol.ReadKeyRequest{Topic: t.Name, TopicID: t.ID, Key: key, After: protocol.NoOffset, Before: protocol.NoOffset}
}

func (c *keyClient) drawRead(t *keyTopic, key []byte) *protocol.ReadKeyRequest {
	req := c.newRead(t, key)
	req.NewestFirst, req.Limit = engine.Chance(c.random, 50), []int32{0, 0, 3, 20}[c.random.IntN(4)]
	if n := len(c.versions); n > 0 && engine.Chance(c.random, 40) {
		req.After = c.versions[c.random.IntN(n)]
	}
	if n := len(c.versions); n > 0 && engine.Chance(c.random, 15) {
		req.Before = c.versions[c.random.IntN(n)]
	}
	return req
}

// readAll reads page after page, and returns the last one and the version that any has reported. Under load, it may
// stop earlier.
func (c *keyClient) readAll(t *keyTopic, req *protocol.ReadKeyRequest, version id.Offset,
	done func(*protocol.ReadKeyResponse, id.Offset, error)) {
	c.read(t, req, func(resp *protocol.ReadKeyResponse, err error) {
		if err == nil && resp.Current {
			version = resp.Version
		}
		if err != nil || !resp.More || c.world.load && engine.Chance(c.random, 15) {
			done(resp, version, err)
			return
		}
		next := *req
		if req.NewestFirst {
			next.Before = resp.Next
		} else {
			next.After = resp.Next
		}
		c.world.marks.count(MarkKeyPaged)
		c.readAll(t, &next, version, done)
	})
}

// read reads and checks one page.
func (c *keyClient) read(t *keyTopic, req *protocol.ReadKeyRequest, done func(*protocol.ReadKeyResponse, error)) {
	w, p := c.world, t.partition(t.placement.Partition(req.Key))
	page := &oracle.KeyPage{Request: req, Invoked: w.scheduler.Now(), Before: c.bounds(p)}
	h := w.transactions.history(p)
	open := h != nil && len(h.transactions.open) > 0
	c.client.Call(req, c.timeout, func(m protocol.Message, err error) {
		if err != nil {
			c.checkError(t, p, err)
			done(nil, err)
			return
		}
		resp := m.(*protocol.ReadKeyResponse)
		page.Response, page.Completed = resp, w.scheduler.Now()
		for r := range resp.Records.All() {
			page.Records = append(page.Records, oracle.Seen{Offset: r.Offset, Value: c.identify(&r)})
		}
		if w.damageMap.sole(p) != nil {
			page.Before = oracle.KeyBounds{} // the log start may be lost
		}
		w.trace.Event(c.client.name, "read key", "%q of %v: %v", req.Key, p, page)
		c.check(p, func(k *oracle.Keys) *oracle.Violation { return k.Read(page) })
		c.checkMisplaced(t, resp.Misplaced)
		c.countIf(MarkKeyTransactionAwaited, open)
		c.countIf(MarkKeyAbsent, resp.Current && resp.Version == oracle.NoVersion)
		c.countIf(MarkKeyCompactedRead, len(page.Records) > 0 && page.Records[0].Offset < page.Before.Settled)
		if resp.Version != oracle.NoVersion {
			c.versions = append(c.versions[max(0, len(c.versions)-15):], resp.Version)
		}
		done(resp, nil)
	})
}

// identify returns the value that a record carries, or 0 unless a client has sent exactly that record.
func (c *keyClient) identify(r *protocol.Record) oracle.Value {
	record := batch.Record{Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, batch.RecordHeader{Key: h.Name, Value: h.Value})
	}
	if v, ok := c.world.identify(&record); ok {
		return v
	}
	return 0
}

// checkMisplaced checks that a topic may have as many misplaced keys as a response reports.
func (c *keyClient) checkMisplaced(t *keyTopic, reported int64) {
	c.countIf(MarkKeyMisplacedCounted, reported > 0)
	if reported > t.misplaced {
		c.world.violate(oracle.NewViolation("key-misplaced-count", "%s has at most %d misplaced keys, but a response reports %d",
			t.Name, t.misplaced, reported))
	}
}

// checkError checks that an error is one that faults or the topic's setting explain.
func (c *keyClient) checkError(t *keyTopic, p id.Partition, err error) {
	w := c.world
	w.trace.Event(c.client.name, "failed", "%v: %v", p, err)
	w.checkPartitionError(p, t.Topic, err)
	switch rejection, ok := errors.AsType[*protocol.Error](err); {
	case !ok || rejection.Retriable || rejection.Outcome() == protocol.Unknown || datedAhead(err):
	case isAny(err, protocol.CodeUnknownTopic, protocol.CodeDamaged, protocol.CodeDiskFull):
	case isAny(err, protocol.CodeNotIndexed) && t.switched:
	case isAny(err, protocol.CodeMisplacedKeys):
		c.checkMisplaced(t, 1)
	default:
		w.violate(oracle.NewViolation("refused", "a valid request of %s to %v failed: %v", c.client.name, p, err))
	}
}

// build returns a batch with new values for some keys, and records that it is being sent as a write. Some are tombstones.
func (c *keyClient) build(t *keyTopic, p id.Partition, keys [][]byte, write *oracle.KeyWrite) []byte {
	w, builder := c.world, batch.NewBuilder(c.codec)
	builder.ShareCompressor(&c.compressor)
	for i, key := range keys {
		v := w.newValue()
		r := batch.Record{Key: key, Headers: []batch.RecordHeader{{Key: valueHeader, Value: v.Encode(0)}}}
		if engine.Chance(c.random, 85) {
			r.Value = v.Encode(c.random.IntN(1 << c.random.IntN(w.options.ValueBits+1)))
		}
		if i == len(keys)-1 && write.ID != "" {
			r.Headers = append(r.Headers, batch.RecordHeader{Key: protocol.IDHeader, Value: []byte(write.ID)})
		}
		w.keyed.add(v, &r)
		builder.Append(w.scheduler.Time()-v.Lag(), r.Key, r.Value, r.Headers)
		write.Values = append(write.Values, v)
	}
	built, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	panicOnError(err)
	if write.Invoked = w.scheduler.Now(); c.checkers[p] != nil {
		c.checkers[p].Sent(write)
	}
	if w.isTransactionTopic(t.Name) {
		w.transactions.register(&sentBatch{topic: t.Topic, partition: p, values: write.Values, keys: keys, ackedAt: -1, loggedAt: -1}, built, nil)
	}
	return slices.Clone(built)
}

// append makes one attempt to append one to three records by key. A duplicate counts as a success.
func (c *keyClient) append(t *keyTopic, key []byte, write oracle.KeyWrite, done func(error)) {
	w, p := c.world, t.partition(t.placement.Partition(key))
	built := c.build(t, p, slices.Repeat([][]byte{key}, max(1, c.random.IntN(4))), &write)
	req := &protocol.AppendKeyRequest{Topic: t.Name, TopicID: t.ID, Batch: built, IfVersion: write.IfVersion, IfNew: write.IfNew}
	c.client.Call(req, c.timeout, func(m protocol.Message, err error) {
		resp, _ := m.(*protocol.AppendKeyResponse)
		w.trace.Event(c.client.name, "appended to key", "%q of %v (if_version=%d, if_new=%v, ID %q): %+v, error %v",
			key, p, write.IfVersion, write.IfNew, write.ID, resp, err)
		switch rejection, _ := errors.AsType[*protocol.Error](err); {
		case err == nil && resp.Duplicate:
			w.marks.count(MarkKeyDuplicate)
			c.check(p, func(k *oracle.Keys) *oracle.Violation {
				return k.Duplicate(string(key), &write, resp.Version, w.scheduler.Now())
			})
		case err == nil:
			c.countIf(MarkKeyAppended, write.IfNew || write.IfVersion != oracle.NoVersion)
			c.acknowledged(p, &write, resp.Version)
		case isAny(err, protocol.CodeVersionMismatch):
			w.marks.count(MarkKeyConflict)
			c.check(p, func(k *oracle.Keys) *oracle.Violation {
				return k.Conflict(string(key), &write, rejection.Details.Version, w.scheduler.Now())
			})
		default:
			c.checkError(t, p, err)
			c.failed(p, &write, err)
		}
		if err != nil && outcomeOf(err) == protocol.NotDone || err == nil && resp.Duplicate {
			w.transactions.unregister(built)
		}
		done(err)
	})
}

func (c *keyClient) acknowledged(p id.Partition, write *oracle.KeyWrite, last id.Offset) {
	c.check(p, func(k *oracle.Keys) *oracle.Violation {
		return k.Acknowledged(write.Values[0], last, c.world.scheduler.Now())
	})
}

func (c *keyClient) failed(p id.Partition, write *oracle.KeyWrite, err error) {
	if outcomeOf(err) == protocol.NotDone {
		c.check(p, func(k *oracle.Keys) *oracle.Violation { return k.Refused(write) })
	}
}

// produce sends a plain batch with several keys. At times one is misplaced: a topic that has always had its index must
// refuse that.
func (c *keyClient) produce(t *keyTopic) {
	w, p := c.world, t.partition(c.random.Int32N(t.Partitions))
	keys := make([][]byte, engine.Between(c.random, 1, 6))
	for i := range keys {
		keys[i] = c.keyIn(t, p.Number)
	}
	key := c.drawKey()
	misplaced := t.placement.Misplaced(key, p.Number) && (t.careless || !t.switched && engine.Chance(c.random, 10))
	if misplaced {
		if keys[c.random.IntN(len(keys))] = key; t.switched {
			t.misplaced++
		}
	}
	write := &oracle.KeyWrite{IfVersion: oracle.NoVersion}
	built := c.build(t, p, keys, write)
	req := &protocol.ProduceRequest{
		Topic: t.Name, TopicID: t.ID, Acks: protocol.AcksQuorum,
		Partitions: []protocol.ProducePartition{{Partition: p.Number, Batch: built, ExpectEnd: protocol.NoOffset}},
	}
	c.client.Send(req, [][]byte{built}, c.timeout, func(m protocol.Message, err error) {
		resp, _ := m.(*protocol.ProduceResponse)
		if err == nil && resp.Partitions[0].Err != nil {
			err = resp.Partitions[0].Err
		}
		switch {
		case err == nil && misplaced && !t.switched:
			w.violate(oracle.NewViolation("key-misplaced", "%v has accepted the key %q from %s", p, key, c.client.name))
		case err == nil:
			c.acknowledged(p, write, resp.Partitions[0].BaseOffset+id.Offset(len(keys))-1)
			return
		case misplaced && isAny(err, protocol.CodeInvalidBatch):
			w.marks.count(MarkKeyMisplacedRefused)
		default:
			w.checkPartitionError(p, t.Topic, err)
		}
		c.failed(p, write, err)
	})
}

// appendedByKey checks that an acknowledged append by key is durable.
func (c *Client) appendedByKey(req *protocol.AppendKeyRequest, resp *protocol.AppendKeyResponse) {
	if first, next, _ := batch.Offsets(req.Batch); !resp.Duplicate {
		p := id.Partition{Topic: resp.TopicID, Number: resp.Partition}
		c.world.cluster.checkDurable(c.name, protocol.AcksQuorum, p, resp.Version+1-(next-first), req.Batch)
	}
}
