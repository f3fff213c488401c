package actors

import (
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"github.com/google/go-cmp/cmp"

	"troupe/actors/internal/scrub"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/wal"
	"troupe/wal/directory"
)

// walDisk keeps user topics in a real data directory, without fsyncs, and the rest in memory.
type walDisk struct {
	*memoryDisk
	directory *directory.Directory
	path      string
	logs      map[id.Replica]partitions.Log // the last one opened
	// fail is called before each storage step, if set. An error replaces the step.
	fail func(wal.Step) error
}

func (d *walDisk) Do(s wal.Step, do func() error) error {
	if d.fail != nil && s.Kind != wal.StepCloseTail {
		if err := d.fail(s); err != nil {
			return err
		}
	}
	if s.Kind == wal.StepSync || s.Kind == wal.StepSyncDirectory || s.Kind == wal.StepSyncTail {
		return nil
	}
	return do()
}

func (d *walDisk) of(p id.Partition) Disk {
	if p.Topic < catalog.FirstUserTopic {
		return d.memoryDisk
	}
	return d.directory
}

func (d *walDisk) Create(p id.Partition, r id.Replica, birth *partitions.Checkpoint, s partitions.HardState) error {
	return d.of(p).Create(p, r, birth, s)
}

func (d *walDisk) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	log, err := d.of(p).Open(p, r)
	if err == nil && p.Topic >= catalog.FirstUserTopic {
		d.logs[r] = log
	}
	return log, err
}

func (d *walDisk) Registered(r id.Replica) bool {
	return d.memoryDisk.Registered(r) || d.directory.Registered(r)
}

func (d *walDisk) Replicas(p id.Partition) []id.Replica      { return d.of(p).Replicas(p) }
func (d *walDisk) Remove(p id.Partition, r id.Replica) error { return d.of(p).Remove(p, r) }

func (d *walDisk) Abandon(p id.Partition, r id.Replica, _ id.Timestamp) (string, error) {
	return "", d.Remove(p, r)
}

func (d *walDisk) KeepDiverged(p id.Partition, r id.Replica, _ id.Timestamp) (string, error) {
	return "", d.Remove(p, r)
}

func (d *walDisk) Held() map[id.Replica]id.Partition {
	held := d.directory.Held()
	maps.Copy(held, d.memoryDisk.Held())
	return held
}

// closeLogs releases the logs of a broker that was killed.
func (d *walDisk) closeLogs() {
	for _, log := range d.logs {
		_ = log.Discard() // it may be closed already
	}
}

// walCluster is a cluster with one compacted partition, and a model of that partition's content.
type walCluster struct {
	*testCluster
	disks map[*testBroker]*walDisk
	p     id.Partition
	model map[string]string
}

// newWALCluster starts n brokers, and creates the partition on the last three.
func newWALCluster(t *testing.T, n int, limits Limits) *walCluster {
	t.Parallel()
	limits.PullChunkBytes = 300
	c := &walCluster{disks: map[*testBroker]*walDisk{}, model: map[string]string{}}
	c.testCluster = newStoppedCluster(t, limits, slices.Repeat([]id.Level{catalog.NewestLevel}, n)...)
	for _, b := range c.brokers {
		d := &walDisk{memoryDisk: b.disk, path: t.TempDir(), logs: map[id.Replica]partitions.Log{}}
		var err error
		if d.directory, err = directory.OpenDirectory(d.path, directory.Options{Random: rand.New(rand.NewPCG(1, 1)), Steps: d}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			d.closeLogs()
			_ = d.directory.Close() // the directory is removed next
		})
		c.disks[b] = d
	}
	c.configure = func(b *testBroker, o *Options) {
		c.disks[b].closeLogs()
		o.Log = slog.New(slog.NewTextHandler(t.Output(), nil)).With("broker", uint64(b.id))
		o.Seams.Disk, o.Level = c.disks[b], catalog.NewestLevel
		o.Replicas = replica.Limits{
			TrimDelayTicks: 1, AbortedRanges: 2, Compaction: compaction.Limits{SegmentBytes: 1000, BlockBytes: 200},
		}
	}
	c.startAll()
	c.settled("the catalog has grown", everywhere(n-1+n%2))
	var created responses[*catalog.Topic]
	c.brokers[0].node.Router().CreateTopic(catalog.CreateTopic{
		Name: "t", Partitions: 1, Placements: [][]id.Node{{id.Node(n - 2), id.Node(n - 1), id.Node(n)}},
		Settings: map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "1000"},
	}, func(topic *catalog.Topic, err error) {
		if err != nil {
			t.Error(err)
		}
		created.take(topic)
	})
	c.until("created", func() bool { return len(created.all) > 0 })
	c.p = id.Partition{Topic: created.only(t).ID}
	return c
}

