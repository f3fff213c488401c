package simulation

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// kafkaTranslator has a producer or consumer speak Kafka's protocol: it puts their requests into it, sends them to where Metadata says, and
// puts the answers into theirs. What Kafka's protocol has no word for is refused.
type kafkaTranslator struct {
	client *KafkaClient
	routes kafkaRoutes
	// transactions is kafkaV1 or kafkaV2 for a client that writes transactions or reads committed.
	transactions transactionProtocol
	coordinator  catalog.Listener // zero if unknown

	fetchSessions map[string]*kafkaFetchSession // by host
}

// speakKafka has a client that has not connected yet speak Kafka's protocol from now on.
func (c *Client) speakKafka() {
	k := c.world.newKafkaClient(c.name)
	k.life = c.life
	c.kafka = &kafkaTranslator{client: k, routes: kafkaRoutes{client: k}, fetchSessions: map[string]*kafkaFetchSession{}}
}

// topics are those that the client works on. Kafka's clients know topics by their names, and those that were made under load share theirs.
func (c *Client) topics() []*Topic {
	if c.kafka != nil {
		return c.world.topics[:c.world.options.Topics]
	}
	return c.world.topics
}

// call sends a request of a producer's or consumer's.
func (t *kafkaTranslator) call(k *call, patience time.Duration) {
	k.cancel = func() {}
	switch r := k.request.(type) {
	case *protocol.InitProducerRequest:
		t.initProducer(k, patience)
	case *protocol.MetadataRequest:
		t.metadata(k, patience)
	case *protocol.ProduceRequest:
		t.routes.fresh(patience, func() { t.produce(k, r, patience) })
	case *protocol.FetchRequest:
		t.routes.fresh(patience, func() { t.fetch(k, r, patience) })
	case *protocol.ListOffsetsRequest:
		t.routes.fresh(patience, func() { t.listOffsets(k, &r.Partitions[0], patience) })
	case *protocol.InitTransactionsRequest:
		t.initTransactions(k, r, patience)
	case *protocol.EndTransactionRequest:
		t.endTransaction(k, r, patience)
	case *protocol.CommitOffsetsRequest:
		t.commitInTransaction(k, r, patience)
	case *protocol.GroupOffsetsRequest:
		t.stableOffset(k, r, patience)
	default:
		k.end(nil, errRefused)
	}
}

// version draws one of those that a client may speak.
func (t *kafkaTranslator) version(least, most int) int16 {
	return int16(between(t.client.random, least, most))
}

// ask sends a request to a listener. What goes wrong may be the routes' fault.
func (t *kafkaTranslator) ask(at catalog.Listener, k *kafkaCall, patience time.Duration) {
	done := k.done
	k.done = func(r kmsg.Response, err error) {
		t.routes.stale = t.routes.stale || err != nil
		done(r, err)
	}
	t.client.ask(at, k, patience)
}

func (t *kafkaTranslator) initProducer(k *call, patience time.Duration) {
	request := kmsg.NewPtrInitProducerIDRequest()
	request.Version = t.version(0, 4)
	t.ask(t.routes.anyone(), &kafkaCall{request: request, done: func(r kmsg.Response, err error) {
		if err != nil {
			k.end(nil, err)
			return
		}
		answer := r.(*kmsg.InitProducerIDResponse)
		if refused := t.refusal(id.Partition{}, answer.ErrorCode); refused != nil {
			k.end(nil, refused)
			return
		}
		k.end(&protocol.InitProducerResponse{Producer: id.Producer(answer.ProducerID), Epoch: answer.ProducerEpoch}, nil)
	}}, patience)
}

func (t *kafkaTranslator) metadata(k *call, patience time.Duration) {
	request := kmsg.NewPtrMetadataRequest()
	request.Version = t.version(10, 12) // before, topics have no ids
	t.ask(t.routes.anyone(), &kafkaCall{request: request, done: func(r kmsg.Response, err error) {
		if err != nil {
			k.end(nil, err)
			return
		}
		answer := &protocol.MetadataResponse{}
		for _, topic := range r.(*kmsg.MetadataResponse).Topics {
			answer.Topics = append(answer.Topics, protocol.MetadataTopic{
				Topic: *topic.Topic, TopicID: id.TopicID(binary.BigEndian.Uint64(topic.TopicID[8:])), Partitions: make([]protocol.MetadataPartition, len(topic.Partitions)),
			})
		}
		k.end(answer, nil)
	}}, patience)
}

