package native

import (
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/quota"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// fetchResult is a completed fetch whose response has not been built yet.
type fetchResult struct {
	*exchange.Fetch
	session *Session
	request *protocol.FetchRequest
	hold    *exchange.Hold
	quota   *quota.Request
	began   time.Duration // monotonic
}

// response builds the response, cut to max_bytes and in the requested form. Decoded records need
// memory of their own, which a fetch that has waited must reserve again.
func (f fetchResult) response() (protocol.Message, *protocol.Error) {
	f.Cut()
	f.Track(f.session.activity, f.began)
	resp := &protocol.FetchResponse{Partitions: make([]protocol.FetchedPartition, len(f.Parts))}
	for i := range f.Parts {
		req, p := &f.request.Partitions[i], &f.Parts[i]
		f.quota.ChargeFetch(p.Batches)
		downloading := p.Downloading()
		if downloading && (f.request.WaitMillis <= 0 || f.request.MinBytes <= 0) {
			p.Err = exchange.ErrDownloading // a client that does not wait takes an empty result for the end
		}
		resp.Partitions[i] = protocol.FetchedPartition{
			Topic: req.Topic, TopicID: req.TopicID, Partition: req.Partition, LogStart: p.LogStart, Term: p.Term,
			HighWatermark: visibleEnd(f.request.Isolation, p.HighWatermark, p.Withheld),
			StableOffset:  p.Withheld.StableOffset(p.HighWatermark), LogEnd: p.HighWatermark,
			NextOffset: p.Next, Batches: hideMarkers(p.Batches), Downloading: downloading,
			Err: f.session.readError(subjectPartition(req.Topic, req.Partition), p.Err),
		}
		if p.Partition.Topic != 0 {
			resp.Partitions[i].TopicID = p.Partition.Topic
		}
		if f.request.Form == protocol.FormRecords && len(p.Batches) == 0 && p.Next > p.Offset {
			resp.Partitions[i].Gaps = []id.Gap{{First: p.Offset, Next: p.Next}}
		}
	}
	if f.request.Form == protocol.FormRecords && f.Total() > 0 {
		if !f.toRecords(resp.Partitions) {
			return nil, f.session.throttled(exchange.ErrBytesInAll)
		}
	}
	return resp, nil
}
