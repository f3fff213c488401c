package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway/protocol"
)

// connection is a connection to a broker that has responded to Hello. Requests are pipelined, and
// responses are matched to them by correlation ID.
//
// One goroutine reads responses and another writes requests, so a broker that stops reading cannot
// block a caller beyond its deadline. The callers bound the queue: each call adds one request, and
// each partition a few batches.
type connection struct {
	socket     net.Conn // for closing; tls.Conn.Close writes an alert, which blocks if the broker is not reading
	conn       net.Conn // for reading and writing: socket, or TLS over it
	address    string
	login      *login // nil: none
	hello      protocol.HelloResponse
	versions   map[protocol.API]uint16 // the newest version of each API that the broker supports
	timeout    time.Duration           // how long a response may take before the connection is closed
	probeAfter time.Duration           // how long a response may take before probe is called, repeatedly
	probe      func()

	next atomic.Uint64 // correlation of the next request
	wake chan struct{} // capacity 1: there is something to write, or the connection has ended

	mu    sync.Mutex
	queue sendQueue
	calls map[uint64]*call // pending requests, including those in queue; nil once closed
	cause error            // why the connection was closed
	// resumes is when the broker reads the connection again, after a pause for a client quota.
	resumes time.Time

	renewal *time.Timer // of a login that expires, or nil; mu guards it
}

// call is a request that waits for its response. connection.mu guards its mutable fields.
type call struct {
	correlation uint64
	frame       protocol.Frame
	resp        protocol.Message
	done        func(error)
	stage       stage
	place       queuePlace
	since       time.Time // when the writer started to write it
	completed   bool      // completed while being written; the writer then calls done with result
	result      error
}

// stage is the progress of writing a request. The writer reads the frame only in the writing stage,
// and done is never called in that stage, so the caller may reuse the frame's memory once done is
// called.
type stage uint8

const (
	queued  stage = iota // certainly not sent
	writing              // possibly sent
	written
)

const readerBytes = 64 << 10

// loginDelayAllowance is added to the dial timeout for a login, because brokers delay the response
// to a failed one.
const loginDelayAllowance = 10 * time.Second

// dialConnection opens a connection, sends Hello, and logs in if a login is configured.
func dialConnection(ctx context.Context, s *settings, address string, p purpose, probe func(), closed func(*connection)) (*connection, error) {
	dialing, cancel := context.WithTimeout(ctx, s.dialTimeout)
	defer cancel()
	socket, err := s.dial(dialing, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w: %w", address, err, errNotSent)
	}
	c := &connection{
		socket: socket, address: address, timeout: s.requestTimeout, probeAfter: pingDelay, probe: probe, calls: make(map[uint64]*call),
		wake: make(chan struct{}, 1),
	}
	switch p {
	case forFetch:
		c.probeAfter += s.fetchWait
	case forAcquire:
		c.probeAfter += max(s.fetchWait, emptyPause)
	case forGroup:
		c.probeAfter += groupWait
	}
	reader, err := c.open(dialing, s)
	if err == nil && s.login != nil {
		deadlineCtx, cancel := context.WithTimeout(ctx, s.dialTimeout+loginDelayAllowance)
		defer cancel()
		err = c.withContext(deadlineCtx, func() error { return c.logIn(deadlineCtx, s.login, reader) })
	}
	if err != nil {
		_ = socket.Close()
		if permanent(err) {
			return nil, err
		}
		return nil, fmt.Errorf("handshake with the broker at %s failed: %w: %w", address, err, errNotSent)
	}
	go c.write()
	go func() {
		c.end(c.read(reader))
		closed(c)
	}()
	return c, nil
}

// withContext runs a step of the handshake. If ctx is done first, it closes the connection to
// interrupt the step.
func (c *connection) withContext(ctx context.Context, do func() error) error {
	stop := context.AfterFunc(ctx, func() { _ = c.socket.Close() })
	err := do()
	if !stop() { // do failed because the connection was closed
		return ctx.Err()
	}
	return err
}

