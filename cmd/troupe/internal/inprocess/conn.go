package inprocess

import (
	"context"
	"fmt"
	"sync"
	"time"

	"troupe/gateway"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// Conn is an in-process client connection to the broker. It sends one request at a time.
type Conn struct {
	// Meter counts the requests, if it is not nil.
	Meter gateway.Meter

	session *gateway.Session
	last    uint64              // the last correlation ID
	replies chan exchange.Reply // capacity 1, as there is one request at a time
	held    func()              // frees the last reply, or is nil
	broken  error               // why a request has closed the connection, or nil

	mu     sync.Mutex
	closed bool // replies are no longer awaited
	ended  bool // requests no longer wait for records
}

// Open starts a session and performs the handshake.
func Open(ctx context.Context, t exchange.ConnConfig, hello *protocol.HelloRequest) (*Conn, error) {
	c := &Conn{replies: make(chan exchange.Reply, 1)}
	t.Send, t.Run = c.deliver, func(f func()) { go f() }
	c.session = gateway.Begin(t)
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
	return c.RequestAndHold(ctx, req, resp)
}

// Release returns the memory of the last response to the broker's budget.
func (c *Conn) Release() {
	if c.held != nil {
		c.held()
		c.held = nil
	}
}

// RequestAndHold is Request, but the response counts against the broker's budget until Release or the next request.
func (c *Conn) RequestAndHold(ctx context.Context, req, resp protocol.Message) error {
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
	if _, err := c.session.Receive(payload); err != nil {
		c.Close()
		c.broken = fmt.Errorf("cannot send request to the broker: %w", err)
		return c.broken
	}
	select {
	case r := <-c.replies:
		c.held = r.Done
		frame, codes := r.Encode()
		answered.Bytes, answered.Errors = frame.Len(), codes
		header, body, err := protocol.ParseResponse(frame.Payload())
		switch {
		case err != nil:
			return fmt.Errorf("cannot read the broker's response: %w", err)
		case header.Err != nil:
			return header.Err
		}
		return body.Decode(resp)
	case <-ctx.Done():
		c.Close()
		c.broken = ctx.Err()
		return c.broken
	}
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
