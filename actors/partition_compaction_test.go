package actors

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"troupe/actors/internal/compacting"
	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/testenv"
	"troupe/wal"
)

// stallingPool holds back the jobs of WorkCompact while stalled is set.
type stallingPool struct {
	Pool
	stalled bool
	held    []func()
}

func (p *stallingPool) Run(kind Work, job func()) {
	if kind == env.WorkCompact && p.stalled {
		p.held = append(p.held, job)
		return
	}
	p.Pool.Run(kind, job)
}

func (p *stallingPool) release() {
	for _, job := range p.held {
		p.Pool.Run(env.WorkCompact, job)
	}
	p.stalled, p.held = false, nil
}

// compactingCluster is a walCluster whose passes can be stalled, and take many steps.
type compactingCluster struct {
	*walCluster
	pools map[*testBroker]*stallingPool
}

func newCompactingCluster(t *testing.T, settings ...string) *compactingCluster {
	c := &compactingCluster{walCluster: newWALCluster(t, 3, Limits{}), pools: map[*testBroker]*stallingPool{}}
	configure := c.configure
	c.configure = func(b *testBroker, o *Options) {
		configure(b, o)
		c.pools[b] = &stallingPool{Pool: o.Seams.Pool}
		o.Seams.Pool, o.Replicas.TrimDelayTicks, o.Replicas.Compaction.StepBytes = c.pools[b], 400, 500
		o.Replicas.ComparisonHoldSeconds = 15
	}
	for _, b := range c.brokers {
		b.kill()
		b.start()
		c.leader(c.p)
	}
	c.pass(12 * time.Second) // until leadership has settled and the clocks are compared
	if len(settings) > 0 {
		c.set(c.brokers[0], settings...)
		c.pass(time.Second)
	}
	return c
}

// set alters the topic through a broker. Each setting is name=value.
func (c *compactingCluster) set(through *testBroker, settings ...string) {
	c.t.Helper()
	alter := catalog.AlterTopic{Topic: c.p.Topic, Set: map[string]string{}}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		alter.Set[name] = value
	}
	var done responses[error]
	through.node.Router().AlterTopic(alter, func(_ *catalog.Topic, err error) { done.take(err) })
	c.until("altered", func() bool { return len(done.all) > 0 })
	if err := done.only(c.t); err != nil {
		c.t.Fatal(err)
	}
}

func (c *compactingCluster) state() partitions.CompactionStatus {
	return c.local(c.leader(c.p)).Compaction
}

// force requests a pass through a broker, and returns the response.
func (c *compactingCluster) force(through *testBroker) partitions.CompactAnswer {
	c.t.Helper()
	var got responses[partitions.CompactAnswer]
	through.node.Router().Compact(c.p, got.take)
	c.until("answered", func() bool { return len(got.all) > 0 })
	return got.only(c.t)
}

// wantEnd lets time pass, and checks the compacted end of all running brokers.
func (c *compactingCluster) wantEnd(after time.Duration, want id.Offset, why string) {
	c.t.Helper()
	c.pass(after)
	for _, b := range c.brokers {
		if got := c.local(b).Compaction; b.instance != nil && got.End != want {
			c.t.Fatalf("broker %d has compacted to offset %d, want %d (%s): %+v", b.id, got.End, want, why, got)
		}
	}
}

// offsets returns the offsets of all records that the leader serves from an offset on.
func (c *compactingCluster) offsets(from id.Offset) (all []id.Offset) {
	c.t.Helper()
	for {
		a := c.leader(c.p).fetch(c.p, from)
		if a.Err != nil {
			c.t.Fatal(a.Err)
		}
		if len(a.Batches) == 0 {
			return all
		}
		for _, b := range a.Batches {
			records, _ := batch.Decode(nil, b, 1<<20)
			for _, r := range records {
				if r.Offset >= from {
					all, from = append(all, r.Offset), r.Offset+1
				}
			}
		}
	}
}

func (c *compactingCluster) files(b *testBroker, pattern string) int {
	paths, _ := filepath.Glob(filepath.Join(c.disks[b].path, "replicas", "*", pattern))
	return len(paths)
}

