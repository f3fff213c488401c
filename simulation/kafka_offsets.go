package simulation

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// The special timestamps of a ListOffsets request.
const (
	kafkaLatest   = -1
	kafkaEarliest = -2
)

// listOffsets first requests the partition's end and then the wanted offset, because a Kafka
// response has only one offset. The second request carries the leader epoch of the first response,
// so that both come from the same leader.
func (t *kafkaTranslator) listOffsets(k *call, query *protocol.OffsetPartition, timeout time.Duration) {
	since := int64(kafkaEarliest)
	if query.At == protocol.OffsetAtTime {
		since = int64(query.Time)
	}
	t.listOffset(k, query, kafkaLatest, -1, timeout, func(latest *kmsg.ListOffsetsResponseTopicPartition) {
		t.listOffset(k, query, since, latest.LeaderEpoch, timeout, func(second *kmsg.ListOffsetsResponseTopicPartition) {
			result := protocol.ListedOffset{
				Topic: query.Topic, TopicID: query.TopicID, Partition: query.Partition, Offset: id.Offset(second.Offset), Time: protocol.NoTimestamp,
				HighWatermark: id.Offset(latest.Offset), Term: id.Term(max(latest.LeaderEpoch, 0)), // -1 is an unknown epoch
			}
			switch {
			case query.At == protocol.OffsetLatest:
				result.Offset, result.LogStart = result.HighWatermark, result.Offset
			case query.At == protocol.OffsetEarliest:
				result.LogStart = result.Offset
			case second.Offset < 0:
				result.Offset = result.HighWatermark
			default: // the record may have been appended between the two requests
				result.Time, result.HighWatermark = id.Timestamp(second.Timestamp), max(result.HighWatermark, result.Offset+1)
			}
			respond := func() { k.end(&protocol.ListOffsetsResponse{Partitions: []protocol.ListedOffset{result}}, nil) }
			if query.At != protocol.OffsetEarliest || result.LogStart <= result.HighWatermark {
				respond()
				return
			}
			// Records may have been appended and deleted between the two requests.
			t.listOffset(k, query, kafkaLatest, latest.LeaderEpoch, timeout, func(end *kmsg.ListOffsetsResponseTopicPartition) {
				result.HighWatermark = id.Offset(end.Offset)
				respond()
			})
		})
	})
}

// listOffset requests one offset, and calls then on success.
func (t *kafkaTranslator) listOffset(k *call, query *protocol.OffsetPartition, since int64, epoch int32, timeout time.Duration,
	then func(*kmsg.ListOffsetsResponseTopicPartition)) {
	at, known := t.routes.leader(query.Topic, query.Partition)
	if !known {
		t.routes.stale = true
		k.end(nil, errRefused)
		return
	}
	key := hostPartition{at.Host, id.Partition{Topic: query.TopicID, Number: query.Partition}}
	outOfRange := t.outOfRange[key]
	if since == kafkaLatest && outOfRange > 0 {
		t.send(at, &kafkaCall{request: t.listRequest(query, kafkaEarliest, epoch), done: func(kmsg.Response, error) {}}, timeout)
	}
	t.send(at, &kafkaCall{request: t.listRequest(query, since, epoch), done: func(r kmsg.Response, err error) {
		if err != nil {
			k.end(nil, err)
			return
		}
		result := &r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
		if rejection := t.nativeError(id.Partition{Topic: query.TopicID, Number: query.Partition}, result.ErrorCode); rejection != nil {
			k.end(&protocol.ListOffsetsResponse{Partitions: []protocol.ListedOffset{{Err: rejection}}}, nil)
			return
		}
		if since == kafkaLatest && t.outOfRange[key] != outOfRange { // a fetch has failed meanwhile
			t.listOffset(k, query, since, epoch, timeout, then)
			return
		}
		then(result)
	}}, timeout)
}

func (t *kafkaTranslator) listRequest(query *protocol.OffsetPartition, since int64, epoch int32) *kmsg.ListOffsetsRequest {
	request := kmsg.NewPtrListOffsetsRequest()
	request.Version = t.version(4, 8) // earlier versions have no leader epoch
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp, p.CurrentLeaderEpoch = query.Partition, since, epoch
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: query.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	return request
}

// kafkaCodes maps Kafka's error codes to what its clients take them to mean. All but
// REQUEST_TIMED_OUT and UNKNOWN_SERVER_ERROR mean that a batch was not appended.
var kafkaCodes = map[int16]protocol.Code{
	1: protocol.CodeOffsetOutOfRange, 3: protocol.CodeUnknownTopic, 5: protocol.CodeNotLeader, 6: protocol.CodeNotLeader,
	7: protocol.CodeOutcomeUnknown, 15: protocol.CodeNotReady, 19: protocol.CodeThrottled, 45: protocol.CodeOutOfOrderSequence, 46: protocol.CodeDuplicate,
	47: protocol.CodeFencedProducer, 56: protocol.CodeUnavailable, 59: protocol.CodeUnknownProducer, 74: protocol.CodeNotLeader, 75: protocol.CodeNotLeader,
	78: protocol.CodeNotReady, kafkaDatedAhead: protocol.CodeInvalidBatch, 87: protocol.CodeInvalidBatch,
}

// kafkaDatedAhead is INVALID_TIMESTAMP.
const kafkaDatedAhead = 32

// nativeError converts a Kafka error code to a native error, or to nil for 0. Any error triggers a
// metadata refresh.
func (t *kafkaTranslator) nativeError(p id.Partition, code int16) *protocol.Error {
	if code == 0 {
		return nil
	}
	t.routes.stale = true
	meant, known := kafkaCodes[code]
	if other, ok := kafkaTransactionCodes[code]; ok && t.transactions != nativeTransactions {
		meant, known = other, true
	}
	switch {
	case !known:
		meant = protocol.CodeInternal
	case meant == protocol.CodeUnavailable && t.client.world.damageMap.sole(p) != nil:
		meant = protocol.CodeDamaged // Kafka uses the same code for a failing disk
	}
	converted := protocol.NewError(meant, "%s", fmt.Sprintf("Kafka error code %d", code))
	if code == kafkaDatedAhead {
		converted.Details.LatestTime = t.client.world.scheduler.Time() // Kafka's responses do not include it
	}
	return converted
}
