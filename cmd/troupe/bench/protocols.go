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

// Protocol is one of those that a broker speaks, as far as a load needs it that sends one request over and over.
type Protocol struct {
	Name string
	// Read returns the next answer, without what frames it.
	Read    func(from *bufio.Reader) ([]byte, error)
	greet   func() []byte // the first request; nil: there is none
	ping    func() []byte // asks for an answer that costs a broker next to nothing
	produce func(topic string, partition int32, records []byte) []byte
	fetch   func(topic string, from int64, most int32) []byte
	// Both take an answer without its length: written returns the offset of the batch, fetched how many bytes of batches were read.
	written, fetched func(answer []byte) (int64, error)
	create           func(topic string, partitions int32) []byte
	pinged, created  func(answer []byte) error
}

// Protocols are the two, in the order in which they are told.
func Protocols() [2]Protocol {
	return [2]Protocol{
		{Name: "msgpack", Read: readFrame, create: createMsgpack, created: createdMsgpack, greet: greetMsgpack, ping: pingMsgpack, produce: produceMsgpack, fetch: fetchMsgpack,
			written: writtenMsgpack, fetched: fetchedMsgpack, pinged: pingedMsgpack},
		{Name: "kafka", Read: readFrame, create: createKafka, created: createdKafka, ping: pingKafka, produce: produceKafka, fetch: fetchKafka,
			written: writtenKafka, fetched: fetchedKafka, pinged: pingedKafka},
	}
}

// readFrame reads an answer that begins with its length, as those of both protocols do.
func readFrame(from *bufio.Reader) ([]byte, error) {
	return protocol.ReadFrame(from, protocol.MaxFrameBytes)
}

func greetMsgpack() []byte {
	return joined(protocol.EncodeRequest(1, &protocol.HelloRequest{}))
}

func pingMsgpack() []byte {
	return joined(protocol.EncodeRequest(1, &protocol.PingRequest{}))
}

func pingedMsgpack(answer []byte) error {
	return decodeMsgpack(answer, new(protocol.PingResponse))
}

func createMsgpack(topic string, partitions int32) []byte {
	return joined(protocol.EncodeRequest(1, &protocol.CreateTopicRequest{Topic: topic, Partitions: partitions}))
}

func createdMsgpack(answer []byte) error {
	return decodeMsgpack(answer, new(protocol.CreateTopicResponse))
}

func produceMsgpack(topic string, partition int32, records []byte) []byte {
	return joined(protocol.EncodeRequest(1, &protocol.ProduceRequest{Topic: topic, Acks: protocol.AcksQuorum,
		Partitions: []protocol.ProducePartition{{Partition: partition, Batch: records, ExpectEnd: protocol.NoOffset}}}))
}

func fetchMsgpack(topic string, from int64, most int32) []byte {
	return joined(protocol.EncodeRequest(1, &protocol.FetchRequest{MaxBytes: most,
		Partitions: []protocol.FetchPartition{{Topic: topic, Offset: id.Offset(from)}}}))
}

// joined is a frame in one piece.
func joined(f protocol.Frame) []byte {
	payload := f.Payload()
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(payload))), payload...)
}

// decodeMsgpack reads an answer that is no refusal.
func decodeMsgpack(answer []byte, into protocol.Message) error {
	header, body, err := protocol.ParseResponse(answer)
	switch {
	case err != nil:
		return err
	case header.Err != nil:
		return header.Err
	}
	return body.Decode(into)
}

func writtenMsgpack(answer []byte) (int64, error) {
	var r protocol.ProduceResponse
	if err := decodeMsgpack(answer, &r); err != nil {
		return 0, err
	}
	if refused := r.Partitions[0].Err; refused != nil {
		return 0, refused
	}
	return int64(r.Partitions[0].BaseOffset), nil
}

func fetchedMsgpack(answer []byte) (int64, error) {
	var r protocol.FetchResponse
	if err := decodeMsgpack(answer, &r); err != nil {
		return 0, err
	}
	if refused := r.Partitions[0].Err; refused != nil {
		return 0, refused
	}
	bytes := 0
	for _, b := range r.Partitions[0].Batches {
		bytes += len(b)
	}
	return int64(bytes), nil
}

// The versions that clients of 2026 speak with this broker.
const (
	kafkaProduceVersion  = 11
	kafkaFetchVersion    = 12
	kafkaMetadataVersion = 12
	kafkaCreateVersion   = 7
)

// pingKafka asks for the brokers and no topic: Kafka has no request that asks for nothing.
func pingKafka() []byte {
	r := kmsg.NewPtrMetadataRequest()
	r.Version, r.Topics = kafkaMetadataVersion, []kmsg.MetadataRequestTopic{}
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("troupe bench")).AppendRequest(nil, r, 1)
}

func pingedKafka(answer []byte) error {
	return decodeKafka(answer, kafkaMetadataVersion, kmsg.NewPtrMetadataResponse())
}

func createKafka(topic string, partitions int32) []byte {
	r := kmsg.NewPtrCreateTopicsRequest()
	r.Version, r.TimeoutMillis = kafkaCreateVersion, 30_000
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = topic, partitions, -1 // as the broker is set
	r.Topics = append(r.Topics, t)
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("troupe bench")).AppendRequest(nil, r, 1)
}

func createdKafka(answer []byte) error {
	r := kmsg.NewPtrCreateTopicsResponse()
	if err := decodeKafka(answer, kafkaCreateVersion, r); err != nil {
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

func fetchKafka(topic string, from int64, most int32) []byte {
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.MaxBytes, r.SessionEpoch = kafkaFetchVersion, most, -1
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = from, most
	r.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("troupe bench")).AppendRequest(nil, r, 1)
}

// decodeKafka reads an answer, which begins with a correlation and no tagged fields.
func decodeKafka(answer []byte, version int16, into kmsg.Response) error {
	const header = 5
	if len(answer) < header {
		return fmt.Errorf("invalid response size: %d bytes", len(answer))
	}
	into.SetVersion(version)
	return into.ReadFrom(answer[header:])
}

func writtenKafka(answer []byte) (int64, error) {
	r := kmsg.NewPtrProduceResponse()
	if err := decodeKafka(answer, kafkaProduceVersion, r); err != nil {
		return 0, err
	}
	p := &r.Topics[0].Partitions[0]
	return p.BaseOffset, kafkaError(p.ErrorCode)
}

func fetchedKafka(answer []byte) (int64, error) {
	r := kmsg.NewPtrFetchResponse()
	if err := decodeKafka(answer, kafkaFetchVersion, r); err != nil {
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

// BatchOf makes an uncompressed batch of records as the payload gives them.
func BatchOf(p *Payload, records int) ([]byte, error) {
	b := batch.NewBuilder(batch.None)
	for range records {
		key, value := p.Next()
		b.Append(id.Timestamp(time.Now().UnixMilli()), key, value, nil)
	}
	return b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
}