func TestWhenRecordsAreCompacted(t *testing.T) {
	c := newCompactingCluster(t, "segment.ms=4000")
	c.put(0, 50, "first")
	c.put(0, 50, "second")
	c.wantEnd(3*time.Second, 0, "younger than segment.ms")
	c.put(0, 2, "third")
	c.wantEnd(2*time.Second, 100, "only the older records are eligible")
	if got := c.offsets(0); len(got) != 52 || got[0] != 50 {
		t.Fatalf("offsets %v", got)
	}
	// The first of these passes frees the log's segment, which counts as dirty.
	c.wantEnd(6*time.Second, 102, "the log still holds compacted records")
	c.put(0, 2, "fourth")
	c.wantEnd(10*time.Second, 102, "below the dirty ratio")
	c.set(c.brokers[0], "max.compaction.lag.ms=14000")
	c.wantEnd(2*time.Second, 102, "younger than max.compaction.lag.ms")
	c.wantEnd(3*time.Second, 104, "older than max.compaction.lag.ms")

	c.set(c.brokers[0], "min.compaction.lag.ms=8000")
	c.put(0, 200, "fifth")
	c.pass(6 * time.Second)
	if a := c.force(c.followers()[0]); a.Err != nil || a.Through != 104 {
		t.Fatalf("a forced pass within min.compaction.lag.ms: %+v", a)
	}
	c.wantEnd(time.Second, 104, "younger than min.compaction.lag.ms")
	c.wantEnd(3*time.Second, 304, "older than min.compaction.lag.ms")
	for _, b := range c.brokers {
		if s := c.local(b); s.Compaction.Records != 200 || s.First < s.Last || s.Compaction.LastPass == 0 {
			t.Errorf("broker %d at rest: entries %d to %d, %+v", b.id, s.First, s.Last, s.Compaction)
		}
	}
	c.set(c.brokers[0], "cleanup.policy=delete")
	c.put(0, 200, "sixth")
	c.put(0, 200, "seventh")
	c.wantEnd(16*time.Second, 304, "compaction is off")
	if a := c.force(c.followers()[0]); !errors.Is(a.Err, partitions.ErrNotCompacted) {
		t.Errorf("a forced pass without the policy: %+v", a)
	}
	c.checkLeading(c.followers()[0])
}

func TestSegmentBytesMakeRecordsEligible(t *testing.T) {
	c := newCompactingCluster(t, "segment.bytes=1048576")
	c.put(0, 10, "old")
	large := strings.Repeat("x", 10_000)
	c.put(0, 100, large)
	c.wantEnd(2*time.Second, 0, "less than segment.bytes follows")
	c.put(100, 130, large)
	c.wantEnd(2*time.Second, 30, "11 batches of 100 kB follow")
}

func TestTombstonesArePurgedWithoutAnAbsentReplica(t *testing.T) {
	c := newCompactingCluster(t, "delete.retention.ms=6000")
	slow, absent := c.followers()[0], c.followers()[1]
	c.put(0, 4, "value")
	c.put(0, 2, "")
	c.put(9, 10, "last")
	c.pools[slow].stalled = true
	absent.kill()
	c.force(slow)
	c.pass(10 * time.Second)
	if s := c.state(); s.End != 7 || s.Settled != 0 {
		t.Fatalf("while a reachable voter has not compacted: %+v", s)
	}
	c.pools[slow].release()
	c.pass(5 * time.Second)
	if s, got := c.state(), c.offsets(0); s.Settled != 7 || !slices.Equal(got, []id.Offset{2, 3, 4, 5, 6}) {
		t.Fatalf("within delete.retention.ms: offsets %v, %+v", got, s)
	}
	c.pass(4 * time.Second)
	if got := c.offsets(0); !slices.Equal(got, []id.Offset{2, 3, 6}) {
		t.Fatalf("after delete.retention.ms: offsets %v, %+v", got, c.state())
	}
}

