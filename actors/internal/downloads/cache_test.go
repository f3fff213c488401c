package downloads

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

func TestLookupByTime(t *testing.T) {
	b := newBucket(t)
	for _, c := range []struct {
		time       id.Timestamp
		from, want id.Offset // want is -1 for no record
		gets       int
	}{{0, 0, 0, 3}, {2495, 0, 150, 3}, {2495, 220, 220, 3}, {3990, 0, 299, 3}, {3991, 0, -1, 0}} {
		b.gets = 0
		got := id.Offset(-1)
		err := b.retry(b.newCache(1024), func(v *tier.View) *tier.Miss {
			at, _, found, miss := v.FindTime(c.time, c.from)
			if found {
				got = at
			}
			return miss
		})
		if err != nil || got != c.want || b.gets != c.gets {
			t.Errorf("%+v: got offset %d with %d requests: %v", c, got, b.gets, err)
		}
	}
}

func TestDownloadIsSharedAndOutlivesItsReaders(t *testing.T) {
	b := newBucket(t)
	c := b.newCache(1024)
	view := c.View(b.at, b.state)
	_, miss := view.Manifest()
	for range 3 {
		c.Wait(miss, func(*tier.Part, error) { t.Error("a canceled waiter was called") })()
	}
	b.serve()
	if _, miss = view.Manifest(); miss != nil || b.gets != 1 {
		t.Errorf("got the miss %v after %d requests", miss, b.gets)
	}
}

func TestFailureIsRememberedBriefly(t *testing.T) {
	b := newBucket(t)
	c := b.newCache(1024)
	down := errors.New("down")
	b.err = down
	for range 3 {
		if _, err := b.read(t, c, 0); !errors.Is(err, down) || b.gets != 1 {
			t.Fatalf("got %v after %d requests", err, b.gets)
		}
		b.err = nil
	}
	c.Tick(failureTime)
	if next, err := b.read(t, c, 0); err != nil || next == 0 {
		t.Errorf("read up to %d after the outage: %v", next, err)
	}
}

func TestHungStore(t *testing.T) {
	b := newBucket(t)
	c := b.newCache(1024)
	wait := func(partition int) (err error) {
		at := b.at
		at.Partition.Topic += id.TopicID(partition)
		view := c.View(at, b.state)
		_, miss := view.Manifest()
		c.Wait(miss, func(_ *tier.Part, failed error) { err = failed })
		return err
	}
	for i := range maxActive + maxQueued {
		if err := wait(i); err != nil {
			t.Fatal(err)
		}
	}
	if err := wait(maxActive + maxQueued); !errors.Is(err, errBusy) || b.gets != maxActive {
		t.Errorf("got %v with %d running requests", err, b.gets)
	}
	c.Tick(slowTime)
	if err := wait(0); err == nil || !strings.Contains(err.Error(), "no progress") {
		t.Errorf("got %v for a hung download", err)
	}
}

// Every byte that a scan needs is verified, and a corrupt part is never cached.
func TestWrongBytes(t *testing.T) {
	b := newBucket(t)
	scan := func(c *Cache) (err error) {
		for from := id.Offset(0); from < testRecords && err == nil; {
			from, err = b.read(t, c, from)
		}
		return err
	}
	for key, data := range b.objects {
		for _, i := range []int{0, len(data) / 3, len(data) / 2, len(data) - 40, len(data) - 1} {
			c := b.newCache(1024)
			data[i] ^= 4
			if err := scan(c); !errors.Is(err, tier.ErrCorrupt) || !strings.Contains(err.Error(), b.at.URL(key)) {
				t.Fatalf("byte %d of %s: got %v", i, key, err)
			}
			data[i] ^= 4
			c.Tick(failureTime)
			if err := scan(c); err != nil {
				t.Fatalf("after byte %d of %s was restored: %v", i, key, err)
			}
		}
	}
}

func TestAnotherValidObject(t *testing.T) {
	b := newBucket(t)
	first, second := b.at.SegmentKey(tier.Name{Term: 1, Attempt: 1}), b.at.SegmentKey(tier.Name{Term: 1, Attempt: 2})
	b.objects[first] = b.objects[second]
	if _, err := b.read(t, b.newCache(1024), 0); !errors.Is(err, tier.ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}

func TestLeasedBatchesOutliveTheCache(t *testing.T) {
	b := newBucket(t)
	c := b.newCache(1024)
	if _, err := b.read(t, c, 0); err != nil {
		t.Fatal(err)
	}
	view := c.View(b.at, b.state)
	batches, lease, _ := view.ReadBatches(0, 1700) // two chunks of three batches
	c.Tick(time.Hour)
	for _, data := range batches {
		if _, err := batch.Verify(data); err != nil {
			t.Fatal(err)
		}
	}
	held := b.buffers.held
	if lease.Release(); held != 2 || b.buffers.held != 0 {
		t.Errorf("%d buffers were held with the lease and %d after it, want 2 and 0", held, b.buffers.held)
	}
}

// Readers get each chunk as it arrives, and keep it if the response then breaks off.
func TestChunksAreDeliveredOneByOne(t *testing.T) {
	b := newBucket(t)
	c := b.newCache(1024)
	if _, err := b.read(t, c, segmentRecords-1); err != nil { // downloads the index
		t.Fatal(err)
	}
	var receive func(io.Reader) error
	var finish func(error)
	c.get = func(_, _ string, _, _ int64, read func(io.Reader) error, done func(error)) {
		receive, finish = read, done
	}
	view := c.View(b.at, b.state)
	misses, results := view.Ahead(0, 3, 0), map[int]error{}
	for i, m := range misses {
		c.Wait(m, func(_ *tier.Part, err error) { results[i] = err })
	}
	second, _ := misses[1].Range()
	reset := errors.New("connection reset")
	err := receive(io.MultiReader(bytes.NewReader(b.objects[misses[0].Key()][:second+10]), iotest.ErrReader(reset)))
	if want := map[int]error{0: nil}; !maps.Equal(results, want) {
		t.Fatalf("got %v before the request ended, want %v", results, want)
	}
	finish(err)
	if want := map[int]error{0: nil, 1: reset, 2: reset}; !maps.Equal(results, want) {
		t.Fatalf("got %v, want %v", results, want)
	}
	if batches, _, _ := view.ReadBatches(0, 1); len(batches) != 1 {
		t.Error("the first chunk is not cached")
	}
}
