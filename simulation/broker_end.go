package simulation

import (
	"errors"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/simulation/oracle"
)

// brokerEnd is the broker's end of a client's wire. It drives the session as gateway.Server does.
type brokerEnd struct {
	world      *World
	wire       *Wire
	session    session
	client     caller
	name       string // of the client
	unanswered int
	closing    bool // no more requests are read
}

func (e *brokerEnd) receive(payload []byte) {
	if e.closing {
		return
	}
	e.world.trace.MixBytes(payload)
	e.unanswered++
	if _, err := e.session.Receive(payload); err != nil {
		// An error that has a code is the rejection of a well-formed batch with acks=0. Outside
		// clients can also send malformed requests.
		if code, _ := exchange.CodeOf(err); code == protocol.CodeInternal && e.world.host == nil &&
			!errors.Is(err, access.ErrSessionExpired) {
			e.world.violate(oracle.NewViolation("malformed-request",
				"the session of %s failed with an internal error: %v", e.name, err))
		}
		e.hangUp(err)
	}
}

func (e *brokerEnd) send(r exchange.Reply) {
	if frame := r.Frame(); frame.Len() > 0 {
		payload := frame.Payload()
		e.client.emitted(payload)
		e.wire.Answer(payload)
	}
	if r.Hold != nil {
		r.Hold.RecycleBatches() // the payload is a copy
	}
	r.Done()
	e.unanswered--
	e.cutIfDrained()
}

// hangUp implements exchange.ConnConfig.HangUp.
func (e *brokerEnd) hangUp(reason error) {
	if e.closing {
		return
	}
	e.closing = true
	e.world.trace.Event(e.name, "disconnected", "%v", reason)
	e.world.scheduler.At(e.wire.host, 0, e.session.Close)
	e.cutIfDrained()
}

// cutIfDrained cuts a closing wire once the last response has had time to arrive.
func (e *brokerEnd) cutIfDrained() {
	if e.closing && e.unanswered == 0 {
		e.world.scheduler.At(e.wire.host, slowestWire, e.wire.Cut)
	}
}
