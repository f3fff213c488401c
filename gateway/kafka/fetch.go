package kafka

import (
	"cmp"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/id"
)

// endOfSession is the epoch of a fetch that ends its session, and needs none.
const endOfSession = -1

// readCommitted is Kafka's isolation level read_committed. Its default is read_uncommitted.
const readCommitted = 1

func isolationOf(level int8) partitions.Isolation {
	if level == readCommitted {
		return partitions.ReadCommitted
	}
	return partitions.ReadUncommitted
}

// fetch reads batches, and waits for some where there are none. Fetch sessions are not kept: clients that are told so send every partition
// each time.
func (s *Session) fetch(c *call, r *kmsg.FetchRequest) {
	answer := &fetched{request: r, throttle: 0}
	if r.SessionID != 0 && r.SessionEpoch != endOfSession {
		answer.code = codeFetchSessionNotFound
		c.sendFetched(answer)
		return
	}
	limits, most := s.terms.Limits, min(int(max(r.MaxBytes, 0)), s.terms.Limits.FetchBytes)
	f := exchange.FetchRequest{MaxBytes: most, First: s.fetches, Hold: c.hold, Reserved: limits.FetchReserve(most)}
	f.Isolation, f.Sparse = isolationOf(r.IsolationLevel), true
	s.fetches++
	f.MinBytes = min(int(r.MinBytes), most)
	seen := c.view(nil)
	for i := range r.Topics {
		t := &r.Topics[i]
		var unknown error
		t.Topic, unknown = c.topicName(seen, t.Topic, t.TopicID)
		for j := range t.Partitions {
			asked := &t.Partitions[j]
			p := exchange.FetchPart{Offset: id.Offset(asked.FetchOffset), MostBytes: min(int(max(asked.PartitionMaxBytes, 1)), most)}
			topic, err := seen.ResolveRecords(t.Topic, 0, asked.Partition)
			if p.Err = cmp.Or(unknown, err); p.Err == nil {
				p.Partition = id.Partition{Topic: topic.ID, Number: asked.Partition}
				p.Err = s.fenced(p.Partition, asked.CurrentLeaderEpoch)
			}
			f.Parts = append(f.Parts, p)
		}
	}
	if wait := min(int(r.MaxWaitMillis), limits.WaitMillis); wait > 0 && f.MinBytes > 0 && len(f.Parts) > 0 {
		f.Until = s.terms.Broker.Now().Elapsed + time.Duration(wait)*time.Millisecond
	}
	if !c.expect(f.Reserved) {
		s.throttle(c, answer, f.Parts)
		return
	}
	exchange.Start(s.terms.Broker, s.parking, f, func(f *exchange.Fetch, err error) {
		if limit := (*exchange.LimitError)(nil); errors.As(err, &limit) {
			s.throttle(c, answer, f.Parts)
			return
		}
		f.Recheck(seen, func(part int) string { return topicAt(r, part) })
		answer.fetch = f
		answer.parts = f.Parts
		s.confirm(f.Parts, func() { s.fillWatermarks(f.Parts, func() { c.sendFetched(answer) }) })
	})
}

// topicAt names the topic of a partition by its place in the request.
func topicAt(r *kmsg.FetchRequest, part int) string {
	for i := range r.Topics {
		if n := len(r.Topics[i].Partitions); part >= n {
			part -= n
			continue
		}
		return r.Topics[i].Topic
	}
	return ""
}

// throttle answers a fetch for which there is no room with nothing, and asks the client to wait: of Kafka's errors there is none that all
// clients take for that.
func (s *Session) throttle(c *call, answer *fetched, parts []exchange.FetchPart) {
	answer.parts, answer.throttle = parts, int32(s.terms.Shared.ThrottleMillis())
	for i := range parts {
		p := &parts[i]
		p.Batches, p.LogStart, p.HighWatermark = nil, exchange.NotTold, exchange.NotTold
		p.Withheld = partitions.Withheld{}
	}
	s.fillWatermarks(parts, func() { c.sendFetched(answer) })
}

// sendFetched answers a fetch. What goes beyond its limit is cut when the frame is made.
func (c *call) sendFetched(answer *fetched) {
	c.send(func() protocol.Frame {
		if answer.fetch != nil {
			answer.fetch.Cut()
		}
		return answer.frame(c)
	})
}
