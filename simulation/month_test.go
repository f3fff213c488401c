package simulation

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"troupe/actors"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/partitions/transactions"
	"troupe/simulation/internal/network"
	"troupe/simulation/testenv"
)

const (
	day          = 24 * time.Hour
	journalBytes = 1 << 20
	// maxIdleGroups is how many groups the cluster keeps for more than a week: one for each coordinator.
	maxIdleGroups = int(groups.Partitions)
	// groupBytes bounds a short-lived group in a snapshot.
	groupBytes = 100
)

// calendar is a cluster of three brokers on real files, whose clocks advance by days. Retention and
// expiry have their default times. Sizes are scaled down like the load, so that logs and caches
// fill.
type calendar struct {
	*testing.T
	world  *World
	client *Client
	random *rand.Rand
	// steady never restarts, because that would hide a memory leak.
	steady *Broker
	today  int // from 1 on

	tieredOffsets       []id.Offset    // of one batch of each day
	injected            map[string]int // faults by name
	coldReads, acquired int
}

// footprint is the state of one broker's replicas.
type footprint struct {
	Producers, Groups            int
	Resumable                    int // the groups of the compacted topic, whose records stay; not among Groups
	GroupBytes, TransactionBytes int // of the coordinators' snapshots
}

func TestStateLevelsOffWithinAMonth(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	c := newCalendar(t, 1)
	// Offsets and transactional IDs are kept for 7 days, so day 8 is the first with all state, apart from the
	// groups that could resume.
	var limit footprint
	for c.today < 30 {
		c.passDay(true)
		got := c.footprint()
		t.Logf("day %d: %+v", c.today, got)
		switch {
		case got.Producers > clientsPerDay: // the marker of a transaction that timed out counts as a use
			t.Fatalf("day %d: %d producers are left after an idle day", c.today, got.Producers)
		case got.Groups > 10*(clientsPerDay-1), got.Resumable > 10+maxIdleGroups: // a new coordinator may sweep a day late
			t.Fatalf("day %d: %+v exceeds the groups that committed within a week or may be kept", c.today, got)
		case c.today <= 8:
			limit.GroupBytes = max(limit.GroupBytes, got.GroupBytes)
			limit.TransactionBytes = max(limit.TransactionBytes, got.TransactionBytes)
		case got.GroupBytes > limit.GroupBytes*3/2+max(got.Resumable-8, 0)*groupBytes ||
			got.TransactionBytes > limit.TransactionBytes*3/2:
			t.Fatalf("day %d: the state has grown to %+v, from at most %+v in the first 8 days", c.today, got, limit)
		case got.Groups < 5*(clientsPerDay-1), got.Resumable < 5:
			t.Fatalf("day %d: only %+v is left, so offsets have expired early", c.today, got)
		}
	}
	c.finish()
}

func newCalendar(t *testing.T, seed uint64) *calendar {
	leave, err := enterRoot()
	must(t, err)
	t.Cleanup(leave)
	w := newWorld(Config{Seed: seed, Nodes: 3, RealDisk: true, Compaction: CompactionNever, calm: true})
	t.Cleanup(w.cluster.close)
	t.Cleanup(w.takeRandomness())
	o := &w.options
	o.SlowDisk, o.DiskCrash, o.DiskError, o.Damage, o.AwakeLogs = time.Millisecond, 0, 0, 0, 0
	o.ClockEvery = 0 // the calendar sets the clocks and chooses the faults
	o.SegmentBytes, o.Journal = 2<<10, JournalOptions{Bytes: journalBytes}
	o.Tiering = TieringOptions{Latency: 5 * time.Millisecond, FaultRate: 10}
	w.cluster.network.SetWeather(network.Weather{
		Latency: time.Millisecond, Slowest: time.Second / 10, Slow: 10, Lost: 5, Doubled: 50,
	})
	w.indexCacheBytes = 16 << 10
	w.retention = &requestedRetention{millis: (7 * day).Milliseconds(), bytes: -1}
	w.adapt = func(o *actors.Options) {
		o.Check = false // it scans a replica's whole cache after every turn
		o.Limits = actors.Limits{InternalLogBytes: 1 << 10, TierCacheBytes: 8 << 10, TierChunkBytes: 1 << 10}
		o.Limits.Groups.IdleGroups = 1
		o.KeepDeletedTopics = true
		o.Limits.Schemas.LogBytes = 1 << 10
		o.Replicas = replica.Limits{TailBytes: 1 << 10, AbortedRanges: 4}
	}
	c := &calendar{
		T: t, world: w, client: w.newClient("short-lived"), random: w.streams.Named("names"),
		steady: w.cluster.brokers[seed%3], injected: map[string]int{},
	}
	w.cluster.Start()
	c.await("the brokers are up", w.cluster.Up)
	c.run(settleTime)
	c.retry("set the bucket", func(done func(error)) {
		set := map[string]string{catalog.RemoteStorageURL: simulatedBucket}
		c.steady.router().AlterSettings(catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: set}, done)
	})
	for _, kind := range topicKinds {
		c.createTopic(kind.name, kind.settings)
		w.newTopic(kind.name, c.catalog().Topic(id.Topic(kind.name)).ID, 1, 3)
	}
	return c
}

