package catchup

import (
	"slices"
	"sync"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

const (
	// A window holds what its receiver acknowledges in catchUpQueueTime, a round trip and the window's
	// latency. So it grows until the receiver's disk, the sender's or the link is busy, and what a
	// receiver has in memory depends on its speed, not on the number of partitions.
	catchUpQueueTime = 150 * time.Millisecond
	minCatchUpWindow = 512 << 10
	maxCatchUpWindow = 16 << 20
	// maxLatencyTicks bounds the latency that a window allows for.
	maxLatencyTicks = 1000 / partitions.TickMillis
	// windowReads is how many reads of one window run at once.
	windowReads = 4
	// The bounds of one read's size. An entry is read whole.
	minCatchUpRead = 256 << 10
	maxCatchUpRead = 1 << 20
)

// windows is the flow control of all that this broker's leaders read for lagging followers. Bytes
// count from the start of their read until the follower has made them durable, so the receiver's disk sets
// the pace. Each receiver has a window for each priority, in which partitions take turns. Hence neither a
// stalled receiver nor a bulk copy holds up a follower that a quorum needs.
//
// It is safe for concurrent use.
type windows struct {
	quota *quota
	limit int // bounds inFlight, except that each window may always have one read

	mu       sync.Mutex
	windows  []*window // the least recently served first; idle ones are removed
	inFlight int       // the sum over windows
	ticks    int
	yields   bool // this tick's quota is left to copies of compacted segments
}

type window struct {
	node     id.Node
	priority replica.ReadPriority

	size     int
	inFlight int // the bytes of its tickets
	reading  int // tickets in ticketReading
	waiting  []*ticket
	acked    int // bytes since the last tick
	rate     int // the moving average of acked
	// latency is the ticks from the start of a read to its acknowledgement. It does not rise while the
	// window has grown above its floor, because it would then include the window's own queue.
	latency int
	grown   bool
}

// ticket is one read's place in a window. The lock of windows guards it.
type ticket struct {
	window  *window
	start   func(maxBytes int)
	state   ticketState
	bytes   int
	began   int  // the tick of its start
	charged bool // bytes were taken from the quota
}

type ticketState uint8

const (
	ticketWaiting ticketState = iota
	ticketReading
	ticketSent
	ticketReleased
)

// request queues a read. start is called when it may begin, on any goroutine, and must neither block nor
// call c. The caller must release the ticket.
func (c *windows) request(node id.Node, priority replica.ReadPriority, start func(maxBytes int)) *ticket {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.windows, func(w *window) bool { return w.node == node && w.priority == priority })
	if i < 0 {
		i, c.windows = 0, slices.Insert(c.windows, 0, &window{node: node, priority: priority, size: minCatchUpWindow})
	}
	t := &ticket{window: c.windows[i], start: start}
	t.window.waiting = append(t.window.waiting, t)
	c.startReads()
	return t
}

// sent ends a ticket's read, and corrects its size.
func (c *windows) sent(t *ticket, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endRead(t, bytes)
	c.startReads()
}

// release ends a ticket in any state. acked says that the follower has its entries.
func (c *windows) release(t *ticket, acked bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch w := t.window; {
	case t.state == ticketWaiting:
		w.waiting = slices.DeleteFunc(w.waiting, func(other *ticket) bool { return other == t })
	case t.state == ticketReading:
		c.endRead(t, 0)
	case acked:
		w.acked += t.bytes
		if took := min(c.ticks-t.began, maxLatencyTicks); took < w.latency || !w.grown {
			w.latency = took
		}
	}
	t.state = ticketReleased
	c.resize(t, 0)
	c.startReads()
}

func (c *windows) endRead(t *ticket, bytes int) {
	if t.charged {
		c.quota.charge(bytes - t.bytes)
	}
	c.quota.spent.Add(int64(bytes))
	t.state = ticketSent
	t.window.reading--
	c.resize(t, bytes)
}

func (c *windows) resize(t *ticket, bytes int) {
	c.inFlight += bytes - t.bytes
	t.window.inFlight += bytes - t.bytes
	t.bytes = bytes
}

// startReads starts all reads that may begin, one from each window in turn.
func (c *windows) startReads() {
	for i := 0; i < len(c.windows); {
		if w := c.windows[i]; c.startRead(w) {
			c.windows = append(slices.Delete(c.windows, i, i+1), w)
		} else {
			i++
		}
	}
}

func (c *windows) startRead(w *window) bool {
	bytes := min(max(w.size/windowReads, minCatchUpRead), maxCatchUpRead)
	full := w.inFlight+bytes > w.size || c.inFlight+bytes > c.limit
	if len(w.waiting) == 0 || w.reading == windowReads || full && w.inFlight > 0 {
		return false
	}
	t := w.waiting[0]
	if w.priority != replica.ReadUrgent {
		if bytes = min(bytes, c.quota.Allowance()); bytes == 0 || c.yields {
			return false
		}
		t.charged = c.quota.charge(bytes)
	}
	w.waiting[0], w.waiting = nil, w.waiting[1:]
	w.reading++
	t.state, t.began = ticketReading, c.ticks
	c.resize(t, bytes)
	t.start(bytes)
	return true
}

// copiesTo reports whether bulk reads for a broker are waiting or in flight.
func (c *windows) copiesTo(node id.Node) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.windows, func(w *window) bool {
		return w.node == node && w.priority == replica.ReadBulk && (w.inFlight > 0 || len(w.waiting) > 0)
	})
}

// tick adapts the windows. The ticker calls it after the quota's tick.
func (c *windows) tick(roundTrip func(id.Node) time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ticks++
	if c.quota.left.Load() > 0 {
		c.yields = !c.yields && c.quota.polled.Swap(false)
	}
	for _, w := range c.windows {
		w.rate, w.acked = (3*w.rate+w.acked)/4, 0
		// On a busy disk, a window that is smaller than what producers have in flight would lose ground.
		rate := max(int64(w.rate), c.quota.recent)
		span := catchUpQueueTime + roundTrip(w.node) + time.Duration(w.latency)*env.TickTime
		size := rate * span.Milliseconds() / partitions.TickMillis
		w.grown = size > minCatchUpWindow && rate > c.quota.recent
		w.size = int(min(max(size, minCatchUpWindow), maxCatchUpWindow))
	}
	c.windows = slices.DeleteFunc(c.windows, func(w *window) bool {
		return w.rate == 0 && w.inFlight == 0 && len(w.waiting) == 0
	})
	c.startReads()
}
