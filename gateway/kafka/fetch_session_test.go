package kafka

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// leader is a broker that leads every partition of topic "ab", and publishes their bounds.
type leader struct {
	stubBroker
	ends      map[int32]id.Offset
	term      id.Term
	observers map[int32][]*partitions.Observer
	calls     int // that concern one partition
}

func newLeader(t testing.TB, count int) *leader {
	b := &leader{stubBroker: newStubBroker(t, nil), term: 1, ends: map[int32]id.Offset{}, observers: map[int32][]*partitions.Observer{}}
	b.change(func(state *catalog.State) {
		topic := *state.Topic("ab")
		topic.Partitions = make([]catalog.Assignment, count)
		state.Topics = state.Topics.With(topic.ID, &topic)
	})
	b.allow(true)
	return b
}

func (b *leader) change(f func(*catalog.State)) {
	state := *b.state
	f(&state)
	b.state = &state
}

// allow grants or revokes every user's permission to read the topic.
func (b *leader) allow(allowed bool) {
	rules := allowing(catalog.ResourceTopic)
	rules[0].Principal = "User:*"
	if !allowed {
		rules = nil
	}
	b.change(func(state *catalog.State) { state.Security = &catalog.Security{Rules: rules} })
}

func (b *leader) bounds(p id.Partition) partitions.Bounds {
	b.calls++
	return partitions.Bounds{HighWatermark: b.ends[p.Number], Term: b.term}
}

func (b *leader) Leader(p id.Partition) (id.Node, id.Term) { return 1, b.bounds(p).Term }
func (b *leader) Timer(time.Duration, func()) func()       { return func() {} }

func (b *leader) Watch(p id.Partition, o partitions.Observer) (partitions.Bounds, bool, func()) {
	b.observers[p.Number] = append(b.observers[p.Number], &o)
	return b.bounds(p), true, func() {
		b.observers[p.Number] = slices.DeleteFunc(b.observers[p.Number], func(other *partitions.Observer) bool { return other == &o })
	}
}

func (b *leader) Fetch(p id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	a := b.bounds(p).FetchAnswer(0, nil)
	if q.Offset < a.HighWatermark {
		a.Batches = [][]byte{batch.Hole(q.Offset, a.HighWatermark)}
	}
	done(a)
	return func() {}
}

func (b *leader) ListOffsets(p id.Partition, _ partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	done(b.bounds(p).OffsetAnswer(0, 0, nil))
}

func (b *leader) write(number int32) {
	b.ends[number]++
	b.notify(number)
}

func (b *leader) notify(number int32) {
	observers := b.observers[number]
	delete(b.observers, number)
	for _, o := range observers {
		(*o).Changed()
	}
}

func (b *leader) watched() (n int) {
	for _, observers := range b.observers {
		n += len(observers)
	}
	return n
}

// consumer is a connection with one fetch session.
type consumer struct {
	t         testing.TB
	conn      *Session
	shared    *exchange.Shared
	frames    *[]protocol.Frame
	request   *kmsg.FetchRequest // the last one
	id, epoch int32              // of the next request
}

func newCache(sessions int) *FetchSessions {
	return NewFetchSessions(exchange.Limits{Connections: sessions}, rand.New(rand.NewPCG(1, 2)).Uint64)
}

func connect(t testing.TB, b exchange.Broker, cache *FetchSessions, user string) *consumer {
	c := &consumer{t: t}
	c.conn, c.shared, c.frames = newTestSession(b)
	c.conn.fetchSessions, c.conn.cfg.Identity = cache, (&access.Policy{}).Begin(access.Peer{Certificate: user})
	return c
}

// continues makes the next request continue another consumer's session.
func (c *consumer) continues(other *consumer) *consumer {
	c.id, c.epoch = other.id, other.epoch
	return c
}

