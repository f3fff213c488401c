package quota

import (
	"sync/atomic"
	"time"

	"troupe/partitions/catalog"
)

const (
	// requestCost is what request_percentage charges for each request. Go does not measure CPU time
	// per request, so it is fixed at about the cost of a small produce.
	requestCost = 30 * time.Microsecond

	// maxPause bounds one pause. shortPause replaces it for request_percentage, as in Kafka, and on
	// connections that carry heartbeats.
	maxPause   = 5 * time.Second
	shortPause = time.Second

	// A heartbeat can be queued behind many requests that each cause a pause. If none has been read
	// for heartbeatOverdue, up to maxUnpaused requests are therefore read without pauses. They are
	// still charged. The shortest session timeout is 6 s, and Java's consumer pipelines 100 requests.
	heartbeatOverdue = 4 * time.Second
	maxUnpaused      = 128
)

// Conn is the quota state of one connection. Only the goroutine that reads the connection calls its
// methods.
type Conn struct {
	limiter *Limiter

	// limits was resolved for the three fields before it. It is nil if no quota applies.
	security       *catalog.Security
	user, clientID string
	limits         *[catalog.QuotaKinds]limit

	heartbeat time.Duration // when the last heartbeat was read
	unpaused  int           // pauses that were skipped since then

	prepaid bool // AdmitWrite charges the connection's writes, so ChargeProduce does not

	// Requests use these on any goroutine.
	member      atomic.Bool  // the connection has carried a heartbeat
	pausedUntil atomic.Int64 // a time.Duration, or 0
}

// NewConn returns the state for a new connection.
func (l *Limiter) NewConn() *Conn { return &Conn{limiter: l} }

// Begin charges a request to request_percentage. It returns nil if the client has no quotas. user is
// "" if the client has not logged in.
func (c *Conn) Begin(s *catalog.Security, user, clientID string) *Request {
	r := c.request(s, user, clientID)
	r.charge(catalog.RequestPercentage, requestCost.Seconds(), unconditional)
	return r
}

// Debt returns how long a client needs to repay what it owes on a quota, also from other connections. It is
// for protocols whose clients often connect for a single request.
func (c *Conn) Debt(s *catalog.Security, user, clientID string, k catalog.QuotaKind) time.Duration {
	r := c.request(s, user, clientID)
	if !r.has(k) {
		return 0
	}
	debt, _ := c.limiter.tables[k].charge(&r.limits[k], 0, unconditional, c.limiter.now())
	return debt
}

// AdmitWrite charges a write that takes several Produce requests, so that the quota cannot stop it halfway.
// If the client is overdrawn, it charges nothing and returns the debt. Otherwise it returns 0. A connection
// that uses it must do so for every write, because its Produce requests are then free.
func (c *Conn) AdmitWrite(s *catalog.Security, user, clientID string, bytes int) time.Duration {
	if c == nil {
		return 0
	}
	c.prepaid = true
	if c.request(s, user, clientID).charge(catalog.ProducerByteRate, float64(bytes), maxDebt) {
		return 0
	}
	return max(c.Debt(s, user, clientID, catalog.ProducerByteRate), maxDebt)
}

func (c *Conn) request(s *catalog.Security, user, clientID string) *Request {
	if c == nil || len(s.Quotas) == 0 {
		return nil
	}
	if s != c.security || user != c.user || clientID != c.clientID {
		c.resolve(s, user, clientID)
	}
	if c.limits == nil {
		return nil
	}
	return &Request{conn: c, limits: c.limits, user: user, clientID: clientID}
}

func (c *Conn) resolve(s *catalog.Security, user, clientID string) {
	c.security, c.user, c.clientID, c.limits = s, user, clientID, nil
	var all [catalog.QuotaKinds]limit
	for k := range catalog.QuotaKinds {
		if all[k] = limitFor(s, k, user, clientID); all[k].rate > 0 {
			c.limits = &all
		}
	}
}

// Heartbeat replaces Begin for the heartbeat of a group member, which is not charged.
func (c *Conn) Heartbeat(s *catalog.Security) {
	if c == nil {
		return
	}
	c.member.Store(true)
	if len(s.Quotas) > 0 {
		c.heartbeat, c.unpaused = c.limiter.now(), 0
	}
}

// TakePause returns how long the reader must wait before the next request. After waiting it must ask
// again, because earlier requests may have been charged meanwhile.
func (c *Conn) TakePause() time.Duration {
	if c.pausedUntil.Load() == 0 {
		return 0
	}
	until, now := time.Duration(c.pausedUntil.Swap(0)), c.limiter.now()
	if until > now && c.member.Load() && now-c.heartbeat >= heartbeatOverdue {
		if c.unpaused++; c.unpaused >= maxUnpaused {
			c.heartbeat, c.unpaused = now, 0
		}
		return 0
	}
	return max(until-now, 0)
}

// pauseUntil begins or extends a pause.
func (c *Conn) pauseUntil(until time.Duration) {
	for old := c.pausedUntil.Load(); old < int64(until) && !c.pausedUntil.CompareAndSwap(old, int64(until)); {
		old = c.pausedUntil.Load()
	}
}

// pauseFor returns the pause for a debt. The longest pauses vary, or connections that share a bucket
// would always resume in the same order, and the last ones would always find it overdrawn.
func (c *Conn) pauseFor(k catalog.QuotaKind, debt time.Duration) time.Duration {
	longest := maxPause
	if k == catalog.RequestPercentage || c.member.Load() {
		longest = shortPause
	}
	if debt <= longest {
		return debt.Truncate(time.Millisecond)
	}
	const step, steps = 61, 101 // successive multiples lie far apart
	return longest - longest/2*time.Duration(c.limiter.longPauses.Add(1)*step%steps)/steps
}
