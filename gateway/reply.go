package gateway

import (
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// Reply is an answer on its way to the client.
type Reply = exchange.Reply

// answer is a reply that is encoded only when it is written.
type answer struct {
	call
	refusal *protocol.Error
	message protocol.Message
	make    func() (protocol.Message, *protocol.Error) // called if there is neither refusal nor message
	last    exchange.Part                              // the partition that answered last, if known
	brief   bool                                       // see exchange.Reply
}

// encode makes the frame, and returns the error codes in it.
func (a *answer) encode() (protocol.Frame, []protocol.Code) {
	message, refusal := a.message, a.refusal
	if message == nil && refusal == nil {
		message, refusal = a.make()
	}
	if refusal == nil {
		frame := protocol.EncodeResponse(a.correlation, message)
		n, most := frame.Len(), a.session.limits.FrameBytes
		if n <= most {
			if a.row.errors == nil {
				return frame, nil
			}
			return frame, a.row.errors(message)
		}
		refusal = protocol.NewError(protocol.CodeInvalidRequest,
			"%v: the response would be %d bytes, which exceeds the frame limit of %d; request less data at a time",
			message.API(), n, most)
	}
	return protocol.EncodeError(a.correlation, refusal), []protocol.Code{refusal.Code}
}

// call is one request until it is answered. Handlers' closures hold copies of it, which need no allocation of their own up to 128 bytes.
type call struct {
	session     *Session
	correlation uint64
	api         protocol.API     // 0 if the request could not be read
	version     uint16           // of the API
	effects     exchange.Effects // what the backlog counts the request as until it is answered
	row         *api             // nil for an unknown API
	arrived     time.Time
	reserved    int
	late        time.Duration // how long the reply is held back
	hold        *exchange.Hold
	request     protocol.Message // nil if it could not be decoded
	trace       *exchange.Trace  // nil: the request brought no trace
}

func (c call) reply(m protocol.Message) { c.send(&answer{call: c, message: m}) }

// replyWith replies with a message that is made when it is encoded.
func (c call) replyWith(make func() (protocol.Message, *protocol.Error)) {
	c.send(&answer{call: c, make: make})
}

func (c call) refuse(e *protocol.Error) { c.send(&answer{call: c, refusal: e, brief: true}) }

func (c call) send(a *answer) {
	r := Reply{Reserved: c.reserved, Arrived: c.arrived, Wait: c.late, Brief: a.brief, Hold: c.hold, Encode: a.encode, Request: a, Trace: c.trace}
	if c.api != 0 {
		r.API = c.api.String()
	}
	c.session.send(r)
	c.session.backlog.Finish(c.effects)
}

// Describe implements exchange.Describer.
func (a *answer) Describe() exchange.Description {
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
		d.MayWait, d.About = time.Duration(r.WaitMillis)*time.Millisecond, "queue "+quote(r.Queue)
	case *protocol.GroupHeartbeatRequest:
		d.MayWait, d.About = time.Duration(r.WaitMillis)*time.Millisecond, "group "+quote(r.Group)
	}
	return d
}