// open starts TLS, if it is configured, and sends Hello.
func (c *connection) open(ctx context.Context, s *settings) (reader *bufio.Reader, err error) {
	err = c.withContext(ctx, func() (err error) {
		if c.conn, err = s.secure(ctx, c.socket, c.address); err != nil {
			return err
		}
		reader = bufio.NewReaderSize(c.conn, readerBytes)
		// With TLS 1.3, a rejection of the client's certificate only arrives now.
		return explainTLS(c.address, "", c.sendHello(reader, s.name))
	})
	return reader, err
}

func (c *connection) sendHello(reader *bufio.Reader, name string) error {
	hello := &protocol.HelloRequest{Client: name, Software: softwareName, Version: softwareVersion()}
	if err := c.roundTrip(reader, hello, &c.hello); err != nil {
		if speaksTLS(err) || errors.Is(err, protocol.CodeTLSRequired) {
			text := fmt.Sprintf("the broker at %s requires TLS, but this client is not configured for TLS", c.address)
			return &permanentError{message: text, kind: ErrTLS, cause: err}
		}
		return err
	}
	c.versions = make(map[protocol.API]uint16, len(c.hello.APIs))
	for _, a := range c.hello.APIs {
		c.versions[a.API] = a.Max
	}
	return nil
}

// roundTrip sends a request and waits for the response. It is for the handshake, when no other
// goroutine uses the connection.
func (c *connection) roundTrip(reader *bufio.Reader, m, resp protocol.Message) error {
	frame := net.Buffers(protocol.EncodeRequest(0, m))
	if _, err := frame.WriteTo(c.conn); err != nil {
		return err
	}
	payload, err := protocol.ReadFrame(reader, protocol.DefaultFrameBytes)
	if err != nil {
		return err
	}
	header, body, err := protocol.ParseResponse(payload)
	switch {
	case err != nil:
		return err
	case header.Err != nil:
		return header.Err
	}
	return body.Decode(resp)
}

// version returns the newest version of an API that both sides support. If the broker lacks the
// API, version leaves it to the broker to reject the request.
func (c *connection) version(a protocol.API) uint16 {
	if theirs, ok := c.versions[a]; ok {
		return min(theirs, a.MaxVersion())
	}
	return a.MaxVersion()
}

// send queues a request and returns at once. It calls done exactly once, possibly before it
// returns; done must not block. The error is nil if resp was filled, a *protocol.Error if the
// broker rejected the request, and otherwise wraps errNotSent or errLost. The memory that m refers
// to must not change until done is called.
func (c *connection) send(m protocol.Message, resp protocol.Message, done func(error)) *call {
	return c.sendTraced("", nil, m, resp, done)
}

// sendTraced is send with a traceparent, which may be empty. earlier is the request that carries
// the partition's previous batch, or nil: see sendQueue.
func (c *connection) sendTraced(traceparent string, earlier *call, m protocol.Message, resp protocol.Message, done func(error)) *call {
	req := &call{correlation: c.next.Add(1), resp: resp, done: done}
	version := max(c.version(m.API()), protocol.MinVersion(m)) // the broker rejects a version that it lacks
	req.frame = protocol.EncodeTracedRequest(version, req.correlation, m, traceparent)
	c.mu.Lock()
	if c.calls == nil {
		why := c.cause
		c.mu.Unlock()
		done(notSent(why))
		return req
	}
	c.calls[req.correlation] = req
	if earlier != nil && c.calls[earlier.correlation] != earlier {
		earlier = nil // already completed, or on another connection
	}
	c.queue.push(req, earlier)
	c.mu.Unlock()
	c.signal()
	return req
}

func (c *connection) signal() { wakeUp(c.wake) }

// withdraw removes a request from the queue without calling its done function. It returns false if
// the request is no longer queued.
func (c *connection) withdraw(req *call) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if req.stage != queued || c.calls[req.correlation] != req {
		return false
	}
	delete(c.calls, req.correlation)
	c.queue.remove(req)
	return true
}

