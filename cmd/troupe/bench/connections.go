package bench

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Connections is a set of connections to one broker. Each has one request in flight, like a small
// client that waits for each acknowledgement. Requests are encoded only once, because on a small
// machine a client library would use more CPU than the measured broker.
type Connections struct {
	protocol Protocol
	all      []*connection
}

// connection is a member of Connections.
type connection struct {
	net.Conn
	from *bufio.Reader
}

// Request is an encoded request that is sent repeatedly.
type Request struct {
	Frame []byte
	Check func(resp []byte) error // returns an error if the request failed
}

// Answered summarizes the requests of a run.
type Answered struct {
	Requests  int64    `json:"requests"`
	PerSecond float64  `json:"per_second"`
	Latency   *Latency `json:"latency"`
}

// connectionBytes is the size of a connection's read buffer. Produce responses are far smaller.
const connectionBytes = 4 << 10

// Connect opens n connections. The caller must close them.
func Connect(ctx context.Context, p Protocol, address string, n int) (*Connections, error) {
	c := &Connections{protocol: p}
	for range n {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("after %s: %w", count(int64(len(c.all)), "connection"), err), c.Close())
		}
		c.all = append(c.all, &connection{Conn: conn, from: bufio.NewReaderSize(conn, connectionBytes)})
	}
	if p.greet == nil {
		return c, nil
	}
	greet := Request{Frame: p.greet(), Check: func([]byte) error { return nil }}
	if _, err := c.Run(ctx, []Request{greet}, 0); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Close closes all connections.
func (c *Connections) Close() error {
	var errs []error
	for _, one := range c.all {
		errs = append(errs, one.Close())
	}
	return errors.Join(errs...)
}

// Ping returns a request that costs the broker almost nothing.
func (c *Connections) Ping() []Request {
	return []Request{{Frame: c.protocol.ping(), Check: c.protocol.pinged}}
}

// Writes returns one request per partition of a topic, each of which produces the same batch.
func (c *Connections) Writes(topic string, partitions int32, batch []byte) []Request {
	all := make([]Request, partitions)
	for i := range all {
		all[i] = Request{Frame: c.protocol.produce(topic, int32(i), batch), Check: func(resp []byte) error {
			_, err := c.protocol.written(resp)
			return err
		}}
	}
	return all
}

// responseTimeout bounds the wait for the last responses of a run.
const responseTimeout = 30 * time.Second

// Create returns a request that creates a topic.
func (c *Connections) Create(topic string, partitions int32) []Request {
	return []Request{{Frame: c.protocol.create(topic, partitions), Check: c.protocol.created}}
}

// run is the state that the connections share while they send requests.
type run struct {
	requests []Request
	step     int // the distance in requests between one connection's consecutive sends
	until    time.Time
	read     func(*bufio.Reader) ([]byte, error)
	mu       sync.Mutex // guards latency; barely contended at these request rates
	latency  *hdrhistogram.Histogram
}

// Run sends requests in a closed loop on every connection for the given duration. It returns after
// the last response or the first error. Of n connections, the first sends requests 0, n, 2n and so
// on, wrapping around. Every request is sent at least once, and every connection sends at least
// one.
func (c *Connections) Run(ctx context.Context, requests []Request, duration time.Duration) (Answered, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	began := time.Now()
	c.until(began.Add(duration + responseTimeout))
	defer context.AfterFunc(ctx, func() { c.until(began) })() // interrupts pending reads
	r := &run{requests: requests, step: len(c.all), until: began.Add(duration), read: c.protocol.Read, latency: newHistogram()}
	var running sync.WaitGroup
	for first, one := range c.all {
		running.Go(func() {
			if err := one.repeat(r, first); err != nil {
				cancel(fmt.Errorf("%s: %w", c.protocol.Name, err)) // only the first error is kept
			}
		})
	}
	running.Wait()
	if err := context.Cause(ctx); err != nil {
		return Answered{}, err
	}
	took, summary := time.Since(began), Summarize(r.latency)
	return Answered{Requests: summary.Count, PerSecond: float64(summary.Count) / took.Seconds(), Latency: &summary}, nil
}

// until sets the I/O deadline of all connections.
func (c *Connections) until(deadline time.Time) {
	for _, one := range c.all {
		_ = one.SetDeadline(deadline) // fails only if the connection is closed
	}
}

// repeat sends one connection's share of the requests until the run ends.
func (c *connection) repeat(r *run, first int) error {
	sent := time.Now()
	for at := first; ; at += r.step {
		request := &r.requests[at%len(r.requests)]
		if _, err := c.Write(request.Frame); err != nil {
			return err
		}
		resp, err := r.read(c.from)
		if err == nil {
			err = request.Check(resp)
		}
		if err != nil {
			return err
		}
		now := time.Now()
		r.mu.Lock()
		record(r.latency, now.Sub(sent))
		r.mu.Unlock()
		sent = now
		if !now.Before(r.until) && at+r.step >= len(r.requests) {
			return nil
		}
	}
}
