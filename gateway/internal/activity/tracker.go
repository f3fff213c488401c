package activity

import (
	"container/list"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

const (
	// history is how long closed clients, unused topics and errors are remembered.
	history = 15 * time.Minute
	// sweepInterval is the minimum time between two searches for what has expired.
	sweepInterval = 10 * time.Second

	// maxClosed bounds each list of closed clients. The connection limit bounds the open ones.
	maxClosed = 4096
	// maxMeters bounds the meters of all clients, and maxClientMeters those of one.
	maxMeters       = 100_000
	maxClientMeters = 10_000
)

// Tracker holds the clients of a broker. It is safe for concurrent use.
type Tracker struct {
	now     func() time.Duration // monotonic
	started time.Duration

	meters         atomic.Int64 // of all clients
	positions      atomic.Int64 // of all connections
	truncatedUntil atomic.Int64 // the time until which reports lack something because of a limit

	mu      sync.Mutex
	clients map[key]*client
	conns   map[*Conn]struct{} // those that are open, and have been listed
	// Each client without a connection is in one of these lists, oldest first. They are separate so
	// that failed logins and health checks cannot displace the clients that used a topic.
	closedWithTopics, closedWithout list.List
	swept                           time.Duration
	closedPositions                 recentSet[closedPosition]
	missedOffsets                   recentSet[missedOffsets]
}

// key identifies a client.
type key struct{ user, clientID, address, protocol, software, version string }

// client is what the connections with one key share.
type client struct {
	key

	// Tracker.mu guards these.
	connections int32
	closedAt    time.Duration
	element     *list.Element // in a list of closed clients, or nil

	mu        sync.Mutex
	meters    map[meterKey]*meter
	recent    [2]*meter // by direction: the one in meters that was used last, or nil
	forgotten bool      // it has left the tracker, and takes no more meters
	lastError *protocol.ClientError
	failedAt  time.Duration
}

// meterKey has a topic's ID, so a new topic with the same name starts without clients.
type meterKey struct {
	topic     id.TopicID
	direction direction
}

type direction uint64 // as wide as a topic ID: a key without padding hashes faster

const (
	writing direction = iota
	reading
)

// NewTracker returns an empty tracker. now reads a monotonic clock.
func NewTracker(now func() time.Duration) *Tracker {
	return &Tracker{now: now, started: now(), clients: map[key]*client{}, conns: map[*Conn]struct{}{}}
}

// connect adds a connection to a client. The caller holds mu.
func (t *Tracker) connect(k key) *client {
	t.sweep()
	c := t.clients[k]
	if c == nil {
		c = &client{key: k}
		t.clients[k] = c
	}
	t.unlink(c)
	c.connections++
	return c
}

// disconnect undoes connect. The caller holds mu.
func (t *Tracker) disconnect(c *client) {
	if c.connections--; c.connections > 0 {
		return
	}
	closed := &t.closedWithout
	c.mu.Lock()
	if len(c.meters) > 0 {
		closed = &t.closedWithTopics
	}
	c.mu.Unlock()
	c.closedAt, c.element = t.now(), closed.PushBack(c)
	if closed.Len() > maxClosed {
		t.forget(closed.Front().Value.(*client))
	}
}

// unlink removes a client from the list of closed clients that it is in, if any.
func (t *Tracker) unlink(c *client) {
	if c.element != nil {
		t.closedWithTopics.Remove(c.element)
		t.closedWithout.Remove(c.element)
		c.element = nil
	}
}

// forget removes a closed client. The caller holds mu.
func (t *Tracker) forget(c *client) {
	t.unlink(c)
	delete(t.clients, c.key)
	t.truncate(c.closedAt)
	c.mu.Lock()
	defer c.mu.Unlock()
	t.meters.Add(-int64(len(c.meters)))
	c.meters, c.forgotten = nil, true
	clear(c.recent[:])
}

// truncate notes that something that happened at the given time is not remembered.
func (t *Tracker) truncate(at time.Duration) {
	if until := int64(at + history); until > t.truncatedUntil.Load() {
		t.truncatedUntil.Store(until)
	}
}

// sweep frees what has expired, unless it has just done so. The caller holds mu.
func (t *Tracker) sweep() {
	now := t.now()
	if now-t.swept < sweepInterval {
		return
	}
	t.swept = now
	for _, c := range t.clients {
		if c.connections == 0 && now-c.closedAt >= history {
			t.forget(c)
			continue
		}
		c.mu.Lock()
		before := len(c.meters)
		maps.DeleteFunc(c.meters, func(_ meterKey, m *meter) bool { return now-m.last >= history })
		if expired := before - len(c.meters); expired > 0 {
			t.meters.Add(-int64(expired))
			c.meters = maps.Collect(maps.All(c.meters)) // a map never shrinks
			clear(c.recent[:])
		}
		c.mu.Unlock()
	}
}

// makeRoom frees meters after a limit was reached. Closed clients give way to connected ones.
func (t *Tracker) makeRoom() {
	if !t.mu.TryLock() {
		return // the client's next request tries again
	}
	defer t.mu.Unlock()
	t.sweep()
	for t.meters.Load() > maxMeters-maxClientMeters && t.closedWithTopics.Len() > 0 {
		t.forget(t.closedWithTopics.Front().Value.(*client))
	}
}
