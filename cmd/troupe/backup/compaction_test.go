package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// table is a compacted topic "t" with one partition, and the latest values that it should have.
type table struct {
	t    *testing.T
	c    *client.Client
	dir  string
	want map[string]string
	end  id.Offset
}

func newTable(t *testing.T) *table {
	t.Parallel()
	c := troupetest.Start(t, troupetest.WithCompactedTopic("t", 1)).Client(t)
	return &table{t: t, c: c, dir: t.TempDir(), want: map[string]string{}}
}

// write appends one batch. A lower-case letter sets that key, and an upper-case letter deletes it.
func (x *table) write(keys string) {
	var records []*client.Record
	for _, letter := range strings.Split(keys, "") {
		key := strings.ToLower(letter)
		r := &client.Record{Topic: "t", Key: []byte(key)}
		if delete(x.want, key); key == letter {
			x.want[key] = fmt.Sprintf("%-500d", x.end)
			r.Value = []byte(x.want[key])
		}
		records, x.end = append(records, r), x.end+1
	}
	check(x.c.ProduceSync(x.t.Context(), records...))
}

// await polls until the state of compaction meets a condition.
func (x *table) await(done func(*protocol.CompactionState) bool) {
	poll := time.Tick(5 * time.Millisecond)
	for deadline := time.Now().Add(time.Minute); ; <-poll {
		state := must(x.c.DescribeTopic(x.t.Context(), "t")).Partitions[0].Compaction
		if done(state) {
			return
		}
		if time.Now().After(deadline) {
			panic(fmt.Sprintf("compaction is stuck at %+v", state))
		}
	}
}

func (x *table) compact() {
	check(x.c.CompactAndWait(x.t.Context(), "t", nil))
	x.await(func(s *protocol.CompactionState) bool { return s.Settled == x.end })
}

// purge compacts the topic and removes its tombstones, of which none may be the last record.
func (x *table) purge() {
	retain := func(ms string) {
		must(x.c.AlterTopic(x.t.Context(), "t", map[string]string{"delete.retention.ms": ms}, nil))
	}
	retain("0")
	x.compact()
	x.await(func(s *protocol.CompactionState) bool { return s.Records == int64(len(x.want)) })
	retain("1d")
}

// backUp takes a backup, and calls during after its first fetch.
func (x *table) backUp(during func()) (Partition, *recorder) {
	r := &recorder{}
	if during != nil {
		once := sync.OnceFunc(during)
		r.onAdd = func(string, int64) { once() }
	}
	return must(Create(x.t.Context(), x.c, x.dir, CreateOptions{Observer: r, segmentBytes: 4000})).Topics[0].Partitions[0], r
}

// latest reads topic "t", which must have no gaps between its batches.
func latest(t *testing.T, c *client.Client) (values map[string]string, end id.Offset) {
	values, listed := map[string]string{}, must(c.ListOffsets(t.Context(), "t", client.FromEnd()))[0]
	for end = listed.LogStart; end < listed.Offset; {
		for _, b := range must(c.FetchBatches(t.Context(), "t", 0, 0, end, 1<<20)).Batches {
			h := must(batch.Verify(b))
			if h.BaseOffset != end {
				t.Fatalf("a batch at offset %d follows offset %d", h.BaseOffset, end)
			}
			end = h.NextOffset()
			for _, r := range must(batch.Decode(nil, b, batch.MaxBytes)) {
				if values[string(r.Key)] = strings.TrimSpace(string(r.Value)); r.Value == nil {
					delete(values, string(r.Key))
				}
			}
		}
	}
	return values, end
}

// restores checks that the newest backup restores the latest values, and returns the new cluster.
func (x *table) restores() *client.Client {
	x.t.Helper()
	target := troupetest.Start(x.t).Client(x.t)
	must(restore(x.t.Context(), target, x.dir, RestoreOptions{}))
	x.matches(target)
	return target
}

func (x *table) matches(c *client.Client) {
	x.t.Helper()
	got, end := latest(x.t, c)
	if diff := cmp.Diff(x.want, got, cmp.Transformer("trim", strings.TrimSpace)); diff != "" || end != x.end {
		x.t.Errorf("restored up to offset %d, want %d; values (-want +got):\n%s", end, x.end, diff)
	}
}

