package native

import (
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/quota"
	"troupe/gateway/protocol"
)

// response is a reply that is encoded only when it is written.
type response struct {
	call
	e       *protocol.Error
	message protocol.Message
	build   func() (protocol.Message, *protocol.Error) // called if both e and message are nil
	last    exchange.Part                              // the partition that completed last, if known
	brief   bool                                       // see exchange.Reply
}

// encode builds the frame, and returns the error codes in it.
func (a *response) encode() (protocol.Frame, []protocol.Code) {
	message, e := a.message, a.e
	if message == nil && e == nil {
		message, e = a.build()
	}
	if e == nil {
		frame := protocol.EncodeThrottledResponse(a.correlation, message, a.quota.ThrottleMillis())
		n, limit := frame.Len(), a.session.limits.FrameBytes
		if n <= limit {
			a.message = message
			if a.row.errors == nil {
				return frame, nil
			}
			codes := a.row.errors(message)
			if len(codes) > 0 {
				a.trackError(codes[0], message)
			}
			return frame, codes
		}
		e = protocol.NewError(protocol.CodeInvalidRequest,
			"%v: the response would be %d bytes, which exceeds the frame limit of %d; request less data at a time",
			message.API(), n, limit)
	}
	a.message, a.e = nil, e
	a.trackError(e.Code, nil)
	return protocol.EncodeError(a.correlation, e), []protocol.Code{e.Code}
}

// MessageOf returns the message that a session's reply has encoded, or nil if that was an error. It saves a
// client without a socket the copy of the frame.
func MessageOf(r exchange.Reply) protocol.Message { return r.Request.(*response).message }

// call is one request until it gets its reply. Handlers' closures hold copies of it, which need no
// allocation of their own up to 128 bytes.
type call struct {
	session     *Session
	correlation uint64
	api         protocol.API     // 0 if the request could not be read
	version     uint16           // of the API
	effects     exchange.Effects // what the backlog counts the request as until its reply
	row         *api             // nil for an unknown API
	arrived     time.Time
	reserved    int
	delay       time.Duration // how long the reply is delayed
	hold        *exchange.Hold
	request     protocol.Message // nil if it could not be decoded
	trace       *exchange.Trace  // nil if the request has no trace context
	quota       *quota.Request   // nil if no quota applies
}

func (c call) reply(m protocol.Message) { c.send(&response{call: c, message: m}) }

// replyWith replies with a message that is built when it is encoded.
func (c call) replyWith(make func() (protocol.Message, *protocol.Error)) {
	c.send(&response{call: c, build: make})
}

func (c call) reject(e *protocol.Error) { c.send(&response{call: c, e: e, brief: true}) }

func (c call) send(a *response) {
	r := exchange.Reply{Reserved: c.reserved, Arrived: c.arrived, Wait: c.delay, Brief: a.brief, Hold: c.hold, Encode: a.encode, Request: a, Trace: c.trace}
	if c.api != 0 {
		r.API = c.api.String()
	}
	c.session.send(r)
	c.session.backlog.Finish(c.effects)
}

// Describe implements exchange.Describer.
func (a *response) Describe() exchange.Description {
	d := exchange.Description{Taken: a.last.Taken}
	if a.last.Topic != "" {
		d.About = subjectPartition(a.last.Topic, a.last.Number)
	}
	switch r := a.request.(type) {
	case *protocol.FetchRequest:
		d.MayWait = time.Duration(r.WaitMillis) * time.Millisecond
		if len(r.Partitions) > 0 {
			d.About = subject(r.Partitions[0].Topic)
		}
	case *protocol.AcquireRequest:
		d.MayWait, d.About = time.Duration(r.WaitMillis)*time.Millisecond, "queue "+exchange.Quote(r.Queue)
	case *protocol.GroupHeartbeatRequest:
		d.MayWait, d.About = time.Duration(r.WaitMillis)*time.Millisecond, "group "+exchange.Quote(r.Group)
	}
	return d
}
