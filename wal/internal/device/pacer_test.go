package device

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestPacerLimitsBytesInFlight(t *testing.T) {
	const readers, each = 5, 3*BulkBytes + 1
	for _, c := range []struct {
		name       string
		committing int64
		ticks      int
		want       int64
	}{
		{"commits", 1, PacedTicks - 1, BulkBytes},
		{"no recent commit", 0, PacedTicks, readers * each},
		{"burst", overloadBytes, overloadTicks - 1, BulkBytes},
		{"overload", overloadBytes, overloadTicks, readers * each},
		{"after a pause", overloadBytes, 2 * overloadTicks, BulkBytes},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, device := NewPacer(), make(chan error)
			p.BeginSync(c.committing)
			for range c.ticks {
				p.Tick(Load{})
			}
			if c.committing >= overloadBytes {
				p.BeginSync(1) // commits go on
			}
			var requested atomic.Int64
			for range readers {
				go p.transfer(each, func(from, to int64) error {
					requested.Add(to - from)
					return <-device
				})
			}
			if synctest.Wait(); requested.Load() != c.want {
				t.Errorf("%s: %d bytes are in flight, want %d", c.name, requested.Load(), c.want)
			}
			close(device)
			if synctest.Wait(); requested.Load() != readers*each {
				t.Errorf("%s: %d bytes were transferred, want %d", c.name, requested.Load(), readers*each)
			}
		})
	}
}

func TestGrownWindowOverlapsLargeRequests(t *testing.T) {
	for doublings, want := range []int32{1, 2, 2} {
		synctest.Test(t, func(t *testing.T) {
			p, device := NewPacer(), make(chan error)
			defer close(device)
			p.doublings.Store(int32(doublings))
			var running atomic.Int32
			for range 3 {
				go p.Request(4*BulkBytes, func() error { running.Add(1); return <-device })
			}
			if synctest.Wait(); running.Load() != want {
				t.Errorf("%d doublings: %d requests run, want %d", doublings, running.Load(), want)
			}
		})
	}
}

func TestPacedWorkYieldsButDoesNotStarve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPacer()
		p.BeginSync(1)
		p.BeginPriority()
		var requests atomic.Int64
		go p.transfer(5*BulkBytes, func(_, _ int64) error { requests.Add(1); return nil })
		for writes := range int64(2*maxYields + 1) {
			if synctest.Wait(); requests.Load() != writes/maxYields {
				t.Errorf("%d requests after %d priority writes", requests.Load(), writes)
			}
			p.ContinuePriority()
		}
		p.EndPriority()
		if synctest.Wait(); requests.Load() != 5 {
			t.Errorf("%d of 5 requests ran on an idle device", requests.Load())
		}
	})
}

func TestOnlyAWindowThatIsUsedGrows(t *testing.T) {
	for perTick, want := range map[int64]int32{4 << 20: 0, 256 << 20: maxDoublings} {
		p := NewPacer()
		for range 200 {
			p.BeginSync(1)
			if err := p.transfer(perTick, func(_, _ int64) error { return nil }); err != nil {
				t.Fatal(err)
			}
			p.Tick(Load{})
		}
		if got := p.doublings.Load(); got != want {
			t.Errorf("%d bytes per tick: %d doublings, want %d", perTick, got, want)
		}
	}
}

func TestWindowRestsAfterReachingABandwidthLimit(t *testing.T) {
	var w pacerWindow
	slow := 0
	for range 1000 {
		slow += w.doublings
		w.tick(time.Duration(1+4*w.doublings)*time.Millisecond, true)
	}
	if slow > 100 {
		t.Errorf("writes were slow in %d of 1000 ticks", slow)
	}
}

func TestPacerWindowFitsTheDevice(t *testing.T) {
	for _, c := range []struct {
		latency       time.Duration
		mbps, wantKiB int
	}{
		{time.Millisecond, 125, 256},
		{time.Millisecond, 200, 512},
		{4 * time.Millisecond, 500, 2048},
		{100 * time.Microsecond, 3000, 4096},
	} {
		var w pacerWindow
		w.tick(c.latency, false)
		fitting := 0
		for range 6000 {
			bytes := BulkBytes << w.doublings
			if bytes == c.wantKiB<<10 {
				fitting++
			}
			w.tick(max(c.latency, time.Duration(bytes/c.mbps)*time.Microsecond), true)
		}
		if fitting < 5850 {
			t.Errorf("%+v: the window fits in %d of 6000 ticks", c, fitting)
		}
		for range maxDoublings {
			w.tick(c.latency, false)
		}
		if w.doublings != 0 {
			t.Errorf("%+v: %d doublings remain after the work", c, w.doublings)
		}
	}
}

func TestOnlyLongWorkProbesASlowDevice(t *testing.T) {
	var w pacerWindow
	w.tick(time.Millisecond, false)
	ticks := 0
	for ; w.doublings < 2 && ticks < retryTicks; ticks++ {
		w.tick(time.Millisecond<<w.doublings, true)
	}
	if ticks < probeTicks || ticks > probeTicks+stepTicks {
		t.Errorf("the first probe came after %d ticks, want about %d", ticks, probeTicks)
	}
}