// A replica that was down still has the deleted values. It must not serve them, and gives up
// leadership.
func TestLeaderBehindSettledServesNoOldValues(t *testing.T) {
	c := newCompactingCluster(t)
	preferred := c.leader(c.p)
	c.put(0, 4, "value")
	c.put(0, 2, "")
	preferred.kill()
	c.compact(c.followers()...)
	if s := c.state(); s.Settled != 6 {
		t.Fatalf("%+v", s)
	}
	preferred.start()
	c.pools[preferred].stalled = true
	c.pass(8 * time.Second)
	leader := c.leader(c.p)
	if s := c.local(preferred); leader == preferred || s.Compaction.Settled != 6 || s.Compaction.End != 0 {
		t.Fatalf("broker %d leads, and the preferred leader has %+v", leader.id, s.Compaction)
	}
	a := preferred.node.router.find(c.p)
	leader.node.router.find(c.p).submit(&transferRequest{to: a.replica, done: func(transferResponse) {}})
	c.until("it leads", a.leading)
	var old, end responses[partitions.FetchAnswer]
	a.submit(&fetchRequest{Fetch: partitions.Fetch{Request: a.next(), Offset: 0, MaxBytes: 1 << 20}, done: old.take})
	a.submit(&fetchRequest{Fetch: partitions.Fetch{Request: a.next(), Offset: 6, MaxBytes: 1 << 20}, done: end.take})
	c.run()
	if !errors.Is(old.only(t).Err, partitions.ErrNotReady) || end.only(t).Err != nil {
		t.Fatalf("below Settled: %+v; at the end: %+v", old.only(t), end.only(t))
	}
	c.until("it has handed over", func() bool { return !a.leading() })
	c.pools[preferred].release()
	c.until("it leads again", a.leading)
	c.checkLeading(preferred)
}

// Records written after compaction was turned off are kept, even if the leader does not know of the
// change yet.
func TestStaleSettingsCompactNothing(t *testing.T) {
	c := newCompactingCluster(t, "segment.ms=100")
	leader, other := c.leader(c.p), c.followers()[0]
	if leader == c.leader(catalog.Partition()) {
		c.assign(other, leader, c.followers()[1])
		c.until("leadership has moved", func() bool { return c.leader(c.p) == other })
		leader, other = other, leader
	}
	c.lose = func(_, to id.Node, frame []byte) bool {
		kind, r, _ := openFrame(frame)
		for to == leader.id && kind == frameMessages && len(r.rest) > 0 {
			p := r.partition()
			if m, _ := replica.ParseMessage(r.bytes()); p == catalog.Partition() && m.Kind() == replica.KindAppend {
				return true
			}
		}
		return false
	}
	c.set(other, "cleanup.policy=delete")
	c.put(0, 5, "first")
	c.put(0, 5, "second")
	c.pass(3 * time.Second)
	if !leader.node.Router().Catalog().Topic("t").Compacted() || c.leader(c.p) != leader {
		t.Fatal("the leader's catalog is not stale")
	}
	c.lose = nil
	c.wantEnd(3*time.Second, 0, "compaction was turned off before the records were written")
}

func TestStalledCompactionBlocksNeitherReadsNorAStop(t *testing.T) {
	queue := env.NewJobQueue(1)
	for range 100 {
		queue.Add(env.WorkCompact, func() {})
	}
	for _, job := queue.Next(); job != nil; _, job = queue.Next() {
	}
	for _, kind := range []Work{env.WorkWrite, env.WorkRead, env.WorkOpen} {
		queue.Add(kind, func() {})
		if got, job := queue.Next(); job == nil || got != kind {
			t.Errorf("a job of kind %d waits for compaction", kind)
		}
	}

	c := newCompactingCluster(t)
	b := c.followers()[0]
	c.put(0, 500, "value")
	c.pools[b].stalled = true
	c.force(b)
	c.until("the pass has begun", func() bool { return c.local(b).Compaction.Running })
	for c.files(b, "compacted-*") == 0 || c.files(b, "*.new") == 0 { // one step at a time
		step := c.pools[b].held[0]
		c.pools[b].held = nil
		step()
		c.until("the next step is due", func() bool { return len(c.pools[b].held) > 0 })
	}
	if s := c.local(b).Compaction; s.Percent < 50 || s.End != 0 {
		t.Errorf("during the pass: %+v", s)
	}
	stopped := false
	b.node.Stop(func() { stopped = true })
	c.pass(time.Second)
	c.pools[b].release() // a step that has not begun is canceled
	c.until("stopped", func() bool { return stopped })
	if n := c.files(b, "*.new") + c.files(b, "manifest"); n != 0 {
		t.Errorf("%d files of the canceled pass are left", n)
	}
	b.kill()
	b.start()
	c.wantEnd(5*time.Second, 500, "the pass is repeated after a restart")
	if got, want := c.files(b, "compacted-*"), c.local(b).Compaction.Segments; got != want {
		t.Errorf("%d files for %d segments", got, want)
	}
}