// send sends the session's next request. It lists partitions at an offset, in leader epoch 1.
func (c *consumer) send(wait bool, offset int64, numbers ...int32) {
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.MinBytes, r.MaxBytes, r.SessionID, r.SessionEpoch = 12, 1, 50<<20, c.id, c.epoch
	r.Topics = []kmsg.FetchRequestTopic{{Topic: "ab"}}
	if wait {
		r.MaxWaitMillis = 500
	}
	for _, n := range numbers {
		r.Topics[0].Partitions = append(r.Topics[0].Partitions,
			kmsg.FetchRequestTopicPartition{Partition: n, FetchOffset: offset, PartitionMaxBytes: 1 << 20, CurrentLeaderEpoch: 1})
	}
	c.request, c.epoch = r, c.epoch%math.MaxInt32+1
	submit(c.t, c.conn, c.shared, r)
}

// receive summarizes the next response. A partition is number:end, with + if it has records, or number!error.
func (c *consumer) receive() string {
	if len(*c.frames) == 0 {
		return "waiting"
	}
	resp := read[*kmsg.FetchResponse](c.t, c.request, (*c.frames)[0])
	*c.frames = (*c.frames)[1:]
	var words []string
	c.id = resp.SessionID
	if resp.ErrorCode != codeNone {
		return fmt.Sprint("error ", resp.ErrorCode)
	} else if c.id == noSession {
		c.epoch, words = initialEpoch, append(words, "sessionless")
	}
	if resp.ThrottleMillis > 0 {
		words = append(words, "throttled")
	}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if p.ErrorCode != codeNone {
				words = append(words, fmt.Sprint(p.Partition, "!", p.ErrorCode))
			} else {
				words = append(words, fmt.Sprint(p.Partition, ":", p.HighWatermark, strings.Repeat("+", min(len(p.RecordBatches), 1))))
			}
		}
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

func (c *consumer) expect(want string) {
	c.t.Helper()
	if got := c.receive(); got != want {
		c.t.Fatalf("response is %q, want %q", got, want)
	}
}

func (c *consumer) fetch(want string, offset int64, numbers ...int32) {
	c.t.Helper()
	c.send(false, offset, numbers...)
	c.expect(want)
}

// subscribe creates a session for the first n partitions.
func (c *consumer) subscribe(n int32) *consumer {
	numbers := make([]int32, n)
	for i := range n {
		numbers[i] = i
	}
	c.send(false, 0, numbers...)
	c.receive()
	return c
}

func TestSessionFetchCostsOnlyChangedPartitions(t *testing.T) {
	b := newLeader(t, 1000)
	c := connect(t, b, newCache(8), "ann").subscribe(1000)
	b.calls = 0
	b.change(func(*catalog.State) {}) // a change elsewhere in the catalog
	c.send(true, 0)
	c.expect("waiting")
	b.write(617)
	c.expect("617:1+")
	c.fetch("", 1, 617)
	if b.calls > 10 {
		t.Errorf("two fetches with one record took %d calls of the broker", b.calls)
	}
}

func TestSessionBelongsToItsOwner(t *testing.T) {
	b, cache := newLeader(t, 2), newCache(8)
	ann := connect(t, b, cache, "ann").subscribe(2)
	bob := connect(t, b, cache, "bob")
	bob.continues(ann).fetch("error 70", 0)
	for _, epoch := range []int32{finalEpoch, initialEpoch} {
		bob.id, bob.epoch = ann.id, epoch
		bob.send(false, 0, 0)
		bob.receive()
	}
	ann.fetch("", 0)

	anonymous := func(address string) *consumer {
		c := connect(t, b, cache, "")
		c.conn.cfg.Identity, c.conn.cfg.Client = access.Anybody(), address
		return c
	}
	first := anonymous("10.0.0.1").subscribe(2)
	anonymous("10.0.0.2").continues(first).fetch("error 70", 0)
	anonymous("10.0.0.1").continues(first).fetch("", 0)
}

func TestSessionFollowsRights(t *testing.T) {
	b := newLeader(t, 2)
	c := connect(t, b, newCache(8), "ann").subscribe(2)
	b.allow(false)
	b.write(0)
	c.fetch("0!29 1!29", 0)
	c.fetch("0!29 1!29", 0)
	b.allow(true)
	c.fetch("0:1+ 1:0", 0)

	c.send(true, 1, 0)
	b.allow(false) // during the wait
	b.write(1)
	c.expect("0!29 1!29")
}

