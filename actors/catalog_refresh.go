package actors

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Refresh completes when Catalog() reflects at least what the catalog's leader had applied at the
// time of the call. A topic that is missing then does not exist, rather than having just been
// created through another broker. An error means that the local catalog may be stale:
// partitions.ErrNotReady, ErrThrottled, or ErrUnavailable if the broker is stopping.
func (r *Router) Refresh(done func(error)) {
	if r.shared.seams.Peers == nil { // no other broker can have a newer state
		done(nil)
		return
	}
	r.submitToCatalog(&refreshRequest{done: done})
}

// refresher serves Refresh in the catalog actor. It queries the catalog's leader for
// its version, and waits until this broker has reached it.
//
// Invariants:
//   - At most one query is in flight.
//   - A request uses only a query that started after it, so requests that arrive meanwhile share
//     the next one.
//   - Requests succeed in order of arrival.
type refresher struct {
	*shared
	host    componentHost
	routing *routingTable

	requests []*refreshRequest // in order of arrival
	querying bool              // a query is in flight
	timed    bool              // a timer limits the first request's wait to ForwardWait
}

type refreshRequest struct {
	done    completion[error]
	since   time.Duration // monotonic time of arrival
	queried bool          // a query has started after it arrived
	known   bool          // version holds that query's result
	version id.Offset
}

func (o *refreshRequest) begin(c *catalogActor) { c.refresher.add(o) }

func (c *refresher) add(o *refreshRequest) {
	o.since = c.seams.Clock.Now().Elapsed
	c.requests = append(c.requests, o)
	c.requestVersion()
	c.watchRefresh()
}

func (o *refreshRequest) reject(err error) {
	o.done.call(err)
}

// Messages to the catalog actor while requests wait for its newest state.
type (
	// leaderVersion carries the response of the catalog's leader.
	leaderVersion struct {
		unlogged
		resp partitions.OffsetAnswer
	}
	// refreshTimeout signals that the oldest request may have timed out.
	refreshTimeout struct{ unlogged }
)

// receive handles the refresher's messages, and ignores others.
func (c *refresher) receive(message any) {
	switch m := message.(type) {
	case leaderVersion:
		c.takeVersion(m.resp)
	case refreshTimeout:
		c.expire()
	}
}

// takeAll removes and returns the requests that wait.
func (c *refresher) takeAll() (all []*refreshRequest) {
	all, c.requests = c.requests, nil
	return all
}

// requestVersion queries the leader's version for all requests that have no query yet. The leader
// confirms it with a quorum.
func (c *refresher) requestVersion() {
	if n := len(c.requests); c.querying || n == 0 || c.requests[n-1].queried {
		return
	}
	for _, o := range c.requests {
		o.queried = true
	}
	c.querying = true
	s, self := c.shared, c.host.Self()
	c.router.ListOffsets(catalog.Partition(), partitions.ListOffsets{At: partitions.OffsetLatest},
		func(a partitions.OffsetAnswer) { s.send(self, leaderVersion{resp: a}) })
}

// takeVersion handles the leader's response. It includes an error only as text, because the error
// could name the catalog's leader to a client that needs another partition's.
func (c *refresher) takeVersion(a partitions.OffsetAnswer) {
	c.querying = false
	awaitsQuery := func(o *refreshRequest) bool { return o.queried && !o.known }
	if a.Err != nil {
		c.end(awaitsQuery, fmt.Errorf("%w: this broker's copy of the catalog may be stale: %v",
			partitions.ErrNotReady, a.Err))
	}
	for _, o := range c.requests {
		if awaitsQuery(o) {
			o.known, o.version = true, a.Offset
		}
	}
	c.refreshed()
	c.requestVersion()
}

// refreshed completes the requests whose version this broker has reached.
func (c *refresher) refreshed() {
	if len(c.requests) > 0 {
		published := c.routing.published.Load().state.Version
		c.end(func(o *refreshRequest) bool { return o.known && o.version <= published }, nil)
	}
}

// expire rejects the requests that have timed out.
func (c *refresher) expire() {
	c.timed = false
	before := c.seams.Clock.Now().Elapsed - c.limits.ForwardWait
	c.end(func(o *refreshRequest) bool { return o.since <= before },
		fmt.Errorf("%w: this broker's copy of the catalog is stale, or the catalog is not responding",
			partitions.ErrNotReady))
	c.watchRefresh()
}

// watchRefresh starts the timer for the oldest request, unless it is running.
func (c *refresher) watchRefresh() {
	if c.timed || len(c.requests) == 0 {
		return
	}
	c.timed = true
	passed := c.seams.Clock.Now().Elapsed - c.requests[0].since
	c.sendAfter(c.limits.ForwardWait-passed, c.host.Self(), refreshTimeout{})
}

// end completes the requests that match which.
func (c *refresher) end(which func(*refreshRequest) bool, why error) {
	var ended, rest []*refreshRequest
	for _, o := range c.requests {
		if which(o) {
			ended = append(ended, o)
		} else {
			rest = append(rest, o)
		}
	}
	c.requests = rest
	for _, o := range ended {
		c.safely(func() { o.reject(why) })
	}
}
