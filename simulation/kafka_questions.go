package simulation

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// Times that stand for a place in the log.
const (
	kafkaLatest   = -1
	kafkaEarliest = -2
)

// listOffsets asks where a partition ends, and then what was asked for: Kafka's answers tell one offset each. The second request names the
// leader epoch of the first response, so that both come from one leader.
func (t *kafkaTranslator) listOffsets(k *call, asked *protocol.OffsetPartition, patience time.Duration) {
	since := int64(kafkaEarliest)
	if asked.At == protocol.OffsetAtTime {
		since = int64(asked.Time)
	}
	t.listOffset(k, asked, kafkaLatest, -1, patience, func(latest *kmsg.ListOffsetsResponseTopicPartition) {
		t.listOffset(k, asked, since, latest.LeaderEpoch, patience, func(second *kmsg.ListOffsetsResponseTopicPartition) {
			told := protocol.ListedOffset{
				Topic: asked.Topic, TopicID: asked.TopicID, Partition: asked.Partition, Offset: id.Offset(second.Offset), Time: protocol.NoTimestamp,
				HighWatermark: id.Offset(latest.Offset), Term: id.Term(max(latest.LeaderEpoch, 0)), // -1 is an unknown epoch
			}
			switch {
			case asked.At == protocol.OffsetLatest:
				told.Offset, told.LogStart = told.HighWatermark, told.Offset
			case asked.At == protocol.OffsetEarliest:
				told.LogStart = told.Offset
			case second.Offset < 0:
				told.Offset = told.HighWatermark
			default: // it may have been appended between the questions
				told.Time, told.HighWatermark = id.Timestamp(second.Timestamp), max(told.HighWatermark, told.Offset+1)
			}
			k.end(&protocol.ListOffsetsResponse{Partitions: []protocol.ListedOffset{told}}, nil)
		})
	})
}

// listOffset asks for one offset, and goes on if it is told.
func (t *kafkaTranslator) listOffset(k *call, asked *protocol.OffsetPartition, since int64, epoch int32, patience time.Duration,
	then func(*kmsg.ListOffsetsResponseTopicPartition)) {
	at, known := t.routes.leader(asked.Topic, asked.Partition)
	if !known {
		t.routes.stale = true
		k.end(nil, errRefused)
		return
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.Version = t.version(4, 8) // before, answers do not tell whose they are
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp, p.CurrentLeaderEpoch = asked.Partition, since, epoch
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: asked.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	t.ask(at, &kafkaCall{request: request, done: func(r kmsg.Response, err error) {
		if err != nil {
			k.end(nil, err)
			return
		}
		answer := &r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
		if refused := t.refusal(id.Partition{Topic: asked.TopicID, Number: asked.Partition}, answer.ErrorCode); refused != nil {
			k.end(&protocol.ListOffsetsResponse{Partitions: []protocol.ListedOffset{{Err: refused}}}, nil)
			return
		}
		then(answer)
	}}, patience)
}

// kafkaCodes tells what Kafka's clients take its errors for. Everything but REQUEST_TIMED_OUT and UNKNOWN_SERVER_ERROR says that a batch was
// not appended.
var kafkaCodes = map[int16]protocol.Code{
	1: protocol.CodeOffsetOutOfRange, 3: protocol.CodeUnknownTopic, 5: protocol.CodeNotLeader, 6: protocol.CodeNotLeader,
	7: protocol.CodeOutcomeUnknown, 15: protocol.CodeNotReady, 19: protocol.CodeThrottled, 45: protocol.CodeOutOfOrderSequence, 46: protocol.CodeDuplicate,
	47: protocol.CodeFencedProducer, 56: protocol.CodeUnavailable, 59: protocol.CodeUnknownProducer, 74: protocol.CodeNotLeader, 75: protocol.CodeNotLeader,
	78: protocol.CodeNotReady, kafkaDatedAhead: protocol.CodeInvalidBatch, 87: protocol.CodeInvalidBatch,
}

// kafkaDatedAhead is INVALID_TIMESTAMP.
const kafkaDatedAhead = 32

// refusal puts an error into the words of the gateway's protocol; nil for none. A client asks for Metadata again after any.
func (t *kafkaTranslator) refusal(p id.Partition, code int16) *protocol.Error {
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
		meant = protocol.CodeDamaged // Kafka's clients are told the same of a disk that fails
	}
	refused := protocol.NewError(meant, "%s", fmt.Sprintf("Kafka error code %d", code))
	if code == kafkaDatedAhead {
		refused.Details.LatestTime = t.client.world.scheduler.rightNow() // Kafka's answers do not tell it
	}
	return refused
}
