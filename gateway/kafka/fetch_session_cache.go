package kafka

import (
	linked "container/list"
	"math"
	"sync"
	"time"

	"troupe/gateway/exchange"
)

const (
	// sessionStaleAfter is the idle time after which any client may evict a session, as in Kafka.
	sessionStaleAfter = 2 * time.Minute
	// sessionExpiry is the idle time after which a session is evicted even if the cache has room.
	sessionExpiry = 10 * time.Minute
	// sessionMemoryShare is the size of the cache as a fraction of Limits.InflightBytesInAll.
	sessionMemoryShare = 4
)

// FetchSessions is a broker's cache of incremental fetch sessions (KIP-227). It is safe for
// concurrent use.
//
// A session belongs to its owner: the user that created it or, without a login, the client's
// address. For all others it does not exist.
//
// Each session is charged its memory, and at least minCharge, so that one capacity bounds both the
// memory and the number of sessions. A full cache evicts, in this order:
//
//  1. a stale session;
//  2. a session of the same owner whose connection has closed;
//  3. a session of the largest owner, if the requester stays within an equal share of the capacity.
//
// So an owner within its share loses only stale sessions to others, and an owner that was evicted
// for exceeding its share cannot evict in return.
type FetchSessions struct {
	capacity  int
	minCharge int

	mu     sync.Mutex // never held together with a session's lock
	random func() uint64
	byID   map[int32]*fetchSession
	owners map[sessionOwnerName]*sessionOwner // that have a session
	lru    linked.List                        // of *fetchSession, least recently used first
	stats  FetchSessionStats
}

// FetchSessionStats describes the cache.
type FetchSessionStats struct {
	Sessions   int
	Partitions int    // in all sessions
	Bytes      int    // charged for all sessions
	Evicted    uint64 // sessions that the broker has removed
	Refused    uint64 // requests for a new session that found no room
}

// sessionOwner is the part of the cache that one user or address holds.
type sessionOwner struct {
	name    sessionOwnerName
	charged int
	lru     linked.List // of *fetchSession: disconnected ones first, then the least recently used
}

// sessionOwnerName identifies an owner. The address is set only if there is no user.
type sessionOwnerName struct{ user, address string }

func (n sessionOwnerName) before(other sessionOwnerName) bool {
	return n.user < other.user || n.user == other.user && n.address < other.address
}

// cacheSlot is a session's place in the cache. FetchSessions.mu guards it.
type cacheSlot struct {
	owner            *sessionOwner // nil once the session is removed
	inCache, inOwner *linked.Element
	size             sessionSize   // its bytes are the charge
	used             time.Duration // monotonic time of the last request
	disconnected     bool
}

// sessionSize is what a session holds.
type sessionSize struct{ partitions, bytes int }

// NewFetchSessions returns an empty cache. It holds at most one session for each connection that
// the limits allow, and a quarter of the memory that they allow for requests.
//
// Session ids are drawn from random. It must not repeat its sequence after a restart or on another
// broker, or a client's old id could name a new session.
func NewFetchSessions(limits exchange.Limits, random func() uint64) *FetchSessions {
	limits = limits.WithDefaults()
	capacity := limits.InflightBytesInAll / sessionMemoryShare
	return &FetchSessions{
		capacity: capacity, minCharge: capacity / limits.Connections, random: random,
		byID: map[int32]*fetchSession{}, owners: map[sessionOwnerName]*sessionOwner{},
	}
}

