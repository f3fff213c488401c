package simulation

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// kafkaTranslator lets a native producer or consumer use the Kafka protocol. It translates
// requests, routes them by Metadata, and translates the responses back. Requests without a Kafka
// equivalent fail.
type kafkaTranslator struct {
	client *KafkaClient
	routes kafkaRoutes
	// transactions is kafkaV1 or kafkaV2 for a client that writes transactions or reads committed.
	transactions transactionProtocol
	coordinator  catalog.Listener // zero if unknown

	fetchSessions map[string]*kafkaFetchSession // by host
	readReplicas  map[id.Partition]catalog.Listener
	// outOfRange counts the fetches that got OFFSET_OUT_OF_RANGE. After one, a host takes a request for the end as
	// the consumer's reset, unless it directly follows one for the start.
	outOfRange map[hostPartition]int
}

type hostPartition struct {
	host      string
	partition id.Partition
}

// speakKafka switches a client to the Kafka protocol. It must not have connected yet.
func (c *Client) speakKafka() {
	k := c.world.newKafkaClient(c.name)
	k.instance = c.instance
	c.kafka = &kafkaTranslator{client: k, routes: kafkaRoutes{client: k}, fetchSessions: map[string]*kafkaFetchSession{}}
	c.kafka.readReplicas, c.kafka.outOfRange = map[id.Partition]catalog.Listener{}, map[hostPartition]int{}
}

// topics returns the topics that the client uses. Kafka clients identify topics by name, so they
// skip those created under load, whose names are reused.
func (c *Client) topics() []*Topic {
	if c.kafka != nil {
		return c.world.topics[:c.world.options.Topics]
	}
	return c.world.long.inUse(c.world.topics)
}

// call translates and sends a native request.
func (t *kafkaTranslator) call(k *call, timeout time.Duration) {
	k.cancel = func() {}
	switch r := k.request.(type) {
	case *protocol.InitProducerRequest:
		t.initProducer(k, timeout)
	case *protocol.MetadataRequest:
		t.metadata(k, timeout)
	case *protocol.ProduceRequest:
		t.routes.fresh(timeout, func() { t.produce(k, r, timeout) })
	case *protocol.FetchRequest:
		t.routes.fresh(timeout, func() { t.fetch(k, r, timeout) })
	case *protocol.ListOffsetsRequest:
		t.routes.fresh(timeout, func() { t.listOffsets(k, &r.Partitions[0], timeout) })
	case *protocol.InitTransactionsRequest:
		t.initTransactions(k, r, timeout)
	case *protocol.EndTransactionRequest:
		t.endTransaction(k, r, timeout)
	case *protocol.CommitOffsetsRequest:
		t.commitInTransaction(k, r, timeout)
	case *protocol.GroupOffsetsRequest:
		t.stableOffset(k, r, timeout)
	default:
		k.end(nil, errRefused)
	}
}

// version draws a request version from a range.
func (t *kafkaTranslator) version(low, high int) int16 {
	return int16(engine.Between(t.client.random, low, high))
}

// send sends a request to a listener. A failure marks the routes as stale.
func (t *kafkaTranslator) send(at catalog.Listener, k *kafkaCall, timeout time.Duration) {
	done := k.done
	k.done = func(r kmsg.Response, err error) {
		t.routes.stale = t.routes.stale || err != nil
		done(r, err)
	}
	t.client.send(at, k, timeout)
}

func (t *kafkaTranslator) initProducer(k *call, timeout time.Duration) {
	request := kmsg.NewPtrInitProducerIDRequest()
	request.Version = t.version(0, 4)
	t.send(t.routes.randomBroker(), &kafkaCall{request: request, done: func(r kmsg.Response, err error) {
		if err != nil {
			k.end(nil, err)
			return
		}
		resp := r.(*kmsg.InitProducerIDResponse)
		if rejection := t.nativeError(id.Partition{}, resp.ErrorCode); rejection != nil {
			k.end(nil, rejection)
			return
		}
		k.end(&protocol.InitProducerResponse{Producer: id.Producer(resp.ProducerID), Epoch: resp.ProducerEpoch}, nil)
	}}, timeout)
}

func (t *kafkaTranslator) metadata(k *call, timeout time.Duration) {
	request := kmsg.NewPtrMetadataRequest()
	request.Version = t.version(10, 12) // earlier versions have no topic IDs
	t.send(t.routes.randomBroker(), &kafkaCall{request: request, done: func(r kmsg.Response, err error) {
		if err != nil {
			k.end(nil, err)
			return
		}
		resp := &protocol.MetadataResponse{}
		for _, topic := range r.(*kmsg.MetadataResponse).Topics {
			resp.Topics = append(resp.Topics, protocol.MetadataTopic{
				Topic: *topic.Topic, TopicID: id.TopicID(binary.BigEndian.Uint64(topic.TopicID[8:])), Partitions: make([]protocol.MetadataPartition, len(topic.Partitions)),
			})
		}
		k.end(resp, nil)
	}}, timeout)
}

