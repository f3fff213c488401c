package ceiling

import (
	"encoding/binary"
	"net"
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Keep is the topic config that makes the server hold a topic's batches. Its value is ignored.
const Keep = "keep"

// maxVersions lists the supported requests. Later versions identify topics by ID.
var maxVersions = map[kmsg.Key]int16{
	kmsg.Produce: 11, kmsg.Fetch: 12, kmsg.ListOffsets: 7, kmsg.Metadata: 9, kmsg.ApiVersions: 4,
	kmsg.CreateTopics: 5, kmsg.DeleteTopics: 5, kmsg.InitProducerID: 4,
}

// Positions in a record batch.
const (
	batchCountAt = 57
	batchHeader  = 61
)

type topic struct {
	keep       bool
	partitions []partition
}

type partition struct {
	end     int64  // the next offset
	bytes   []byte // the batches, if the topic keeps them
	batches []span
}

// span is the end of a batch, as an offset and as a position in partition.bytes.
type span struct {
	offset   int64
	position int
}

func (s *Server) handle(request kmsg.Request) kmsg.Response {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch response := request.ResponseKind().(type) {
	case *kmsg.ApiVersionsResponse:
		for key, version := range maxVersions {
			response.ApiKeys = append(response.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: version})
		}
		return response
	case *kmsg.InitProducerIDResponse:
		s.producers++
		response.ProducerID = s.producers
		return response
	case *kmsg.CreateTopicsResponse:
		for _, t := range request.(*kmsg.CreateTopicsRequest).Topics {
			keep := slices.ContainsFunc(t.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == Keep })
			s.topics[t.Topic] = &topic{keep: keep, partitions: make([]partition, max(t.NumPartitions, 1))}
			response.Topics = append(response.Topics, kmsg.CreateTopicsResponseTopic{Topic: t.Topic})
		}
		return response
	case *kmsg.DeleteTopicsResponse:
		for _, name := range request.(*kmsg.DeleteTopicsRequest).TopicNames {
			delete(s.topics, name)
			response.Topics = append(response.Topics, kmsg.DeleteTopicsResponseTopic{Topic: &name})
		}
		return response
	case *kmsg.MetadataResponse:
		return s.metadata(request.(*kmsg.MetadataRequest), response)
	case *kmsg.ListOffsetsResponse:
		return s.listOffsets(request.(*kmsg.ListOffsetsRequest), response)
	case *kmsg.ProduceResponse:
		return s.produce(request.(*kmsg.ProduceRequest), response)
	default:
		return s.fetch(request.(*kmsg.FetchRequest), response.(*kmsg.FetchResponse))
	}
}

// partition returns a partition, or nil and an error code.
func (s *Server) partition(name string, number int32) (*partition, int16) {
	if t := s.topics[name]; t != nil && number >= 0 && int(number) < len(t.partitions) {
		return &t.partitions[number], 0
	}
	return nil, kerr.UnknownTopicOrPartition.Code
}

func (s *Server) metadata(request *kmsg.MetadataRequest, response *kmsg.MetadataResponse) kmsg.Response {
	address := s.listener.Addr().(*net.TCPAddr)
	response.Brokers = []kmsg.MetadataResponseBroker{{Host: address.IP.String(), Port: int32(address.Port)}}
	response.ControllerID = 0
	for _, t := range request.Topics {
		result := kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: kerr.UnknownTopicOrPartition.Code}
		if t.Topic != nil && s.topics[*t.Topic] != nil {
			result.ErrorCode = 0
			for i := range s.topics[*t.Topic].partitions {
				result.Partitions = append(result.Partitions,
					kmsg.MetadataResponseTopicPartition{Partition: int32(i), LeaderEpoch: -1, Replicas: []int32{0}, ISR: []int32{0}})
			}
		}
		response.Topics = append(response.Topics, result)
	}
	return response
}

// listOffsets returns the end for the timestamp -1, and the start for any other.
func (s *Server) listOffsets(request *kmsg.ListOffsetsRequest, response *kmsg.ListOffsetsResponse) kmsg.Response {
	for _, t := range request.Topics {
		results := make([]kmsg.ListOffsetsResponseTopicPartition, len(t.Partitions))
		for i, wanted := range t.Partitions {
			p, code := s.partition(t.Topic, wanted.Partition)
			results[i] = kmsg.ListOffsetsResponseTopicPartition{Partition: wanted.Partition, ErrorCode: code, LeaderEpoch: -1}
			if p != nil && wanted.Timestamp == -1 {
				results[i].Offset = p.end
			}
		}
		response.Topics = append(response.Topics, kmsg.ListOffsetsResponseTopic{Topic: t.Topic, Partitions: results})
	}
	return response
}

func (s *Server) produce(request *kmsg.ProduceRequest, response *kmsg.ProduceResponse) kmsg.Response {
	for _, t := range request.Topics {
		results := make([]kmsg.ProduceResponseTopicPartition, len(t.Partitions))
		for i, sent := range t.Partitions {
			result := &results[i]
			result.Default()
			result.Partition = sent.Partition
			var p *partition
			if p, result.ErrorCode = s.partition(t.Topic, sent.Partition); p == nil {
				continue
			}
			if len(sent.Records) < batchHeader {
				result.ErrorCode = kerr.CorruptMessage.Code
				continue
			}
			result.BaseOffset = p.append(sent.Records, s.topics[t.Topic].keep)
		}
		response.Topics = append(response.Topics, kmsg.ProduceResponseTopic{Topic: t.Topic, Partitions: results})
	}
	return response
}

// append counts the records of a batch, and returns its base offset.
func (p *partition) append(batch []byte, keep bool) int64 {
	base := p.end
	p.end += int64(binary.BigEndian.Uint32(batch[batchCountAt:]))
	if keep {
		p.bytes = append(binary.BigEndian.AppendUint64(p.bytes, uint64(base)), batch[8:]...)
		p.batches = append(p.batches, span{p.end, len(p.bytes)})
	}
	return base
}

// fetch responds at once, also if there are no records.
func (s *Server) fetch(request *kmsg.FetchRequest, response *kmsg.FetchResponse) kmsg.Response {
	left := int(request.MaxBytes)
	for _, t := range request.Topics {
		results := make([]kmsg.FetchResponseTopicPartition, len(t.Partitions))
		for i, wanted := range t.Partitions {
			result := &results[i]
			result.Default()
			result.Partition, result.RecordBatches = wanted.Partition, []byte{}
			var p *partition
			if p, result.ErrorCode = s.partition(t.Topic, wanted.Partition); p == nil {
				continue
			}
			result.HighWatermark, result.LastStableOffset = p.end, p.end
			if left > 0 {
				result.RecordBatches = p.read(wanted.FetchOffset, min(left, int(wanted.PartitionMaxBytes)))
				left -= len(result.RecordBatches)
			}
		}
		response.Topics = append(response.Topics, kmsg.FetchResponseTopic{Topic: t.Topic, Partitions: results})
	}
	return response
}

// read returns the batch with the offset, and as many further batches as fit into maxBytes.
func (p *partition) read(offset int64, maxBytes int) []byte {
	first := sort.Search(len(p.batches), func(i int) bool { return p.batches[i].offset > offset })
	if first == len(p.batches) {
		return []byte{}
	}
	start := 0
	if first > 0 {
		start = p.batches[first-1].position
	}
	end := sort.Search(len(p.batches), func(i int) bool { return p.batches[i].position-start > maxBytes })
	return p.bytes[start:p.batches[max(end-1, first)].position]
}