func TestSessionReportsANewLeaderEpoch(t *testing.T) {
	b := newLeader(t, 1)
	c := connect(t, b, newCache(8), "ann").subscribe(1)
	b.term++
	b.notify(0)
	c.fetch("0!74", 0)
	c.send(true, 0) // the error repeats, without a wait
	c.expect("0!74")
}

func TestSessionOutlivesItsConnection(t *testing.T) {
	b, cache := newLeader(t, 3), newCache(8)
	first := connect(t, b, cache, "ann").subscribe(3)
	first.conn.Close()
	if n := b.watched(); n != 0 {
		t.Errorf("%d partitions are watched for a closed connection", n)
	}
	b.write(1)
	second := connect(t, b, cache, "ann").continues(first)
	second.fetch("1:1+", 0)

	// The client gives up on a waiting fetch, and its old connection stays open.
	second.send(true, 1, 1)
	third := connect(t, b, cache, "ann").continues(second)
	third.send(true, 0)
	second.expect("error 71")
	second.conn.Close()
	b.write(2)
	third.expect("2:1+")
}

func TestPipelinedSessionFetches(t *testing.T) {
	b := newLeader(t, 2)
	c := connect(t, b, newCache(8), "ann").subscribe(2)
	c.send(true, 0)
	c.send(true, 0)
	b.write(1)
	c.expect("")
	c.expect("1:1+")
}

func TestSessionEpochWraps(t *testing.T) {
	cache := newCache(8)
	c := connect(t, newLeader(t, 1), cache, "ann").subscribe(1)
	c.epoch, cache.byID[c.id].epoch = math.MaxInt32, math.MaxInt32
	c.fetch("", 0)
	c.fetch("", 0)
	if c.request.SessionEpoch != 1 {
		t.Errorf("epoch %d follows the largest", c.request.SessionEpoch)
	}
}

// franz-go never asks for a session again after one response without it.
func TestThrottledFetchKeepsItsSession(t *testing.T) {
	b := newLeader(t, 2)
	b.write(0)
	c := connect(t, b, newCache(8), "ann")
	other, limit := c.shared.Bytes.Account("other").Hold(), c.conn.cfg.Limits.InflightBytesInAll
	if !other.Try(limit) || !c.shared.Bytes.Hold().Try(limit/32-64<<10) { // and what a small client may still take
		t.Fatal("no room")
	}
	c.fetch("0:1 1:0 throttled", 0, 0, 1)
	c.fetch("throttled", 0)
	other.Release()
	c.fetch("0:1+", 0)
}

func TestFullCacheServesWithoutASession(t *testing.T) {
	b, cache := newLeader(t, 2), newCache(1)
	first := connect(t, b, cache, "ann").subscribe(2)
	first.send(true, 0)
	second := connect(t, b, cache, "bob")
	second.fetch("0:0 1:0 sessionless", 0, 0, 1)

	*b.waited += sessionStaleAfter + 1
	second.fetch("0:0 1:0", 0, 0, 1)
	first.expect("") // the eviction ends the wait
	first.fetch("error 70", 0)
	if got, want := cache.Stats(), (FetchSessionStats{1, 2, cache.capacity, 1, 1}); got != want {
		t.Errorf("stats are %+v, want %+v", got, want)
	}
}

func TestSessionThatOutgrowsTheCacheIsEvicted(t *testing.T) {
	b, cache := newLeader(t, 3), newCache(8)
	cache.capacity, cache.minCharge = sessionBytes+sessionTopicBytes+len("ab")+2*sessionPartitionBytes, 0
	c := connect(t, b, cache, "ann").subscribe(1)
	c.fetch("1:0", 0, 1)
	c.fetch("error 70", 0, 2)
	if stats := cache.Stats(); stats.Bytes != 0 || b.watched() != 0 {
		t.Errorf("%+v, %d partitions are watched", stats, b.watched())
	}
}