// passDay runs one day's clients and faults, and then lets 25 hours pass, so that idle producers
// expire.
func (c *calendar) passDay(sweep bool) {
	c.today++
	c.world.injecting = c.today%faultDays == 0
	if c.world.injecting {
		c.scheduleFault()
	}
	c.runClients()
	c.advance(day+time.Hour, sweep)
}

// finish checks that the clients leave nothing behind.
func (c *calendar) finish() {
	if u := c.usage(); c.coldReads < c.today/2 || c.acquired < c.today || u[gauge{objectCount, ".segment"}] == 0 {
		c.Errorf("the clients did too little: %d reads of old records, %d deliveries, %v", c.coldReads, c.acquired, u)
	}
	for n := range briefDays {
		c.deleteDay(c.today - n)
	}
	c.call(&protocol.DeleteQueueRequest{Queue: "workers", Force: true})
	c.advance(0, true) // the last sessions time out
	// The timeout of a lost request, such as a marker, counts ticks, and jumps skip those.
	c.run(actors.DefaultLimits.ForwardWait)
	c.advance(8*day, true)
	ids := c.call(&protocol.ListTransactionsRequest{}).(*protocol.ListTransactionsResponse).Transactions
	if got := c.footprint(); got.Producers > 0 || got.Groups > 0 || len(ids) > 0 {
		c.Errorf("after an idle week, %+v and %d transactional IDs are left", got, len(ids))
	}
	c.advance(day, true)
	if n := c.footprint().Resumable; n == 0 || n > maxIdleGroups { // expiry at a limit waits for its notice
		c.Errorf("after an idle week and a day, %d groups that could resume are left", n)
	}
	for g, n := range c.usage() {
		if strings.HasPrefix(g.of, "deleted topic/") || g.of == ".segment" {
			c.Errorf("after an idle week, %d %s are left: %s", n, g.measure, g.of)
		}
	}
	if c.steady.starts > 1 {
		c.Errorf("%s has restarted, which may hide a memory leak", c.steady.name)
	}
}

func (c *calendar) await(what string, done func() bool) {
	c.Helper()
	if !c.world.reach(what, done) {
		c.Fatalf("day %d: %v", c.today, c.world.broken)
	}
}

func (c *calendar) run(d time.Duration) {
	c.world.scheduler.Run(c.world.scheduler.Now()+d, c.world.over)
}

// advance moves all wall and monotonic clocks ahead. Coordinators treat a jump as a stall of their
// process and postpone their timers. With sweep, a further 65 s pass in small steps, which lets
// them sweep.
func (c *calendar) advance(d time.Duration, sweep bool) {
	c.Helper()
	w, s := c.world, c.world.scheduler
	c.run(100 * time.Millisecond) // no request is in progress during the jump
	c.await("the brokers are up", w.cluster.Up)
	s.Advance(s.Now() + d)
	c.run(1600 * time.Millisecond) // brokers compare their clocks, and apply retention
	for end := s.Now() + 65*time.Second; sweep && s.Now() < end && !w.over(); {
		s.Advance(s.Now() + 1800*time.Millisecond)
		c.run(20 * time.Millisecond)
	}
	w.injecting = false
	for _, b := range w.cluster.brokers {
		if b.drive.Rejecting() {
			b.die("as its error message advises")
		}
	}
	c.await("the replicas are in sync", func() bool { return w.cluster.Up() && w.caughtUp() })
}

// footprint returns the largest state among the brokers, each of which has a replica of every
// partition.
func (c *calendar) footprint() (largest footprint) {
	for _, b := range c.world.cluster.brokers {
		var f footprint
		for r := range b.drive.Logs().Held() {
			l := b.logs.logs[r]
			if l == nil || l.owner == nil || !b.Up() {
				continue
			}
			f.Producers += l.owner.Status().Producers
			switch l.partition.Topic {
			case groups.TopicID:
				f.GroupBytes += len(l.owner.StateMachine().Snapshot())
			case transactions.TopicID:
				f.TransactionBytes += len(l.owner.StateMachine().Snapshot())
			}
		}
		largest.Producers = max(largest.Producers, f.Producers)
		largest.GroupBytes = max(largest.GroupBytes, f.GroupBytes)
		largest.TransactionBytes = max(largest.TransactionBytes, f.TransactionBytes)
	}
	for _, g := range c.call(&protocol.ListGroupsRequest{}).(*protocol.ListGroupsResponse).Groups {
		if strings.HasPrefix(g.Group, "compacted-") {
			largest.Resumable++
		} else {
			largest.Groups++
		}
	}
	return largest
}
