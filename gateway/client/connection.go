package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway/protocol"
)

// connection is a connection to a broker that has answered Hello. Requests are pipelined, and answers find them by their correlation.
//
// One goroutine reads answers and another writes requests, so a broker that stops reading holds up no caller beyond its time limit. The queue is
// bounded by its users: each call adds one request, and each partition a few batches.
type connection struct {
	socket  net.Conn // to close: closing TLS would first send a farewell, which a broker that does not read would hold up
	conn    net.Conn // to read and write: the socket, or TLS over it
	address string
	login   *login // nil: none
	hello   protocol.HelloResponse
	speaks  map[protocol.API]uint16 // the newest version of each API that the broker speaks
	silence time.Duration           // how long an answer may take before the connection is given up
	doubt   time.Duration           // how long an answer may take before doubted is called, again and again
	doubted func()

	next atomic.Uint64 // correlation of the next request
	wake chan struct{} // capacity 1: there is something to write, or the connection has ended

	mu    sync.Mutex
	queue sendQueue
	calls map[uint64]*call // unanswered requests, those in queue included; nil after the end
	why   error            // the reason of the end
}

// call is a request that waits for its answer. connection.mu guards the fields that change.
type call struct {
	correlation uint64
	frame       protocol.Frame
	into        protocol.Message
	done        func(error)
	stage       stage
	place       queuePlace
	since       time.Time // when the writer began with it
	answered    bool      // while it was being written; the writer then calls done with result
	result      error
}

// stage is how far the writing of a request is. The writer reads the frame only in the stage writing, and done is never called in that stage. So the
// caller may reuse the frame's memory when done is called.
type stage uint8

const (
	queued  stage = iota // certainly not sent
	writing              // possibly sent
	written
)

const readerBytes = 64 << 10

// slowedLogin is how much longer than the dial timeout a login may take: brokers delay their answer to a failed one.
const slowedLogin = 10 * time.Second

