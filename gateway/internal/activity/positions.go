package activity

import (
	"maps"
	"slices"
	"strings"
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

// closedPosition is a position of a closed connection. A paused consumer keeps it when its idle
// connections close.
type closedPosition struct {
	clientID, address string
	name              id.Topic
	topic             id.TopicID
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
// topic. Connections counts only the open ones. The history goes back to the broker's start.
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
	list.HistoryMillis = (now - t.started).Milliseconds()
	for _, generation := range t.closedPositions.generations {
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

type missedOffsets struct{ group, name string }

// MissedOffsets records that the connection has asked for a group's offsets in a missing partition. Its
// consumer goes to auto.offset.reset once the partition is back, and never asks again.
func (c *Conn) MissedOffsets(group, name string) {
	if c == nil {
		return
	}
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	c.tracker.missedOffsets.add(missedOffsets{clip(group), clip(name)}, c.tracker.now())
}

// GroupsThatMissed lists the groups of MissedOffsets for a name within a span.
func (t *Tracker) GroupsThatMissed(name string, within time.Duration) *protocol.ListGroupsResponse {
	t.mu.Lock()
	defer t.mu.Unlock()
	list, now := new(protocol.ListGroupsResponse), t.now()
	for _, generation := range t.missedOffsets.generations {
		for m, at := range generation { // any order: sorted below
			if m.name == name && now-at <= within {
				list.Groups = append(list.Groups, protocol.ListedGroup{Group: m.group})
			}
		}
	}
	slices.SortFunc(list.Groups, func(a, b protocol.ListedGroup) int { return strings.Compare(a.Group, b.Group) })
	list.Groups = slices.Compact(list.Groups)
	return list
}