func keyedBatch(t *testing.T, at id.Timestamp, from, to int, value []byte) []byte {
	b := batch.NewBuilder(batch.None)
	for i := from; i < to; i++ {
		b.Append(at, fmt.Appendf(nil, "key-%03d", i), value, nil)
	}
	bytes, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	return bytes
}

// put writes a value for the keys with numbers in [from, to). An empty value deletes them.
func (c *walCluster) put(from, to int, value string) {
	c.t.Helper()
	for ; to-from > 10; from += 10 {
		c.put(from, from+10, value)
	}
	var padded []byte
	if value != "" {
		padded = fmt.Appendf(nil, "%-40s", value)
	}
	var got responses[partitions.ProduceAnswer]
	c.leader(c.p).node.Router().Produce(c.p, partitions.Produce{
		Batch: keyedBatch(c.t, c.now, from, to, padded), Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
	}, got.take)
	c.until("produced", func() bool { return len(got.all) > 0 })
	if err := got.only(c.t).Err; err != nil {
		c.t.Fatal(err)
	}
	for i := from; i < to; i++ {
		c.model[fmt.Sprintf("key-%03d", i)] = value
		if value == "" {
			delete(c.model, fmt.Sprintf("key-%03d", i))
		}
	}
}

// local returns the status of a broker's own replica.
func (c *walCluster) local(b *testBroker) partitions.Status {
	if a := b.node.router.find(c.p); a != nil {
		return a.status(c.testCluster)
	}
	return partitions.Status{}
}

func (c *walCluster) log(b *testBroker) partitions.Log {
	replicas := c.disks[b].Replicas(c.p)
	return c.disks[b].logs[replicas[len(replicas)-1]]
}

func (c *walCluster) manifest(b *testBroker) *compaction.Manifest {
	return partitions.ManifestOf(c.log(b))
}

// compact compacts all records, and waits until the given brokers have trimmed them from their logs.
func (c *walCluster) compact(brokers ...*testBroker) {
	c.t.Helper()
	a := partitions.CompactAnswer{Err: partitions.ErrNotReady}
	c.until("the point is chosen", func() bool { // the catalog may be electing a leader
		var got responses[partitions.CompactAnswer]
		c.leader(c.p).node.Router().Compact(c.p, got.take)
		c.until("answered", func() bool { return len(got.all) > 0 })
		a = got.only(c.t)
		return a.Err == nil
	})
	c.until("compacted", func() bool {
		return !slices.ContainsFunc(brokers, func(b *testBroker) bool { return c.local(b).Compaction.End < a.Through })
	})
	c.pass(3 * time.Second)
}

// followers returns the running brokers that have a replica and do not lead.
func (c *walCluster) followers() []*testBroker {
	leader := c.leader(c.p)
	return slices.DeleteFunc(slices.Clone(c.brokers), func(b *testBroker) bool {
		return b == leader || b.instance == nil || b.node.router.find(c.p) == nil
	})
}

