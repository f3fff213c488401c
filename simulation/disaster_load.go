package simulation

import (
	"errors"
	"slices"
	"strconv"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// disasterValueBytes is the largest value of a record.
const disasterValueBytes = 2 << 10

// disasterTopic writes, trims and reads one partition, and checks every response. Damage that a broker
// can detect excuses only errors, however many replicas it hits.
type disasterTopic struct {
	phase     *disaster
	partition id.Partition
	replicas  int
	trims     bool

	sent  map[string]bool // the records of all batches
	acked []*ackedBatch
	// trimmed is the highest requested log start, and start the highest that was confirmed since the
	// last tear.
	trimmed, start id.Offset
	torn           []*Broker // one for each damage that can look like a torn write
}

func (x *disaster) createTopic(name string, replicas int) {
	command := catalog.CreateTopic{
		Name: id.Topic(name), Partitions: 1, Placements: [][]id.Node{x.anyNodes(replicas)},
		Settings: map[string]string{"replicas": strconv.Itoa(replicas)},
	}
	x.load.call("create a topic in", catalog.Partition(), func(r *actors.Router, accept func(error) bool) {
		r.CreateTopic(command, func(created *catalog.Topic, err error) {
			if errors.Is(err, catalog.ErrTopicExists) {
				err = nil
			}
			if accept(err) {
				x.world.names.topics[created.ID] = name
				x.topics = append(x.topics, &disasterTopic{
					phase: x, partition: id.Partition{Topic: created.ID}, replicas: replicas,
					trims: engine.Chance(x.random, 40), sent: map[string]bool{},
				})
			}
		})
	})
}

// operate sends one request after another through random brokers, without waiting for responses.
func (t *disasterTopic) operate() {
	x := t.phase
	if !x.load.running {
		return
	}
	x.load.later(pollInterval/2, t.operate)
	b := x.world.operator.contact()
	switch {
	case b == nil:
	case len(t.acked) == 0 || engine.Chance(x.random, 70):
		t.produce(b.node.Router(), func(error) bool { return true })
	case t.trims && engine.Chance(x.random, 20):
		t.trim(b.node.Router(), t.acked[x.random.IntN(len(t.acked))].base)
	default:
		request := partitions.Fetch{Offset: t.acked[x.random.IntN(len(t.acked))].base, MaxBytes: 1 << 12}
		b.node.Router().Fetch(t.partition, request, func(a partitions.FetchAnswer) { t.checkBatches(a.Batches) })
	}
}

func (t *disasterTopic) produce(r *actors.Router, accept func(error) bool) {
	w, tears := t.phase.world, len(t.torn)
	builder := batch.NewBuilder(batch.None)
	builder.Append(w.scheduler.Time(), nil, w.newValue().Encode(t.phase.random.IntN(disasterValueBytes)), nil)
	built, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	panicOnError(err)
	t.sent[string(built[batch.HeaderSize:])] = true
	request := partitions.Produce{Batch: built, Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}
	r.Produce(t.partition, request, func(a partitions.ProduceAnswer) {
		if accept(a.Err) && a.Err == nil {
			w.trace.Event("producer", "acknowledged", "offset %d of %v", a.Base, t.partition)
			t.acked = append(t.acked, &ackedBatch{bytes: built, base: a.Base, safe: tears == len(t.torn)})
		}
	})
}

func (t *disasterTopic) trim(r *actors.Router, before id.Offset) {
	tears, raises := len(t.torn), before > t.trimmed // any other trim may only confirm one from before a tear
	t.trimmed = max(t.trimmed, before)
	r.DeleteRecords(t.partition, partitions.DeleteRecords{Before: before}, func(a partitions.DeleteAnswer) {
		if a.Err == nil && tears == len(t.torn) && raises {
			t.start = max(t.start, before)
		}
	})
}

// tear excuses the batches that are no longer on a quorum if a broker silently loses its tail.
func (t *disasterTopic) tear(hit *Broker) {
	x := t.phase
	t.torn, t.start = append(t.torn, hit), 0
	needed := t.replicas/2 + 1
	if x.hasMoved(t.partition) {
		needed = len(x.brokers) - t.replicas/2 // a quorum of any set of voters
	}
	for _, a := range t.acked {
		copies := 0
		for _, b := range x.brokers {
			if a.safe && !slices.Contains(t.torn, b) && b.logs != nil && b.drive.Missing(t.partition, a.base, a.bytes) == "" {
				copies++
			}
		}
		a.safe = copies >= needed
	}
}

// checkBatches checks that each batch was sent, and takes no other's offset.
func (t *disasterTopic) checkBatches(batches [][]byte) {
	for _, stored := range batches {
		h, err := batch.ParseHeader(stored)
		displaced := func(a *ackedBatch) bool { return a.safe && a.base == h.BaseOffset && !a.equal(stored) }
		if err != nil || !t.sent[string(stored[batch.HeaderSize:])] || slices.ContainsFunc(t.acked, displaced) {
			t.phase.world.violate(oracle.NewViolation("wrong-record",
				"%v has served a batch at offset %d that was not written there", t.partition, h.BaseOffset))
		}
	}
}

// probe writes once, reads all safe batches, and tries to read a deleted one.
func (t *disasterTopic) probe() {
	x := t.phase
	x.load.call("write to", t.partition, t.produce)
	wanted := slices.DeleteFunc(slices.Clone(t.acked), func(a *ackedBatch) bool { return !a.safe || a.base < t.trimmed })
	slices.SortFunc(wanted, func(a, b *ackedBatch) int { return int(a.base - b.base) })
	x.load.read(&rollbackTopic{partition: t.partition}, wanted)
	if t.start == 0 || t.replicas == 1 && !x.intact(t.partition) { // a sole replica can lose its log start
		return
	}
	for _, b := range x.running() {
		b.node.Router().Fetch(t.partition, partitions.Fetch{Offset: t.start - 1, MaxBytes: 1}, func(a partitions.FetchAnswer) {
			if len(a.Batches) > 0 {
				x.world.violate(oracle.NewViolation("deleted-served",
					"%s has served a record of %v below its log start %d", b.name, t.partition, t.start))
			}
		})
	}
}
