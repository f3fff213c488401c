package quota

import (
	"errors"
	"math"
	"strconv"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// broker is a limiter with a clock that the test sets.
type broker struct {
	*Limiter
	time     time.Duration
	security *catalog.Security
}

var (
	eachClient = catalog.QuotaEntity{DefaultClientID: true}
	eachUser   = catalog.QuotaEntity{DefaultUser: true}
)

func newBroker(e catalog.QuotaEntity, k catalog.QuotaKind, value float64) *broker {
	b := &broker{time: time.Minute}
	b.Limiter = NewLimiter(func() time.Duration { return b.time })
	b.set(e, k, value)
	return b
}

func (b *broker) set(e catalog.QuotaEntity, k catalog.QuotaKind, value float64) {
	b.security = &catalog.Security{Quotas: []catalog.Quota{{Entity: e}}}
	b.security.Quotas[0].Values[k] = value
}

// produce sends a request on a new connection, and returns its throttle time.
func (b *broker) produce(user, clientID string, bytes int) int32 {
	r := b.NewConn().Begin(b.security, user, clientID)
	r.ChargeProduce(bytes)
	return r.ThrottleMillis()
}

func TestAdmitWrite(t *testing.T) {
	q := catalog.Quota{Entity: catalog.QuotaEntity{DefaultUser: true}}
	q.Values[catalog.ProducerByteRate] = 1000
	s, limiter := &catalog.Security{Quotas: []catalog.Quota{q}}, NewLimiter(func() time.Duration { return 0 })
	first, second := limiter.NewConn(), limiter.NewConn()
	if debt := first.AdmitWrite(s, "ann", "app", 61_000); debt != 0 {
		t.Fatalf("the first write is refused for %v", debt)
	}
	r := first.Begin(s, "ann", "app")
	if r.ChargeProduce(1000); r.Deferred() {
		t.Error("a request of the admitted write is deferred")
	}
	for range 2 { // a refusal adds no debt
		if debt := second.AdmitWrite(s, "ann", "app", 1000); debt != time.Minute {
			t.Errorf("got a debt of %v, want 1m", debt)
		}
	}
}

func TestBucketsAreSharedAsInKafka(t *testing.T) {
	for _, c := range []struct {
		entity                 catalog.QuotaEntity
		otherUser, otherClient int32 // throttle times after ann's app has used up its quota
	}{
		{catalog.QuotaEntity{User: "ann"}, 0, 1000},
		{catalog.QuotaEntity{User: "ann", DefaultClientID: true}, 0, 0},
		{eachUser, 0, 1000},
		{catalog.QuotaEntity{DefaultUser: true, ClientID: "app"}, 0, 0},
		{catalog.QuotaEntity{ClientID: "app"}, 1000, 0},
		{eachClient, 1000, 0},
	} {
		b := newBroker(c.entity, catalog.ProducerByteRate, 1000)
		got := [...]int32{b.produce("ann", "app", 1000), b.produce("ben", "app", 1000), b.produce("ann", "tool", 1000)}
		if want := [...]int32{0, c.otherUser, c.otherClient}; got != want {
			t.Errorf("%v: throttle times %v, want %v", c.entity, got, want)
		}
	}
	b := newBroker(catalog.QuotaEntity{User: catalog.Anonymous}, catalog.ProducerByteRate, 1000)
	if got := b.produce("", "app", 3000); got != 2000 {
		t.Errorf("a client without a login is throttled for %d ms", got)
	}
}

// Clients get their quota, and share it, however many connections they have and however large their
// requests are.
func TestGreedyClientsGetTheirQuota(t *testing.T) {
	const rate, seconds = 1000, 3000
	for _, k := range []catalog.QuotaKind{catalog.ProducerByteRate, catalog.ConsumerByteRate} {
		for _, c := range []struct {
			conns, bytes int
			reconnects   bool
		}{{1, 100, false}, {1, 20_000, false}, {40, 1000, false}, {1, 1000, true}} {
			b := newBroker(eachClient, k, rate)
			conns, resume, got := make([]*Conn, c.conns), make([]time.Duration, c.conns), make([]int, c.conns)
			total := 0
			for end := b.time + seconds*time.Second; b.time < end; b.time += 50 * time.Millisecond {
				for i := range conns {
					if conns[i] == nil || c.reconnects {
						conns[i], resume[i] = b.NewConn(), 0
					}
					if b.time < resume[i] {
						continue
					}
					if b.transfer(conns[i], k, c.bytes) {
						got[i], total = got[i]+c.bytes, total+c.bytes
					}
					pause := conns[i].TakePause()
					if resume[i] = b.time + pause; pause > maxPause {
						t.Fatalf("%v %+v: a pause of %v", k, c, pause)
					}
				}
			}
			if math.Abs(float64(total)/(rate*seconds)-1) > 0.01 {
				t.Errorf("%v %+v: %d bytes per second", k, c, total/seconds)
			}
			for i := range got {
				if got[i] < total/c.conns/4 {
					t.Errorf("%v %+v: connection %d got %d of %d bytes", k, c, i, got[i], total)
				}
			}
		}
	}
}

func (b *broker) transfer(c *Conn, k catalog.QuotaKind, bytes int) bool {
	r := c.Begin(b.security, "ann", "app")
	if k == catalog.ProducerByteRate {
		r.ChargeProduce(bytes)
		return !r.Deferred() || r.AdmitBatch(b.security, bytes, false) == nil
	}
	if r.AdmitFetch() != nil {
		return false
	}
	r.ChargeFetch([][]byte{payload[:bytes]})
	return true
}

var payload = make([]byte, 20_000)

func TestChangedQuotaAppliesToOpenConnections(t *testing.T) {
	b := newBroker(eachUser, catalog.ConsumerByteRate, 100)
	c := b.NewConn()
	r := c.Begin(b.security, "ann", "app")
	if got := r.FetchBytes(1 << 20); got != 25 {
		t.Errorf("a fetch may have %d bytes", got)
	}
	r.ChargeFetch([][]byte{payload})
	if err := c.Begin(b.security, "ann", "app").AdmitFetch(); !errors.Is(err, partitions.ErrThrottled) {
		t.Errorf("overdrawn: %v", err)
	}
	if err := c.Begin(b.security, "ben", "app").AdmitFetch(); err != nil {
		t.Errorf("after a login as another user: %v", err)
	}
	b.set(eachUser, catalog.ConsumerByteRate, 10_000)
	if err := c.Begin(b.security, "ann", "app").AdmitFetch(); err != nil {
		t.Errorf("after the quota was raised: %v", err)
	}
	b.set(eachUser, catalog.ConsumerByteRate, 1)
	if err := c.Begin(b.security, "ann", "app").AdmitFetch(); err != nil {
		t.Errorf("after the quota was lowered: %v", err)
	}
}

func TestMutations(t *testing.T) {
	b := newBroker(eachUser, catalog.ControllerMutationRate, 2)
	c := b.NewConn()
	if r := c.Begin(b.security, "ann", ""); r.AdmitMutation(26) != nil || r.ThrottleMillis() != 0 {
		t.Error("a mutation above the burst was refused or throttled")
	}
	r, exceeded := c.Begin(b.security, "ann", ""), new(ExceededError)
	if err := r.AdmitMutation(1); !errors.As(err, &exceeded) || exceeded.Wait != 2*time.Second || r.ThrottleMillis() != 2000 {
		t.Errorf("in debt: %v, %+v", err, exceeded)
	}
	b.time += 2 * time.Second
	if r := c.Begin(b.security, "ann", ""); r.AdmitMutation(2) != nil || c.TakePause() != 0 {
		t.Error("a mutation was refused or paused after the debt was repaid")
	}
	if c.Begin(b.security, "ann", "").ChargeMutation(2); c.TakePause() != 2*time.Second {
		t.Error("an old client was not paused")
	}
}

func TestRequestPercentage(t *testing.T) {
	b := newBroker(eachUser, catalog.RequestPercentage, 0.3) // 100 requests per second
	c, requests := b.NewConn(), 0
	for end := b.time + 10*time.Second; b.time < end && requests < 2000; requests++ {
		c.Begin(b.security, "ann", "")
		b.time += c.TakePause()
	}
	if requests < 1090 || requests > 1110 {
		t.Errorf("%d requests in 10 s, with a burst of 1 s", requests)
	}
}

// A heartbeat behind 100 throttled requests is read within the shortest session timeout. A client that
// stops sending heartbeats is paused again.
func TestHeartbeatsAreNotHeldBack(t *testing.T) {
	b := newBroker(eachUser, catalog.RequestPercentage, 0.0001)
	c := b.NewConn()
	read := func(requests int) time.Duration {
		start := b.time
		for range requests {
			c.Begin(b.security, "ann", "")
			b.time += c.TakePause()
		}
		return b.time - start
	}
	for range 5 {
		c.Heartbeat(b.security)
		if took := read(100); took < time.Second || took >= 6*time.Second {
			t.Fatalf("the next heartbeat is read after %v", took)
		}
	}
	if took := read(10 * maxUnpaused); took < 9*heartbeatOverdue {
		t.Errorf("without heartbeats, the requests took only %v", took)
	}
	b.set(eachUser, catalog.ProducerByteRate, 1000)
	r := c.Begin(b.security, "ann", "")
	if r.ChargeProduce(4000); r.ThrottleMillis() > 1000 {
		t.Errorf("a member is asked to pause for %d ms", r.ThrottleMillis())
	}
}

func TestBucketsAndCountersAreBoundedAndExpire(t *testing.T) {
	b := newBroker(catalog.QuotaEntity{DefaultUser: true, DefaultClientID: true}, catalog.ProducerByteRate, 1000)
	for i := range maxBuckets {
		b.produce("ann", strconv.Itoa(i), 1)
	}
	if all := b.Usage(); len(all) != 1 || all[0].Used != maxBuckets || all[0].Entity.User != "ann" || all[0].Rate != 1000 {
		t.Errorf("usage %+v", all)
	}
	for i := range 2 * maxUsages {
		b.produce(strconv.Itoa(i), "app", 5)
	}
	buckets := b.tables[catalog.ProducerByteRate].buckets
	if got := b.produce("ben", "app", 1000); got != 2000 || len(buckets) != maxBuckets+1 || len(b.Usage()) != maxUsages+1 {
		t.Errorf("throttled for %d ms, with %d buckets and %d counters", got, len(buckets), len(b.Usage()))
	}
	b.produce("ann", "0", 100_000)
	b.time += sweepInterval
	if b.Usage(); len(buckets) != 1 {
		t.Errorf("%d buckets remain, want the one in debt", len(buckets))
	}
	b.time += usageRetention
	if all := b.Usage(); len(all)+len(buckets) != 0 {
		t.Errorf("%d counters and %d buckets remain", len(all), len(buckets))
	}
}

// All locks are held, so a client that took one would deadlock.
func TestClientsWithoutQuotasCostNothing(t *testing.T) {
	l := NewLimiter(func() time.Duration { panic("the clock was read") })
	for k := range l.tables {
		l.tables[k].mu.Lock()
	}
	ofAnother := newBroker(catalog.QuotaEntity{User: "ben"}, catalog.ProducerByteRate, 1).security
	for _, s := range []*catalog.Security{{}, ofAnother} {
		c, batches := l.NewConn(), [][]byte{payload}
		allocations := testing.AllocsPerRun(10, func() {
			r := c.Begin(s, "ann", "app")
			r.ChargeProduce(1)
			r.ChargeFetch(batches)
			r.ChargeMutation(1)
			if r.Deferred() || r.AdmitFetch() != nil || r.AdmitMutation(1) != nil || r.FetchBytes(7) != 7 ||
				r.ThrottleMillis() != 0 || c.TakePause() != 0 {
				t.Error("a client without quotas is limited")
			}
		})
		if allocations != 0 {
			t.Errorf("%v allocations per request", allocations)
		}
	}
}
