package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway/protocol"
)

// purpose selects one of a broker's connections. It separates requests that must not block each
// other: a fetch waits at the broker, and produce requests fill the connection.
type purpose uint8

const (
	forCalls purpose = iota
	forProduce
	forFetch
	forGroup // heartbeats wait at the broker, too
	forAcquire
	forAcknowledge // never waits behind an Acquire, a produce or an admin request
)

// cluster holds the connections, one for each broker and purpose, and knows the brokers' addresses.
type cluster struct {
	settings *settings
	closing  context.Context
	watch    func(address string) (deposed func() bool) // see topics.watch

	recordHeaders atomic.Int64 // header limit of the last broker connected to; 0 if unknown

	mu        sync.Mutex
	slots     map[slotKey]*slot
	brokers   []string           // bootstrap addresses, followed by discovered ones
	first     int                // index of the broker to try first, normally the last to respond
	penalties map[string]penalty // brokers that failed and are tried last
	probing   map[string]bool    // brokers that are being pinged
}

type slotKey struct {
	address string
	purpose purpose
}

// slot holds one connection. A goroutine must hold the token to open it.
type slot struct {
	token chan struct{} // capacity 1
	// Guarded by token:
	permanentErr error     // the last failure, if it was permanent
	since        time.Time // the time of that failure
	// Guarded by cluster.mu:
	conn *connection        // nil: none
	stop context.CancelFunc // cancels the latest attempt to open it
}

// permanentErrTTL is how long a permanent connection error is cached, so that a program that keeps
// calling does not reconnect each time.
const permanentErrTTL = time.Second

func newCluster(closing context.Context, s *settings, watch func(string) func() bool) *cluster {
	return &cluster{
		settings: s, closing: closing, watch: watch, slots: make(map[slotKey]*slot), brokers: slices.Clone(s.brokers),
		penalties: make(map[string]penalty), probing: make(map[string]bool),
	}
}

// connect returns the connection to a broker, opening it if necessary. If address is empty or
// unreachable, it connects to another broker, because any broker can handle any request.
func (c *cluster) connect(ctx context.Context, p purpose, address string) (*connection, error) {
	var failed []error
	candidates := c.candidates(address)
	for _, candidate := range candidates {
		started := time.Now()
		conn, err := c.connectTo(ctx, p, candidate)
		if err == nil {
			c.markReachable(candidate, address)
			return conn, nil
		}
		if contextErr(ctx) != nil || errors.Is(err, ErrClosed) {
			failed = append(failed, err)
			break
		}
		c.penalize(candidate, time.Since(started))
		failed = append(failed, err)
	}
	if err := contextErr(ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", err, errNotSent)
	}
	if err := permanentConnectError(failed); err != nil {
		return nil, err
	}
	attempts := map[string]error{}
	for i, err := range failed {
		attempts[candidates[i]] = err
	}
	return nil, &UnreachableError{fmt.Errorf("%w: %w", ErrUnreachable, errors.Join(append(failed, errNotSent)...)), attempts}
}

