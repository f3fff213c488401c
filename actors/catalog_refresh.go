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

// refreshing is the catalog actor's state for Refresh. The actor queries the catalog's leader for
// its version, and waits until this broker has reached it.
//
// Invariants:
//   - At most one query is in flight.
//   - A request uses only a query that started after it, so requests that arrive meanwhile share
//     the next one.
//   - Requests succeed in order of arrival.
type refreshing struct {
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

func (o *refreshRequest) begin(c *catalogActor) {
	o.since = c.seams.Clock.Now().Elapsed
	c.refresh.requests = append(c.refresh.requests, o)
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

// requestVersion queries the leader's version for all requests that have no query yet. The leader
// confirms it with a quorum.
func (c *catalogActor) requestVersion() {
	r := &c.refresh
	if n := len(r.requests); r.querying || n == 0 || r.requests[n-1].queried {
		return
	}
	for _, o := range r.requests {
		o.queried = true
	}
	r.querying = true
	s, self := c.shared, c.self
	c.router.ListOffsets(catalog.Partition(), partitions.ListOffsets{At: partitions.OffsetLatest},
		func(a partitions.OffsetAnswer) { s.send(self, leaderVersion{resp: a}) })
}

// takeVersion handles the leader's response. It includes an error only as text, because the error
// could name the catalog's leader to a client that needs another partition's.
func (c *catalogActor) takeVersion(a partitions.OffsetAnswer) {
	c.refresh.querying = false
	awaitsQuery := func(o *refreshRequest) bool { return o.queried && !o.known }
	if a.Err != nil {
		c.end(awaitsQuery, fmt.Errorf("%w: this broker's copy of the catalog may be stale: %v",
			partitions.ErrNotReady, a.Err))
	}
	for _, o := range c.refresh.requests {
		if awaitsQuery(o) {
			o.known, o.version = true, a.Offset
		}
	}
	c.refreshed()
	c.requestVersion()
}

// refreshed completes the requests whose version this broker has reached.
func (c *catalogActor) refreshed() {
	if len(c.refresh.requests) > 0 {
		published := c.routing.published.Load().state.Version
		c.end(func(o *refreshRequest) bool { return o.known && o.version <= published }, nil)
	}
}

// expire rejects the requests that have timed out.
func (c *catalogActor) expire() {
	c.refresh.timed = false
	before := c.seams.Clock.Now().Elapsed - c.limits.ForwardWait
	c.end(func(o *refreshRequest) bool { return o.since <= before },
		fmt.Errorf("%w: this broker's copy of the catalog is stale, or the catalog is not responding",
			partitions.ErrNotReady))
	c.watchRefresh()
}

// watchRefresh starts the timer for the oldest request, unless it is running.
func (c *catalogActor) watchRefresh() {
	r := &c.refresh
	if r.timed || len(r.requests) == 0 {
		return
	}
	r.timed = true
	passed := c.seams.Clock.Now().Elapsed - r.requests[0].since
	c.sendAfter(c.limits.ForwardWait-passed, c.self, refreshTimeout{})
}

// end completes the requests that match which.
func (c *catalogActor) end(which func(*refreshRequest) bool, why error) {
	var ended, rest []*refreshRequest
	for _, o := range c.refresh.requests {
		if which(o) {
			ended = append(ended, o)
		} else {
			rest = append(rest, o)
		}
	}
	c.refresh.requests = rest
	for _, o := range ended {
		c.safely(func() { o.reject(why) })
	}
}
