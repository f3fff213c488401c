package remote

import (
	"sync/atomic"
	"testing"
	"time"

	"troupe/partitions/id"
)

func newWatchedPair(t *testing.T) (*pair, chan id.Node) {
	crashed := make(chan id.Node, 1<<10)
	return newPair(t, func(o *Options) { o.Crashed = func(n id.Node) { crashed <- n } }), crashed
}

// Nothing is sent after the crash, so only the probe can find it.
func TestClosedPortIsReportedAsACrash(t *testing.T) {
	p, crashed := newWatchedPair(t)
	p.b.Close()
	select {
	case n := <-crashed:
		if n != 2 {
			t.Errorf("node %v has crashed", n)
		}
	case <-time.After(20 * time.Second):
		t.Fatal("no crash was reported")
	}
}

func TestResetConnectionsAreNoCrash(t *testing.T) {
	p, crashed := newWatchedPair(t)
	p.a.dialedTo(2).end(errBroken)
	p.b.dialedTo(1).end(errBroken)
	p.a.probe(2, p.b.Addr())
	p.undisturbed(t)
	if len(crashed) > 0 {
		t.Errorf("node %v has crashed", <-crashed)
	}
}

func TestRefusalIsNoCrashWhileThePeerIsConnected(t *testing.T) {
	p, crashed := newWatchedPair(t)
	gone := p.open(t, 3)
	gone.Close()
	p.move(2, gone.Addr()) // as behind a firewall that rejects this direction
	p.a.dialedTo(2).end(errReplaced)
	p.a.reaches(t, reached{2, false})
	p.a.fails(t, 2)
	p.passes(t, p.b, p.a, []byte("still here"))
	if len(crashed) > 0 {
		t.Errorf("node %v has crashed", <-crashed)
	}
}

func TestRepeatedResetsDoNotRaiseTheBackoff(t *testing.T) {
	var passed atomic.Int64
	p := newPair(t, func(o *Options) {
		o.Now = func() time.Time { return time.Now().Add(time.Duration(passed.Load())) }
	})
	for i := range 5 {
		p.undisturbed(t)
		d := p.a.dialedTo(2)
		passed.Add(int64(time.Second / 4))
		d.end(errBroken)
		d.to.mu.Lock()
		backoff := d.to.retry.Sub(p.a.now())
		d.to.mu.Unlock()
		if backoff > minBackoff {
			t.Fatalf("after reset %d, the next dial waits for %v", i+1, backoff)
		}
	}
}
