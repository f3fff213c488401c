package downloads

import (
	"errors"
	"strings"
	"testing"
	"time"

	"troupe/partitions/id"
	"troupe/partitions/tier"
)

func TestScanStaysWithinTheLimit(t *testing.T) {
	const limit = 32 * testChunkBytes
	b := newBucket(t)
	c := New(b.get, limit, testChunkBytes)
	view, stalls := c.View(b.at, b.state), 0
	for from := id.Offset(0); from < testRecords; {
		if _, miss := view.ReadBatches(from, 1); miss != nil {
			stalls++
		}
		next, err := b.read(t, c, from)
		if err != nil || next == from || c.Bytes() > limit+limit/4 {
			t.Fatalf("offset %d: read up to %d with %d cached bytes: %v", from, next, c.Bytes(), err)
		}
		c.ReadAhead(&view, from, next)
		b.serve()
		from = next
	}
	if stalls != 1 {
		t.Errorf("%d reads waited for a download, want only the first", stalls)
	}
	if want := testSegments * 12; b.gets > want { // a segment has 34 chunks
		t.Errorf("the scan took %d requests, want at most %d", b.gets, want)
	}
	c.Tick(time.Hour)
	if got, want := c.Bytes(), int64(b.state.ManifestSize); got != want {
		t.Errorf("an idle cache has %d bytes, want only the manifest's %d", got, want)
	}
}

func TestLookupByTime(t *testing.T) {
	b := newBucket(t)
	for _, c := range []struct {
		time       id.Timestamp
		from, want id.Offset // want is -1 for no record
		gets       int
	}{{0, 0, 0, 3}, {2495, 0, 150, 3}, {2495, 220, 220, 3}, {3990, 0, 299, 3}, {3991, 0, -1, 0}} {
		b.gets = 0
		got := id.Offset(-1)
		err := b.retry(New(b.get, 1<<20, testChunkBytes), func(v *tier.View) *tier.Miss {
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
	c := New(b.get, 1<<20, testChunkBytes)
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
	c := New(b.get, 1<<20, testChunkBytes)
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
	c := New(b.get, 1<<20, testChunkBytes)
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
	if err := wait(0); err == nil || !strings.Contains(err.Error(), "has not finished") {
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
			c := New(b.get, 1<<20, testChunkBytes)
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
	if _, err := b.read(t, New(b.get, 1<<20, testChunkBytes), 0); !errors.Is(err, tier.ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}
