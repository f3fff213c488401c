package activity

import (
	"sync"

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

func (c *Conn) dropPositions() {
	c.positions.mu.Lock()
	defer c.positions.mu.Unlock()
	c.tracker.positions.Add(-int64(len(c.positions.topics)))
	c.positions.topics = nil
}

// ReadersOfOther lists the open connections whose last fetch under a name was not from the given topic.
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
	t.mu.Unlock()
	normalize(list, MaxReportBytes)
	return list
}
