package native

import (
	"errors"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var fetchAPI = api{
	number: protocol.APIFetch, ordering: afterChanges,
	needs: access.Needs{Topic: catalog.OperationRead}, run: by((*Session).fetch),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.FetchRequest) bool {
		for i := range r.Partitions {
			if p := &r.Partitions[i]; !seen.Knows(p.Topic, p.TopicID, p.Partition) {
				return false
			}
		}
		return true
	}),
	size: sized(func(s *Session, r *protocol.FetchRequest, _ *catalog.State) int {
		return partBytes*len(r.Partitions) + s.responseBytes(r)
	}),
	errors: parts(func(a *protocol.FetchResponse) []protocol.FetchedPartition { return a.Partitions },
		func(p *protocol.FetchedPartition) *protocol.Error { return p.Err }),
}

// fetchBytes returns how many bytes of batches a fetch may return.
func (s *Session) fetchBytes(r *protocol.FetchRequest) int {
	return min(int(r.MaxBytes), s.limits.FetchBytes)
}

// lateReserveBytes is what a fetch reserves before it reads, with ConnConfig.ReserveLate. It is not 0, so
// that no read starts once the memory for records is exhausted.
const lateReserveBytes = 4 << 10

// responseBytes returns what a fetch reserves for batches.
func (s *Session) responseBytes(r *protocol.FetchRequest) int {
	if s.reserveLate {
		return lateReserveBytes
	}
	return s.limits.FetchReserve(s.fetchBytes(r))
}

// fetch starts a fetch. The bytes of its response are reserved already.
func (s *Session) fetch(c call, r *protocol.FetchRequest, seen exchange.CatalogView) {
	if err := c.quota.AdmitFetch(); err != nil {
		c.reject(s.clientError("fetch", err))
		return
	}
	f := exchange.FetchRequest{
		Parts: make([]exchange.FetchPart, len(r.Partitions)), MaxBytes: c.quota.FetchBytes(s.fetchBytes(r)), First: s.fetches,
		Hold: c.hold, Reserved: s.responseBytes(r), Isolation: isolations[r.Isolation], Inflates: r.Form == protocol.FormRecords,
	}
	f.MinBytes = min(int(r.MinBytes), f.MaxBytes)
	began := s.broker.Now().Elapsed
	if wait := min(int(r.WaitMillis), s.limits.WaitMillis); wait > 0 && f.MinBytes > 0 && len(f.Parts) > 0 {
		f.Until = began + time.Duration(wait)*time.Millisecond
	}
	s.fetches++
	s.routeByRack(&f, seen.State, r.Rack)
	for i := range r.Partitions {
		w, p := &r.Partitions[i], &f.Parts[i]
		p.Offset, p.MostBytes = w.Offset, f.MaxBytes
		if w.MaxBytes > 0 {
			p.MostBytes = min(int(w.MaxBytes), f.MaxBytes)
		}
		topic, err := seen.ResolveRecords(w.Topic, w.TopicID, w.Partition)
		if err != nil {
			p.Err = err
			continue
		}
		p.Partition = id.Partition{Topic: topic.ID, Number: w.Partition}
	}
	exchange.Start(s.broker, s.parking, f, func(f *exchange.Fetch, err error) {
		if limit := (*exchange.LimitError)(nil); errors.As(err, &limit) {
			c.reject(s.throttled(limit))
			return
		}
		f.Recheck(seen, func(part int) string { return r.Partitions[part].Topic })
		result := fetchResult{Fetch: f, session: s, request: r, hold: c.hold, quota: c.quota, began: began}
		c.replyWith(result.response)
	})
}