// checkLeading makes a broker the leader, and compares what it serves with the model.
func (c *walCluster) checkLeading(b *testBroker) {
	c.t.Helper()
	c.until("the broker leads", func() bool {
		if leader := c.leader(c.p); leader != b {
			leader.node.router.find(c.p).submit(&transferRequest{to: b.node.router.find(c.p).replica, done: func(transferResponse) {}})
			return false
		}
		return true
	})
	table := map[string]string{}
	for at := id.Offset(0); ; {
		a := b.fetch(c.p, at)
		if a.Err != nil {
			c.t.Fatalf("fetch at offset %d: %v", at, a.Err)
		}
		if len(a.Batches) == 0 && a.Skip <= at {
			break
		}
		for _, raw := range a.Batches {
			records, err := batch.Decode(nil, raw, 1<<20)
			if err != nil {
				c.t.Fatal(err)
			}
			for _, r := range records {
				table[string(r.Key)] = strings.TrimSpace(string(r.Value))
				if r.Value == nil {
					delete(table, string(r.Key))
				}
			}
			h, _ := batch.ParseHeader(raw)
			at = h.NextOffset()
		}
		at = max(at, a.Skip)
	}
	if d := cmp.Diff(c.model, table); d != "" {
		c.t.Fatalf("broker %d (-want +got):\n%s", b.id, d)
	}
}

// file returns the path of a file of a broker's replica.
func (c *walCluster) file(b *testBroker, name string) string {
	c.t.Helper()
	paths, err := filepath.Glob(filepath.Join(c.disks[b].path, "replicas", "*", name))
	if err != nil || len(paths) != 1 {
		c.t.Fatalf("files named %s on broker %d: %v, %v", name, b.id, paths, err)
	}
	return paths[0]
}

// corrupt flips a bit near the start of a file of a broker's replica.
func (c *walCluster) corrupt(b *testBroker, name string) {
	c.t.Helper()
	content, err := os.ReadFile(c.file(b, name))
	if err == nil {
		content[20] ^= 1
		err = os.WriteFile(c.file(b, name), content, 0o600)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// intact reports whether a broker's replica serves, and all its compacted segments verify.
func (c *walCluster) intact(b *testBroker) bool {
	s := c.local(b)
	return (s.Role == partitions.RoleFollower || s.Role == partitions.RoleLeader) && s.Problem == "" && s.Compaction.End > 0 &&
		!slices.ContainsFunc(c.manifest(b).Segments, func(s compaction.Segment) bool {
			return scrub.CheckSegment(c.log(b).Compacted(), s, true) != nil
		})
}

// within is like until, for what may take up to limit.
func (c *walCluster) within(limit time.Duration, what string, condition func() bool) {
	c.t.Helper()
	for end := c.in(limit); !condition(); c.pass(500 * time.Millisecond) {
		if c.Now().Elapsed > end {
			c.t.Fatalf("after %v: not %s", limit, what)
		}
	}
}

// onChunkRequest calls f for each request for a chunk. If f returns true, the request is lost.
func (c *walCluster) onChunkRequest(f func(to id.Node, q *chunkRequest) bool) {
	c.lose = func(_, to id.Node, frame []byte) bool {
		kind, r, _ := openFrame(frame)
		if head, _ := r.requestHead(); kind == frameRequest && head.kindNumber == reqSegmentChunk {
			q, err := decodeChunkRequest(inbound{}, r)
			if err != nil {
				c.t.Fatal(err)
			}
			return f(to, q.(*chunkRequest))
		}
		return false
	}
}

// assign moves the partition to the given brokers.
func (c *walCluster) assign(brokers ...*testBroker) {
	c.t.Helper()
	var nodes []id.Node
	for _, b := range brokers {
		nodes = append(nodes, b.id)
	}
	var done responses[error]
	admin.New(brokers[0].node.Router()).Assign(catalog.Assign{Partition: c.p, Nodes: nodes, If: catalog.AnyVersion, Pinned: true},
		func(_ *catalog.Topic, err error) { done.take(err) })
	c.until("assigned", func() bool { return len(done.all) > 0 })
	if err := done.only(c.t); err != nil {
		c.t.Fatal(err)
	}
	c.until("moved", func() bool {
		a, _ := brokers[0].node.Router().Catalog().Assignment(c.p)
		return !a.Moving()
	})
}
