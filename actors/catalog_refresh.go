package actors

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Refresh completes when Catalog() shows at least what the catalog's leader had applied when this was called: a topic that is
// not in it then is unknown, and was not only created through another broker a moment ago. The error says that it cannot be
// told whether the catalog known here is behind: partitions.ErrNotReady, ErrThrottled, or ErrUnavailable where the broker stops.
func (r *Router) Refresh(done func(error)) {
	if r.shared.seams.Peers == nil { // no other broker could know more
		done(nil)
		return
	}
	r.askCatalog(&refreshOrder{done: done})
}

// refreshing is the catalog's actor's part in that: the catalog's leader is asked how far it is, and the answer waited for
// until this broker is as far.
//
// Invariants: one question at most is under way; an order waits for a question that began after it, so that those who come
// meanwhile share the next one. Each is completed in the order they came, unless it is refused.
type refreshing struct {
	orders []*refreshOrder // in the order they came
	asks   bool            // a question is under way
	timed  bool            // the first of the orders is watched: it waits no longer than ForwardWait
}

type refreshOrder struct {
	done    completion[error]
	since   time.Duration // by the monotonic clock
	asked   bool          // a question that began after it
	known   bool          // what that one was answered is in version
	version id.Offset
}

func (o *refreshOrder) begin(c *catalogActor) {
	o.since = c.seams.Clock.Now().Elapsed
	c.refresh.orders = append(c.refresh.orders, o)
	c.askVersion()
	c.watchRefresh()
}

func (o *refreshOrder) refuse(err error) {
	o.done.call(err)
}

// Messages to the catalog's actor while requests wait for its newest state.
type (
	// newest: the catalog's leader has answered how far it is.
	newest struct {
		unlogged
		answer partitions.OffsetAnswer
	}
	// outdated: it is time to refuse those that have waited for too long.
	outdated struct{ unlogged }
)

// askVersion asks the catalog's leader how far it is, for all requests that have no question under way. It answers for a quorum.
func (c *catalogActor) askVersion() {
	r := &c.refresh
	if n := len(r.orders); r.asks || n == 0 || r.orders[n-1].asked {
		return
	}
	for _, o := range r.orders {
		o.asked = true
	}
	r.asks = true
	s, self := c.shared, c.self
	c.router.ListOffsets(catalog.Partition(), partitions.ListOffsets{At: partitions.OffsetLatest},
		func(a partitions.OffsetAnswer) { s.send(self, newest{answer: a}) })
}

// takeVersion takes the answer. An error does not name the catalog's leader: the client asked about something else.
func (c *catalogActor) takeVersion(a partitions.OffsetAnswer) {
	c.refresh.asks = false
	concerned := func(o *refreshOrder) bool { return o.asked && !o.known }
	if a.Err != nil {
		c.end(concerned, fmt.Errorf("%w: this broker's copy of the catalog may be stale: %v",
			partitions.ErrNotReady, a.Err))
	}
	for _, o := range c.refresh.orders {
		if concerned(o) {
			o.known, o.version = true, a.Offset
		}
	}
	c.refreshed()
	c.askVersion()
}

// refreshed completes the requests whose version this broker shows by now.
func (c *catalogActor) refreshed() {
	if len(c.refresh.orders) > 0 {
		shown := c.routing.published.Load().state.Version
		c.end(func(o *refreshOrder) bool { return o.known && o.version <= shown }, nil)
	}
}

// expire refuses the requests that have waited for too long.
func (c *catalogActor) expire() {
	c.refresh.timed = false
	before := c.seams.Clock.Now().Elapsed - c.limits.ForwardWait
	c.end(func(o *refreshOrder) bool { return o.since <= before },
		fmt.Errorf("%w: this broker's copy of the catalog is stale, or the catalog is not responding",
			partitions.ErrNotReady))
	c.watchRefresh()
}

// watchRefresh sees to it that the first of the orders does not wait for too long.
func (c *catalogActor) watchRefresh() {
	r := &c.refresh
	if r.timed || len(r.orders) == 0 {
		return
	}
	r.timed = true
	passed := c.seams.Clock.Now().Elapsed - r.orders[0].since
	c.later(c.limits.ForwardWait-passed, c.self, outdated{})
}

// end completes some of the orders.
func (c *catalogActor) end(which func(*refreshOrder) bool, why error) {
	var ended, rest []*refreshOrder
	for _, o := range c.refresh.orders {
		if which(o) {
			ended = append(ended, o)
		} else {
			rest = append(rest, o)
		}
	}
	c.refresh.orders = rest
	for _, o := range ended {
		c.safely(func() { o.refuse(why) })
	}
}
