package kafka

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// readCommitted is Kafka's isolation level read_committed. Its default is read_uncommitted.
const readCommitted = 1

func isolationOf(level int8) partitions.Isolation {
	if level == readCommitted {
		return partitions.ReadCommitted
	}
	return partitions.ReadUncommitted
}

var fetchAPI = api{
	key: 1, name: "Fetch", minVersion: 4, maxVersion: 18, flexible: 12,
	shape: []field{
		fixed(4).Until(14), fixed(13), fixed(8).From(7),
		list(text.Until(12), fixed(16).From(13), list(fixed(4), fixed(4).From(9), fixed(8), fixed(4).From(12), fixed(8).From(5), fixed(4))),
		list(text.Until(12), fixed(16).From(13), values(fixed(4))).From(7), text.From(11), tagged(1, fixed(12)),
	},
	needs: access.Needs{Topic: catalog.OperationRead},
	allowed: checking(func(c *call, seen exchange.CatalogView, r *kmsg.FetchRequest) bool {
		return allowedAll(r.Topics, func(t *kmsg.FetchRequestTopic) bool {
			name, err := c.topicName(seen, t.Topic, t.TopicID)
			return err == nil && seen.CheckTopic(name) == nil
		})
	}),
	ordering: polling,
	serve:    by((*Session).fetch),
	describe: describing(func(d *exchange.Description, r *kmsg.FetchRequest) {
		d.MayWait = duration(r.MaxWaitMillis)
		if len(r.Topics) > 0 {
			d.About = fmt.Sprintf("topic %q", r.Topics[0].Topic)
		}
	}),
}

// fetch reads batches, and waits for some if there are none.
func (s *Session) fetch(c *call, r *kmsg.FetchRequest) {
	limits, maxBytes := &s.cfg.Limits, c.quota.FetchBytes(min(int(max(r.MaxBytes, 0)), s.cfg.Limits.FetchBytes))
	f := exchange.FetchRequest{MaxBytes: maxBytes, First: s.fetches, Hold: c.hold}
	f.Isolation, f.Sparse, f.StrictParts = isolationOf(r.IsolationLevel), true, true
	s.fetches++
	f.MinBytes = min(int(r.MinBytes), maxBytes)
	seen := c.view(nil)
	resp := &fetchResponse{request: r, otherRack: s.routeByRack(&f, seen.State, r.Rack)}
	resp.session, resp.code = s.enterSession(c, r, seen, &f)
	if resp.code != codeNone {
		c.sendFetched(resp)
		return
	}
	var count int // of partitions
	if resp.session != nil {
		count = resp.session.size.partitions
	} else {
		f.Parts = s.listedParts(c, r, seen, maxBytes)
		count = len(f.Parts)
	}
	began := s.cfg.Broker.Now().Elapsed
	if wait := min(int(r.MaxWaitMillis), limits.WaitMillis); wait > 0 && f.MinBytes > 0 && count > 0 {
		f.Until = began + time.Duration(wait)*time.Millisecond
	}
	if c.quota.AdmitFetch() == nil {
		f.Reserved = c.reserveRecords(maxBytes, f.Until)
	}
	if f.Reserved == 0 {
		s.throttle(c, resp, f.Parts)
		return
	}
	exchange.Start(s.cfg.Broker, s.parking, f, func(f *exchange.Fetch, err error) {
		if resp.session != nil {
			resp.session.identify(f.Parts)
		}
		if err != nil {
			s.throttle(c, resp, f.Parts)
			return
		}
		f.Recheck(seen, resp.topicOf)
		f.Cut()
		f.Track(s.cfg.Activity, began)
		s.trackPositions(seen, f.Parts)
		s.overtaken.note(f.Parts)
		for i := range f.Parts {
			c.quota.ChargeFetch(f.Parts[i].Batches)
		}
		resp.setParts(f.Parts)
		c.brief = len(resp.parts) <= exchange.BriefParts && f.Total() <= briefFetchBytes
		s.confirmOutOfRange(resp.parts, func() {
			s.findDivergence(seen, resp.epochChecks(), func() {
				s.fillWatermarks(resp.parts, func() { c.sendFetched(resp) })
			})
		})
	})
}

// briefFetchBytes is how many bytes of batches a brief reply may have. They are copied once more.
const briefFetchBytes = 8 << 10

// listedParts resolves the partitions of a request that has no session.
func (s *Session) listedParts(c *call, r *kmsg.FetchRequest, seen exchange.CatalogView, maxBytes int) []exchange.FetchPart {
	n := 0
	for i := range r.Topics {
		n += len(r.Topics[i].Partitions)
	}
	parts := make([]exchange.FetchPart, 0, n)
	for i := range r.Topics {
		t := &r.Topics[i]
		var topic *catalog.Topic
		var unknown error
		t.Topic, unknown = c.topicName(seen, t.Topic, t.TopicID)
		if unknown == nil {
			topic, unknown = seen.Resolve(t.Topic, 0)
		}
		for j := range t.Partitions {
			req := &t.Partitions[j]
			p := exchange.FetchPart{Offset: id.Offset(req.FetchOffset), Err: unknown}
			p.MostBytes = min(int(max(req.PartitionMaxBytes, 1)), maxBytes)
			if p.Err == nil {
				p.Err = seen.ServesReads(topic, req.Partition)
			}
			if p.Err == nil {
				p.Partition = id.Partition{Topic: topic.ID, Number: req.Partition}
				p.Err = s.fenced(p.Partition, req.CurrentLeaderEpoch)
			}
			parts = append(parts, p)
		}
	}
	return parts
}

// setParts stores the outcome of the fetch.
func (a *fetchResponse) setParts(parts []exchange.FetchPart) {
	a.parts = parts
	if a.session != nil {
		a.parts = a.session.candidates(parts)
	}
}

// topicOf returns the name of a part's topic.
func (a *fetchResponse) topicOf(part int) string {
	if a.session != nil {
		return a.session.topicOf(part)
	}
	return topicAt(a.request, part)
}

// topicAt returns the topic of the partition at an index in the request.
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

// throttle responds to a fetch that hit a limit with no records and a throttle time. Kafka has no
// error code that all clients understand as that.
func (s *Session) throttle(c *call, resp *fetchResponse, parts []exchange.FetchPart) {
	resp.throttle = int32(s.cfg.Shared.ThrottleMillis())
	for i := range parts {
		p := &parts[i]
		p.Batches, p.LogStart, p.HighWatermark = nil, exchange.NotTold, exchange.NotTold
		p.Withheld, p.Next = partitions.Withheld{}, p.Offset
	}
	resp.setParts(parts)
	s.fillWatermarks(resp.parts, func() { c.sendFetched(resp) })
}

func (c *call) sendFetched(resp *fetchResponse) {
	c.send(func() protocol.Frame { return resp.frame(c) })
}