func TestPassWaitsForDiskSpace(t *testing.T) {
	c := newCompactingCluster(t)
	const total, reserve = 100 << 30, 1 << 30
	b := c.followers()[0]
	c.put(0, 500, "value")
	c.disks[b].space = partitions.Space{Directory: "/data", Total: total, Free: reserve + compacting.Margin + 5000}
	c.pass(2 * time.Second)
	c.disks[b].spaceErr = errors.New("not measured") // so that only the pass's own writes count
	c.force(b)
	c.pass(3 * time.Second)
	if s := c.local(b); s.Compaction.End != 0 || !strings.Contains(s.Compaction.Waiting, "disk reserve of /data") ||
		s.Counts.CompactionBytesWritten == 0 || c.files(b, "compact*") != 0 || b.node.shared.space.err() != nil {
		t.Fatalf("above the reserve: %d files, %+v", c.files(b, "compact*"), s)
	}
	// Once producers are rejected, compaction may use half of the reserve.
	c.disks[b].space.Free, c.disks[b].spaceErr = reserve-1, nil
	c.wantEnd(15*time.Second, 500, "on a full disk")
	if s := c.local(b).Compaction; s.Waiting != "" || s.Running {
		t.Errorf("%+v", s)
	}
}

func TestLeaderDelaysTheTrimForAnAbsentFollower(t *testing.T) {
	c := newCompactingCluster(t)
	leader, absent := c.leader(c.p), c.followers()[0]
	trimmed := func() bool { s := c.local(leader); return s.First >= s.Last } // except for a last entry that raises Settled
	absent.kill()
	c.put(0, 50, "first")
	c.compact(leader)
	absent.start()
	c.wantEnd(5*time.Second, 50, "after a short absence")
	if s := c.local(absent); s.Counts.SnapshotsInstalled != 0 || !trimmed() {
		t.Fatalf("%d snapshots; the leader has trimmed: %v", s.Counts.SnapshotsInstalled, trimmed())
	}
	leader.kill() // the next leader does not know how far this one's log reaches
	leader = c.leader(c.p)
	c.put(0, 50, "second")
	c.compact(leader)
	c.pass(10 * time.Second)
	if trimmed() {
		t.Fatal("trimmed too early")
	}
	c.pass(11 * time.Second)
	if !trimmed() {
		t.Fatal("not trimmed after TrimDelayTicks")
	}
}

func TestRetentionInACompactedPartition(t *testing.T) {
	c := newCompactingCluster(t, "cleanup.policy=compact,delete", "retention.ms=20000")
	leader := c.leader(c.p)
	c.put(0, 100, "first")
	c.put(0, 100, "second")
	c.pass(8 * time.Second)
	c.put(100, 200, "third")
	c.compact(c.brokers...)
	if s := c.local(leader); s.LogStart != 0 || s.Compaction.Records != 200 {
		t.Fatalf("nothing has expired: %+v", s)
	}
	c.pass(12 * time.Second)
	segments := c.files(leader, "compacted-*")
	if got := c.offsets(200); c.local(leader).LogStart != 200 || len(got) != 100 || c.manifest(leader).Segments[0].Next <= 200 {
		t.Fatalf("by age: log start %d, %d records, %+v", c.local(leader).LogStart, len(got), c.manifest(leader))
	}
	c.set(leader, "retention.ms=-1", "retention.bytes=2000")
	c.pass(3 * time.Second)
	start := c.local(leader).LogStart
	if start != 260 || c.files(leader, "compacted-*") >= segments { // four batches of 600 bytes stay
		t.Fatalf("by size: log start %d, %d of %d files", start, c.files(leader, "compacted-*"), segments)
	}
}

