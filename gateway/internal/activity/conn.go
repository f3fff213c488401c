package activity

import (
	"strings"
	"sync/atomic"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// maxNameBytes is how much of a name is kept.
const maxNameBytes = 256

// Conn tracks one connection. A nil Conn tracks nothing.
//
// Only the goroutine that reads requests may call Identify and SetSoftware. Any may call the other
// methods.
type Conn struct {
	tracker *Tracker

	// These change under the tracker's lock.
	names  key // as the client sent them
	closed bool
	// client is nil during the handshake, whose steps would otherwise each leave a client behind.
	client atomic.Pointer[client]

	positions positions
}

// NewConn returns the Conn for a new connection from an address.
func (t *Tracker) NewConn(address string) *Conn {
	return &Conn{tracker: t, names: key{address: address}, positions: positions{topics: map[id.Topic]id.TopicID{}}}
}

// Identify is called for each request. A connection is listed from its first error, or its first
// request that is not part of the handshake.
func (c *Conn) Identify(protocolName, user, clientID string, handshake bool) {
	if c == nil {
		return
	}
	if c.names.protocol != protocolName || c.names.user != user || c.names.clientID != clientID {
		names := c.names
		names.protocol, names.user, names.clientID = protocolName, user, clientID
		c.rename(names)
	}
	if !handshake {
		c.listed()
	}
}

// SetSoftware records the name and version of the client's library.
func (c *Conn) SetSoftware(name, version string) {
	if c == nil {
		return
	}
	names := c.names
	names.software, names.version = clip(name), clip(version)
	if names != c.names {
		c.rename(names)
	}
}

func (c *Conn) rename(names key) {
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	c.leave()
	c.names = names
}

// Close marks the connection as closed. Later calls record nothing.
func (c *Conn) Close() {
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	c.leave()
	c.closed = true
	c.closePositions()
	delete(c.tracker.conns, c)
}

func (c *Conn) leave() {
	if old := c.client.Swap(nil); old != nil {
		c.tracker.disconnect(old)
	}
}

// listed returns the connection's client, and adds it to the tracker if necessary. It returns nil
// before Identify and after Close.
func (c *Conn) listed() *client {
	if c == nil {
		return nil
	}
	if known := c.client.Load(); known != nil {
		return known
	}
	c.tracker.mu.Lock()
	defer c.tracker.mu.Unlock()
	if k := c.names; c.client.Load() == nil && !c.closed && k.protocol != "" {
		k.user, k.clientID = clip(k.user), clip(k.clientID)
		c.client.Store(c.tracker.connect(k))
		c.tracker.conns[c] = struct{}{}
	}
	return c.client.Load()
}

// Failed records an error that the client got.
func (c *Conn) Failed(e protocol.ClientError) {
	if known := c.listed(); known != nil {
		kept, now := e, c.tracker.now()
		kept.Topic = clip(e.Topic)
		known.mu.Lock()
		defer known.mu.Unlock()
		known.lastError, known.failedAt = &kept, now
	}
}

// clip returns a copy of the start of a name, as valid UTF-8.
func clip(name string) string {
	return strings.Clone(strings.ToValidUTF8(name[:min(len(name), maxNameBytes)], "?"))
}