func (t *kafkaTranslator) produce(k *call, r *protocol.ProduceRequest, timeout time.Duration) {
	part := &r.Partitions[0]
	at, known := t.routes.leader(r.Topic, part.Partition)
	if !known {
		t.routes.stale = true
		k.end(nil, errRefused)
		return
	}
	p := id.Partition{Topic: r.TopicID, Number: part.Partition}
	request := kmsg.NewPtrProduceRequest()
	request.Version, request.Acks, request.TimeoutMillis = t.versionFor(3, 11), int16(r.Acks), int32(timeout.Milliseconds())
	if r.TransactionalID != "" {
		request.TransactionID = &r.TransactionalID
	}
	request.Topics = []kmsg.ProduceRequestTopic{{
		Topic: r.Topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: part.Partition, Records: part.Batch}},
	}}
	only := func(r kmsg.Response) *kmsg.ProduceResponseTopicPartition {
		return &r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	}
	t.send(at, &kafkaCall{request: request, emitted: func(response kmsg.Response) {
		if result := only(response); result.ErrorCode == 0 { // whatever the request's acks
			t.client.world.cluster.checkDurable(t.client.name, protocol.AcksQuorum, p, id.Offset(result.BaseOffset), k.batches[0])
		}
	}, done: func(response kmsg.Response, err error) {
		if err != nil {
			k.end(nil, err)
			return
		}
		result := only(response)
		k.end(&protocol.ProduceResponse{TopicID: r.TopicID, Partitions: []protocol.ProducedPartition{{
			Partition: part.Partition, Err: t.nativeError(p, result.ErrorCode), BaseOffset: id.Offset(result.BaseOffset), LogStart: id.Offset(result.LogStartOffset),
		}}}, nil)
	}}, timeout)
}

// fetch sends each leader a request for its partitions, and completes when all have responded.
func (t *kafkaTranslator) fetch(k *call, r *protocol.FetchRequest, timeout time.Duration) {
	resp := &protocol.FetchResponse{Partitions: make([]protocol.FetchedPartition, len(r.Partitions))}
	var leaders []catalog.Listener
	byLeader := map[catalog.Listener][]int{} // the indexes of each leader's partitions
	for i := range r.Partitions {
		at, known := t.source(r.Rack, &r.Partitions[i])
		if !known {
			t.routes.stale = true
			k.end(nil, errRefused)
			return
		}
		if byLeader[at] == nil {
			leaders = append(leaders, at)
		}
		byLeader[at] = append(byLeader[at], i)
	}
	left := len(leaders)
	for _, at := range leaders {
		parts := byLeader[at]
		t.fetchInSession(at, t.fetchRequest(r, parts), timeout, func(fetched []kmsg.FetchResponseTopicPartition, err error) {
			if err != nil {
				clear(t.readReplicas)
				k.end(nil, err)
				return
			}
			for n, p := range fetched {
				req := &r.Partitions[parts[n]]
				if kafkaCodes[p.ErrorCode] == protocol.CodeOffsetOutOfRange {
					t.outOfRange[hostPartition{at.Host, id.Partition{Topic: req.TopicID, Number: req.Partition}}]++
				}
				resp.Partitions[parts[n]] = t.fetched(req, &p)
				t.followRedirect(r.Rack, &p, &resp.Partitions[parts[n]])
			}
			left--
			if left == 0 {
				k.end(resp, nil)
			}
		})
	}
}

// fetchRequest builds a request for some of the partitions, which must belong to one topic.
func (t *kafkaTranslator) fetchRequest(r *protocol.FetchRequest, parts []int) *kmsg.FetchRequest {
	request := kmsg.NewPtrFetchRequest()
	request.Version = t.version(5, 12) // earlier versions have no log start offset
	if r.Rack != "" {
		request.Version, request.Rack = max(request.Version, rackFetchFrom), r.Rack
	}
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

// fetched converts one partition's fetch result.
func (t *kafkaTranslator) fetched(req *protocol.FetchPartition, p *kmsg.FetchResponseTopicPartition) protocol.FetchedPartition {
	result := protocol.FetchedPartition{
		Topic: req.Topic, TopicID: req.TopicID, Partition: req.Partition, Err: t.nativeError(id.Partition{Topic: req.TopicID, Number: req.Partition}, p.ErrorCode),
		LogStart: id.Offset(p.LogStartOffset), HighWatermark: id.Offset(p.HighWatermark), NextOffset: req.Offset,
		StableOffset: id.Offset(p.LastStableOffset),
	}
	if result.Err != nil {
		result.Err.Details.Asked, result.Err.Details.LogStart, result.Err.Details.LogEnd = req.Offset, result.LogStart, result.HighWatermark
	}
	for rest := p.RecordBatches; len(rest) > 0; {
		header, err := batch.ParseHeader(rest)
		if err != nil || header.Size() > len(rest) {
			t.client.world.violate(oracle.NewViolation("damage-served", "%s received an invalid batch from %s/%d: %v",
				t.client.name, req.Topic, req.Partition, err))
			break
		}
		if header.Records == 0 {
			t.client.world.violate(oracle.NewViolation("malformed-answer",
				"%s received a batch without records at offset %d of %s/%d",
				t.client.name, header.BaseOffset, req.Topic, req.Partition))
		}
		result.Batches, result.NextOffset = append(result.Batches, rest[:header.Size()]), header.NextOffset()
		rest = rest[header.Size():]
	}
	return result
}
