package exchange

import (
	"time"

	"troupe/gateway/access"
	"troupe/gateway/internal/activity"
	"troupe/gateway/internal/quota"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// Protocol is the wire protocol that a listener serves.
type Protocol interface {
	// Begin returns a conversation with a new client.
	Begin(ConnConfig) Conversation
	// TurnedAway returns the frame for a client whose connection a limit rejects. If it is nil, the
	// connection is closed without a response.
	TurnedAway(*LimitError) protocol.Frame
	// NeedsTLS returns the frame, or nil, for a client that sends plaintext to a TLS listener.
	NeedsTLS() protocol.Frame
	// ExplainsRevocation reports whether a conversation can tell its client that its certificate is
	// revoked. Otherwise the TLS handshake rejects the certificate.
	ExplainsRevocation() bool
}

// ConnConfig is what a Conversation needs from its connection and server.
type ConnConfig struct {
	Broker Broker
	Limits Limits
	Shared *Shared
	Client string // the client's address without its port
	// Identity holds the client's user and permissions. It is never nil.
	Identity *access.Identity
	// Quota charges the client's requests. If it is nil, no client quotas apply.
	Quota *quota.Conn
	// Activity records what the client does. If it is nil, the client is not listed.
	Activity *activity.Conn
	// Protocol replaces "native" in the list of clients, for a session that serves another protocol.
	Protocol string
	// Rotation returns the state for requests to a queue's topics, if sessions share it. A session that
	// lasts for one request would otherwise favor the partitions that answer first. It may be nil.
	Rotation func(queue string, topics []*catalog.Topic) *Rotation
	// Account is charged for the requests of a session without a socket. It may be nil.
	Account *Account
	// ReserveLate makes a fetch reserve memory for its batches when it has read them, as it does after a
	// wait. It is for sessions of which thousands fetch a few records at the same moment.
	ReserveLate bool
	// Send takes the reply to each request, on any goroutine, perhaps before Take returns. It does not block, and does not call the conversation.
	Send func(Reply)
	// Run runs work that would block a broker completion.
	Run func(func())
	// HangUp stops reading requests, and closes the connection once those that were read have their
	// replies. It may be called on any goroutine and does not block. If it is nil, the connection
	// ends with the next request.
	HangUp func(reason error)
	// Disconnected reports whether the client has closed its side of the connection, even if the
	// reader has not noticed yet. It may be nil, and may be called on any goroutine.
	Disconnected func() bool
	// Began returns, during Take, when the first byte of the frame arrived. It may be nil.
	Began func() time.Time
	// Await blocks until done is closed, the timeout has passed or the connection is closing. It may be
	// called during Take and by work that was passed to Run. If it is nil, no request waits for memory.
	Await func(done <-chan struct{}, timeout time.Duration)
}

// Conversation handles the requests of one client. It has no socket, no goroutine and no clock. One goroutine at a time calls its methods, except for
// Close.
type Conversation interface {
	// FrameLimit returns the maximum size of the next frame, without its length field.
	FrameLimit() int
	// Greeted reports whether the client has completed the protocol's handshake, which it must do
	// within HandshakeTime.
	Greeted() bool
	// Take handles a frame without its length field. held accounts for its memory. Take returns how many bytes the request holds until its reply has
	// been written. After an error the connection must be closed once its replies are written.
	Take(payload []byte, held *Hold, arrived time.Time) (reserved int, err error)
	// TooLarge responds to a frame that is too large to read, and returns err. TimedOut responds to
	// a client that has exceeded a time limit.
	TooLarge(err error, arrived time.Time) error
	TimedOut(limit string, after time.Duration, arrived time.Time)
	// Close ends all waits. It may be called at any time, more than once.
	Close()
}

// BriefParts is the maximum number of partitions in a Brief reply.
const BriefParts = 16

// Reply is a response to a client. Its frame is encoded by the goroutine that writes it, not by the
// actor that completed the request.
type Reply struct {
	// Reserved is what Take returned for the request.
	Reserved int
	// API is the request's name in its protocol, or "" if it could not be parsed.
	API string
	// Arrived is when the request arrived, by the caller's clock. If it is zero, no latency is
	// measured.
	Arrived time.Time
	// Wait is how long this reply, and all later ones, are delayed. Only failed logins set it.
	Wait time.Duration
	// Brief marks a frame that is small and encoded within microseconds. A goroutine that sends for many clients may encode it.
	Brief bool
	// Hold accounts for the memory of the request and its response. It may be nil.
	Hold *Hold
	// Request describes the request for the slow request log. It may be nil.
	Request Describer
	// Ready is when the response became available. The connection sets it.
	Ready time.Time
	// Trace is the request's trace, or nil.
	Trace *Trace
	// Encode builds the frame, and returns the error codes in it. It may decompress batches, and
	// allocates the whole response. An empty frame means that the request gets no response.
	// The caller may overwrite the list of parts, but not their bytes.
	Encode func() (protocol.Frame, []protocol.Code)
}

// Trace holds what a request's span needs in addition to the reply.
type Trace struct {
	*protocol.TraceContext
	Began  time.Time       // when the request's first byte arrived; zero if the whole frame was buffered
	Errors []protocol.Code // in the response; the connection sets them
}

// Describer describes a request. It is called before the reply's Done, and only if the request was
// slow or has a Trace.
type Describer interface{ Describe() Description }

// Description describes a request for the log or its span.
type Description struct {
	About   string        // the topic, or the partition that completed last; may be empty
	MayWait time.Duration // how long the client allowed the broker to wait for records
	Taken   time.Duration // when that partition received the request, as partitions.Moment.Elapsed; 0 if unknown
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
