package downloads

import (
	"testing"

	"troupe/partitions/id"
)

func TestReadersAreCountedByPosition(t *testing.T) {
	var r readers
	want := func(n int, after string) {
		t.Helper()
		if got := r.count; got != n {
			t.Fatalf("got %d readers after %s, want %d", got, after, n)
		}
	}
	first, second := id.Partition{Number: 1}, id.Partition{Number: 2}
	for at := id.Offset(0); at < 1000; at += 10 {
		r.advance(first, reader{first: at, next: at + 1}) // the read that waits for a download
		r.advance(first, reader{first: at, next: at + 10})
	}
	want(1, "a scan")
	r.advance(first, reader{first: 0, next: 10})
	r.advance(second, reader{first: 0, next: 10})
	want(3, "reads elsewhere")
	r.tick(readerTime - 1)
	want(3, "a short pause")
	r.tick(readerTime)
	want(0, "a long pause")
	for i := range id.Offset(2 * maxReaders) {
		r.advance(first, reader{first: 10 * i, next: 10*i + 1})
	}
	want(maxReaders, "random reads")
}