// contextErr is ctx.Err, but also reports a deadline that has passed before the context's timer has
// fired. The net package reads the deadline itself, and its timeout says nothing about the broker.
func contextErr(ctx context.Context) error {
	if deadline, ok := ctx.Deadline(); ok && ctx.Err() == nil && !time.Now().Before(deadline) {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}

func (c *cluster) connectTo(ctx context.Context, p purpose, address string) (*connection, error) {
	key := slotKey{address, p}
	c.mu.Lock()
	s := c.slots[key]
	if s == nil {
		s = &slot{token: make(chan struct{}, 1)}
		c.slots[key] = s
	}
	conn := s.conn
	c.mu.Unlock()
	if conn != nil && !conn.ended() {
		return conn, nil
	}
	select {
	case s.token <- struct{}{}:
		defer func() { <-s.token }()
	case <-ctx.Done():
		return nil, fmt.Errorf("connect to %s: %w: %w", address, ctx.Err(), errNotSent)
	case <-c.closing.Done():
		return nil, fmt.Errorf("connect to %s: %w: %w", address, ErrClosed, errNotSent)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	c.mu.Lock()
	conn = s.conn
	s.stop = stop
	c.mu.Unlock()
	if conn != nil && !conn.ended() {
		return conn, nil // another goroutine has opened it meanwhile
	}
	if time.Since(s.since) < permanentErrTTL {
		return nil, s.permanentErr
	}
	// A broker that hangs accepts connections, but does not respond to Hello.
	defer time.AfterFunc(pingDelay, func() { c.probe(address) }).Stop()
	conn, err := dialConnection(ctx, c.settings, address, p, func() { c.probe(address) }, func(ended *connection) {
		c.mu.Lock()
		if s.conn == ended {
			s.conn = nil
		}
		c.mu.Unlock()
	})
	if err != nil {
		if permanent(err) {
			s.permanentErr, s.since = err, time.Now()
		}
		return nil, err
	}
	c.recordHeaders.Store(conn.hello.Limits.RecordHeaders)
	c.mu.Lock()
	s.conn = conn
	c.mu.Unlock()
	if c.closing.Err() != nil { // close may have missed this connection
		conn.end(ErrClosed)
	}
	return conn, nil
}

// close ends all connections.
func (c *cluster) close() { c.end(ErrClosed, func(string) bool { return true }) }

// end closes the connections to the addresses that match, and cancels attempts to open them.
func (c *cluster) end(why error, which func(address string) bool) {
	c.mu.Lock()
	var open []*connection
	for key, s := range c.slots {
		if !which(key.address) {
			continue
		}
		if s.conn != nil {
			open = append(open, s.conn)
		}
		if s.stop != nil {
			s.stop() // may be called more than once
		}
	}
	c.mu.Unlock()
	for _, conn := range open {
		conn.end(why)
	}
}

// request sends one request and waits for the response. If ctx is done first, the error wraps
// errNotSent if the request was still queued, and errLost otherwise.
func (c *cluster) request(ctx context.Context, p purpose, address string, m, resp protocol.Message) error {
	conn, err := c.connect(ctx, p, address)
	if err != nil {
		return err
	}
	return c.requestOn(ctx, conn, m, resp)
}

// requestOn is request for a given connection.
func (c *cluster) requestOn(ctx context.Context, conn *connection, m, resp protocol.Message) error {
	done := make(chan error, 1)
	pending := conn.sendTraced(c.settings.traceOf(ctx), nil, m, resp, func(err error) { done <- err })
	select {
	case err := <-done:
		if tryOtherBroker(err) {
			c.rotateFrom(conn.address)
		}
		return err
	case <-ctx.Done():
		if conn.withdraw(pending) {
			return fmt.Errorf("%w: %w", ctx.Err(), errNotSent)
		}
		return fmt.Errorf("%w: %w", ctx.Err(), errLost)
	}
}

// retryPolicy reports whether a request may be retried after an error.
type retryPolicy func(error) bool

// retryIdempotent is the policy for requests that are safe to repeat. It also retries after a lost
// response.
func retryIdempotent(err error) bool {
	return errors.Is(err, errLost) || retryIfNotDone(err)
}

// retryIfNotDone is the policy for requests that must not take effect twice.
func retryIfNotDone(err error) bool {
	var brokerErr *protocol.Error
	if errors.As(err, &brokerErr) {
		return brokerErr.Retriable
	}
	return errors.Is(err, errNotSent)
}

// unlessDiskFull wraps the policy of a request that needs disk space. A full disk stays full until
// an operator acts, so that error is returned at once.
func unlessDiskFull(mayRetry retryPolicy) retryPolicy {
	return func(err error) bool { return !errors.Is(err, protocol.CodeDiskFull) && mayRetry(err) }
}

// retryIfBusy is the policy for connectivity checks. It retries a broker's retriable errors, but
// not connection errors.
func retryIfBusy(err error) bool {
	var brokerErr *protocol.Error
	return errors.As(err, &brokerErr) && brokerErr.Retriable
}

// callWithRetry sends a request until it succeeds, mayRetry rejects its error, ctx is done or the
// request timeout expires. It returns the last error, wrapped with action.
func (c *cluster) callWithRetry(ctx context.Context, action string, m, resp protocol.Message, mayRetry retryPolicy) error {
	deadline := time.Now().Add(c.settings.requestTimeout)
	address := ""
	for attempt := 0; ; attempt++ {
		err := c.request(ctx, forCalls, address, m, resp)
		if err == nil {
			return nil
		}
		pause := backoff(attempt, err)
		if !mayRetry(err) || ctx.Err() != nil || errors.Is(err, ErrClosed) || time.Now().Add(pause).After(deadline) {
			return wrapError(action, err)
		}
		if wait(ctx, c.closing, pause) != nil {
			return wrapError(action, err)
		}
		address = leaderAddress(err)
	}
}

// query is callWithRetry for read-only requests. It does not report a lost response as an unknown
// outcome. In particular, a failed topic lookup must not suggest that a record may have been
// written.
func (c *cluster) query(ctx context.Context, action string, m, resp protocol.Message) error {
	err := c.callWithRetry(ctx, action, m, resp, retryIdempotent)
	var unknown *Error
	if errors.As(err, &unknown) && unknown.Reason != nil {
		err = fmt.Errorf("%s: %w", action, unknown.Reason)
	}
	if (errors.Is(err, errLost) || errors.Is(err, errNotSent)) && ctx.Err() == nil && !permanent(err) && !errors.Is(err, ErrClosed) {
		return unansweredQuery{err}
	}
	return err
}

// unansweredQuery is the error of a read-only request whose connection has failed. It is [Retriable].
type unansweredQuery struct{ error }

func (e unansweredQuery) Unwrap() error { return e.error }

const (
	minBackoff = 10 * time.Millisecond
	maxBackoff = time.Second
)

// backoff returns the delay after a number of consecutive failures. It doubles with each failure,
// and half of it is random so that clients do not all retry at once. If err requests a wait, the
// delay is at least that wait plus up to 50% jitter.
func backoff(failures int, err error) time.Duration {
	pause := maxBackoff
	if failures < 7 {
		pause = min(minBackoff<<failures, maxBackoff)
	}
	pause = pause/2 + rand.N(pause/2+1)
	var brokerErr *protocol.Error
	if errors.As(err, &brokerErr) {
		requested := min(time.Duration(brokerErr.Details.WaitMillis)*time.Millisecond, 10*maxBackoff)
		pause = max(pause, requested+rand.N(requested/2+1))
	}
	return pause
}

// wait sleeps for d, or returns an error as soon as either context is done.
func wait(ctx, closing context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-closing.Done():
		return ErrClosed
	}
}
