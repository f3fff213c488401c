package exchange

import (
	"time"

	"troupe/gateway/access"
	"troupe/gateway/protocol"
)

// Protocol is the protocol of a listener's clients.
type Protocol interface {
	// Begin returns a conversation with a new client.
	Begin(ConnConfig) Conversation
	// TurnedAway returns what a client gets when a limit turns it away; nil: its connection is closed without an answer.
	TurnedAway(*LimitError) protocol.Frame
	// NeedsTLS returns what a client gets that does not speak TLS where it must; nil: likewise.
	NeedsTLS() protocol.Frame
}

// ConnConfig are what a conversation needs.
type ConnConfig struct {
	Broker Broker
	Limits Limits
	Shared *Shared
	Client string // the client's address without its port
	// Identity is the client's user and rights. It is never nil.
	Identity *access.Identity
	// Send takes the reply to each request, on any goroutine, perhaps before Take returns. It does not block, and does not call the conversation.
	Send func(Reply)
	// Run runs work that would hold up a completion of the broker.
	Run func(func())
	// HangUp stops reading requests, and closes the connection once those that were read have their
	// replies. It may be called on any goroutine and does not block. If it is nil, the connection
	// ends with the next request.
	HangUp func(reason error)
	// Disconnected reports whether the client has closed its side of the connection, even if the
	// reader has not noticed yet. It may be nil, and may be called on any goroutine.
	Disconnected func() bool
	// Began returns, while Take runs, when the first byte of its frame came. It may be nil.
	Began func() time.Time
}

// Conversation handles the requests of one client. It has no socket, no goroutine and no clock. One goroutine at a time calls its methods, except for
// Close.
type Conversation interface {
	// FrameLimit returns the longest next frame, without its length field.
	FrameLimit() int
	// Greeted tells whether the client has proved that it speaks the language. It has HandshakeTime for that.
	Greeted() bool
	// Take handles a frame without its length field. held accounts for its memory. Take returns how many bytes the request holds until its reply has
	// been written. After an error the connection must be closed once its replies are written.
	Take(payload []byte, held *Hold, arrived time.Time) (reserved int, err error)
	// TooLarge answers a frame that is too long to be read, and returns err. TimedOut answers a client that has exceeded a time limit.
	TooLarge(err error, arrived time.Time) error
	TimedOut(limit string, after time.Duration, arrived time.Time)
	// Close ends all waits. It may be called at any time, more than once.
	Close()
}

// BriefParts is how many partitions the answer of a brief reply may tell of.
const BriefParts = 16

// Reply is an answer for a client. Its frame is encoded by the goroutine that writes it, not by the actor that answered.
type Reply struct {
	// Reserved is what Take returned for the request.
	Reserved int
	// API is the request's name in its language; "" if it could not be read.
	API string
	// Arrived is when the request came, by the caller's clock; zero: it measures nothing.
	Arrived time.Time
	// Wait is how long this reply, and all later ones, are held back. Only failed logins have one.
	Wait time.Duration
	// Brief marks a frame that is small and encoded within microseconds. A goroutine that sends for many clients may encode it.
	Brief bool
	// Hold accounts for the memory of the request and its answer; nil: none.
	Hold *Hold
	// Request describes the request for the log, if it took long; nil: API says enough.
	Request Describer
	// Ready is when the answer was there. The connection sets it.
	Ready time.Time
	// Trace is the request's trace; nil: it has none.
	Trace *Trace
	// Encode makes the frame, and returns the error codes in it. It may decompress batches, and takes the memory of the whole response. An empty
	// frame means that the request gets no answer.
	Encode func() (protocol.Frame, []protocol.Code)
}

// Trace is what a request's span needs beside the reply.
type Trace struct {
	*protocol.TraceContext
	Began  time.Time       // when the request's first byte came; zero: the whole frame was there
	Errors []protocol.Code // in the answer; the connection sets them
}

// Describer describes a request. It is asked before the reply's Done, and only if the request took long or has a Trace.
type Describer interface{ Describe() Description }

// Description describes a request for the log or its span.
type Description struct {
	About   string        // the topic, or the partition that answered last; "": the API says enough
	MayWait time.Duration // how long the client allowed the broker to wait for records
	Taken   time.Duration // when that partition took the request, as partitions.Moment.Elapsed; 0: unknown
}

// Frame encodes the reply.
func (r Reply) Frame() protocol.Frame {
	frame, _ := r.Encode()
	return frame
}

// Done releases what the request held. It is called when the frame has been written, or never will be.
func (r Reply) Done() {
	if r.Hold != nil {
		r.Hold.Release()
	}
}
