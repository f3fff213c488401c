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

// purpose separates requests that must not hold each other up: a fetch waits at the broker, and a produce fills the connection.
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

	recordHeaders atomic.Int64 // the most that a record may have, by the last broker connected to; 0: unknown

	mu      sync.Mutex
	slots   map[slotKey]*slot
	brokers []string        // for requests that any broker can answer: those of the settings, then those learned
	first   int             // index of the broker to try first, which answered last
	shunned map[string]shun // brokers that did not answer; others are tried first
	probing map[string]bool // brokers that are being pinged
}

type slotKey struct {
	address string
	purpose purpose
}

// slot is the place of one connection. A goroutine must hold its token to open it.
type slot struct {
	token chan struct{} // capacity 1
	// Under token:
	denied error     // the last failure, if it was permanent
	since  time.Time // the time of that failure
	// Under cluster.mu:
	conn *connection        // nil: none
	stop context.CancelFunc // ends the last attempt to open it
}

// denialTime is how long a permanent failure to connect is remembered, so that a program that keeps calling does not repeat it each time.
const denialTime = time.Second

func newCluster(closing context.Context, s *settings, watch func(string) func() bool) *cluster {
	return &cluster{
		settings: s, closing: closing, watch: watch, slots: make(map[slotKey]*slot), brokers: slices.Clone(s.brokers),
		shunned: make(map[string]shun), probing: make(map[string]bool),
	}
}

// connect returns the connection to a broker, and opens it if necessary. If the address is empty or does not answer, it connects to another broker,
// because each answers every request.
func (c *cluster) connect(ctx context.Context, p purpose, address string) (*connection, error) {
	var failed []error
	for _, candidate := range c.candidates(address) {
		started := time.Now()
		conn, err := c.at(ctx, p, candidate)
		if err == nil {
			c.answered(candidate, address)
			return conn, nil
		}
		if contextErr(ctx) != nil || errors.Is(err, ErrClosed) {
			failed = append(failed, err)
			break
		}
		c.shun(candidate, time.Since(started))
		failed = append(failed, err)
	}
	if err := contextErr(ctx); err != nil {
		return nil, fmt.Errorf("%w: %w", err, errNotSent)
	}
	if err := denied(failed); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("%w: %w", ErrUnreachable, errors.Join(append(failed, errNotSent)...))
}

// contextErr is ctx.Err, but also reports a deadline that has passed before the context's timer has
// fired. The net package reads the deadline itself, and its timeout says nothing about the broker.
func contextErr(ctx context.Context) error {
	if deadline, ok := ctx.Deadline(); ok && ctx.Err() == nil && !time.Now().Before(deadline) {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}

func (c *cluster) at(ctx context.Context, p purpose, address string) (*connection, error) {
	key := slotKey{address, p}
	c.mu.Lock()
	s := c.slots[key]
	if s == nil {
		s = &slot{token: make(chan struct{}, 1)}
		c.slots[key] = s
	}
	conn := s.conn
	c.mu.Unlock()
	if conn != nil && !conn.over() {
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
	if conn != nil && !conn.over() {
		return conn, nil // another goroutine has opened it meanwhile
	}
	if time.Since(s.since) < denialTime {
		return nil, s.denied
	}
	// A broker that hangs accepts connections, but does not answer Hello.
	defer time.AfterFunc(patience, func() { c.probe(address) }).Stop()
	conn, err := dialConnection(ctx, c.settings, address, p, func() { c.probe(address) }, func(over *connection) {
		c.mu.Lock()
		if s.conn == over {
			s.conn = nil
		}
		c.mu.Unlock()
	})
	if err != nil {
		if permanent(err) {
			s.denied, s.since = err, time.Now()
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

// end ends the connections to some addresses, and the attempts to open one.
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

// request sends one request and waits for its answer. If the context ends first, the outcome is unknown, unless the request had not been sent.
func (c *cluster) request(ctx context.Context, p purpose, address string, m, into protocol.Message) error {
	conn, err := c.connect(ctx, p, address)
	if err != nil {
		return err
	}
	answered := make(chan error, 1)
	asked := conn.sendTraced(c.settings.traceOf(ctx), nil, m, into, func(err error) { answered <- err })
	select {
	case err := <-answered:
		if elsewhere(err) {
			c.leave(conn.address)
		}
		return err
	case <-ctx.Done():
		if conn.withdraw(asked) {
			return fmt.Errorf("%w: %w", ctx.Err(), errNotSent)
		}
		return fmt.Errorf("%w: %w", ctx.Err(), errLost)
	}
}

// again tells whether a request may be repeated after an error.
type again func(error) bool

// askAgain is for requests that may be carried out twice.
func askAgain(err error) bool {
	return errors.Is(err, errLost) || doAgain(err)
}

// doAgain is for requests that must not be carried out twice.
func doAgain(err error) bool {
	var refusal *protocol.Error
	if errors.As(err, &refusal) {
		return refusal.Retriable
	}
	return errors.Is(err, errNotSent)
}

// unlessFull is for requests that need room on the brokers' disks. A full disk stays full until an operator acts, so the caller gets that error at
// once.
func unlessFull(may again) again {
	return func(err error) bool { return !errors.Is(err, protocol.CodeDiskFull) && may(err) }
}

// comeBack is for requests that only look for a broker that answers: a refusal is an answer.
func comeBack(err error) bool {
	var refusal *protocol.Error
	return errors.As(err, &refusal) && refusal.Retriable
}

// persist repeats a request until it has a final answer, the context ends or the request timeout is over. It returns the last error, with its action.
func (c *cluster) persist(ctx context.Context, action string, m, into protocol.Message, may again) error {
	deadline := time.Now().Add(c.settings.requestTimeout)
	address := ""
	for attempt := 0; ; attempt++ {
		err := c.request(ctx, forCalls, address, m, into)
		if err == nil {
			return nil
		}
		pause := backoff(attempt, err)
		if !may(err) || ctx.Err() != nil || errors.Is(err, ErrClosed) || time.Now().Add(pause).After(deadline) {
			return explain(action, err)
		}
		if wait(ctx, c.closing, pause) != nil {
			return explain(action, err)
		}
		address = hint(err)
	}
}

// look is persist for requests that change nothing. A lost answer does not make their outcome unknown. In particular, a failed lookup of a topic must
// not suggest that a record may have been written.
func (c *cluster) look(ctx context.Context, action string, m, into protocol.Message) error {
	err := c.persist(ctx, action, m, into, askAgain)
	var unknown *Error
	if errors.As(err, &unknown) && unknown.Reason != nil {
		return fmt.Errorf("%s: %w", action, unknown.Reason)
	}
	return err
}

const (
	firstPause   = 10 * time.Millisecond
	longestPause = time.Second
)

// backoff returns how long to wait after a number of failures in a row. It doubles each time, and half of it is random, so that clients do not all
// come back at once. It is at least what a broker asked for, and up to half more.
func backoff(failures int, err error) time.Duration {
	pause := longestPause
	if failures < 7 {
		pause = min(firstPause<<failures, longestPause)
	}
	pause = pause/2 + rand.N(pause/2+1)
	var refusal *protocol.Error
	if errors.As(err, &refusal) {
		asked := min(time.Duration(refusal.Details.WaitMillis)*time.Millisecond, 10*longestPause)
		pause = max(pause, asked+rand.N(asked/2+1))
	}
	return pause
}

// wait waits, unless one of the contexts ends before.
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