func TestRetentionResumesWhenAFutureRecordIsCompacted(t *testing.T) {
	c := newCompactingCluster(t, "cleanup.policy=compact,delete", "retention.ms=2000")
	leader := c.leader(c.p)
	leader.node.Router().Produce(c.p, partitions.Produce{
		Batch: keyedBatch(t, c.now+1_800_000, 0, 1, []byte("future")), Acks: partitions.AcksQuorum,
		ExpectEnd: partitions.NoExpectation,
	}, func(partitions.ProduceAnswer) {})
	c.pass(5 * time.Second)
	c.put(0, 1, "present")
	c.force(leader)
	c.pass(10 * time.Second)
	if got := c.local(leader).LogStart; got != 2 {
		t.Errorf("log start %d, want 2", got)
	}
}

// A consumer that is among the compacted records of an old term must not see a truncation.
func TestEpochEndInACompactedPartition(t *testing.T) {
	c := newCompactingCluster(t)
	term := c.local(c.leader(c.p)).Term
	c.put(0, 50, "first")
	c.checkLeading(c.followers()[0])
	c.put(50, 60, "second")
	c.compact(c.brokers...)
	c.put(60, 61, "third")
	var got responses[partitions.OffsetAnswer]
	c.leader(c.p).node.Router().ListOffsets(c.p, partitions.ListOffsets{At: partitions.OffsetEpochEnd, Epoch: term}, got.take)
	c.until("answered", func() bool { return len(got.all) > 0 })
	if a := got.only(t); a.Err != nil || a.Offset < 50 || a.Offset > 61 {
		t.Errorf("term %d ends at offset 50, got %+v", term, a)
	}
}

func TestFailingPlansAreReported(t *testing.T) {
	c := newCompactingCluster(t, "segment.ms=2000")
	leader := c.leader(c.p)
	c.put(0, 5, "value")
	segment := c.file(leader, "0*2")
	if err := errors.Join(os.Rename(segment, segment+".aside"), os.Mkdir(segment, 0o700)); err != nil {
		t.Fatal(err)
	}
	c.pass(10 * time.Second)
	if !strings.Contains(c.state().Waiting, "is a directory") {
		t.Fatalf("%+v", c.state())
	}
	if err := errors.Join(os.Remove(segment), os.Rename(segment+".aside", segment)); err != nil {
		t.Fatal(err)
	}
	c.wantEnd(2*time.Second, 5, "the log is readable again")
	if c.state().Waiting != "" {
		t.Errorf("%+v", c.state())
	}
}

// The size at which the next pass is due must not include entries that are trimmed after it was computed.
func TestNextPassIsDueAfterADelayedTrim(t *testing.T) {
	c := newCompactingCluster(t, "segment.ms=100", "cleanup.policy=delete")
	leader, absent := c.leader(c.p), c.followers()[0]
	absent.kill()
	for range 20 {
		c.put(0, 50, "first")
	}
	c.leader(catalog.Partition())
	c.set(leader, "cleanup.policy=compact")
	c.until("compacted", func() bool { return c.state().End == 1000 })
	c.pass(time.Second)
	if err := c.log(leader).Compacted().Roll(1000); err != nil {
		t.Fatal(err)
	}
	c.put(0, 1, "below the dirty ratio")
	c.pass(2 * time.Second)
	absent.start()
	c.until("trimmed", func() bool { return c.local(leader).First > 100 })
	c.put(0, 50, "second")
	c.put(0, 50, "third")
	c.wantEnd(2*time.Second, 1101, "the dirty ratio is exceeded")
}

