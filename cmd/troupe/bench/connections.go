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

// Connections are many connections to one broker. Each has one request under way at a time, as a small client has that waits for the
// acknowledgement of a record before it sends the next one. Their requests are made once: a client library would take more of a small machine's
// processors than the broker that is measured.
type Connections struct {
	protocol Protocol
	all      []*connection
}

// connection is one of them.
type connection struct {
	net.Conn
	from *bufio.Reader
}

// Request is sent over and over.
type Request struct {
	Frame []byte
	Check func(answer []byte) error // whether the broker did what it was asked
}

// Answered sums up the requests of a run.
type Answered struct {
	Requests  int64    `json:"requests"`
	PerSecond float64  `json:"per_second"`
	Latency   *Latency `json:"latency"`
}

// connectionBytes is the buffer for answers of a connection: those that say what became of a record are far smaller.
const connectionBytes = 4 << 10

// Connect opens so many connections. Whoever gets them closes them.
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

// Close closes all of them.
func (c *Connections) Close() error {
	var errs []error
	for _, one := range c.all {
		errs = append(errs, one.Close())
	}
	return errors.Join(errs...)
}

// Ping is the request that asks a broker for nothing but an answer.
func (c *Connections) Ping() []Request {
	return []Request{{Frame: c.protocol.ping(), Check: c.protocol.pinged}}
}

// Writes are requests that each write the same batch to another partition of a topic.
func (c *Connections) Writes(topic string, partitions int32, batch []byte) []Request {
	all := make([]Request, partitions)
	for i := range all {
		all[i] = Request{Frame: c.protocol.produce(topic, int32(i), batch), Check: func(answer []byte) error {
			_, err := c.protocol.written(answer)
			return err
		}}
	}
	return all
}

// answerTime bounds the wait for the last answers of a run.
const answerTime = 30 * time.Second

// Create is the request that makes a topic.
func (c *Connections) Create(topic string, partitions int32) []Request {
	return []Request{{Frame: c.protocol.create(topic, partitions), Check: c.protocol.created}}
}

// run is what the connections have in common while they send requests.
type run struct {
	requests []Request
	step     int // from one request of a connection to its next
	until    time.Time
	read     func(*bufio.Reader) ([]byte, error)
	mu       sync.Mutex // guards latency; some requests in a millisecond do not wait for it
	latency  *hdrhistogram.Histogram
}

// Run has each connection send one request after the other for so long, and returns when all are answered, or the first one badly. Of n connections
// the first sends the requests 0, n, 2n and so on, and then these again: each request is sent at least once, and each connection sends one.
func (c *Connections) Run(ctx context.Context, requests []Request, duration time.Duration) (Answered, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	began := time.Now()
	c.until(began.Add(duration + answerTime))
	defer context.AfterFunc(ctx, func() { c.until(began) })() // what waits for an answer returns
	r := &run{requests: requests, step: len(c.all), until: began.Add(duration), read: c.protocol.Read, latency: newHistogram()}
	var running sync.WaitGroup
	for first, one := range c.all {
		running.Go(func() {
			if err := one.repeat(r, first); err != nil {
				cancel(fmt.Errorf("%s: %w", c.protocol.Name, err)) // only the first counts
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

// until sets when whatever the connections wait for ends with an error.
func (c *Connections) until(deadline time.Time) {
	for _, one := range c.all {
		_ = one.SetDeadline(deadline) // fails only for one that is closed
	}
}

// repeat sends one connection's part of the requests until the run is over.
func (c *connection) repeat(r *run, first int) error {
	sent := time.Now()
	for at := first; ; at += r.step {
		request := &r.requests[at%len(r.requests)]
		if _, err := c.Write(request.Frame); err != nil {
			return err
		}
		answer, err := r.read(c.from)
		if err == nil {
			err = request.Check(answer)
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