func TestBackupContinuesInsideARepackedBatch(t *testing.T) {
	x := newTable(t)
	x.write("aba")
	x.write("cd")
	x.backUp(nil)
	x.write("eCe")
	x.write("f")
	x.compact()
	if p, r := x.backUp(nil); p.Generation != 0 || r.records["copying"] != 3 || len(r.warnings) > 0 {
		t.Errorf("copied %d records into generation %d, want 3 into 0; warnings: %q", r.records["copying"], p.Generation, r.warnings)
	}
	target := x.restores()

	// The restored topic is compacted again, once the restore is confirmed.
	wantError(t, target.CompactAndWait(t.Context(), "t", nil), "")
	must(Confirm(t.Context(), target, nil))
	check(target.CompactAndWait(t.Context(), "t", nil))
	if x.matches(target); len(contents(t, target, "t")) != 1+6 {
		t.Errorf("the restored topic has %q", contents(t, target, "t"))
	}
}

func TestBackupReadsUpToTheCompactionPoint(t *testing.T) {
	x := newTable(t)
	for _, keys := range []string{"abcde", "fghij", "k", "l"} {
		x.write(keys)
	}
	x.backUp(func() {
		// A batch of its own, so that the repacked batch with the backup's first end does not reach k.
		x.want["m"], x.end = strings.Repeat("m", 100<<10), x.end+1
		check(x.c.ProduceSync(t.Context(), &client.Record{Topic: "t", Key: []byte("m"), Value: []byte(x.want["m"])}))
		x.write("k")
		x.compact()
	})
	x.restores()
}

func TestLateBackupDoesNotResurrectKeys(t *testing.T) {
	testenv.Long(t)
	x := newTable(t)
	x.write("abc")
	x.backUp(nil)
	x.write("Bdefghijk")
	x.purge()
	x.write("lmnopqrs")
	x.write("t")

	// An interrupted run leaves segments of both generations, and prune keeps both.
	ctx, r := interruptAt(t, "copying", 11)
	if _, err := Create(ctx, x.c, x.dir, CreateOptions{Observer: r, segmentBytes: 4000}); err == nil {
		t.Fatal("the backup was not interrupted")
	}
	d := must(Open(x.dir))
	if pruned := must(d.Prune(1)); pruned != (Pruned{}) {
		t.Errorf("prune removed %+v", pruned)
	}
	if p, r := x.backUp(nil); p.Generation == 0 || r.records["copying"] != 9 {
		t.Errorf("copied %d records into generation %d, want 9 into a new one", r.records["copying"], p.Generation)
	}
	x.restores()
	check(d.Verify(t.Context(), must(d.Manifest(1)).Topics, r))
	if pruned := must(d.Prune(1)); pruned.Files != 1 {
		t.Errorf("prune removed %+v, want the segment of the first generation", pruned)
	}
	check(d.Verify(t.Context(), must(d.Manifest(0)).Topics, r))
}

func TestTombstoneIsPurgedDuringTheBackup(t *testing.T) {
	testenv.Long(t)
	x := newTable(t)
	x.write("abcde")
	x.write("fghij")
	_, r := x.backUp(func() {
		x.write("Ak")
		x.purge()
	})
	if !r.warned("copying t/0 again") {
		t.Errorf("warnings: %q", r.warnings)
	}
	x.restores()
}

func TestTrimmedTombstoneDoesNotResurrectItsKey(t *testing.T) {
	for _, when := range []string{"during a backup", "between backups"} {
		t.Run(when, func(t *testing.T) {
			x := newTable(t)
			// No pass may repack the batches, so that the first fetch ends before the tombstone.
			settings := map[string]string{"cleanup.policy": "compact,delete", "min.compaction.lag.ms": "3600000"}
			must(x.c.AlterTopic(t.Context(), "t", settings, nil))
			x.write("abcdefghi")
			if when == "between backups" {
				x.backUp(nil)
			}
			x.write("Ajklmnopq")
			clear(x.want)
			x.write("r")
			trim := func() { must(x.c.DeleteRecords(t.Context(), "t", map[int32]id.Offset{0: 18})) }
			if when == "between backups" {
				trim()
			}
			if p, _ := x.backUp(trim); p.Start != 18 {
				t.Errorf("the backup starts at offset %d, want 18", p.Start)
			}
			x.restores()
		})
	}
}

// A backup within delete.retention.ms stays incremental, even after a backup of other topics, unless
// a segment with purged tombstones has to be replaced.
func TestTimelyBackupStaysIncremental(t *testing.T) {
	testenv.Long(t)
	x := newTable(t)
	x.write("abc")
	x.backUp(nil)
	x.write("Bd")
	x.backUp(nil)
	x.purge()
	must(x.c.CreateTopic(t.Context(), "other", 1, nil))
	must(Create(t.Context(), x.c, x.dir, CreateOptions{Observer: new(recorder), Selection: Selection{Topics: []string{"other"}}}))
	x.write("e")
	if p, r := x.backUp(nil); p.Generation != 0 || r.records["copying"] != 1 {
		t.Errorf("copied %d records into generation %d, want 1 into 0", r.records["copying"], p.Generation)
	}
	check(os.Remove(must(filepath.Glob(x.dir + "/topics/*/0/*.log"))[1]))
	x.backUp(nil)
	x.restores()
}