// dialConnection opens a connection, says Hello, and logs in if there is a login.
func dialConnection(ctx context.Context, s *settings, address string, p purpose, doubted func(), closed func(*connection)) (*connection, error) {
	dialing, cancel := context.WithTimeout(ctx, s.dialTimeout)
	defer cancel()
	socket, err := s.dial(dialing, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w: %w", address, err, errNotSent)
	}
	c := &connection{
		socket: socket, address: address, silence: s.requestTimeout, doubt: patience, doubted: doubted, calls: make(map[uint64]*call),
		wake: make(chan struct{}, 1),
	}
	switch p {
	case forFetch:
		c.doubt += s.fetchWait
	case forAcquire:
		c.doubt += max(s.fetchWait, emptyPause)
	case forGroup:
		c.doubt += groupWait
	}
	reader, err := c.open(dialing, s)
	if err == nil && s.login != nil {
		patient, cancel := context.WithTimeout(ctx, s.dialTimeout+slowedLogin)
		defer cancel()
		err = c.within(patient, func() error { return c.logIn(s.login, reader) })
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

// within runs the exchange that comes before the first request. If the context ends, it closes the connection, which ends the exchange.
func (c *connection) within(ctx context.Context, do func() error) error {
	stop := context.AfterFunc(ctx, func() { _ = c.socket.Close() })
	err := do()
	if !stop() { // do failed because the connection was closed
		return ctx.Err()
	}
	return err
}

// open starts TLS, if the settings want it, and says Hello.
func (c *connection) open(ctx context.Context, s *settings) (reader *bufio.Reader, err error) {
	err = c.within(ctx, func() (err error) {
		if c.conn, err = s.secure(ctx, c.socket, c.address); err != nil {
			return err
		}
		reader = bufio.NewReaderSize(c.conn, readerBytes)
		// With TLS 1.3, a refusal of the client's certificate arrives only now.
		return explainTLS(c.address, "", c.greet(reader, s.name))
	})
	return reader, err
}

func (c *connection) greet(reader *bufio.Reader, name string) error {
	if err := c.ask(reader, &protocol.HelloRequest{Client: name}, &c.hello); err != nil {
		if speaksTLS(err) || errors.Is(err, protocol.CodeTLSRequired) {
			text := fmt.Sprintf("the broker at %s requires TLS, but this client is not configured for TLS", c.address)
			return &permanentError{sentence: text, kind: ErrTLS, cause: err}
		}
		return err
	}
	c.speaks = make(map[protocol.API]uint16, len(c.hello.APIs))
	for _, a := range c.hello.APIs {
		c.speaks[a.API] = a.Max
	}
	return nil
}

// ask sends a request and waits for its answer. No other goroutine uses the connection yet.
func (c *connection) ask(reader *bufio.Reader, m, into protocol.Message) error {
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
	return body.Decode(into)
}

// version returns the newest version of an API that both sides know. For an API that the broker does not know, it leaves the refusal to the broker.
func (c *connection) version(a protocol.API) uint16 {
	if theirs, ok := c.speaks[a]; ok {
		return min(theirs, a.MaxVersion())
	}
	return a.MaxVersion()
}

// send queues a request and returns at once. It calls done exactly once, possibly before it returns. done must not block. Its error is nil if into
// was filled, a *protocol.Error if the broker refused, and otherwise wraps errNotSent or errLost. The memory that m refers to must not change until
// done is called.
func (c *connection) send(m protocol.Message, into protocol.Message, done func(error)) *call {
	return c.sendTraced("", nil, m, into, done)
}

// sendTraced is send for a request of a trace; "" means none. earlier is the request with the partition's batch before this one, or nil: see sendQueue.
func (c *connection) sendTraced(traceparent string, earlier *call, m protocol.Message, into protocol.Message, done func(error)) *call {
	asked := &call{correlation: c.next.Add(1), into: into, done: done}
	version := max(c.version(m.API()), protocol.MinVersion(m)) // the broker refuses a version that it lacks
	asked.frame = protocol.EncodeTracedRequest(version, asked.correlation, m, traceparent)
	c.mu.Lock()
	if c.calls == nil {
		why := c.why
		c.mu.Unlock()
		done(notSent(why))
		return asked
	}
	c.calls[asked.correlation] = asked
	if earlier != nil && c.calls[earlier.correlation] != earlier {
		earlier = nil // answered, or of another connection
	}
	c.queue.push(asked, earlier)
	c.mu.Unlock()
	c.nudge()
	return asked
}

func (c *connection) nudge() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// withdraw removes a request from the queue without calling its done. It returns false if the writer has begun with it.
func (c *connection) withdraw(asked *call) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if asked.stage != queued || c.calls[asked.correlation] != asked {
		return false
	}
	delete(c.calls, asked.correlation)
	c.queue.remove(asked)
	return true
}

// write writes queued requests in order until the connection ends.
func (c *connection) write() {
	for {
		asked, over := c.nextToWrite()
		switch {
		case over:
			return
		case asked == nil:
			<-c.wake
			continue
		}
		size := 0
		for _, part := range asked.frame {
			size += len(part)
		}
		frame := net.Buffers(asked.frame)
		n, err := frame.WriteTo(c.conn)
		c.wrote(asked, n >= int64(size))
		if err != nil {
			c.end(fmt.Errorf("write: %w", err))
		}
	}
}

func (c *connection) nextToWrite() (asked *call, over bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	asked = c.queue.pop()
	if asked == nil {
		return nil, c.calls == nil
	}
	asked.stage, asked.since = writing, time.Now()
	return asked, false
}

// wrote notes that the writer is done with a request, and calls done if the answer came meanwhile. If only a part of the frame was written, no broker
// carries it out, and the request counts as not sent.
func (c *connection) wrote(asked *call, whole bool) {
	c.mu.Lock()
	asked.frame, asked.stage = nil, written
	if !whole {
		asked.stage = queued
	}
	finished, result := asked.answered, asked.result
	if !whole && errors.Is(result, errLost) {
		result = notSent(c.why)
	}
	c.mu.Unlock()
	if finished {
		asked.done(result)
	}
}

// answer completes a request that is no longer in calls. If the writer still has it, the writer calls done.
func (c *connection) answer(asked *call, err error) {
	c.mu.Lock()
	if asked.stage == writing {
		asked.answered, asked.result = true, err
		c.mu.Unlock()
		return
	}
	c.mu.Unlock()
	asked.done(err)
}

// read handles answers until the connection fails, and returns the reason.
func (c *connection) read(reader *bufio.Reader) error {
	for {
		if err := c.awaitFrame(reader); err != nil {
			return err
		}
		payload, err := protocol.ReadFrame(reader, c.frameLimit())
		if err != nil {
			return fmt.Errorf("read: %w", err)
		}
		header, body, err := protocol.ParseResponse(payload)
		if err != nil {
			return err
		}
		c.mu.Lock()
		answered := c.calls[header.Correlation]
		delete(c.calls, header.Correlation)
		c.mu.Unlock()
		switch {
		case answered != nil && c.login != nil && errors.Is(asError(header.Err), protocol.CodeLoginRequired):
			// The user was deleted, perhaps made anew. The next connection logs in again or gets the reason.
			c.answer(answered, notSent(header.Err))
			return fmt.Errorf("login is no longer valid: %v", header.Err)
		case answered == nil && header.Err != nil && header.Correlation == 0:
			// This concerns the whole connection. It answers no request, so their outcomes stay open.
			return fmt.Errorf("connection error from the broker: %v", header.Err)
		case answered == nil:
			return fmt.Errorf("received a response with unknown correlation ID %d", header.Correlation)
		case header.Err != nil:
			c.answer(answered, header.Err)
		default:
			if err := body.Decode(answered.into); err != nil {
				c.answer(answered, lost(fmt.Errorf("cannot decode %v response: %w", answered.into.API(), err)))
				return err
			}
			c.answer(answered, nil)
		}
	}
}

// awaitFrame waits for the first byte of an answer. It waits for ever while there is no request, and otherwise until the oldest one has waited for
// silence. The rest of the frame has the same deadline.
func (c *connection) awaitFrame(reader *bufio.Reader) error {
	for turn := min(c.silence, c.doubt); ; {
		if err := c.conn.SetReadDeadline(time.Now().Add(turn)); err != nil {
			return fmt.Errorf("read: %w", err)
		}
		_, err := reader.Peek(1)
		switch {
		case err == nil:
			return nil
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return fmt.Errorf("read: %w", err)
		}
		waiting := c.waiting()
		turn = min(c.silence, c.doubt)
		switch {
		case waiting >= c.silence:
			return fmt.Errorf("no response within %v", c.silence)
		case waiting >= c.doubt:
			c.doubted()
		default:
			turn -= waiting // so that the next deadline is when the oldest has waited for that long
		}
	}
}

// waiting returns how long the oldest request has waited since the writer began with it.
func (c *connection) waiting() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	oldest := time.Duration(0)
	for _, asked := range c.calls {
		if asked.stage != queued {
			oldest = max(oldest, time.Since(asked.since))
		}
	}
	return oldest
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
		c.calls, c.why = nil, why
		c.queue.clear()
	}
	c.mu.Unlock()
	_ = c.socket.Close()
	for _, unanswered := range calls {
		c.fail(unanswered, why)
	}
	c.nudge()
}

// fail completes a request that will get no answer. One that was never written counts as not sent.
func (c *connection) fail(asked *call, why error) {
	c.mu.Lock()
	never := asked.stage == queued
	c.mu.Unlock()
	if never {
		asked.done(notSent(why))
		return
	}
	c.answer(asked, lost(why))
}

func (c *connection) over() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.calls == nil
}