func TestStuckFollowerDelaysTrimsOnlyOnce(t *testing.T) {
	testenv.Long(t)
	c := newCompactingCluster(t)
	leader, stuck := c.leader(c.p), c.followers()[0]
	c.lose = func(_, to id.Node, frame []byte) bool { // it still gets heartbeats
		kind, r, _ := openFrame(frame)
		for to == stuck.id && kind == frameMessages && len(r.rest) > 0 {
			p := r.partition()
			if m, _ := replica.ParseMessage(r.bytes()); p == c.p && m.Kind() == replica.KindAppend {
				return true
			}
		}
		return false
	}
	c.disks[stuck].fail = func(s wal.Step) error {
		if strings.Contains(filepath.Base(s.Path), "compacting") { // it cannot copy segments either
			return syscall.ENOSPC
		}
		return nil
	}
	c.put(0, 200, strings.Repeat("x", 60_000)) // more than one trim drops
	c.compact(leader)
	c.pass(20 * time.Second)
	if c.local(leader).Log.Bytes > c.state().Bytes+1<<20 {
		t.Errorf("after TrimDelayTicks: %+v, %+v", c.local(leader).Log, c.state())
	}
}

// After a recovery, the manifest may begin above the log start that the surviving log records.
func TestLogStartFollowsTheManifest(t *testing.T) {
	c := newCompactingCluster(t)
	c.put(0, 100, "value")
	c.compact(c.brokers...)
	for _, b := range c.brokers {
		store := c.log(b).Compacted()
		if err := store.Install(store.Manifest(), store.Manifest().From(60)); err != nil {
			t.Fatal(err)
		}
		b.kill()
		b.start()
	}
	c.until("the log start has moved", func() bool { return c.local(c.leader(c.p)).LogStart == 60 })
	if got := c.offsets(60); len(got) != 40 {
		t.Errorf("offsets %v", got)
	}
}

