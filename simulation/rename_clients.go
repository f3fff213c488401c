package simulation

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

const (
	errKafkaOutOfOrder     kafkaError = 45
	errKafkaUnknownTopicID kafkaError = 100
)

// nameProducerStyle is how a client library treats a name that passes to another topic.
type nameProducerStyle struct {
	version  int16 // of Produce; 13 has the topic's ID instead of its name
	restarts bool  // it starts at sequence 0 when the ID changes, in the same epoch
}

// nameProducer is an idempotent Kafka producer for one name. Like real ones, it counts sequences by name,
// and keeps the topic's ID until that gets an error.
type nameProducer struct {
	nameProducerStyle
	workload *renameWorkload
	client   *KafkaClient

	busy     bool
	uuid     [16]byte
	resolved bool      // uuid has had no error
	seen     id.Offset // the catalog version behind uuid; it avoids brokers with an older one
	producer id.Producer
	sequence int32
	doubtful bool // a request of producer may still take effect

	batch  []byte        // that is not acknowledged yet, or nil
	copies []topicOffset // where replicas have appended it
}

// topicOffset locates a record in a topic with one partition.
type topicOffset struct {
	topic  id.TopicID
	offset id.Offset
}

// producedName is the name that the producers write to.
const producedName = contestedPrefix + "a"

func (p *nameProducer) step() {
	x := p.workload
	brokers := x.world.cluster.brokers
	b, _ := x.world.cluster.leads(id.Partition{Topic: x.catalog.ByName.At(producedName)})
	if b == nil || engine.Chance(x.random, 30) {
		b = brokers[x.random.IntN(len(brokers))]
	}
	// A producer that is idle while the name is free keeps the former topic's ID.
	idle := x.catalog.Topic(producedName) == nil && engine.Chance(x.random, 80)
	if p.busy || idle || !b.Up() || b.node.Router().Catalog().Version < p.seen {
		return
	}
	if p.busy = true; p.resolved {
		p.produce(b)
	} else {
		p.resolve(b)
	}
}

func (p *nameProducer) resolve(b *Broker) {
	x := p.workload
	req := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new(producedName)}}}
	p.client.Ask(b.listener(), req, x.world.options.Patience, func(resp kmsg.Response, err error) {
		if p.busy = false; err != nil || resp.(*kmsg.MetadataResponse).Topics[0].ErrorCode != 0 {
			return
		}
		uuid := resp.(*kmsg.MetadataResponse).Topics[0].TopicID
		if p.restarts && uuid != p.uuid {
			p.sequence, p.batch, p.seen = 0, nil, x.catalog.Version
			if p.doubtful {
				p.producer = 0
			}
		}
		p.uuid, p.resolved = uuid, true
	})
}

func (p *nameProducer) produce(b *Broker) {
	w := p.workload.world
	if p.producer == 0 {
		const unassigned = 1 << 60 // brokers assign lower IDs
		p.producer, p.sequence, p.doubtful, p.batch = unassigned+id.Producer(w.newValue()), 0, false, nil
	}
	if p.batch == nil {
		builder := batch.NewBuilder(batch.None)
		builder.Append(b.node.Router().Now().Time, nil, w.newValue().Encode(0), nil)
		p.batch, _ = builder.Build(p.producer, 0, p.sequence) // only a codec can fail
		p.copies = nil
	}
	result := func(resp kmsg.Response) kmsg.ProduceResponseTopicPartition {
		return resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	}
	node, before := b.node, b.node.Router().Catalog()
	p.client.send(b.listener(), &kafkaCall{
		request: &kmsg.ProduceRequest{Version: p.version, Acks: -1, Topics: []kmsg.ProduceRequestTopic{{
			Topic: producedName, TopicID: p.uuid, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: p.batch}},
		}}},
		emitted: func(resp kmsg.Response) {
			if r := result(resp); r.ErrorCode == 0 && b.node == node {
				p.check(id.Offset(r.BaseOffset), before, node.Router().Catalog())
			}
		},
		done: func(resp kmsg.Response, err error) {
			if p.busy = false; err == nil && result(resp).ErrorCode != 0 {
				err = kafkaError(result(resp).ErrorCode)
			}
			switch err {
			case nil:
				p.sequence, p.batch = p.sequence+1, nil
			case errKafkaUnknownTopicID:
				p.resolved = false
			case errKafkaOutOfOrder, kafkaError(kafkaDatedAhead):
				p.producer = 0
			default:
				p.doubtful = true
			}
		},
	}, w.options.Patience)
}

