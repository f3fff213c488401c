package simulation

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// pipelinerNumber is the pipeliner's number among the producers.
const pipelinerNumber = firstKafka + 5

// drawUncommittedBytes draws a limit low enough for a pipeliner to overload partitions, or 0 for a
// run without a pipeliner.
func drawUncommittedBytes(r *rand.Rand) int {
	if engine.Chance(r, 60) {
		return 0
	}
	return 1 << engine.Between(r, 11, 14)
}

// pipeliner is a Kafka producer like librdkafka's default one: it has no idempotence and sends many
// requests without waiting for responses. Its bursts exceed Options.UncommittedBytes.
type pipeliner struct {
	world  *World
	client *KafkaClient
	routes kafkaRoutes
	random *rand.Rand
}

// burst is a pipeliner's series of batches on one connection.
type burst struct {
	*oracle.Burst
	topic *Topic
	link  *kafkaLink
	acks  int16
	size  int // the target number of batches
}

func (w *World) startPipeliner() {
	client := w.newKafkaClient("pipeliner")
	p := &pipeliner{world: w, client: client, routes: kafkaRoutes{client: client}, random: w.streams.Named("pipeliner")}
	p.pause()
}

// timeout is long enough for most bursts to be appended.
func (p *pipeliner) timeout() time.Duration { return p.world.options.Patience + 4*time.Second }

// pause starts the next burst after a while, as long as there is load.
func (p *pipeliner) pause() {
	p.world.scheduler.At(p.client.instance, time.Duration(engine.Between(p.random, 50, 800))*time.Millisecond, func() {
		switch {
		case !p.world.load:
		case !p.world.plan.Turn(p.client.name):
			p.pause()
		default:
			p.routes.fresh(p.timeout(), p.begin)
		}
	})
}

// begin connects to a partition's leader, or to a broker that has to forward.
func (p *pipeliner) begin() {
	topic := p.world.topics[p.random.IntN(p.world.options.Topics)]
	b := &burst{topic: topic, acks: int16(-p.random.IntN(2)), size: engine.Between(p.random, 4, 24), Burst: &oracle.Burst{
		Partition: id.Partition{Topic: topic.ID, Number: p.random.Int32N(topic.Partitions)},
		Retriable: map[*oracle.Send]bool{},
	}}
	at, known := p.routes.leader(topic.Name, b.Partition.Number)
	if !known || engine.Chance(p.random, 50) {
		at = p.routes.randomBroker()
	}
	p.listEnd(at, b, func(from id.Offset, ok bool) {
		b.link = p.client.link(at)
		if !ok || b.link == nil {
			p.pause()
			return
		}
		p.world.history.Bursts = append(p.world.history.Bursts, b.Burst)
		p.continueBurst(b, from)
	})
}

// continueBurst sends the remaining batches. The response to a last request then shows that the
// broker has dealt with all of them and kept the connection open.
func (p *pipeliner) continueBurst(b *burst, from id.Offset) {
	switch {
	case p.client.link(b.link.at) != b.link:
		p.pause()
	case len(b.Sends) < b.size && p.world.load:
		p.produce(b)
		gap := time.Duration(0)
		if engine.Chance(p.random, 15) { // so that some batches arrive after an earlier one has failed
			gap = time.Duration(engine.Between(p.random, 1, 200)) * time.Millisecond
		}
		p.world.scheduler.At(p.client.instance, gap, func() { p.continueBurst(b, from) })
	default:
		p.listEnd(b.link.at, b, func(until id.Offset, ok bool) {
			if ok && b.acks == 0 {
				b.From, b.Until = from, until
			}
			p.pause()
		})
	}
}

// listEnd requests the end offset of the burst's partition.
func (p *pipeliner) listEnd(at catalog.Listener, b *burst, done func(end id.Offset, ok bool)) {
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Partition, partition.Timestamp = b.Partition.Number, -1
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = 4
	req.Topics = []kmsg.ListOffsetsRequestTopic{
		{Topic: b.topic.Name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}},
	}
	p.client.Ask(at, req, p.timeout(), func(resp kmsg.Response, err error) {
		if err == nil {
			if listed := resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]; listed.ErrorCode == 0 {
				done(id.Offset(listed.Offset), true)
				return
			}
		}
		p.routes.stale = true
		done(0, false)
	})
}

// produce sends one more batch of the burst. Sizes vary, so a small batch may fit where a large one
// has just been rejected.
func (p *pipeliner) produce(b *burst) {
	w, value := p.world, p.world.newValue()
	builder := batch.NewBuilder(batch.None)
	filling := p.random.IntN(w.options.UncommittedBytes / 2)
	r := w.newRecord(b.topic, value, filling, p.random)
	builder.Append(w.scheduler.Time()-value.Lag(), r.Key, r.Value, r.Headers)
	records, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		w.violate(oracle.NewViolation("workload", "cannot build a batch: %v", err))
		return
	}
	send := &oracle.Send{
		Client: pipelinerNumber, Partition: b.Partition, Values: []oracle.Value{value}, Quiet: b.acks == 0,
		Expected: protocol.NoOffset, Invoked: w.scheduler.Now(), Base: -1, Tries: 1,
	}
	b.Sends, w.history.Sends = append(b.Sends, send), append(w.history.Sends, send)
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = int16(engine.Between(p.random, 3, 11)), b.acks, int32(engine.Between(p.random, 0, 3000))
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: b.topic.Name, Partitions: []kmsg.ProduceRequestTopicPartition{
		{Partition: b.Partition.Number, Records: slices.Clone(records)},
	}}}
	if b.acks == 0 {
		b.link.sendWithoutResponse(req)
		return
	}
	p.client.Ask(b.link.at, req, p.timeout(), func(resp kmsg.Response, err error) {
		if err == nil {
			p.record(b, send, &resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0])
		}
	})
}

// record enters the response to a batch into the history.
func (p *pipeliner) record(b *burst, send *oracle.Send, resp *kmsg.ProduceResponseTopicPartition) {
	send.Completed = p.world.scheduler.Now()
	if resp.ErrorCode == 0 {
		send.Outcome, send.Base = oracle.OutcomeAcknowledged, id.Offset(resp.BaseOffset)
		p.world.acknowledged(send)
		return
	}
	p.routes.stale = true
	b.Retriable[send] = resp.ErrorCode != kafkaDatedAhead
	if code, known := kafkaCodes[resp.ErrorCode]; known && code != protocol.CodeOutcomeUnknown {
		send.Outcome = oracle.OutcomeFailed
	}
}
