package downloads

import (
	"testing"
	"time"

	"troupe/partitions/id"
)

// step makes one fetch of a consumer, and lets its downloads finish. It reports whether the fetch had to wait.
func (b *bucket) step(t *testing.T, c *Cache, from *id.Offset) (waited bool) {
	t.Helper()
	view := c.View(b.at, b.state)
	waited = len(view.Ahead(*from, 1, 0)) > 0
	next, err := b.read(t, c, *from)
	if err != nil || next == *from || c.data.size > c.data.limit {
		t.Fatalf("offset %d: read up to %d with %d cached bytes: %v", *from, next, c.data.size, err)
	}
	c.ReadAhead(&view, *from, next)
	b.serve()
	*from = next
	return waited
}

func TestScanUsesFewRequestsAndLittleMemory(t *testing.T) {
	b := newBucket(t)
	c, waits := b.newCache(48), 0
	for from := id.Offset(0); from < testRecords; {
		if b.step(t, c, &from) {
			waits++
		}
	}
	if waits != 1 {
		t.Errorf("%d reads waited for a download, want only the first", waits)
	}
	if want := testSegments * 6; b.gets > want || b.bytes != b.size() { // a segment has 34 chunks
		t.Errorf("the scan took %d requests for %d bytes, want at most %d for %d", b.gets, b.bytes, want, b.size())
	}
	if n := c.data.wanted.Len(); n > 3 {
		t.Errorf("%d parts are not demoted, want only the chunks of the last read and their index", n)
	}
	c.Tick(time.Hour)
	if got, want := c.Bytes(), int64(b.state.ManifestSize); got != want || b.buffers.held != 0 {
		t.Errorf("an idle cache has %d bytes and %d buffers, want only the manifest's %d", got, b.buffers.held, want)
	}
}

func TestShortReadDownloadsLittle(t *testing.T) {
	b := newBucket(t)
	b.step(t, b.newCache(1024), new(id.Offset))
	if b.buffers.held > minWindow {
		t.Errorf("one fetch downloaded %d chunks, want at most %d", b.buffers.held, minWindow)
	}
}

// What a fast consumer has read must not evict what was downloaded for a slow one.
func TestSlowConsumerKeepsItsChunks(t *testing.T) {
	b := newBucket(t)
	c := b.newCache(40)
	slow, fast := id.Offset(0), id.Offset(segmentRecords)
	for b.step(t, c, &slow); fast < testRecords; {
		b.step(t, c, &fast)
	}
	if b.step(t, c, &slow) {
		t.Error("the slow consumer waited for a download")
	}
}

// What was downloaded for a stopped consumer must not take the space of recently read chunks for long.
func TestAbandonedChunksAreEvicted(t *testing.T) {
	b := newBucket(t)
	c := b.newCache(64)
	stopped, running := id.Offset(0), id.Offset(segmentRecords)
	b.step(t, c, &stopped)
	for c.Tick(staleTime); running < testRecords; {
		b.step(t, c, &running)
	}
	if !b.step(t, c, &stopped) {
		t.Error("the chunks of a stopped consumer are still cached")
	}
}

// The read that a fetch sends to wait for a download may complete after the fetch's next read.
func TestLateReadIsNotAnotherReader(t *testing.T) {
	b := newBucket(t)
	c := b.newCache(1024)
	view := c.View(b.at, b.state)
	c.ReadAhead(&view, 0, 10)
	c.ReadAhead(&view, 0, 1)
	if c.ReadAhead(&view, 10, 20); c.readers.count != 1 {
		t.Errorf("got %d readers, want 1", c.readers.count)
	}
}

func TestNextIndexIsDownloadedEarly(t *testing.T) {
	b := newBucket(t)
	c := b.newCache(1024)
	for from := id.Offset(0); from < segmentRecords/10; {
		b.step(t, c, &from)
	}
	view := c.View(b.at, b.state)
	if misses := view.Ahead(segmentRecords, 1, 0); len(misses) != 1 || !misses[0].ID.IsChunk() {
		t.Errorf("the next segment lacks %v, want its first chunk", misses)
	}
}

func TestLargeBatchesAreDownloadedOnce(t *testing.T) {
	for _, valueBytes := range []int{testChunkBytes, 2 * testChunkBytes, 5 * testChunkBytes, 50 * testChunkBytes} {
		b := newBucketOf(t, valueBytes)
		c := b.newCache(80)
		for from := id.Offset(0); from < testRecords; {
			b.step(t, c, &from)
		}
		if b.bytes != b.size() {
			t.Errorf("values of %d bytes: downloaded %d bytes, want %d", valueBytes, b.bytes, b.size())
		}
	}
}

// All chunks of a request stay in the cache while their reader advances, however slowly.
func TestWholeWindowIsKept(t *testing.T) {
	b := newBucket(t)
	c := b.newCache(1024)
	for from := id.Offset(0); from < testRecords; {
		c.Tick(c.now + idleTime/2)
		b.step(t, c, &from)
	}
	if b.bytes != b.size() {
		t.Errorf("downloaded %d bytes, want %d", b.bytes, b.size())
	}
}