func (t *kafkaTranslator) produce(k *call, r *protocol.ProduceRequest, patience time.Duration) {
	asked := &r.Partitions[0]
	at, known := t.routes.leader(r.Topic, asked.Partition)
	if !known {
		t.routes.stale = true
		k.end(nil, errRefused)
		return
	}
	p := id.Partition{Topic: r.TopicID, Number: asked.Partition}
	request := kmsg.NewPtrProduceRequest()
	request.Version, request.Acks, request.TimeoutMillis = t.versionFor(3, 11), int16(r.Acks), int32(patience.Milliseconds())
	if r.TransactionalID != "" {
		request.TransactionID = &r.TransactionalID
	}
	request.Topics = []kmsg.ProduceRequestTopic{{
		Topic: r.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: asked.Partition, Records: asked.Batch}},
	}}
	only := func(r kmsg.Response) *kmsg.ProduceResponseTopicPartition {
		return &r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	}
	t.ask(at, &kafkaCall{request: request, emitted: func(response kmsg.Response) {
		if answer := only(response); answer.ErrorCode == 0 {
			t.client.world.cluster.promised(t.client.name, r.Acks, p, id.Offset(answer.BaseOffset), k.batches[0])
		}
	}, done: func(response kmsg.Response, err error) {
		if err != nil {
			k.end(nil, err)
			return
		}
		answer := only(response)
		k.end(&protocol.ProduceResponse{TopicID: r.TopicID, Partitions: []protocol.ProducedPartition{{
			Partition: asked.Partition, Err: t.refusal(p, answer.ErrorCode), BaseOffset: id.Offset(answer.BaseOffset), LogStart: id.Offset(answer.LogStartOffset),
		}}}, nil)
	}}, patience)
}

// fetch asks each leader for its partitions, and answers when the last has.
func (t *kafkaTranslator) fetch(k *call, r *protocol.FetchRequest, patience time.Duration) {
	answer := &protocol.FetchResponse{Partitions: make([]protocol.FetchedPartition, len(r.Partitions))}
	var leaders []catalog.Listener
	asked := map[catalog.Listener][]int{} // the partitions of each of leaders
	for i := range r.Partitions {
		at, known := t.routes.leader(r.Partitions[i].Topic, r.Partitions[i].Partition)
		if !known {
			t.routes.stale = true
			k.end(nil, errRefused)
			return
		}
		if asked[at] == nil {
			leaders = append(leaders, at)
		}
		asked[at] = append(asked[at], i)
	}
	left := len(leaders)
	for _, at := range leaders {
		parts := asked[at]
		t.fetchInSession(at, t.fetchRequest(r, parts), patience, func(fetched []kmsg.FetchResponseTopicPartition, err error) {
			if err != nil {
				k.end(nil, err)
				return
			}
			for n, p := range fetched {
				answer.Partitions[parts[n]] = t.fetched(&r.Partitions[parts[n]], &p)
			}
			if left--; left == 0 {
				k.end(answer, nil)
			}
		})
	}
}

// fetchRequest asks for some of the partitions, which are of one topic.
func (t *kafkaTranslator) fetchRequest(r *protocol.FetchRequest, parts []int) *kmsg.FetchRequest {
	request := kmsg.NewPtrFetchRequest()
	request.Version = t.version(5, 12) // before, answers do not tell where a log begins
	request.MaxWaitMillis, request.MinBytes, request.MaxBytes = r.WaitMillis, r.MinBytes, r.MaxBytes
	if t.transactions != nativeTransactions {
		request.IsolationLevel = 1 // read_committed
	}
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic = r.Partitions[0].Topic
	for _, i := range parts {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = r.Partitions[i].Partition, int64(r.Partitions[i].Offset), r.MaxBytes
		topic.Partitions = append(topic.Partitions, p)
	}
	request.Topics = append(request.Topics, topic)
	return request
}

// fetched is what one partition had.
func (t *kafkaTranslator) fetched(asked *protocol.FetchPartition, p *kmsg.FetchResponseTopicPartition) protocol.FetchedPartition {
	told := protocol.FetchedPartition{
		Topic: asked.Topic, TopicID: asked.TopicID, Partition: asked.Partition, Err: t.refusal(id.Partition{Topic: asked.TopicID, Number: asked.Partition}, p.ErrorCode),
		LogStart: id.Offset(p.LogStartOffset), HighWatermark: id.Offset(p.HighWatermark), NextOffset: asked.Offset,
		StableOffset: id.Offset(p.LastStableOffset),
	}
	if told.Err != nil {
		told.Err.Details.Asked, told.Err.Details.LogStart, told.Err.Details.LogEnd = asked.Offset, told.LogStart, told.HighWatermark
	}
	for rest := p.RecordBatches; len(rest) > 0; {
		header, err := batch.ParseHeader(rest)
		if err != nil || header.Size() > len(rest) {
			t.client.world.violate(oracle.NewViolation("damage-served", "%s received an invalid batch from %s/%d: %v",
				t.client.name, asked.Topic, asked.Partition, err))
			break
		}
		if header.Records == 0 {
			t.client.world.violate(oracle.NewViolation("malformed-answer",
				"%s received a batch without records at offset %d of %s/%d",
				t.client.name, header.BaseOffset, asked.Topic, asked.Partition))
		}
		told.Batches, told.NextOffset = append(told.Batches, rest[:header.Size()]), header.NextOffset()
		rest = rest[header.Size():]
	}
	return told
}
