package idle

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/dev/peers/workload"
)

const (
	// The pause before a retry doubles from minPause to maxPause.
	minPause, maxPause = 20 * time.Millisecond, 100 * time.Millisecond
	// lastProduceByName is the last version of Produce that names its topics.
	lastProduceByName = 12
)

type partition struct {
	topic string
	index int32
}

// A prober writes single records without idempotence. Unlike a client library, it sends a record to
// a new leader while the old one has not responded, so its times contain no request timeout. It
// identifies a broker by its index in seeds.
type prober struct {
	client *kgo.Client
	seeds  []string
}

// layout is one broker's view of some topics.
type layout struct {
	leaders   map[partition]int // -1 for none
	unsettled int               // partitions without their preferred leader, or with a replica out of sync
}

func (p *prober) layout(ctx context.Context, broker int, topics []workload.Topic) (layout, error) {
	request := kmsg.NewPtrMetadataRequest()
	l := layout{leaders: map[partition]int{}}
	for _, t := range topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &t.Name})
		l.unsettled += t.Partitions
	}
	response, err := request.RequestWith(ctx, p.client.SeedBrokers()[broker])
	if err != nil {
		return l, err
	}
	indexes := map[int32]int{}
	for _, b := range response.Brokers {
		indexes[b.NodeID] = slices.Index(p.seeds, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	for _, t := range response.Topics {
		for _, state := range t.Partitions {
			leader, ok := indexes[state.Leader]
			if !ok {
				leader = -1
			}
			l.leaders[partition{*t.Topic, state.Partition}] = leader
			if ok && len(state.ISR) == brokers && state.Leader == state.Replicas[0] {
				l.unsettled--
			}
		}
	}
	return l, nil
}

// oneRecord returns a batch with a record of one byte.
func oneRecord() []byte {
	const lengthEnd, crcStart, crcEnd = 12, 17, 21
	record := kmsg.Record{Value: []byte("x")}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := (&kmsg.RecordBatch{PartitionLeaderEpoch: -1, Magic: 2, FirstTimestamp: now, MaxTimestamp: now,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, NumRecords: 1, Records: record.AppendTo(nil)}).AppendTo(nil)
	binary.BigEndian.PutUint32(batch[lengthEnd-4:], uint32(len(batch)-lengthEnd))
	binary.BigEndian.PutUint32(batch[crcStart:], crc32.Checksum(batch[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return batch
}

// write sends a broker one request with a record for each partition, and returns those that
// acknowledged it. Partitions of one topic must be adjacent.
func (p *prober) write(ctx context.Context, broker int, partitions []partition) (acked []partition) {
	request, batch := kmsg.NewPtrProduceRequest(), oneRecord()
	request.Acks, request.TimeoutMillis = -1, 10_000
	for i, to := range partitions {
		if i == 0 || to.topic != partitions[i-1].topic {
			request.Topics = append(request.Topics, kmsg.ProduceRequestTopic{Topic: to.topic})
		}
		t := &request.Topics[len(request.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: to.index, Records: batch})
	}
	response, err := request.RequestWith(ctx, p.client.SeedBrokers()[broker])
	if err != nil {
		return nil
	}
	for _, t := range response.Topics {
		for _, result := range t.Partitions {
			if result.ErrorCode == 0 {
				acked = append(acked, partition{t.Topic, result.Partition})
			}
		}
	}
	return acked
}

// maxRequestPartitions keeps a write within its timeout. The prober is not idempotent, so it would otherwise
// append all records again with every retry.
const maxRequestPartitions = 2500

// writeAll returns once every partition of the topics has acknowledged a record. It starts with the
// leaders in l, and has at most one request in flight to each broker. It asks all brokers but faulty
// for new leaders.
func (p *prober) writeAll(ctx context.Context, l layout, topics []workload.Topic, faulty int) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type response struct {
		broker int
		acked  []partition
	}
	var inFlight [brokers]bool
	pending, done := partitionsOf(topics), map[partition]bool{}
	responses, layouts := make(chan response, brokers), make(chan layout)
	go p.watch(ctx, topics, faulty, layouts)
	for send := true; len(pending) > 0; {
		for broker := 0; send && broker < brokers; broker++ {
			led := slices.DeleteFunc(slices.Clone(pending), func(to partition) bool {
				leader, ok := l.leaders[to]
				return !ok || leader != broker
			})
			if len(led) > 0 && !inFlight[broker] {
				inFlight[broker], led = true, led[:min(len(led), maxRequestPartitions)]
				go func() { responses <- response{broker, p.write(ctx, broker, led)} }()
			}
		}
		select {
		case l = <-layouts:
			send = true
		case r := <-responses:
			send, inFlight[r.broker] = false, false
			for _, to := range r.acked {
				done[to] = true
			}
			pending = slices.DeleteFunc(pending, func(to partition) bool { return done[to] })
		case <-ctx.Done():
			return fmt.Errorf("%d partitions have taken no write: %w", len(pending), ctx.Err())
		}
	}
	return nil
}

// watch sends the topics' layout after each pause, until ctx ends.
func (p *prober) watch(ctx context.Context, topics []workload.Topic, faulty int, layouts chan<- layout) {
	for broker, pause := 0, minPause; ; broker = (broker + 1) % brokers {
		if broker == faulty {
			continue
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
		pause = min(2*pause, maxPause)
		// Canceling a request would close its connection, and fail the next caller's request.
		if l, err := p.layout(context.WithoutCancel(ctx), broker, topics); err == nil {
			select {
			case layouts <- l:
			case <-ctx.Done():
			}
		}
	}
}
