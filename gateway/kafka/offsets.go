package kafka

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Special timestamps that select a position in the log.
const (
	latestTime   = -1
	earliestTime = -2
	newestTime   = -3 // the record with the largest timestamp; from version 7 on
	localTime    = -4 // the first offset that is not read from the bucket; from version 8 on
	// These two find nothing in a topic without tiered storage.
	lastTieredTime    = -5 // the last offset in the bucket; from version 9 on
	pendingUploadTime = -6 // the first offset that is not uploaded; from version 11 on
)

var listOffsetsAPI = api{
	key: 2, name: "ListOffsets", minVersion: 1, maxVersion: 11, flexible: 6,
	shape: []field{
		fixed(4), fixed(1).From(2), list(text, list(fixed(4), fixed(4).From(4), fixed(8))), fixed(4).From(10),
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

// listOffsets queries the leaders for the first offset, the next one, or that of a timestamp.
func (s *Session) listOffsets(c *call, r *kmsg.ListOffsetsRequest) {
	seen := c.view(nil)
	resp := r.ResponseKind().(*kmsg.ListOffsetsResponse)
	resp.Topics = make([]kmsg.ListOffsetsResponseTopic, len(r.Topics))
	n := 0
	for i := range r.Topics { // before NewGather, which sends the response at once if there are no partitions
		req, result := &r.Topics[i], &resp.Topics[i]
		result.Topic, result.Partitions = req.Topic, make([]kmsg.ListOffsetsResponseTopicPartition, len(req.Partitions))
		n += len(req.Partitions)
	}
	reset := s.overtaken.resets(seen, r)
	all := exchange.NewGather(n, func() { c.reply(resp) })
	for i := range r.Topics {
		req, result := &r.Topics[i], &resp.Topics[i]
		for j := range req.Partitions {
			if reset {
				req.Partitions[j].Timestamp = earliestTime
			}
			s.listOffset(c, seen, req.Topic, &req.Partitions[j], &result.Partitions[j], reset, all.Done)
		}
	}
}

// listOffset answers one partition. reset is the result of overtaken.resets.
func (s *Session) listOffset(c *call, seen exchange.CatalogView, name string, req *kmsg.ListOffsetsRequestTopicPartition,
	result *kmsg.ListOffsetsResponseTopicPartition, reset bool, done func()) {
	result.Default()
	result.Partition, result.Timestamp, result.Offset, result.LeaderEpoch = req.Partition, -1, -1, -1
	query, known := offsetQuery(req.Timestamp, c.version)
	query.Isolation = isolationOf(c.request.(*kmsg.ListOffsetsRequest).IsolationLevel)
	if !known {
		result.ErrorCode = codeUnsupportedVersion
		done()
		return
	}
	topic, err := seen.ResolveRecords(name, 0, req.Partition)
	var p id.Partition
	if err == nil {
		p = id.Partition{Topic: topic.ID, Number: req.Partition}
		err = s.fenced(p, req.CurrentLeaderEpoch)
	}
	needsTiering := req.Timestamp == lastTieredTime || req.Timestamp == pendingUploadTime
	if err != nil || needsTiering && topic.Settings[catalog.RemoteStorageEnable] != "true" {
		result.ErrorCode = c.readCode(err)
		done()
		return
	}
	if query.At == partitions.OffsetLocalStart && !topic.Tiered {
		query.At = partitions.OffsetEarliest // the same
	}
	send := s.cfg.Broker.ListOffsets
	if req.Timestamp == newestTime {
		send = s.newest
	}
	send(p, query, func(a partitions.OffsetAnswer) {
		defer done()
		if a.Err == nil {
			a.Err = checkEpoch(req.CurrentLeaderEpoch, a.Term)
		}
		if a.Err != nil && !usableDespiteDamage(a, query.At, req.CurrentLeaderEpoch, topic.Partitions[p.Number]) {
			result.ErrorCode = c.readCode(a.Err)
			if result.ErrorCode == codeOffsetNotAvailable && c.version < 5 {
				result.ErrorCode = codeLeaderNotAvailable
			}
			return
		}
		if reset {
			s.overtaken.set(p, false)
		}
		if query.At == partitions.OffsetAtTime && !a.Found() {
			return // no record is that recent
		}
		if req.Timestamp == lastTieredTime {
			if a.Offset > a.LogStart {
				result.Offset = int64(a.Offset - 1) // its epoch is unknown
			}
			return
		}
		if req.Timestamp == pendingUploadTime && a.Offset >= query.Isolation.End(a.HighWatermark, a.Withheld) {
			return // no readable record waits for an upload
		}
		if query.At == partitions.OffsetLatest && query.Isolation == partitions.ReadCommitted {
			a.Offset = a.Withheld.StableOffset(a.Offset)
		}
		result.Offset, result.Timestamp, result.LeaderEpoch = int64(a.Offset), int64(a.Time), int32(a.Epoch)
		if a.Epoch == 0 {
			// The record is compacted or tiered. Clients order positions by epoch, so a guess must not
			// be too high.
			result.LeaderEpoch = -1
		}
	})
}

// usableDespiteDamage reports whether a response from a quarantined replica may be sent as a success.
//
// The records that a damaged log still holds are valid, but its end may not be the partition's, and
// Kafka's response cannot say so. If there are other replicas, its start may be outdated too, even in
// the same term, so it is not used for a request that names a leader epoch.
func usableDespiteDamage(a partitions.OffsetAnswer, at partitions.OffsetAt, epoch int32, on catalog.Assignment) bool {
	if !a.Verified || hasEpoch(epoch) && len(on.All()) > 1 {
		return false
	}
	return at == partitions.OffsetEarliest || at == partitions.OffsetLocalStart || a.Found()
}

// newest finds the first record with the largest timestamp. Timestamps need not increase along a
// log, so it does a binary search over time, in at most 64 queries.
func (s *Session) newest(p id.Partition, q partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	var best partitions.OffsetAnswer     // the result for the highest time so far that has a record at or after it
	above := id.Timestamp(math.MaxInt64) // no record is at or after this time
	found := false
	var send func()
	onResponse := func(a partitions.OffsetAnswer) {
		switch {
		case a.Found():
			best, found = a, true
		case a.Err != nil && !a.Verified, !found: // it failed, or there are no records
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
		s.cfg.Run(send) // a completion must not run for long
	}
	send = func() { s.cfg.Broker.ListOffsets(p, q, onResponse) }
	send()
}

// offsetQuery translates a Kafka timestamp into a partition's query.
func offsetQuery(time int64, version int16) (query partitions.ListOffsets, known bool) {
	switch {
	case time == latestTime:
		return partitions.ListOffsets{At: partitions.OffsetLatest}, true
	case time == newestTime && version >= 7:
		return partitions.ListOffsets{At: partitions.OffsetAtTime}, true
	case time == earliestTime:
		return partitions.ListOffsets{At: partitions.OffsetEarliest}, true
	case time == localTime && version >= 8, time == lastTieredTime && version >= 9,
		time == pendingUploadTime && version >= 11:
		return partitions.ListOffsets{At: partitions.OffsetLocalStart}, true
	case time >= 0:
		return partitions.ListOffsets{At: partitions.OffsetAtTime, Time: id.Timestamp(time)}, true
	}
	return partitions.ListOffsets{}, false
}