func TestConnectionKeepsFewSessions(t *testing.T) {
	cache := newCache(64)
	c := connect(t, newLeader(t, 1), cache, "ann")
	for range 20 {
		c.id, c.epoch = noSession, initialEpoch
		c.subscribe(1)
	}
	if n := cache.Stats().Sessions; n != maxAttachedSessions {
		t.Errorf("%d sessions", n)
	}
}

func TestSessionIsChargedItsMemory(t *testing.T) {
	const count = 10_000
	heap := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	b, cache := newLeader(t, count), newCache(4096)
	c := connect(t, b, cache, "ann")
	before := heap()
	c.subscribe(count).fetch("", 0)
	*c.frames = nil
	if used, charged := heap()-before, cache.Stats().Bytes; used > charged {
		t.Errorf("the session takes %d bytes per partition and is charged %d", used/count, charged/count)
	}
	runtime.KeepAlive(c)
}

// TestCacheProperties runs random operations. The cache must stay within its capacity, keep exact
// accounts, admit an owner within its share, and take only stale sessions from such an owner.
func TestCacheProperties(t *testing.T) {
	for seed := range uint64(20) {
		r, cache := rand.New(rand.NewPCG(seed, 0)), newCache(16)
		var live []*fetchSession
		var now time.Duration
		for range 500 {
			now += time.Duration(r.Int64N(int64(10 * time.Second)))
			owner := sessionOwnerName{user: fmt.Sprint(min(r.IntN(5), r.IntN(5)))}
			size := sessionSize{1, cache.minCharge * (1 + r.IntN(3))}
			var chosen *fetchSession
			if len(live) > 0 && r.IntN(2) == 0 {
				chosen = live[r.IntN(len(live))]
				owner = chosen.slot.owner.name
			}
			charged := map[sessionOwnerName]int{owner: 0}
			for _, s := range live {
				charged[s.slot.owner.name] += s.slot.size.bytes
			}
			share := cache.capacity / len(charged)
			protected := slices.DeleteFunc(slices.Clone(live), func(s *fetchSession) bool {
				name := s.slot.owner.name
				return s == chosen || now-s.slot.used > sessionStaleAfter ||
					name == owner && s.slot.disconnected || name != owner && charged[name] > share
			})
			switch {
			case chosen == nil:
				if s := cache.create(owner, false, size, now); s != nil {
					live = append(live, s)
				} else if charged[owner]+size.bytes <= share {
					t.Fatalf("seed %d: an owner within its share was refused", seed)
				}
			case r.IntN(8) == 0:
				cache.remove(chosen)
			case r.IntN(8) == 0:
				cache.disconnect(chosen)
			default:
				cache.touch(chosen, size, now)
			}
			if slices.ContainsFunc(protected, func(s *fetchSession) bool { return s.closed }) {
				t.Fatalf("seed %d: a protected session was evicted", seed)
			}
			live = slices.DeleteFunc(live, func(s *fetchSession) bool { return s.closed })
			total := 0
			for _, s := range live {
				total += s.slot.size.bytes
			}
			if stats := cache.Stats(); stats.Bytes != total || total > cache.capacity || stats.Sessions != len(live) {
				t.Fatalf("seed %d: %+v, but %d sessions hold %d bytes", seed, stats, len(live), total)
			}
		}
		cache.create(sessionOwnerName{}, false, sessionSize{}, now+sessionExpiry+1)
		if stats := cache.Stats(); stats.Sessions != 1 || len(cache.owners) != 1 || stats.Evicted == 0 {
			t.Errorf("seed %d: after the expiry: %+v, %d owners", seed, stats, len(cache.owners))
		}
	}
}

func BenchmarkIncrementalFetch(b *testing.B) {
	for _, count := range []int32{6, 500, 10_000} {
		b.Run(fmt.Sprint("partitions=", count), func(b *testing.B) {
			broker := newLeader(b, int(count))
			c := connect(b, broker, newCache(8), "ann").subscribe(count)
			b.ReportAllocs()
			for p := int32(0); b.Loop(); {
				c.send(true, int64(broker.ends[p]), p)
				p = (p + 1) % count
				broker.write(p)
				*c.frames = (*c.frames)[:0]
			}
		})
	}
}
