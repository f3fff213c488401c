package native

import (
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// This file reports a session's requests to package activity, for ListClients.

// identify names the client of a request. row is nil for an unknown API.
func (s *Session) identify(row *api) {
	s.activity.Identify(s.protocol, s.identity.User(), s.client, row == nil || row.beforeLogin)
}

// trackProduced counts the batches that were appended. The request's frame must still be valid.
func (s *Session) trackProduced(now time.Duration, r *protocol.ProduceRequest, resp *protocol.ProduceResponse) {
	tally := s.activity.Writes(now)
	for i := range resp.Partitions {
		if resp.Partitions[i].Err == nil {
			tally.AddBatches(resp.TopicID, r.Partitions[i].Batch)
		}
	}
	tally.Flush()
}

func (s *Session) trackAcquired(a *exchange.Acquisition, deliveries []protocol.Delivery) {
	tally := s.activity.Reads(s.broker.Now().Elapsed)
	for i := range a.Parts {
		if p := &a.Parts[i]; p.Err == nil && !p.AckOnly {
			tally.Add(p.Partition.Topic, 0, 0)
		}
	}
	for i := range deliveries {
		d := &deliveries[i]
		for _, r := range d.Acquired {
			tally.Add(d.TopicID, int(r.Count), 0)
		}
		for _, b := range d.Batches {
			tally.Add(d.TopicID, 0, len(b))
		}
	}
	tally.Flush()
}

// trackError records the first error of a response. resp is nil if the whole request has failed.
func (c *call) trackError(code protocol.Code, resp protocol.Message) {
	e := protocol.ClientError{Code: code, Topic: failedTopic(c.request, resp)}
	if c.api != 0 {
		e.API = c.api.String()
	} else if code == protocol.CodeTimedOut {
		return // the usual end of an idle connection
	}
	c.session.activity.Failed(e)
}

// failedTopic returns the topic of a producer's or consumer's first error, or "".
func failedTopic(request, resp protocol.Message) string {
	switch r := request.(type) {
	case *protocol.ProduceRequest:
		return r.Topic
	case *protocol.AppendKeyRequest:
		return r.Topic
	case *protocol.ReadKeyRequest:
		return r.Topic
	}
	switch resp := resp.(type) {
	case *protocol.FetchResponse:
		for i := range resp.Partitions {
			if p := &resp.Partitions[i]; p.Err != nil {
				return p.Topic
			}
		}
	case *protocol.MetadataResponse:
		for i := range resp.Topics {
			if t := &resp.Topics[i]; t.Err != nil {
				return t.Topic
			}
		}
	}
	return ""
}
