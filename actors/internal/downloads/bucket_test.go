package downloads

import (
	"bytes"
	"io"
	"io/fs"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

const (
	testChunkBytes = 1024
	testSegments   = 3
	segmentRecords = 100
	testRecords    = testSegments * segmentRecords
)

// bucket holds one partition, and serves requests when the test calls serve. The record at offset n
// has the timestamp 1000 + 10n.
type bucket struct {
	at       tier.Location
	state    tier.State
	objects  map[string][]byte
	requests []func()
	gets     int
	bytes    int64 // requested
	buffers  buffers
	err      error
}

type object struct{ data []byte }

func (o *object) ReadAt(b []byte, at int64) (int, error) {
	return bytes.NewReader(o.data).ReadAt(b, at)
}
func (o *object) Commit(compaction.Segment) error { return nil }
func (o *object) Discard()                        {}

func (o *object) Append(b []byte) error {
	o.data = append(o.data, b...)
	return nil
}

func newBucket(t *testing.T) *bucket { return newBucketOf(t, 200) }

// newBucketOf returns a bucket with one value of the given size per batch.
func newBucketOf(t *testing.T, valueBytes int) *bucket {
	b := &bucket{at: tier.Location{Bucket: "s3://b", Partition: id.Partition{Topic: 9}}, objects: map[string][]byte{}}
	m := &tier.Manifest{Partition: b.at.Partition}
	for i := range uint64(testSegments) {
		name := tier.Name{Term: 1, Attempt: i + 1}
		segment, data := pack(t, b.at.Partition, m.End, valueBytes)
		m, b.objects[b.at.SegmentKey(name)] = m.Next(name, 0, &tier.Segment{Upload: name, Segment: segment}), data
	}
	b.objects[b.at.ManifestKey(m.Name)], b.state = m.Encode()
	return b
}

func pack(t *testing.T, p id.Partition, from id.Offset, valueBytes int) (compaction.Segment, []byte) {
	file := new(object)
	c := compaction.NewCopy(p, from, file, testChunkBytes)
	for offset := from; offset < from+segmentRecords; offset++ {
		builder := batch.NewBuilder(batch.None)
		builder.Append(1000+10*id.Timestamp(offset), nil, make([]byte, valueBytes), nil)
		data, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		if err == nil {
			batch.Stamp(data, offset, 1)
			err = c.Add(data, 0)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if ok, err := c.Finish(false); !ok {
		t.Fatal(err)
	}
	segment, done, err := c.Check(1 << 30)
	if !done {
		t.Fatal(err)
	}
	return segment, file.data
}

// newCache returns a cache for this bucket with space for some chunks.
func (b *bucket) newCache(chunks int64) *Cache {
	return New(b.get, b.buffers.get, chunks*testChunkBytes, testChunkBytes, maxActive)
}

const maxActive = 16

func (b *bucket) get(_, key string, offset, length int64, read func(io.Reader) error, done func(error)) {
	b.gets, b.bytes = b.gets+1, b.bytes+length
	b.requests = append(b.requests, func() {
		data, ok := b.objects[key]
		switch {
		case b.err != nil:
			done(b.err)
		case !ok:
			done(fs.ErrNotExist)
		default:
			done(read(io.NewSectionReader(bytes.NewReader(data), offset, length)))
		}
	})
}

// size returns the size of all objects.
func (b *bucket) size() (bytes int64) {
	for _, data := range b.objects {
		bytes += int64(len(data))
	}
	return bytes
}

// buffers counts the buffers that have references, and overwrites each after its last release.
type buffers struct{ held int }

type buffer struct {
	from       *buffers
	data       []byte
	references int
}

func (s *buffers) get(size int) partitions.Buffer {
	s.held++
	return &buffer{s, make([]byte, size), 1}
}

func (b *buffer) Bytes() []byte { return b.data }
func (b *buffer) Retain()       { b.add(1) }
func (b *buffer) Release()      { b.add(-1) }

func (b *buffer) add(n int) {
	if b.references == 0 {
		panic("a buffer was used after its last release")
	}
	if b.references += n; b.references == 0 {
		b.from.held--
		clear(b.data)
	}
}

// serve completes all requests, including those that start meanwhile.
func (b *bucket) serve() {
	for len(b.requests) > 0 {
		request := b.requests[0]
		b.requests = b.requests[1:]
		request()
	}
}

// retry repeats a read, and downloads what it misses, until it succeeds or a download fails.
func (b *bucket) retry(c *Cache, read func(*tier.View) *tier.Miss) (err error) {
	view := c.View(b.at, b.state)
	for miss := read(&view); miss != nil && err == nil; miss = read(&view) {
		c.Wait(miss, func(p *tier.Part, failed error) {
			if err = failed; err == nil {
				p.Release()
			}
		})
		b.serve()
	}
	return err
}

// read returns the offset after the batches of one fetch, which must be consecutive.
func (b *bucket) read(t *testing.T, c *Cache, from id.Offset) (next id.Offset, err error) {
	t.Helper()
	var batches [][]byte
	var lease tier.Lease
	defer lease.Release()
	err = b.retry(c, func(v *tier.View) (miss *tier.Miss) {
		batches, lease, miss = v.ReadBatches(from, 700)
		return miss
	})
	for _, data := range batches {
		h, invalid := batch.Verify(data)
		if invalid != nil || h.BaseOffset != from {
			t.Fatalf("got a batch at offset %d, want %d: %v", h.BaseOffset, from, invalid)
		}
		from = h.NextOffset()
	}
	return from, err
}