// A quarantined replica does not learn what the others remove, so it must not serve its old values.
func TestQuarantinedReplicaServesNoOldValues(t *testing.T) {
	c := newCompactingCluster(t)
	b := c.followers()[0]
	c.put(0, 100, "first")
	c.compact(c.brokers...)
	c.put(0, 100, "second")
	segments := c.manifest(b).Segments
	path := c.file(b, segments[len(segments)-1].Name())
	for _, other := range c.brokers {
		other.kill()
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	b.start()
	c.until("quarantined", func() bool { return c.local(b).Role == partitions.RoleQuarantined })
	var got responses[partitions.FetchAnswer]
	a := b.node.router.find(c.p)
	a.submit(&fetchRequest{Fetch: partitions.Fetch{Request: a.next(), MaxBytes: 1}, done: got.take})
	c.until("answered", func() bool { return len(got.all) > 0 })
	if a := got.only(t); len(a.Batches) > 0 || !errors.Is(a.Err, partitions.ErrNotReady) {
		t.Errorf("got %d batches, %v", len(a.Batches), a.Err)
	}
}

func TestComparisonsPostponeCompactionForALimitedTime(t *testing.T) {
	testenv.Long(t)
	c := newCompactingCluster(t, "segment.ms=2000", "min.cleanable.dirty.ratio=0")
	compare := func(seconds int) {
		for range seconds / 2 {
			c.compareOnce(partitions.Compare{Scope: partitions.CompareCompacted})
			c.pass(2 * time.Second)
		}
	}
	c.put(0, 10, "first")
	c.compact(c.brokers...)
	for end := id.Offset(10); end <= 20; end += 10 {
		compare(2)
		c.put(0, 10, "next")
		compare(18)
		c.wantEnd(0, end, "comparisons postpone the pass")
		compare(18)
		c.wantEnd(0, end+10, "the limit has been reached")
	}
}

// A partition cannot start a pass while it trims its log, so it must leave the slot to the others.
func TestTrimmingPartitionReleasesItsCompactionSlot(t *testing.T) {
	c := newCompactingCluster(t)
	leader, absent := c.leader(c.p), c.followers()[0]
	slots, pool := leader.node.shared.compactions.Small, c.pools[leader]
	absent.kill() // this delays the trim
	c.put(0, 50, "first")
	c.compact(leader)
	slots.Resize(0) // as if another partition had the slot
	c.put(0, 50, "second")
	c.force(leader)
	c.until("the pass waits for the slot", slots.Used)
	pool.stalled = true
	absent.start()
	c.until("the trim has begun", func() bool { return len(pool.held) > 0 })
	c.pass(time.Second)
	if !slots.Used() {
		t.Fatal("the partition has lost its place in the queue")
	}
	slots.Resize(1)
	c.pass(time.Second)
	if slots.Used() {
		t.Fatal("the partition holds the slot while it trims")
	}
	pool.release()
	c.wantEnd(3*time.Second, 100, "the pass follows the trim")
}

// A pass that began before a replica needed a peer's segments must end before they are installed.
func TestPullWaitsForTheRunningPass(t *testing.T) {
	c := newCompactingCluster(t)
	leader, b := c.leader(c.p), c.followers()[0]
	c.put(0, 50, "first")
	c.pools[b].stalled = true
	c.force(leader)
	c.until("the pass has begun", func() bool { return len(c.pools[b].held) > 0 })
	c.lose = func(from, to id.Node, _ []byte) bool { return from == b.id || to == b.id }
	c.leader(catalog.Partition())
	c.put(0, 50, "second")
	c.compact(leader)
	c.within(time.Minute, "trimmed", func() bool { return c.local(leader).First > c.local(b).Last+1 })
	c.lose = nil
	c.until("a snapshot is sent", func() bool { return c.local(leader).Counts.SnapshotsSent > 0 })
	c.pass(3 * time.Second)
	if c.manifest(b).Through != 0 {
		t.Fatalf("installed %+v during a pass", c.manifest(b))
	}
	c.pools[b].release()
	c.wantEnd(5*time.Second, 100, "the pull follows the canceled pass")
	if n := c.local(b).Counts; n.CompactionPasses != 0 || n.SnapshotsInstalled != 1 {
		t.Errorf("%d passes completed, %d snapshots installed", n.CompactionPasses, n.SnapshotsInstalled)
	}
	c.checkLeading(b)
}

// The others may have deleted records that it still has, whatever the policy.
func TestQuarantinedReplicaWithPeersServesNothing(t *testing.T) {
	c := newCompactingCluster(t)
	b := c.followers()[0]
	a, _ := b.node.Router().Catalog().Assignment(catalog.Partition())
	if b.id == a.Replicas[0].Node { // the catalog's leader needs no frame to report its own replica
		b = c.followers()[1]
	}
	c.put(0, 100, "first")
	path := c.file(b, "hardstate")
	b.kill()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	c.lose = func(_, _ id.Node, frame []byte) bool { // so that the replica is not replaced
		kind, _, _ := openFrame(frame)
		return kind == frameLost
	}
	b.start()
	c.until("quarantined", func() bool { return c.local(b).Role == partitions.RoleQuarantined })
	for _, policy := range []string{"delete", "compact", "delete"} {
		c.set(b, "cleanup.policy="+policy)
		c.pass(time.Second)
		var got responses[partitions.FetchAnswer]
		a := b.node.router.find(c.p)
		a.submit(&fetchRequest{Fetch: partitions.Fetch{Request: a.next(), MaxBytes: 1}, done: got.take})
		c.until("answered", func() bool { return len(got.all) > 0 })
		if a := got.only(t); len(a.Batches) > 0 || !errors.Is(a.Err, partitions.ErrNotReady) {
			t.Errorf("policy %s: got %d batches, %v", policy, len(a.Batches), a.Err)
		}
		var offsets responses[partitions.OffsetAnswer]
		earliest := partitions.ListOffsets{Request: a.next(), At: partitions.OffsetEarliest}
		a.submit(offsetsKind.newCall(earliest, offsets.take))
		c.until("answered", func() bool { return len(offsets.all) > 0 })
		if a := offsets.only(t); a.Verified || !errors.Is(a.Err, partitions.ErrNotReady) {
			t.Errorf("policy %s: got the offset %+v", policy, a)
		}
	}
}
