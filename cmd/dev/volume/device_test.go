package main

import (
	"bytes"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

type memory []byte

func (m memory) ReadAt(b []byte, at int64) (int, error)  { return copy(b, m[at:]), nil }
func (m memory) WriteAt(b []byte, at int64) (int, error) { return copy(m[at:], b), nil }

var unlimited = limits{mbps: 1e12, iops: 1e12}

// blocks returns a block filled with each letter.
func blocks(letters string) (b memory) {
	for _, letter := range []byte(letters) {
		b = append(b, bytes.Repeat([]byte{letter}, blockBytes)...)
	}
	return b
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	for i, err := range errs {
		if err != nil {
			t.Fatalf("step %d: %v", i+1, err)
		}
	}
}

func TestCutKeepsAnySubsetOfUnflushedWrites(t *testing.T) {
	for _, test := range []struct {
		volatile bool
		percent  int
		want     []string
	}{
		{true, 0, []string{"aaa"}},
		{true, 50, []string{"aaa", "baa", "caa", "aba", "bba", "cba"}},
		{true, 100, []string{"cba"}},
		{false, 0, []string{"cba"}},
	} {
		seen := map[string]bool{}
		for seed := range uint64(100) {
			m := blocks("...")
			d := newDevice(m, unlimited, test.volatile, seed)
			must(t, d.write(blocks("aaa"), 0), d.flush(), d.write(blocks("bb"), 0), d.write(blocks("c"), 0), d.cut(test.percent))
			seen[string(m)] = true
		}
		for _, want := range test.want {
			if !seen[string(blocks(want))] || len(seen) != len(test.want) {
				t.Errorf("%+v: %s is not among %d outcomes, or there are others", test, want, len(seen))
			}
		}
	}
}

func TestCutFailsWaitingAndLaterRequests(t *testing.T) {
	for _, waiting := range []mode{modeHold, modeStall} {
		synctest.Test(t, func(t *testing.T) {
			d, b, flushed := newDevice(blocks("."), unlimited, true, 1), blocks("a"), make(chan error, 1)
			must(t, d.write(b, 0))
			d.set(waiting, 0)
			go func() { flushed <- d.flush() }()
			synctest.Wait()
			must(t, d.cut(0))
			d.set(modeOK, 0)
			for i, err := range []error{<-flushed, d.write(b, 0), d.read(b, 0), d.flush()} {
				if err != syscall.EIO {
					t.Errorf("%s: request %d returned %v", waiting, i, err)
				}
			}
			d.powerOn()
			must(t, d.read(b, 0))
			want := counters{Writes: 1, LostBlocks: 1, Operations: 2, ReadBytes: blockBytes, WrittenBytes: blockBytes}
			if c := d.status(); b[0] != '.' || c != want {
				t.Errorf("%s: read %c, with %+v", waiting, b[0], c)
			}
		})
	}
}

func TestWriteErrorsEnd(t *testing.T) {
	d := newDevice(blocks("."), unlimited, true, 1)
	d.set(modeOK, 2)
	for i, want := range []error{syscall.EIO, syscall.EIO, nil} {
		if err := d.write(blocks("a"), 0); err != want {
			t.Errorf("write %d returned %v, want %v", i, err, want)
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	d, b := newDevice(blocks("."), unlimited, true, 1), blocks("a")
	for range maxCachedBlocks + 1 {
		must(t, d.write(b, 0))
	}
	if n := d.status().CachedBlocks; n != 1 {
		t.Errorf("%d blocks are cached", n)
	}
}

func TestLimits(t *testing.T) {
	const requests = 100
	for _, test := range []struct {
		limits limits
		mode   mode
		bytes  int
		want   time.Duration
	}{
		{limits{time.Second, 1e6, 1e6}, modeOK, blockBytes, time.Second},
		{limits{0, 1, 1e6}, modeOK, 100_000, 10*time.Second - burst},
		{limits{0, 1e6, 50}, modeOK, blockBytes, 2*time.Second - burst},
		{limits{0, 1e6, 50}, modeOK, operationBytes + 1, 4*time.Second - burst},
		{unlimited, modeSlow, blockBytes, time.Second - burst},
	} {
		synctest.Test(t, func(t *testing.T) {
			d, start := newDevice(make(memory, test.bytes), test.limits, false, 1), time.Now()
			d.set(test.mode, 0)
			var reading sync.WaitGroup
			for range requests {
				reading.Go(func() { _ = d.read(make([]byte, test.bytes), 0) })
			}
			reading.Wait()
			if took := time.Since(start).Round(time.Millisecond); took != test.want {
				t.Errorf("%+v took %v", test, took)
			}
		})
	}
}
