package bench

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// Protocol encodes and decodes the few requests of a client protocol that repeated loads need.
type Protocol struct {
	Name string
	// Read returns the next response without its length prefix.
	Read    func(from *bufio.Reader) ([]byte, error)
	greet   func() []byte // the handshake request; nil if there is none
	ping    func() []byte // a request that costs the broker almost nothing
	produce func(topic string, partition int32, records []byte) []byte
	// written returns the batch's offset from a produce response without its length prefix.
	written         func(resp []byte) (int64, error)
	create          func(topic string, partitions int32) []byte
	pinged, created func(resp []byte) error
}

// Protocols returns the native protocol and Kafka's, in that order.
func Protocols() [2]Protocol {
	return [2]Protocol{
		{Name: "msgpack", Read: readFrame, create: createMsgpack, created: createdMsgpack, greet: greetMsgpack, ping: pingMsgpack, produce: produceMsgpack,
			written: writtenMsgpack, pinged: pingedMsgpack},
		{Name: "kafka", Read: readFrame, create: createKafka, created: createdKafka, ping: pingKafka, produce: produceKafka,
			written: writtenKafka, pinged: pingedKafka},
	}
}

// readFrame reads a length-prefixed response of either protocol.
func readFrame(from *bufio.Reader) ([]byte, error) {
	return protocol.ReadFrame(from, protocol.MaxFrameBytes)
}

func greetMsgpack() []byte {
	return joined(protocol.EncodeRequest(1, &protocol.HelloRequest{}))
}

func pingMsgpack() []byte {
	return joined(protocol.EncodeRequest(1, &protocol.PingRequest{}))
}

func pingedMsgpack(resp []byte) error {
	return decodeMsgpack(resp, new(protocol.PingResponse))
}

func createMsgpack(topic string, partitions int32) []byte {
	return joined(protocol.EncodeRequest(1, &protocol.CreateTopicRequest{Topic: topic, Partitions: partitions}))
}

func createdMsgpack(resp []byte) error {
	return decodeMsgpack(resp, new(protocol.CreateTopicResponse))
}

func produceMsgpack(topic string, partition int32, records []byte) []byte {
	return joined(protocol.EncodeRequest(1, &protocol.ProduceRequest{Topic: topic, Acks: protocol.AcksQuorum,
		Partitions: []protocol.ProducePartition{{Partition: partition, Batch: records, ExpectEnd: protocol.NoOffset}}}))
}

// joined returns a frame as one slice.
func joined(f protocol.Frame) []byte {
	payload := f.Payload()
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)
}

// decodeMsgpack decodes a response, or returns the error that it carries.
func decodeMsgpack(resp []byte, into protocol.Message) error {
	header, body, err := protocol.ParseResponse(resp)
	switch {
	case err != nil:
		return err
	case header.Err != nil:
		return header.Err
	}
	return body.Decode(into)
}

func writtenMsgpack(resp []byte) (int64, error) {
	var r protocol.ProduceResponse
	if err := decodeMsgpack(resp, &r); err != nil {
		return 0, err
	}
	if rejection := r.Partitions[0].Err; rejection != nil {
		return 0, rejection
	}
	return int64(r.Partitions[0].BaseOffset), nil
}

// The versions that current clients negotiate with this broker.
const (
	kafkaProduceVersion  = 11
	kafkaFetchVersion    = 12
	kafkaMetadataVersion = 12
	kafkaCreateVersion   = 7
)

// pingKafka requests metadata for no topic, because Kafka has no ping request.
func pingKafka() []byte {
	r := kmsg.NewPtrMetadataRequest()
	r.Version, r.Topics = kafkaMetadataVersion, []kmsg.MetadataRequestTopic{}
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("troupe bench")).AppendRequest(nil, r, 1)
}

func pingedKafka(resp []byte) error {
	return decodeKafka(resp, kafkaMetadataVersion, kmsg.NewPtrMetadataResponse())
}

func createKafka(topic string, partitions int32) []byte {
	r := kmsg.NewPtrCreateTopicsRequest()
	r.Version, r.TimeoutMillis = kafkaCreateVersion, 30_000
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = topic, partitions, -1 // the broker's default
	r.Topics = append(r.Topics, t)
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("troupe bench")).AppendRequest(nil, r, 1)
}

func createdKafka(resp []byte) error {
	r := kmsg.NewPtrCreateTopicsResponse()
	if err := decodeKafka(resp, kafkaCreateVersion, r); err != nil {
		return err
	}
	return kafkaError(r.Topics[0].ErrorCode)
}

func produceKafka(topic string, partition int32, records []byte) []byte {
	r := kmsg.NewPtrProduceRequest()
	r.Version, r.Acks, r.TimeoutMillis = kafkaProduceVersion, -1, 30_000
	r.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: records}}}}
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("troupe bench")).AppendRequest(nil, r, 1)
}

func fetchKafka(topic string, from int64, maxBytes int32) []byte {
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.MaxBytes, r.SessionEpoch = kafkaFetchVersion, maxBytes, -1
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = from, maxBytes
	r.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("troupe bench")).AppendRequest(nil, r, 1)
}

// decodeKafka decodes a response whose header is a correlation ID and no tagged fields.
func decodeKafka(resp []byte, version int16, into kmsg.Response) error {
	const header = 5
	if len(resp) < header {
		return fmt.Errorf("invalid response size: %d bytes", len(resp))
	}
	into.SetVersion(version)
	return into.ReadFrom(resp[header:])
}

func writtenKafka(resp []byte) (int64, error) {
	r := kmsg.NewPtrProduceResponse()
	if err := decodeKafka(resp, kafkaProduceVersion, r); err != nil {
		return 0, err
	}
	p := &r.Topics[0].Partitions[0]
	return p.BaseOffset, kafkaError(p.ErrorCode)
}

func fetchedKafka(resp []byte) (int64, error) {
	r := kmsg.NewPtrFetchResponse()
	if err := decodeKafka(resp, kafkaFetchVersion, r); err != nil {
		return 0, err
	}
	p := &r.Topics[0].Partitions[0]
	return int64(len(p.RecordBatches)), kafkaError(p.ErrorCode)
}

func kafkaError(code int16) error {
	if code == 0 {
		return nil
	}
	return fmt.Errorf("the response has error code %d", code)
}

// BatchOf builds an uncompressed batch of records from the payload.
func BatchOf(p *Payload, records int) ([]byte, error) {
	b := batch.NewBuilder(batch.None)
	for range records {
		key, value := p.Next()
		b.Append(id.Timestamp(time.Now().UnixMilli()), key, value, nil)
	}
	return b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
}
