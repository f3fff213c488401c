package catchup

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

const (
	// yieldTime is how long deleted topics wait after a live one has asked to copy.
	yieldTime = time.Second
	// trickleEvery is how often they get one read all the same. A decommission purges topics that
	// make no progress.
	trickleEvery = 5 * time.Second
)

// copyPrecedence makes this broker's bulk reads for deleted topics yield to those for live ones,
// with which they share throttles, links and disks. The zero value is ready for concurrent use.
type copyPrecedence struct {
	mu                   sync.Mutex
	liveUntil, trickleAt time.Duration
}

// admits takes a partition's request to read, and reports whether it may. ready says that no
// throttle holds it back.
func (p *copyPrecedence) admits(deleted, ready bool, now time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case !deleted:
		p.liveUntil = now + yieldTime
	case !ready || now < p.liveUntil && now < p.trickleAt:
		return false
	default:
		p.trickleAt = now + trickleEvery
	}
	return ready
}

// hasTurn is copyPrecedence.admits for the partition.
func (q partitionQuota) hasTurn(ready bool) bool {
	s := q.flow
	state := s.broker.Newest()
	if state == nil || state.Deleted.Len() == 0 {
		return ready
	}
	return s.throttle.precedence.admits(state.Deleted.At(q.partition.Topic) != nil, ready, s.broker.Now().Elapsed)
}

// moveThrottle applies Kafka's replication throttle to partitions that are getting new replicas.
//
// Leaders push entries, so both of Kafka's limits are enforced by the leader, on what it reads from
// disk for replicas that lag. leader.replication.throttled.rate is one bucket for this broker.
// follower.replication.throttled.rate is one bucket for each receiving broker, which fills at an
// equal share of that rate for each broker that leads a throttled move to it.
//
// The zero value is ready to use, from any goroutine.
type moveThrottle struct {
	mu sync.Mutex
	// limits is computed from state, and from the leaders that were known at the time derived.
	state   *catalog.State
	derived time.Duration
	limits  map[id.Partition][]*rateBucket
	// buckets holds the buckets of limits by receiving broker; key 0 is the leader's own.
	buckets map[id.Node]*rateBucket

	precedence copyPrecedence
}

const (
	leaderThrottledReplicas   = "leader.replication.throttled.replicas"
	followerThrottledReplicas = "follower.replication.throttled.replicas"

	// throttleBurst is the longest idle time that a bucket saves up for. It spans several
	// heartbeats, because a read that was denied is retried only with the next one.
	throttleBurst = 500 * time.Millisecond
	// throttleRefresh is how often the shares are adapted to changes of leaders.
	throttleRefresh = time.Second
)

// rateBucket is a token bucket. An entry is read whole, so tokens may fall below zero.
type rateBucket struct {
	rate   float64 // bytes per second
	tokens float64
	filled time.Duration
}

func (b *rateBucket) fill(now time.Duration) {
	b.tokens = min(b.tokens+b.rate*max(now-b.filled, 0).Seconds(), max(b.rate*throttleBurst.Seconds(), 1))
	b.filled = now
}

// limitsOf returns the buckets that limit a partition. The caller holds the lock.
func (t *moveThrottle) limitsOf(f *Flow, p id.Partition, now time.Duration) []*rateBucket {
	state := f.broker.Newest()
	if state != t.state || len(t.limits) > 0 && now-t.derived >= throttleRefresh {
		t.derive(state, f.broker.Node(), f.leaders, now)
	}
	return t.limits[p]
}