// appending notes where the producer's batch is written.
func (p *nameProducer) appending(l *recordedLog, writes []partitions.Write) {
	if p.batch == nil {
		return
	}
	for _, write := range writes {
		for _, e := range write.Entries {
			if e.Type == partitions.EntryBatch && bytes.HasSuffix(e.Payload, p.batch[batch.HeaderSize:]) {
				h, _ := batch.ParseHeader(e.Payload)
				p.copies = append(p.copies, topicOffset{l.partition.Topic, h.BaseOffset})
			}
		}
	}
}

// check requires an acknowledged batch to be in a topic that has had the name during the request. The
// states are the broker's at its start and its end.
func (p *nameProducer) check(offset id.Offset, before, after *catalog.State) {
	named := func(c topicOffset) bool {
		return c.offset == offset && (before.ByName.At(producedName) == c.topic || c.topic >= before.NextTopic ||
			before.Undeletions != after.Undeletions)
	}
	if !slices.ContainsFunc(p.copies, named) {
		p.workload.world.violate(oracle.NewViolation("misrouted",
			"%s's batch %d for %s (%v) was acknowledged at offset %d, but it was written to %+v",
			p.client.name, p.sequence, producedName, before.ByName.At(producedName), offset, p.copies))
	}
}

// nameWorker works a queue in whichever topics have the contested names. The queue's state must follow
// each topic, so no accepted record comes again.
type nameWorker struct {
	workload *renameWorkload
	client   *Client
	busy     bool
	accepted map[topicOffset]bool
}

func (k *nameWorker) step() {
	x, w := k.workload, k.workload.world
	if k.busy || len(x.topics) == 0 {
		return
	}
	name := producedName
	if t := x.catalog.Topics.At(x.topics[x.random.IntN(len(x.topics))].ID); t != nil && engine.Chance(x.random, 50) {
		name = string(t.Name)
	}
	k.busy = true
	req := &protocol.AcquireRequest{Queue: contestedQueue, Topics: []string{name}, MaxRecords: 8, MaxBytes: 1 << 16}
	k.client.Call(req, w.options.Patience, func(m protocol.Message, err error) {
		if k.busy = false; err == nil {
			for _, d := range m.(*protocol.AcquireResponse).Deliveries {
				k.accept(d)
			}
		}
	})
}

func (k *nameWorker) accept(d protocol.Delivery) {
	w := k.workload.world
	req := &protocol.AcknowledgeRequest{Queue: contestedQueue}
	for _, a := range d.Acquired {
		for offset := a.Offset; offset < a.Offset+id.Offset(a.Count); offset++ {
			if k.accepted[topicOffset{d.TopicID, offset}] && w.damageMap.sole(id.Partition{Topic: d.TopicID}) == nil {
				w.violate(oracle.NewViolation("queue-returned", "offset %d of %s (%v) was accepted, but is delivered again",
					offset, d.Topic, d.TopicID))
			}
			req.Acks = append(req.Acks, protocol.Ack{
				Topic: d.Topic, QueueID: d.QueueID, Lock: d.Lock, Offset: offset, Count: 1, Type: protocol.AckAccept,
			})
		}
	}
	if k.busy = len(req.Acks) > 0; !k.busy {
		return
	}
	k.client.Call(req, w.options.Patience, func(m protocol.Message, err error) {
		if k.busy = false; err == nil {
			for i, result := range m.(*protocol.AcknowledgeResponse).Acks {
				k.accepted[topicOffset{d.TopicID, req.Acks[i].Offset}] = result.Err == nil
			}
		}
	})
}
