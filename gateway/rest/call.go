package rest

import (
	"context"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
)

const (
	jsonType   = "application/json"
	v2Type     = "application/vnd.kafka.v2+json"
	eventsType = "text/event-stream"
)

// call is one request.
type call struct {
	*handler
	w       http.ResponseWriter
	r       *http.Request
	conn    *connection
	session *session // nil before the login

	variables // in the path
	query     url.Values

	body        exchange.BodyMemory
	contentType string
	out         []byte // the part of the response that is not written yet
	started     bool   // the response's header has been written
	bodyEnded   bool   // the request's body has been read, or cannot be
	reads       bool   // see endWaitsOnStop
}

func (c *call) serve() error {
	if done, err := c.checkBrowser(); done || err != nil {
		return err
	}
	route, err := c.findRoute()
	if c.conn.rejected {
		return failf(http.StatusTooManyRequests, "THROTTLED", "this broker has reached its limit of %d HTTP "+
			"connections; retry later, or at another broker", c.Connections)
	}
	if err != nil {
		return err
	}
	if !route.public {
		if err := c.logIn(); err != nil {
			return err
		}
		if err := c.checkQuotas(route); err != nil {
			return err
		}
	}
	return route.serve(c)
}

func (c *call) finish() {
	c.body.Shrink(0)
	if c.session == nil {
		return
	}
	if c.session.Recycle(); c.session.Ended() {
		c.conn.endSession()
	}
}

// request sends a native request, after any pause that a quota demands.
func (c *call) request(req, resp protocol.Message) error {
	if err := c.awaitQuota(); err != nil {
		return err
	}
	return c.session.RequestFor(c.r.Context(), c.body.Hold(), req, resp)
}

func (c *call) awaitQuota() error {
	if pause := c.session.quotaPause(); pause > 0 {
		return task.Sleep(c.r.Context(), pause)
	}
	return nil
}

// endWaitsOnStop marks a request that reads. Until cancel is called, it ends when the server shuts down.
func (c *call) endWaitsOnStop() (cancel func() bool) {
	c.reads = true
	return context.AfterFunc(c.stopping, func() {
		c.session.EndWaits()
		c.extendDeadline()
	})
}

// backoff paces the attempts of a request.
type backoff struct {
	deadline time.Time
	delay    time.Duration
}

func newBackoff() backoff { return backoff{deadline: time.Now().Add(retryTimeout)} }

func readBackoff(wait time.Duration) backoff {
	return backoff{deadline: time.Now().Add(max(wait, readRetryTimeout))}
}

// sleep waits before the next attempt, and reports whether there should be one. A write goes on while the
// server shuts down, because the broker's own handover of its partitions makes attempts fail.
func (c *call) sleep(b *backoff) bool {
	const first, longest = 4 * time.Millisecond, 200 * time.Millisecond
	if last := time.Now().Add(stopRetryTimeout); c.stopping.Err() != nil && last.Before(b.deadline) {
		b.deadline = last
	}
	b.delay = min(max(2*b.delay, first), longest)
	return time.Now().Before(b.deadline) && (!c.reads || c.stopping.Err() == nil) &&
		task.Sleep(c.r.Context(), b.delay/2+rand.N(b.delay/2)) == nil
}

// retry calls attempt until it returns anything but a temporary error, or its time is over.
func (c *call) retry(attempt func() error) error {
	b := newBackoff()
	if c.reads {
		b = readBackoff(0)
	}
	for {
		if err := attempt(); !temporary(err) || !c.sleep(&b) {
			return err
		}
	}
}
