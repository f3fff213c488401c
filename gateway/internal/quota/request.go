package quota

import (
	"fmt"
	"sync/atomic"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

const (
	// maxDebt is the debt above which a client is overdrawn.
	maxDebt = maxPause
	// fetchShare is how much of consumer_byte_rate one response may use.
	fetchShare = 250 * time.Millisecond
	// deferredPause keeps a connection paused between two attempts to admit a batch, so that further
	// requests wait in the client instead of using up their timeouts here.
	deferredPause = 250 * time.Millisecond
)

// ExceededError reports that a quota has refused a request. It wraps partitions.ErrThrottled.
type ExceededError struct {
	Kind   catalog.QuotaKind
	Entity catalog.QuotaEntity
	// Wait is how long the client should wait before a retry. It is 0 if its connection is paused.
	Wait time.Duration
}

// Error names the quota.
func (e *ExceededError) Error() string {
	return fmt.Sprintf("the %v quota for %v is exceeded", e.Kind, e.Entity)
}

// Unwrap returns partitions.ErrThrottled.
func (e *ExceededError) Unwrap() error { return partitions.ErrThrottled }

// Request charges one request of a client that has quotas. It may be used on any goroutine.
type Request struct {
	conn     *Conn
	limits   *[catalog.QuotaKinds]limit
	throttle atomic.Int32 // milliseconds
	deferred bool         // see Deferred

	user, clientID string
}

// ThrottleMillis returns the throttle time for the response.
func (r *Request) ThrottleMillis() int32 {
	if r == nil {
		return 0
	}
	return r.throttle.Load()
}

func (r *Request) has(k catalog.QuotaKind) bool { return r != nil && r.limits[k].rate > 0 }

// charge is table.charge, and pauses the connection for the debt. It reports whether the tokens were
// taken, or need not be.
func (r *Request) charge(k catalog.QuotaKind, tokens float64, tolerance time.Duration) bool {
	if !r.has(k) {
		return true
	}
	now := r.conn.limiter.now()
	debt, charged := r.conn.limiter.tables[k].charge(&r.limits[k], tokens, tolerance, now)
	r.pause(k, debt, now)
	return charged
}

func (r *Request) pause(k catalog.QuotaKind, debt, now time.Duration) {
	if pause := r.conn.pauseFor(k, debt); pause > 0 {
		r.conn.pauseUntil(now + pause)
		r.raiseThrottle(k, pause, now)
	}
}

// raiseThrottle makes the throttle time at least d.
func (r *Request) raiseThrottle(k catalog.QuotaKind, d, now time.Duration) {
	millis := int32(d.Milliseconds())
	for old := r.throttle.Load(); old < millis; old = r.throttle.Load() {
		if r.throttle.CompareAndSwap(old, millis) {
			r.conn.limiter.tables[k].countThrottle(&r.limits[k], time.Duration(millis-old)*time.Millisecond, now)
		}
	}
}

func (r *Request) exceeded(k catalog.QuotaKind, wait time.Duration) error {
	return &ExceededError{Kind: k, Entity: r.limits[k].entity, Wait: wait}
}

// ChargeProduce charges a Produce request on receipt, unless the client is overdrawn.
func (r *Request) ChargeProduce(bytes int) {
	if r != nil && !r.conn.prepaid && !r.charge(catalog.ProducerByteRate, float64(bytes), maxDebt) {
		r.deferred = true
	}
}

// Deferred reports whether ChargeProduce found the client overdrawn. Each batch of the request then
// needs AdmitBatch.
func (r *Request) Deferred() bool { return r != nil && r.deferred }

// AdmitBatch charges a batch of a Deferred request. While the client is overdrawn it returns an
// *ExceededError instead, unless force is set, and the caller retries within 100 ms. s is the current
// state, so that a waiting batch sees a raised quota.
func (r *Request) AdmitBatch(s *catalog.Security, bytes int, force bool) error {
	const k = catalog.ProducerByteRate
	current, now := limitFor(s, k, r.user, r.clientID), r.conn.limiter.now()
	if current.rate == 0 {
		return nil
	}
	tolerance := maxDebt
	if force {
		tolerance = unconditional
	}
	debt, charged := r.conn.limiter.tables[k].charge(&current, float64(bytes), tolerance, now)
	if !charged {
		r.conn.pauseUntil(now + deferredPause)
		return &ExceededError{Kind: k, Entity: current.entity}
	}
	r.pause(k, debt, now)
	return nil
}

// FetchBytes lowers the size limit of a response with records. One batch may always exceed it.
func (r *Request) FetchBytes(maxBytes int) int {
	if !r.has(catalog.ConsumerByteRate) {
		return maxBytes
	}
	return int(min(float64(maxBytes), max(r.limits[catalog.ConsumerByteRate].rate*fetchShare.Seconds(), 1)))
}

// AdmitFetch returns an *ExceededError if the client is overdrawn, and must get no records.
func (r *Request) AdmitFetch() error {
	const k = catalog.ConsumerByteRate
	if !r.has(k) {
		return nil
	}
	now := r.conn.limiter.now()
	debt, admitted := r.conn.limiter.tables[k].charge(&r.limits[k], 0, maxDebt, now)
	if admitted {
		return nil
	}
	r.pause(k, debt, now)
	return r.exceeded(k, 0)
}

// ChargeFetch charges the batches of one partition in a response.
func (r *Request) ChargeFetch(batches [][]byte) {
	if len(batches) == 0 || !r.has(catalog.ConsumerByteRate) {
		return
	}
	bytes := 0
	for _, b := range batches {
		bytes += len(b)
	}
	r.ChargeRead(int64(bytes))
}

// ChargeRead charges the bytes of batches that the broker has read for the client.
func (r *Request) ChargeRead(bytes int64) {
	if bytes > 0 {
		r.charge(catalog.ConsumerByteRate, float64(bytes), unconditional)
	}
}

// AdmitMutation charges for creating or deleting partitions. If the client is in debt, it returns an
// *ExceededError instead. It does not pause the connection, which other admin requests share.
func (r *Request) AdmitMutation(count int) error {
	const k = catalog.ControllerMutationRate
	if !r.has(k) {
		return nil
	}
	now := r.conn.limiter.now()
	debt, charged := r.conn.limiter.tables[k].charge(&r.limits[k], float64(count), 0, now)
	if charged {
		return nil
	}
	wait := max(r.conn.pauseFor(k, debt), time.Millisecond)
	r.raiseThrottle(k, wait, now)
	return r.exceeded(k, wait)
}

// ChargeMutation replaces AdmitMutation for clients that do not know its error. It only pauses them.
func (r *Request) ChargeMutation(count int) {
	r.charge(catalog.ControllerMutationRate, float64(count), unconditional)
}
