package tiercheck

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type memoryFile struct{ data []byte }

func (f *memoryFile) ReadAt(b []byte, at int64) (int, error) {
	return bytes.NewReader(f.data).ReadAt(b, at)
}
func (f *memoryFile) Append(b []byte) error           { f.data = append(f.data, b...); return nil }
func (f *memoryFile) Commit(compaction.Segment) error { return nil }
func (f *memoryFile) Discard()                        {}

// leader uploads segments of three records each.
type leader struct {
	t        *testing.T
	store    *s3test.MemoryStore
	at       tier.Location
	manifest *tier.Manifest
	state    Committed
}

func newLeader(t *testing.T, segments int) *leader {
	at := tier.Location{Bucket: "s3://bucket", Cluster: 1, Partition: id.Partition{Topic: 16}}
	l := &leader{t: t, store: s3test.Memory(), at: at, manifest: &tier.Manifest{Partition: at.Partition}}
	for range segments {
		l.upload()
	}
	return l
}

func (l *leader) put(key string, data []byte) {
	must(l.t, l.store.Put(l.t.Context(), key, bytes.NewReader(data), int64(len(data))))
}

func (l *leader) get(key string) []byte {
	data, err := download(l.t.Context(), l.store, key, 0, -1)
	must(l.t, err)
	return data
}

func (l *leader) segmentKey(n int) string { return l.at.SegmentKey(l.manifest.Segments[n].Upload) }

func (l *leader) upload() {
	var file memoryFile
	c := compaction.NewCopy(l.at.Partition, l.manifest.End, &file, 1)
	for range 3 {
		builder := batch.NewBuilder(0)
		builder.Append(1, nil, []byte("value"), nil)
		b, err := builder.Build(-1, -1, -1)
		must(l.t, err)
		batch.Stamp(b, c.Position(), 1)
		must(l.t, c.Add(b, 1))
	}
	_, err := c.Finish(false)
	must(l.t, err)
	old := l.manifest.Name
	added := &tier.Segment{Upload: tier.Name{Term: 1, Attempt: old.Attempt + 1}}
	for done := false; !done; {
		added.Segment, done, err = c.Check(1 << 20)
		must(l.t, err)
	}
	l.manifest = l.manifest.Next(added.Upload, l.state.LogStart, added)
	data, s := l.manifest.Encode()
	l.put(l.at.SegmentKey(s.Name), file.data)
	l.put(l.at.ManifestKey(s.Name), data)
	l.state = Committed{s.Name, l.state.LogStart, s.End, s.Segments, s.Bytes}
	must(l.t, l.store.Delete(l.t.Context(), l.at.ManifestKey(old)))
}

func (l *leader) run() (*Result, error) {
	v := Verifier{
		Store: l.store, Location: l.at, Progress: func(_, _ int64) {},
		Describe: func(context.Context) (Committed, error) { return l.state, nil },
	}
	return v.Run(l.t.Context())
}

func (l *leader) verify() *Result {
	l.t.Helper()
	r, err := l.run()
	must(l.t, err)
	return r
}

func (l *leader) wantDamage(key, problem string) {
	l.t.Helper()
	r := l.verify()
	if len(r.Damaged) != 1 || r.Damaged[0].URL != l.at.URL(key) || !strings.Contains(r.Damaged[0].Problem, problem) {
		l.t.Fatalf("want %s %s, got %+v", key, problem, r)
	}
}

// beforeRead runs a function once, just before an object is read.
func (l *leader) beforeRead(key string, f func()) {
	l.store.Before(func(_ context.Context, op s3test.Op, k string) error {
		if op == s3test.Read && k == key {
			l.store.Before(nil)
			f()
		}
		return nil
	})
}

func TestIntactObjects(t *testing.T) {
	for _, n := range []int64{0, 1, 3 * parallelSegments} {
		l := newLeader(t, int(n))
		if r := l.verify(); r.Segments != n || r.Records != 3*n || r.Bytes != l.state.Bytes || len(r.Damaged)+len(r.Orphans) > 0 {
			t.Errorf("%d segments: %+v", n, r)
		}
	}
}

func TestEveryByteIsVerified(t *testing.T) {
	l := newLeader(t, 2)
	for _, key := range []string{l.segmentKey(1), l.at.ManifestKey(l.state.Manifest)} {
		original := l.get(key)
		for at := range original {
			flipped := slices.Clone(original)
			flipped[at] ^= 1
			l.put(key, flipped)
			l.wantDamage(key, "is corrupt")
			l.put(key, original[:at])
			l.wantDamage(key, "")
		}
		must(t, l.store.Delete(t.Context(), key))
		l.wantDamage(key, "is missing")
		l.put(key, original)
	}
}

func TestObjectsOfAnotherUpload(t *testing.T) {
	l := newLeader(t, 1)
	earlier := l.get(l.at.ManifestKey(l.state.Manifest))
	l.upload()
	l.put(l.segmentKey(1), l.get(l.segmentKey(0)))
	l.wantDamage(l.segmentKey(1), "is corrupt")
	l.put(l.at.ManifestKey(l.state.Manifest), earlier)
	l.wantDamage(l.at.ManifestKey(l.state.Manifest), "another upload")
}

func TestOrphans(t *testing.T) {
	l := newLeader(t, 1)
	abandoned := l.at.SegmentKey(tier.Name{Term: 1, Attempt: 9})
	l.put(abandoned, []byte("x"))
	l.put(l.at.SegmentKey(tier.Name{Term: 1, Attempt: 2}), []byte("an upload in progress"))
	l.beforeRead(l.segmentKey(0), l.upload)
	if r := l.verify(); !slices.Equal(r.Orphans, []Orphan{{l.at.URL(abandoned), 1}}) || len(r.Damaged) > 0 {
		t.Errorf("%+v", r)
	}
}

func TestConcurrentChangesAreNotDamage(t *testing.T) {
	l := newLeader(t, 1)
	l.beforeRead(l.at.ManifestKey(l.state.Manifest), l.upload)
	if r := l.verify(); r.Segments != 2 || len(r.Damaged)+len(r.Orphans) > 0 {
		t.Errorf("after a new manifest: %+v", r)
	}
	expired := l.segmentKey(0)
	l.beforeRead(expired, func() {
		l.state.LogStart = 3
		_ = l.store.Delete(t.Context(), expired) // the count below shows a failure
	})
	if r := l.verify(); r.Segments != 1 || len(r.Damaged) > 0 {
		t.Errorf("after retention: %+v", r)
	}
}

func TestOutageIsNotDamage(t *testing.T) {
	l, down := newLeader(t, 3*parallelSegments), errors.New("down")
	l.store.Before(func(_ context.Context, _ s3test.Op, key string) error {
		if key == l.segmentKey(1) {
			return down
		}
		return nil
	})
	if _, err := l.run(); err != down {
		t.Errorf("got %v, want %v", err, down)
	}
}
