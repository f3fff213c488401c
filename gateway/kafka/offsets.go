package kafka

import (
	"cmp"
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Times that stand for a place in the log.
const (
	latestTime   = -1
	earliestTime = -2
	newestTime   = -3 // the newest record by its own time; from version 7 on
	localTime    = -4 // the earliest that no other storage holds, which is the earliest; from version 8 on
	// There is no tiered storage, so these two find nothing, as on a Kafka topic without it.
	lastTieredTime    = -5 // from version 9 on
	pendingUploadTime = -6 // from version 11 on
)

var listOffsetsAPI = api{
	key: 2, name: "ListOffsets", minVersion: 1, maxVersion: 11, flexible: 6,
	shape: []field{
		fixed(4), fixed(1).from(2), list(text, list(fixed(4), fixed(4).from(4), fixed(8))), fixed(4).from(10),
	},
	needs: access.Needs{Topic: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.ListOffsetsRequest) bool {
		return allowedAll(r.Topics, func(t *kmsg.ListOffsetsRequestTopic) bool {
			return seen.CheckTopic(t.Topic) == nil
		})
	}),
	ordering: reading,
	serve:    by((*Session).listOffsets),
}

// listOffsets asks the leaders for offsets: the first, the next, or that of a time.
func (s *Session) listOffsets(c *call, r *kmsg.ListOffsetsRequest) {
	seen := c.view(nil)
	answer := r.ResponseKind().(*kmsg.ListOffsetsResponse)
	answer.Topics = make([]kmsg.ListOffsetsResponseTopic, len(r.Topics))
	n := 0
	for i := range r.Topics { // before the first partition can complete: without any, the answer leaves at once
		asked, told := &r.Topics[i], &answer.Topics[i]
		told.Topic, told.Partitions = asked.Topic, make([]kmsg.ListOffsetsResponseTopicPartition, len(asked.Partitions))
		n += len(asked.Partitions)
	}
	all := exchange.NewGather(n, func() { c.reply(answer) })
	for i := range r.Topics {
		asked, told := &r.Topics[i], &answer.Topics[i]
		for j := range asked.Partitions {
			s.listOffset(c, seen, asked.Topic, &asked.Partitions[j], &told.Partitions[j], all.Done)
		}
	}
}

func (s *Session) listOffset(c *call, seen exchange.CatalogView, name string, asked *kmsg.ListOffsetsRequestTopicPartition,
	told *kmsg.ListOffsetsResponseTopicPartition, done func()) {
	told.Default()
	told.Partition, told.Timestamp, told.Offset, told.LeaderEpoch = asked.Partition, -1, -1, -1
	question, known := question(asked.Timestamp, c.version)
	question.Isolation = isolationOf(c.request.(*kmsg.ListOffsetsRequest).IsolationLevel)
	tiered := asked.Timestamp == lastTieredTime && c.version >= 9 || asked.Timestamp == pendingUploadTime && c.version >= 11
	if !known && !tiered {
		told.ErrorCode = codeUnsupportedVersion
		done()
		return
	}
	topic, err := seen.ResolveRecords(name, 0, asked.Partition)
	var p id.Partition
	if err == nil {
		p = id.Partition{Topic: topic.ID, Number: asked.Partition}
		err = s.fenced(p, asked.CurrentLeaderEpoch)
	}
	if err != nil || tiered {
		told.ErrorCode = c.readCode(err)
		done()
		return
	}
	ask := s.terms.Broker.ListOffsets
	if asked.Timestamp == newestTime {
		ask = s.newest
	}
	ask(p, question, func(a partitions.OffsetAnswer) {
		defer done()
		if a.Err == nil {
			a.Err = checkEpoch(asked.CurrentLeaderEpoch, a.Term)
		}
		// What a damaged log still holds verifies. Where it ends says nothing of the partition, and here there is no word for that.
		if a.Err != nil && !(a.Verified && (question.At == partitions.OffsetEarliest || a.Found())) {
			told.ErrorCode = c.readCode(a.Err)
			if told.ErrorCode == codeOffsetNotAvailable && c.version < 5 {
				told.ErrorCode = codeLeaderNotAvailable
			}
			return
		}
		if question.At == partitions.OffsetAtTime && !a.Found() {
			return // no record is that young
		}
		if question.At == partitions.OffsetLatest && question.Isolation == partitions.ReadCommitted {
			a.Offset = a.Withheld.StableOffset(a.Offset)
		}
		told.Offset, told.Timestamp, told.LeaderEpoch = int64(a.Offset), int64(a.Time), int32(cmp.Or(a.Epoch, a.Term))
		if a.Epoch == 0 && seen.Level >= catalog.Compaction {
			// The record is compacted. Clients order positions by epoch, so a guess must not be too high.
			told.LeaderEpoch = -1
		}
	})
}

// newest finds the first of the records with the highest time. Times may fall along a log, so that its end tells nothing: the time is
// searched for by halves, in at most 64 questions.
func (s *Session) newest(p id.Partition, q partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	var best partitions.OffsetAnswer     // to the highest time so far at or after which there is a record
	above := id.Timestamp(math.MaxInt64) // there is none from here on
	begun := false
	var ask func()
	answered := func(a partitions.OffsetAnswer) {
		switch {
		case a.Found():
			best, begun = a, true
		case a.Err != nil && !a.Verified, !begun: // it fails, or there is no record at all
			done(a)
			return
		default:
			above = q.Time
		}
		if above-best.Time <= 1 {
			done(best)
			return
		}
		q.Time = best.Time + (above-best.Time)/2
		s.terms.Run(ask) // a completion must not go on for long
	}
	ask = func() { s.terms.Broker.ListOffsets(p, q, answered) }
	ask()
}

// question puts a time as Kafka's clients ask for it into the words of a partition.
func question(time int64, version int16) (question partitions.ListOffsets, known bool) {
	switch {
	case time == latestTime:
		return partitions.ListOffsets{At: partitions.OffsetLatest}, true
	case time == newestTime && version >= 7:
		return partitions.ListOffsets{At: partitions.OffsetAtTime}, true
	case time == earliestTime, time == localTime && version >= 8:
		return partitions.ListOffsets{At: partitions.OffsetEarliest}, true
	case time >= 0:
		return partitions.ListOffsets{At: partitions.OffsetAtTime, Time: id.Timestamp(time)}, true
	}
	return partitions.ListOffsets{}, false
}