// write writes queued requests in order until the connection ends.
func (c *connection) write() {
	for {
		req, closed := c.nextToWrite()
		switch {
		case closed:
			return
		case req == nil:
			<-c.wake
			continue
		}
		size := 0
		for _, part := range req.frame {
			size += len(part)
		}
		frame := net.Buffers(req.frame)
		n, err := frame.WriteTo(c.conn)
		c.wrote(req, n >= int64(size))
		if err != nil {
			c.end(fmt.Errorf("write: %w", err))
		}
	}
}

func (c *connection) nextToWrite() (req *call, closed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	req = c.queue.pop()
	if req == nil {
		return nil, c.calls == nil
	}
	req.stage, req.since = writing, time.Now()
	return req, false
}

// wrote records that the writer has finished with a request, and calls done if the request was
// completed meanwhile. A broker never executes a partial frame, so such a request counts as not
// sent.
func (c *connection) wrote(req *call, whole bool) {
	c.mu.Lock()
	req.frame, req.stage = nil, written
	if !whole {
		req.stage = queued
	}
	finished, result := req.completed, req.result
	if !whole && errors.Is(result, errLost) {
		result = notSent(c.cause)
	}
	c.mu.Unlock()
	if finished {
		req.done(result)
	}
}

// complete finishes a request that is no longer in calls. If it is still being written, the writer
// calls done.
func (c *connection) complete(req *call, err error) {
	c.mu.Lock()
	if req.stage == writing {
		req.completed, req.result = true, err
		c.mu.Unlock()
		return
	}
	c.mu.Unlock()
	req.done(err)
}

// read handles responses until the connection fails, and returns the error.
func (c *connection) read(reader *bufio.Reader) error {
	rest := &frameReader{c, reader}
	for {
		if err := c.awaitFrame(reader); err != nil {
			return err
		}
		payload, err := protocol.ReadFrame(rest, c.frameLimit())
		if err != nil {
			return fmt.Errorf("read: %w", err)
		}
		header, body, err := protocol.ParseResponse(payload)
		if err != nil {
			return err
		}
		c.mu.Lock()
		req := c.calls[header.Correlation]
		delete(c.calls, header.Correlation)
		c.mu.Unlock()
		switch {
		case req != nil && c.login != nil && errors.Is(asError(header.Err), protocol.CodeLoginRequired):
			// The token has expired, or the user was deleted and perhaps recreated. The next
			// connection logs in again or gets the error.
			c.complete(req, notSent(header.Err))
			return fmt.Errorf("login is no longer valid: %v", header.Err)
		case req == nil && header.Err != nil && header.Correlation == 0:
			// This error concerns the whole connection, so the outcomes of pending requests are
			// unknown.
			return fmt.Errorf("connection error from the broker: %v", header.Err)
		case req == nil:
			return fmt.Errorf("received a response with unknown correlation ID %d", header.Correlation)
		case header.Err != nil:
			c.complete(req, header.Err)
		default:
			throttleMillis, err := body.DecodeResponse(req.resp)
			if err != nil {
				c.complete(req, lost(fmt.Errorf("cannot decode %v response: %w", req.resp.API(), err)))
				return err
			}
			c.noteThrottle(throttleMillis)
			c.complete(req, nil)
		}
	}
}

func (c *connection) frameLimit() int {
	if n := c.hello.Limits.FrameBytes; n > 0 {
		return int(n)
	}
	return protocol.DefaultFrameBytes
}

// end closes the connection and completes all requests with an error. Further calls do nothing.
func (c *connection) end(why error) {
	c.mu.Lock()
	calls := c.calls
	if calls != nil {
		c.calls, c.cause = nil, why
		c.queue.clear()
	}
	if c.renewal != nil {
		c.renewal.Stop()
	}
	c.mu.Unlock()
	_ = c.socket.Close()
	for _, req := range calls {
		c.fail(req, why)
	}
	c.signal()
}

// fail completes a request that will get no response. If it was never written, it counts as not
// sent.
func (c *connection) fail(req *call, why error) {
	c.mu.Lock()
	never := req.stage == queued
	c.mu.Unlock()
	if never {
		req.done(notSent(why))
		return
	}
	c.complete(req, lost(why))
}

func (c *connection) ended() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.calls == nil
}

// wakeUp signals a channel with a capacity of one, unless a signal is pending.
func wakeUp(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
