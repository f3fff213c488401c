package kafka

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// This file reports a session's requests to package activity, for the list of clients.

// identify names the client of a request.
func (s *Session) identify(handshake bool) {
	s.cfg.Activity.Identify("kafka", s.cfg.Identity.User(), s.client, handshake)
}

// noteSoftware records what an ApiVersions request says about the client's library.
func noteSoftware(c *call, r kmsg.Request) {
	noteClientAge(c, r)
	if r := r.(*kmsg.ApiVersionsRequest); r.ClientSoftwareName != "" {
		c.session.cfg.Activity.SetSoftware(r.ClientSoftwareName, r.ClientSoftwareVersion)
	}
}

// track counts the batches that were appended. The request's frame must still be valid.
func (p *produceCall) track() {
	tally := p.session.cfg.Activity.Writes(p.elapsed)
	for i := range p.resp.Topics {
		result, batches := &p.resp.Topics[i], p.request.Topics[i].Partitions
		topic := p.seen.ByName.At(id.Topic(result.Topic))
		for j := range result.Partitions {
			if code := result.Partitions[j].ErrorCode; code == codeNone {
				tally.AddBatches(topic, batches[j].Records)
			} else if p.request.Acks == 0 { // no response will be encoded
				p.trackError(code, result.Topic)
			}
		}
	}
	tally.Flush()
}

// trackPositions records the topics in which a fetch shows the client to have a position.
func (s *Session) trackPositions(seen exchange.CatalogView, parts []exchange.FetchPart) {
	var last id.TopicID
	for i := range parts {
		if topic := parts[i].Partition.Topic; topic != last {
			s.cfg.Activity.Fetched(seen.Topics.At(topic))
			last = topic
		}
	}
}

// idleTopicsInterval is how often all topics of a fetch session are marked as read.
const idleTopicsInterval = 5 * time.Second

// trackIdleTopics keeps a client listed as a reader of topics without new records, which neither the
// requests nor the responses of a fetch session mention.
func (s *Session) trackIdleTopics(session *fetchSession, now time.Duration) {
	session.mu.Lock()
	defer session.mu.Unlock()
	if now < session.trackAt {
		return
	}
	session.trackAt = now + idleTopicsInterval
	tally := s.cfg.Activity.Reads(now)
	for _, t := range session.topics { // any order
		if t.resolved != nil {
			tally.Add(t.resolved.ID, 0, 0)
			s.cfg.Activity.Fetched(t.resolved)
		}
	}
	tally.Flush()
}

// track counts the records that were acquired.
func (r *shareRequest) track() {
	cfg := &r.call.session.cfg
	tally := cfg.Activity.Reads(cfg.Broker.Now().Elapsed)
	for i := range r.parts {
		if p := &r.parts[i]; p.fetches && p.err == nil {
			records := 0
			for _, a := range p.acquired {
				records += int(a.Len())
			}
			tally.Add(p.partition.Topic, records, p.bytes())
		}
	}
	tally.Flush()
}

// trackError records the first error code of a response, and ignores codeNone. Only the goroutine
// that builds the response may call it.
func (c *call) trackError(code int16, topic string) {
	if code != codeNone && !c.errorTracked {
		c.trackFirstError(code, topic)
	}
}

func (c *call) trackFirstError(code int16, topic string) {
	switch {
	case code == codeMemberIDRequired, code == codeRebalancing && c.api.key == int16(kmsg.Heartbeat),
		code == codeUnsupportedVersion && c.api.key == keyApiVersions:
		return // ordinary steps of the protocol
	}
	c.errorTracked = true
	c.session.cfg.Activity.Failed(protocol.ClientError{API: c.api.name, KafkaCode: code, Topic: topic})
}

// trackDisconnect records why a request closes its connection without a response. row may be nil.
func (s *Session) trackDisconnect(row *api, err error) {
	var e protocol.ClientError
	switch {
	case errors.Is(err, errLoginRequired), errors.Is(err, access.ErrSessionExpired):
		e.Code = protocol.CodeLoginRequired
	case errors.As(err, new(*access.Failure)), errors.As(err, new(*access.Revoked)):
		e.Code = protocol.CodeLoginFailed
	case errors.Is(err, protocol.ErrFrameTooLarge):
		e.Code = protocol.CodeFrameTooLarge
	case errors.Is(err, errMalformed):
		e.Code = protocol.CodeMalformed
	case errors.Is(err, errUnknownAPI):
		e.Code = protocol.CodeUnknownAPI
	case errors.Is(err, errNoMemory):
		e.Code = protocol.CodeThrottled
	default:
		return // an earlier request has failed, or the client only has to reconnect
	}
	if row != nil {
		e.API = row.name
	}
	s.identify(false)
	s.cfg.Activity.Failed(e)
}
