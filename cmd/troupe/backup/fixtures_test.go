package backup

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// recorder is an Observer that counts the records of each step, and can interrupt one.
type recorder struct {
	mu       sync.Mutex
	step     string
	records  map[string]int64
	warnings []string
	onAdd    func(step string, records int64)
}

func (r *recorder) Begin(step string, _ int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.step = step
	if r.records == nil {
		r.records = map[string]int64{}
	}
}

func (r *recorder) Add(records, _ int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.records[r.step] += records
	if r.onAdd != nil {
		r.onAdd(r.step, r.records[r.step])
	}
}

func (r *recorder) Warn(message string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.warnings = append(r.warnings, message)
}

func (r *recorder) warned(text string) bool {
	return strings.Contains(strings.Join(r.warnings, "\n"), text)
}

// interruptAt returns a context that ends when a step has processed some records.
func interruptAt(t *testing.T, step string, records int64) (context.Context, *recorder) {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	return ctx, &recorder{onAdd: func(at string, n int64) {
		if at == step && n >= records {
			cancel()
		}
	}}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}

// old is a timestamp that every retention has passed.
var old = time.UnixMilli(1_400_000_000_000)

// produce writes batches of ten records to a partition.
func produce(t *testing.T, c *client.Client, topic string, partition int32, batches int) {
	t.Helper()
	for range batches {
		var records []*client.Record
		for i := range 10 {
			r := &client.Record{
				Topic: topic, Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, "%-100d", time.Now().UnixNano()),
				Timestamp: old.Add(time.Duration(i) * time.Second), Headers: []client.Header{{Key: "h", Value: []byte{1}}},
			}
			records = append(records, r.ToPartition(partition))
		}
		check(c.ProduceSync(t.Context(), records...))
	}
}

// contents describes every partition's bounds and records.
func contents(t *testing.T, c *client.Client, topics ...string) (lines []string) {
	t.Helper()
	for _, topic := range topics {
		for _, p := range must(c.ListOffsets(t.Context(), topic, client.FromEnd())) {
			lines = append(lines, fmt.Sprintf("%s/%d: %d to %d", topic, p.Partition, p.LogStart, p.Offset))
			for at := p.LogStart; at < p.Offset; {
				fetched := must(c.FetchBatches(t.Context(), topic, 0, p.Partition, at, 1<<20))
				for _, b := range fetched.Batches {
					for _, r := range must(batch.Decode(nil, b, batch.MaxBytes)) {
						lines = append(lines, fmt.Sprintf("%d %d %q %q %v", r.Offset, r.Timestamp, r.Key, r.Value, r.Headers))
					}
				}
				at = fetched.NextOffset
			}
		}
	}
	return lines
}

// create takes a backup with small segments.
func create(t *testing.T, c *client.Client, dir string) (*Manifest, *recorder) {
	t.Helper()
	r := new(recorder)
	return must(Create(t.Context(), c, dir, CreateOptions{Observer: r, segmentBytes: 2000})), r
}

// restore restores the newest backup.
func restore(ctx context.Context, c *client.Client, dir string, o RestoreOptions) (*Restored, error) {
	d, err := Open(dir)
	if err != nil {
		return nil, err
	}
	m, err := d.Manifest(0)
	if err != nil {
		return nil, err
	}
	if o.Observer == nil {
		o.Observer = new(recorder)
	}
	return d.Restore(ctx, c, m, o)
}

// files returns the content of each file in a directory tree, by relative path.
func files(dir string) map[string]string {
	all := map[string]string{}
	check(fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			all[path] = string(must(os.ReadFile(filepath.Join(dir, path))))
		}
		return err
	}))
	return all
}

// batchAt returns a batch of n records with the given base offset.
func batchAt(base id.Offset, n int) []byte {
	b := batch.NewBuilder(batch.None)
	for i := range n {
		b.Append(id.Timestamp(old.UnixMilli()), nil, fmt.Append(nil, base+id.Offset(i)), nil)
	}
	built := must(b.Build(7, 0, 0))
	batch.Stamp(built, base, 3)
	return built
}

// unlockedWriter returns a writer of a local directory, for tests that write its files themselves.
func unlockedWriter(dir string) *writer {
	d := NewDirectory(dir)
	d.files = must(listFiles(context.Background(), d.storage))
	return &writer{d, fileLock{dir: localDir(dir)}}
}

// initialize marks a local directory for a cluster.
func initialize(dir, cluster string) *writer {
	w := unlockedWriter(dir)
	check(w.mark(context.Background(), cluster))
	return w
}

// writeSegment writes a segment of the given batches for partition 0 of a topic.
func writeSegment(dir string, topic *Topic, first, next id.Offset, batches ...[]byte) Segment {
	w := must(unlockedWriter(dir).createSegment(topic.partitionDir(0), first))
	for _, b := range batches {
		check(w.write(must(batch.Verify(b)), b))
	}
	w.Next = next
	check(w.finish(context.Background()))
	return w.Segment
}

// Create is Directory.Create for the local directory at path.
func Create(ctx context.Context, c *client.Client, path string, o CreateOptions) (*Manifest, error) {
	return NewDirectory(path).Create(ctx, c, o)
}