func TestBackupDropsSupersededRecords(t *testing.T) {
	x := newTable(t)
	x.write(strings.Repeat("ab", 1000))
	x.backUp(nil)
	x.compact()
	// The partition's size, which the backup compares with its own, falls only when the log is trimmed.
	x.await(func(s *protocol.CompactionState) bool { return s.LogBytes < 100_000 })
	p, _ := x.backUp(nil)
	if len(p.Segments) != 1 || p.Segments[0].Records != 2 {
		t.Errorf("the backup has %+v, want 2 records", p.Segments)
	}

	// Without its manifest, the new generation is that of an interrupted backup.
	check(os.Remove(must(filepath.Glob(x.dir + "/manifests/*"))[1]))
	must(must(Open(x.dir)).Prune(1))
	if _, r := x.backUp(nil); r.records["copying"] != 0 {
		t.Errorf("the resumed backup copied %d records", r.records["copying"])
	}
}

// Keyless records from before the policy was set, and empty batches, are restored as they are.
func TestRestoreAcceptsKeylessAndEmptyBatches(t *testing.T) {
	x := newTable(t)
	m, _ := create(t, x.c, x.dir)
	hole := batch.Hole(2, 1<<20)
	h, trimmed, err := trimBatch(must(batch.Verify(hole)), hole, 100)
	check(err)
	m.Topics[0].Partitions[0] = Partition{End: h.NextOffset() + 1, Segments: []Segment{
		writeSegment(x.dir, &m.Topics[0], 0, h.NextOffset()+1, batchAt(0, 2), batch.Hole(2, 100), trimmed, batchAt(1<<20, 1)),
	}}
	target := troupetest.Start(t).Client(t)
	must(must(Open(x.dir)).Restore(t.Context(), target, m, RestoreOptions{Observer: new(recorder)}))
	wantError(t, target.ProduceSync(t.Context(), &client.Record{Topic: "t"}), "has no key")
	must(Confirm(t.Context(), target, nil))
	for range 2 { // before and after a pass
		if _, end := latest(t, target); end != 1<<20+1 || len(contents(t, target, "t")) != 1+3 {
			t.Errorf("restored %q", contents(t, target, "t"))
		}
		check(target.CompactAndWait(t.Context(), "t", nil))
	}
}

// The backup knows of a second partition, and the broker does not yet.
func TestStaleCatalogIsNotADeletedTopic(t *testing.T) {
	x := newTable(t)
	topic := &Topic{Name: "t", ID: must(x.c.DescribeTopic(t.Context(), "t")).TopicID, Partitions: make([]Partition, 2)}
	p := &partitionCopy{creation: &creation{client: x.c}, partitionRef: partitionRef{topic, 1}}
	for name, call := range map[string]func(context.Context) error{
		"readBounds": func(ctx context.Context) error { return p.readBounds(ctx, topic) },
		"describeLeader": func(ctx context.Context) error {
			_, err := p.describeLeader(ctx)
			return err
		},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), leaderRetry/2)
		if err := call(ctx); ctx.Err() == nil || errors.Is(err, protocol.CodeTopicRecreated) {
			t.Errorf("%s returned %v instead of retrying", name, err)
		}
		cancel()
		topic.ID++
		if err := call(t.Context()); !errors.Is(err, protocol.CodeTopicRecreated) {
			t.Errorf("%s returned %v for another topic ID", name, err)
		}
		topic.ID--
	}
}

// A new leader that has not finished a pass serves records that the backup lacks.
func TestSupersededRecordIsNotAnotherHistory(t *testing.T) {
	dir, topic, original := t.TempDir(), &Topic{Partitions: make([]Partition, 1)}, batchAt(0, 3)
	h := must(batch.Verify(original))
	var packer batch.Packer
	packer.Begin(0, &h)
	check(new(batch.Scanner).Scan(original, func(r batch.RawRecord) bool {
		if r.Offset != 1 {
			packer.Add(&r)
		}
		return true
	}))
	s := writeSegment(dir, topic, 0, 3, must(packer.Finish()))
	p := &partitionCopy{creation: &creation{dir: unlockedWriter(dir)}, partitionRef: partitionRef{topic, 0}}
	if !must(p.sameRecords(t.Context(), s, s.LastBase, original)) {
		t.Error("the batch from before the pass counts as another history")
	}
	other := batchAt(10, 3)
	if batch.Stamp(other, 0, 3); must(p.sameRecords(t.Context(), s, s.LastBase, other)) {
		t.Error("a batch with other values counts as the same history")
	}
}
