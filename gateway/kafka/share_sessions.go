package kafka

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/queues"
)

const (
	// maxConnectionShareSessions is how many share sessions a connection may open. A client needs one.
	maxConnectionShareSessions = 4
	// freeSharePartitions is how many partitions of each session do not count toward the broker's limit,
	// so that large sessions cannot lock out ordinary ones.
	freeSharePartitions = 32
	// sharePartitionBytes is the memory that is set aside for a partition of a session.
	sharePartitionBytes = 128
)

// Errors of share sessions. They fail the whole request.
var (
	errNoShareSession = errors.New("the share session does not exist")
	errShareEpoch     = errors.New("invalid share session epoch")

	errShareSessions = &exchange.LimitError{Limit: "share sessions per connection",
		Sentence: "this connection has opened too many share sessions"}
	errShareSessionSize = &exchange.LimitError{Limit: "partitions per share session",
		Sentence: "the share session has more partitions than a cluster can have"}
	errSharePartitions = &exchange.LimitError{Limit: "inflight_bytes_in_all",
		Sentence: "the share sessions of this broker have too many partitions"}
)

// ShareSessions holds a broker's share sessions (KIP-932). It is safe for concurrent use.
//
// A session belongs to the user that opened it or, without a login, to the client's address. For all
// others it does not exist. Any of its owner's connections may use it, and it ends with the connection
// that last opened it. So sessions are never evicted, and Limits.Connections bounds their number.
type ShareSessions struct {
	maxCharged int64
	charged    atomic.Int64 // partitions beyond each session's free ones
	rejected   atomic.Uint64

	mu     sync.Mutex // never held together with a session's lock
	random func() uint64
	byKey  map[shareSessionKey]*shareSession
}

type shareSessionKey struct {
	owner         sessionOwnerName
	group, member string
}

// ShareSessionStats describes a broker's share sessions.
type ShareSessionStats struct {
	Sessions int
	Refused  uint64 // requests that exceeded a limit on sessions or their partitions
}

// NewShareSessions returns an empty set of sessions. Their partitions may take a quarter of the memory
// that the limits allow for requests.
//
// A session is identified in the cluster by a number from random, which must not repeat its sequence
// after a restart or on another broker.
func NewShareSessions(limits exchange.Limits, random func() uint64) *ShareSessions {
	bytes := limits.WithDefaults().InflightBytesInAll / sessionMemoryShare
	return &ShareSessions{
		maxCharged: int64(bytes / sharePartitionBytes), random: random, byKey: map[shareSessionKey]*shareSession{},
	}
}

// Stats returns the number of sessions and the counters. A nil set is empty.
func (c *ShareSessions) Stats() ShareSessionStats {
	if c == nil {
		return ShareSessionStats{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return ShareSessionStats{Sessions: len(c.byKey), Refused: c.rejected.Load()}
}

// open returns the session with a key, which it creates if necessary, and ties it to a connection.
func (c *ShareSessions) open(key shareSessionKey, conn *Session) (*shareSession, error) {
	if c == nil {
		return nil, errShareSessions
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.byKey[key]
	switch {
	case conn.closed.Load():
		return nil, errNoShareSession
	case s != nil && s.conn == conn:
		return s, nil
	case len(conn.openShares) >= maxConnectionShareSessions:
		c.rejected.Add(1)
		return nil, errShareSessions
	case s == nil:
		holder := queues.Holder{Member: queues.MemberHash(key.member), Session: max(c.random(), 1)}
		s = &shareSession{all: c, key: key, holder: holder}
		c.byKey[key] = s
	default:
		s.untie()
	}
	s.conn, conn.openShares = conn, append(conn.openShares, s)
	return s, nil
}

// find returns the session with a key.
func (c *ShareSessions) find(key shareSessionKey) (*shareSession, error) {
	if c == nil {
		return nil, errNoShareSession
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.byKey[key]; s != nil {
		return s, nil
	}
	return nil, errNoShareSession
}

// remove removes a session. The caller closes it.
func (c *ShareSessions) remove(s *shareSession) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.conn != nil {
		s.untie()
		delete(c.byKey, s.key)
	}
}

// removeOf removes and returns the sessions of a connection. The caller closes them.
func (c *ShareSessions) removeOf(conn *Session) []*shareSession {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	removed := conn.openShares
	conn.openShares = nil
	for _, s := range removed {
		s.conn = nil
		delete(c.byKey, s.key)
	}
	return removed
}

// untie separates a session from its connection. The caller holds ShareSessions.mu.
func (s *shareSession) untie() {
	s.conn.openShares = slices.DeleteFunc(s.conn.openShares, func(other *shareSession) bool { return other == s })
	s.conn = nil
}

// resize accounts for a change in the number of a session's partitions, unless that exceeds a limit.
// It always allows a session to shrink.
func (c *ShareSessions) resize(from, to int) error {
	if to > catalog.MaxPartitionsInAll {
		c.rejected.Add(1)
		return errShareSessionSize
	}
	more := int64(max(to, freeSharePartitions) - max(from, freeSharePartitions))
	if more != 0 && c.charged.Add(more) > c.maxCharged && more > 0 {
		c.charged.Add(-more)
		c.rejected.Add(1)
		return errSharePartitions
	}
	return nil
}