// Stats returns the current size and the counters. A nil cache is empty.
func (c *FetchSessions) Stats() FetchSessionStats {
	if c == nil {
		return FetchSessionStats{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	stats := c.stats
	stats.Sessions = len(c.byID)
	return stats
}

// create returns a new session with room for size, or nil if there is none.
func (c *FetchSessions) create(owner sessionOwnerName, usesTopicIDs bool, size sessionSize, now time.Duration) *fetchSession {
	var evicted evictions
	defer evicted.close()
	c.mu.Lock()
	defer c.mu.Unlock()
	size.bytes = max(size.bytes, c.minCharge)
	if !c.makeRoom(owner, size.bytes, nil, now, &evicted) {
		c.stats.Refused++
		return nil
	}
	o := c.owners[owner]
	if o == nil {
		o = &sessionOwner{name: owner}
		c.owners[owner] = o
	}
	s := newFetchSession(c.newID(), usesTopicIDs)
	s.slot = cacheSlot{owner: o, inCache: c.lru.PushBack(s), inOwner: o.lru.PushBack(s), used: now}
	c.byID[s.id] = s
	c.charge(s, size)
	return s
}

// newID returns an unused positive id.
func (c *FetchSessions) newID() int32 {
	for {
		if id := int32(c.random() & math.MaxInt32); id != noSession && c.byID[id] == nil {
			return id
		}
	}
}

// lookup returns one of the owner's sessions, or nil.
func (c *FetchSessions) lookup(owner sessionOwnerName, id int32) *fetchSession {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.byID[id]; s != nil && s.slot.owner.name == owner {
		return s
	}
	return nil
}

// touch records a request that has left the session with a size, and reports whether the session is
// still cached. A session that has grown and finds no room is evicted.
func (c *FetchSessions) touch(s *fetchSession, size sessionSize, now time.Duration) bool {
	var evicted evictions
	defer evicted.close()
	c.mu.Lock()
	defer c.mu.Unlock()
	o := s.slot.owner
	if o == nil {
		return false
	}
	s.slot.used, s.slot.disconnected = now, false
	c.lru.MoveToBack(s.slot.inCache)
	o.lru.MoveToBack(s.slot.inOwner)
	size.bytes = max(size.bytes, c.minCharge)
	if !c.makeRoom(o.name, size.bytes-s.slot.size.bytes, s, now, &evicted) {
		c.evict(s, &evicted)
		return false
	}
	c.charge(s, size)
	return true
}

// disconnect records that the session's connection has closed.
func (c *FetchSessions) disconnect(s *fetchSession) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o := s.slot.owner; o != nil {
		s.slot.disconnected = true
		o.lru.MoveToFront(s.slot.inOwner)
	}
}

// remove closes a session. It does nothing if the session is already removed.
func (c *FetchSessions) remove(s *fetchSession) {
	c.mu.Lock()
	if s.slot.owner != nil {
		c.unlink(s)
	}
	c.mu.Unlock()
	s.close()
}

// evictions are sessions that were unlinked under the cache's lock, to be closed without it.
type evictions []*fetchSession

func (e *evictions) close() {
	for _, s := range *e {
		s.close()
	}
}

// The callers of the following methods hold mu.

// makeRoom evicts sessions other than keep until an owner can be charged more bytes, and reports
// whether it can.
func (c *FetchSessions) makeRoom(owner sessionOwnerName, more int, keep *fetchSession, now time.Duration, e *evictions) bool {
	for s := oldest(&c.lru); s != nil && now-s.slot.used > sessionExpiry; s = oldest(&c.lru) {
		c.evict(s, e)
	}
	if more > c.capacity {
		return false
	}
	for c.stats.Bytes+more > c.capacity {
		s := c.victim(owner, more, now)
		if s == nil || s == keep {
			return false
		}
		c.evict(s, e)
	}
	return true
}

// victim returns the session to evict for an owner that needs more bytes, or nil.
func (c *FetchSessions) victim(owner sessionOwnerName, more int, now time.Duration) *fetchSession {
	if s := oldest(&c.lru); now-s.slot.used > sessionStaleAfter {
		return s
	}
	wanted, owners := more, len(c.owners)+1
	if o := c.owners[owner]; o != nil {
		if s := oldest(&o.lru); s.slot.disconnected {
			return s
		}
		wanted, owners = o.charged+more, len(c.owners)
	}
	if wanted > c.capacity/owners {
		return nil
	}
	// The cache is too full for a requester within its share, so the largest owner exceeds its own.
	var largest *sessionOwner
	for _, o := range c.owners {
		if largest == nil || o.charged > largest.charged || o.charged == largest.charged && o.name.before(largest.name) {
			largest = o
		}
	}
	return oldest(&largest.lru)
}

func oldest(sessions *linked.List) *fetchSession {
	if first := sessions.Front(); first != nil {
		return first.Value.(*fetchSession)
	}
	return nil
}

func (c *FetchSessions) charge(s *fetchSession, size sessionSize) {
	more := size.bytes - s.slot.size.bytes
	s.slot.owner.charged += more
	c.stats.Bytes += more
	c.stats.Partitions += size.partitions - s.slot.size.partitions
	s.slot.size = size
}

func (c *FetchSessions) evict(s *fetchSession, e *evictions) {
	c.unlink(s)
	c.stats.Evicted++
	*e = append(*e, s)
}

func (c *FetchSessions) unlink(s *fetchSession) {
	c.charge(s, sessionSize{})
	o := s.slot.owner
	c.lru.Remove(s.slot.inCache)
	o.lru.Remove(s.slot.inOwner)
	if o.lru.Len() == 0 {
		delete(c.owners, o.name)
	}
	delete(c.byID, s.id)
	s.slot = cacheSlot{}
}
