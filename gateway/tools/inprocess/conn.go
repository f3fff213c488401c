package inprocess

import (
	"context"
	"fmt"
	"sync"
	"time"

	"troupe/gateway"
	"troupe/gateway/exchange"
	"troupe/gateway/native"
	"troupe/gateway/protocol"
)

// Conn is an in-process client connection to the broker. It sends one request at a time.
type Conn struct {
	// Meter counts the requests, if it is not nil.
	Meter gateway.Meter

	session *native.Session
	last    uint64              // the last correlation ID
	replies chan exchange.Reply // capacity 1, as there is one request at a time
	newHold func() *exchange.Hold
	held    *exchange.Hold // of the last reply, or nil
	broken  error          // why a request has closed the connection, or nil

	mu     sync.Mutex
	closed bool // replies are no longer awaited
	ended  bool // requests no longer wait for records
}

// Open starts a session and performs the handshake.
func Open(ctx context.Context, t exchange.ConnConfig, hello *protocol.HelloRequest) (*Conn, error) {
	c := &Conn{replies: make(chan exchange.Reply, 1)}
	if c.newHold = t.Shared.Bytes.Hold; t.Account != nil {
		c.newHold = t.Account.Hold
	}
	t.Send, t.Run = c.deliver, func(f func()) { go f() }
	c.session = native.Begin(t)
	if err := c.Request(ctx, hello, new(protocol.HelloResponse)); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// deliver passes a reply to the waiting request, or releases it if the connection is closed.
func (c *Conn) deliver(r exchange.Reply) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		r.Done()
		return
	}
	c.replies <- r
}

// Request sends req and decodes the response into resp. An error from the broker is a
// *protocol.Error. After any other error, such as a canceled context, the connection is unusable.
func (c *Conn) Request(ctx context.Context, req, resp protocol.Message) error {
	defer c.Release()
	return c.roundTrip(ctx, c.newHold(), req, resp, false)
}

// RequestFor is Request for a caller that holds memory in body, or nil. It is then never refused for lack of more.
func (c *Conn) RequestFor(ctx context.Context, body *exchange.Hold, req, resp protocol.Message) error {
	if body == nil {
		return c.Request(ctx, req, resp)
	}
	defer c.Release()
	return c.roundTrip(ctx, body.Nested(), req, resp, false)
}

// RequestAndHold is Request without a copy of the response's records. They count against the broker's budget until
// Release or the next request, and may be overwritten after Recycle.
func (c *Conn) RequestAndHold(ctx context.Context, req, resp protocol.Message) error {
	return c.roundTrip(ctx, c.newHold(), req, resp, true)
}

// Holding reports whether a response counts against the broker's budget.
func (c *Conn) Holding() bool { return c.held != nil }

// Grow adds n bytes to the memory of the response that is held, and reports whether the budget allows that.
func (c *Conn) Grow(n int) bool { return c.held.Try(n) }

// Release returns the memory of the last response to the broker's budget.
func (c *Conn) Release() {
	if c.held != nil {
		c.held.Release()
		c.held = nil
	}
}

// Recycle is Release for a caller that no longer refers to the response. Later reads reuse its buffers.
func (c *Conn) Recycle() {
	if c.held != nil {
		c.held.RecycleBatches()
	}
	c.Release()
}

// roundTrip sends a request whose memory is charged to hold. If share is set, resp may refer to the broker's memory.
func (c *Conn) roundTrip(ctx context.Context, hold *exchange.Hold, req, resp protocol.Message, share bool) error {
	if c.Release(); c.broken != nil {
		return c.broken
	}
	c.last++
	payload, answered := protocol.EncodeRequest(c.last, req).Payload(), gateway.Answered{API: req.API().String()}
	if c.Meter != nil {
		c.Meter.Received(len(payload))
		defer func(began time.Time) {
			answered.Took = time.Since(began)
			c.Meter.Answered(answered)
		}(time.Now())
	}
	if _, err := c.session.Take(payload, hold, time.Time{}); err != nil {
		c.Close()
		c.broken = fmt.Errorf("cannot send request to the broker: %w", err)
		return c.broken
	}
	select {
	case r := <-c.replies:
		c.held = r.Hold
		frame, codes := r.Encode()
		answered.Bytes, answered.Errors = frame.Len(), codes
		if share && handOver(native.MessageOf(r), resp) {
			return nil
		}
		return decode(frame, resp)
	case <-ctx.Done():
		c.Close()
		c.broken = ctx.Err()
		return c.broken
	}
}

// handOver sets resp to a response that has records, and reports whether it is one.
func handOver(response, resp protocol.Message) bool {
	switch response := response.(type) {
	case *protocol.FetchResponse:
		*resp.(*protocol.FetchResponse) = *response
	case *protocol.AcquireResponse:
		*resp.(*protocol.AcquireResponse) = *response
	case *protocol.ReadKeyResponse:
		*resp.(*protocol.ReadKeyResponse) = *response
	default:
		return false
	}
	return true
}

// decode sets resp to a copy of the frame's message, or returns the frame's error.
func decode(frame protocol.Frame, resp protocol.Message) error {
	header, body, err := protocol.ParseResponse(frame.Payload())
	switch {
	case err != nil:
		return fmt.Errorf("cannot read the broker's response: %w", err)
	case header.Err != nil:
		return header.Err
	}
	return body.Decode(resp)
}

// EndWaits makes the current request and all later ones complete with what is available. It may be
// called on any goroutine.
func (c *Conn) EndWaits() {
	c.mu.Lock()
	c.ended = true
	c.mu.Unlock()
	c.session.Close()
}

// Ended reports whether EndWaits or Close has been called.
func (c *Conn) Ended() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended
}

// Close ends the session and discards any pending reply. It may be called repeatedly.
func (c *Conn) Close() {
	c.EndWaits()
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	select {
	case r := <-c.replies:
		r.Done()
	default:
	}
}
