package client

import (
	"context"
	"sync"
	"time"

	"troupe/gateway/protocol"
)

// A Client produces to, consumes from and administers one cluster. It is safe for concurrent use by
// multiple goroutines. Call [Client.Close] to release its resources.
type Client struct {
	settings     settings
	closing      context.Context // canceled by Close
	stop         context.CancelFunc
	running      sync.WaitGroup
	cluster      *cluster
	topics       *topics
	budget       *budget
	batches      sync.Pool // of *producerBatch, empty
	expectStates expectStates
	reader       *reader

	transactions *txSessions

	mu     sync.Mutex
	closed bool // no more goroutines may start
}

// New returns a client configured with the given options. It does not connect until the first
// request; call [Client.Ping] to check connectivity. If an option is invalid, the error wraps
// [ErrOption].
func New(options ...Option) (*Client, error) {
	s := defaults()
	for _, option := range options {
		option(&s)
	}
	if err := s.check(); err != nil {
		return nil, err
	}
	c := &Client{settings: s}
	c.closing, c.stop = context.WithCancel(context.Background())
	c.topics = newTopics(c)
	c.cluster = newCluster(c.closing, &c.settings, c.topics.watch)
	c.budget = newBudget(int64(s.bufferBytes))
	c.batches.New = func() any { return newProducerBatch(c.settings.codec) }
	c.reader = newReader(c)
	c.transactions = newTxSessions(c)
	return c, nil
}

// Close closes the client and waits for all callbacks to return. Undelivered records fail with
// [ErrClosed] if they were never sent, and with [ErrOutcomeUnknown] otherwise; call [Client.Flush]
// first to deliver them. Calling Close again has no effect.
func (c *Client) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.stop()
	c.cluster.close()
	c.running.Wait()
	c.cluster.close() // connections that were being opened
}

// run starts a goroutine that Close waits for; it returns false after Close.
func (c *Client) run(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	c.running.Go(f)
	return true
}

// Ping returns the round-trip time to a broker, excluding the time to connect. It fails immediately
// if no broker is reachable. If a broker is at its connection limit, Ping retries until ctx is done
// or the request timeout expires.
func (c *Client) Ping(ctx context.Context) (time.Duration, error) {
	if err := c.cluster.callWithRetry(ctx, "ping", &protocol.PingRequest{}, new(protocol.PingResponse), retryIfBusy); err != nil {
		return 0, err
	}
	start := time.Now()
	var resp protocol.PingResponse
	if err := c.cluster.request(ctx, forCalls, "", &protocol.PingRequest{}, &resp); err != nil {
		return 0, wrapError("ping", err)
	}
	return time.Since(start), nil
}
