package activity

import (
	"maps"
	"slices"
	"sync"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Kafka's consumers keep their positions by topic name, so an undeletion must find those that have
// fetched another topic under its name. Meters do not suffice: they expire while a consumer is paused,
// and outlive one that shares its key with a producer.

// maxPositions bounds the names of all connections, and maxConnPositions those of one.
const (
	maxPositions     = 1_000_000
	maxConnPositions = 2 * catalog.MaxTopics
)

// positions has the topic that a connection has last fetched under each name. Its lock is taken after
// the tracker's.
type positions struct {
	mu     sync.Mutex
	topics map[id.Topic]id.TopicID // nil once the connection is closed
}

// Fetched records that the connection has fetched from a topic, which may be nil. At a limit it forgets
// the others: those that it still reads come back with its next fetches.
func (c *Conn) Fetched(t *catalog.Topic) {
	if c == nil || t == nil {
		return
	}
	p, total := &c.positions, &c.tracker.positions
	p.mu.Lock()
	defer p.mu.Unlock()
	was, known := p.topics[t.Name]
	if was == t.ID || p.topics == nil {
		return
	}
	if !known && (total.Add(1) > maxPositions || len(p.topics) >= maxConnPositions) {
		total.Add(-int64(len(p.topics)))
		p.topics = map[id.Topic]id.TopicID{}
	}
	p.topics[t.Name] = t.ID
}

// closedPositions has the positions of closed connections, with the time of the closing, because a paused
// consumer keeps its position when its idle connections close. When current is full or old, it replaces
// previous. Tracker.mu guards it.
type closedPositions struct {
	current, previous map[closedPosition]time.Duration
	began             time.Duration // when current got its first entry
}

// Limits for each generation of closedPositions.
const (
	maxClosedPositions  = 16_384
	closedPositionsSpan = 24 * time.Hour
)

type closedPosition struct {
	clientID, address string
	name              id.Topic
	topic             id.TopicID
}

func (all *closedPositions) add(p closedPosition, now time.Duration) {
	if all.current == nil || len(all.current) == maxClosedPositions || now-all.began >= closedPositionsSpan {
		all.current, all.previous, all.began = map[closedPosition]time.Duration{}, all.current, now
	}
	all.current[p] = now
}

// closePositions moves the connection's positions to the tracker, whose lock the caller holds.
func (c *Conn) closePositions() {
	p, t := &c.positions, c.tracker
	p.mu.Lock()
	defer p.mu.Unlock()
	clientID, now := clip(c.names.clientID), t.now()
	for _, name := range slices.Sorted(maps.Keys(p.topics)) {
		t.closedPositions.add(closedPosition{clientID, c.names.address, name, p.topics[name]}, now)
	}
	t.positions.Add(-int64(len(p.topics)))
	p.topics = nil
}

// ReadersOfOther lists the clients with a connection whose last fetch under a name was not from the given
// topic. Connections counts only the open ones.
func (t *Tracker) ReadersOfOther(name id.Topic, topic id.TopicID) *protocol.ListClientsResponse {
	list := NewList()
	t.mu.Lock()
	for c := range t.conns { // any order: sorted below
		c.positions.mu.Lock()
		if last, known := c.positions.topics[name]; known && last != topic {
			list.Clients = append(list.Clients, protocol.ListedClient{
				User: clip(c.names.user), ClientID: clip(c.names.clientID), Address: c.names.address, Connections: 1,
			})
		}
		c.positions.mu.Unlock()
	}
	closed, now := NewList(), t.now()
	for _, generation := range []map[closedPosition]time.Duration{t.closedPositions.current, t.closedPositions.previous} {
		for p, at := range generation { // any order: sorted below
			if p.name == name && p.topic != topic {
				closed.Clients = append(closed.Clients, protocol.ListedClient{
					ClientID: p.clientID, Address: p.address, ClosedMillis: (now - at).Milliseconds(),
				})
			}
		}
	}
	t.mu.Unlock()
	normalize(list, MaxReportBytes/2) // separately, so that closed connections displace no open one
	normalize(closed, MaxReportBytes/2)
	list.Clients = append(list.Clients, closed.Clients...)
	return list
}
