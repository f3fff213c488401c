package gateway

import (
	"time"

	"troupe/gateway/protocol"
)

// Meter counts connections and requests. Connections call its methods concurrently, a few times per
// request and never per record. They must not block.
type Meter interface {
	// Connected and Disconnected report a connection that is served, and TurnedAway one that a
	// limit rejected.
	Connected()
	Disconnected()
	TurnedAway()
	// Received reports a request: a whole frame of the given size, or one that was rejected while
	// it arrived.
	Received(bytes int)
	// Answered reports a request's result. It is called once for each Received.
	Answered(Answered)
}

// Answered is the result of one request.
type Answered struct {
	API    string          // the request's name in its protocol; "" if it could not be parsed
	Took   time.Duration   // from the request's last byte until its response was encoded
	Bytes  int             // of the response, as handed to the socket; 0 if the connection was broken
	Errors []protocol.Code // of the whole request, or of single partitions in the response
}

type unmetered struct{}

func (unmetered) Connected()        {}
func (unmetered) Disconnected()     {}
func (unmetered) TurnedAway()       {}
func (unmetered) Received(int)      {}
func (unmetered) Answered(Answered) {}

// meters passes each call to several meters in turn.
type meters []Meter

func (all meters) Connected() {
	for _, m := range all {
		m.Connected()
	}
}

func (all meters) Disconnected() {
	for _, m := range all {
		m.Disconnected()
	}
}

func (all meters) TurnedAway() {
	for _, m := range all {
		m.TurnedAway()
	}
}

func (all meters) Received(bytes int) {
	for _, m := range all {
		m.Received(bytes)
	}
}

func (all meters) Answered(a Answered) {
	for _, m := range all {
		m.Answered(a)
	}
}