// derive rebuilds limits. Buckets that are still needed keep their tokens.
func (t *moveThrottle) derive(state *catalog.State, self id.Node, leaders Leaders, now time.Duration) {
	previous := t.buckets
	t.state, t.derived, t.limits, t.buckets = state, now, map[id.Partition][]*rateBucket{}, map[id.Node]*rateBucket{}
	limit := func(p id.Partition, key id.Node, rate int64) {
		b := cmp.Or(t.buckets[key], previous[key], &rateBucket{filled: now})
		b.fill(now)
		b.rate, t.buckets[key], t.limits[p] = float64(rate), b, append(t.limits[p], b)
	}
	senders := map[id.Node][]id.Node{} // by receiving broker, other than this one
	for topic := range state.StoredTopics() {
		sending := parseThrottled(topic.Settings[leaderThrottledReplicas])
		receiving := parseThrottled(topic.Settings[followerThrottledReplicas])
		if sending == nil && receiving == nil {
			continue
		}
		for n, a := range topic.Partitions {
			p := id.Partition{Topic: topic.ID, Number: int32(n)}
			if !a.Moving() || a.Fresh == 0 {
				continue
			}
			if rate, ok := sending.rate(state, p, self, catalog.LeaderThrottledRate); ok {
				limit(p, 0, rate)
			}
			for _, r := range a.Replicas {
				rate, ok := receiving.rate(state, p, r.Node, catalog.FollowerThrottledRate)
				if !ok || r.Replica < a.Fresh {
					continue
				}
				limit(p, r.Node, rate)
				if leader, _ := leaders(p); leader != 0 && leader != self && !slices.Contains(senders[r.Node], leader) {
					senders[r.Node] = append(senders[r.Node], leader)
				}
			}
		}
	}
	for node, others := range senders { // any order
		t.buckets[node].rate /= float64(1 + len(others))
	}
}

// throttledReplicas is a set of partition and broker numbers. anyReplica in it matches all.
type throttledReplicas map[[2]int]bool

var anyReplica = [2]int{-1, -1}

// parseThrottled reads a setting that the catalog has validated: "*", or PARTITION:BROKER pairs.
func parseThrottled(value string) throttledReplicas {
	switch value {
	case "":
		return nil
	case "*":
		return throttledReplicas{anyReplica: true}
	}
	set := throttledReplicas{}
	for _, item := range catalog.SplitList(value) {
		left, right, _ := strings.Cut(item, ":")
		partition, err1 := strconv.Atoi(left)
		broker, err2 := strconv.Atoi(right)
		if err1 == nil && err2 == nil {
			set[[2]int{partition, broker}] = true
		}
	}
	return set
}

// rate returns a broker's value of a rate setting, if it is set and its replica is in the set.
func (r throttledReplicas) rate(state *catalog.State, p id.Partition, n id.Node, setting string) (int64, bool) {
	node := state.Nodes[n]
	if node == nil || !r[anyReplica] && !r[[2]int{int(p.Number), int(node.Number)}] {
		return 0, false
	}
	return state.BrokerNumber(node.Number, setting)
}

// partitionQuota is the broker's quota, further limited by the throttle of one partition.
type partitionQuota struct {
	flow      *Flow
	partition id.Partition
}

var _ replica.ThrottledQuota = partitionQuota{}

// eachLimit calls f with each bucket that limits the partition, under the throttle's lock.
func (q partitionQuota) eachLimit(f func(*rateBucket)) {
	s := q.flow
	if s.broker.Newest() == nil {
		return
	}
	s.throttle.mu.Lock()
	defer s.throttle.mu.Unlock()
	now := s.broker.Now().Elapsed
	for _, b := range s.throttle.limitsOf(s, q.partition, now) {
		b.fill(now)
		f(b)
	}
}

// throttleAllowance returns how many bytes the partition's throttle allows now.
func (q partitionQuota) throttleAllowance() int {
	allowed := math.MaxInt
	q.eachLimit(func(b *rateBucket) { allowed = min(allowed, int(min(max(b.tokens, 0), maxReadBytes))) })
	return allowed
}

// chargeThrottle takes bytes from the partition's throttle, or returns them if they are negative.
func (q partitionQuota) chargeThrottle(bytes int) {
	q.eachLimit(func(b *rateBucket) { b.tokens -= float64(bytes) })
}

// Allowance implements replica.CatchUpQuota.
func (q partitionQuota) Allowance() int {
	allowed := q.throttleAllowance()
	if !q.hasTurn(allowed > 0) {
		return 0
	}
	if allowed = min(allowed, q.flow.quota.Allowance()); allowed == 0 {
		q.flow.quota.polled.Store(true)
	}
	return allowed
}

// Spend implements replica.CatchUpQuota.
func (q partitionQuota) Spend(bytes int, urgent bool) {
	q.flow.quota.Spend(bytes, urgent)
	if !urgent {
		q.chargeThrottle(bytes)
	}
}

// Throttled implements replica.ThrottledQuota.
func (q partitionQuota) Throttled() (throttled bool) {
	q.eachLimit(func(*rateBucket) { throttled = true })
	return throttled
}
