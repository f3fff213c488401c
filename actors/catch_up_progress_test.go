package actors

import (
	"strings"
	"testing"
	"time"

	"troupe/partitions/catalog"
)

func TestStatusReportsACatchUpThatCannotFinish(t *testing.T) {
	c := newBulkCluster(t, catalog.Capacity, 100, 100<<10)
	// run returns the leader's problems after a time with the given rates, in bytes per second.
	run := func(seconds, written, carried int) string {
		for range seconds {
			c.write(written)
			for range laggingEvery {
				c.step(carried / laggingEvery)
			}
		}
		return strings.Join(c.leader.node.Problems(), "\n")
	}
	stuck := "broker " + c.follower.id.String() + " cannot catch up"
	if got := run(50, 200<<10, 100<<10); strings.Contains(got, stuck) {
		t.Errorf("reported too early: %s", got)
	}
	if got := run(15, 200<<10, 100<<10); !strings.Contains(got, stuck) || !strings.Contains(got, "0.20 MB/s; the network") {
		t.Errorf("while the link is too slow: %s", got)
	}
	if got := run(30, 10<<10, 100<<10); strings.Contains(got, stuck) || !strings.Contains(got, "is catching up") {
		t.Errorf("while it gains slowly: %s", got)
	}
}

func TestCatchUpProgress(t *testing.T) {
	const long = time.Hour
	for name, x := range map[string]struct {
		partitions []progressSample
		stuck      bool
	}{
		"loses ground":    {[]progressSample{{written: 9, acked: 8, advanced: true, behindFor: long}}, true},
		"takes nothing":   {[]progressSample{{behindFor: long}}, true},
		"gains slowly":    {[]progressSample{{written: 9, acked: 10, behindFor: long}}, false},
		"waits its turn":  {[]progressSample{{written: 9, behindFor: long}, {acked: 50, behindFor: time.Second}}, false},
		"brief lags":      {[]progressSample{{written: 9, behindFor: 2 * time.Second}}, false},
		"was sent before": {[]progressSample{{advanced: true, behindFor: long}}, false},
	} {
		var progress catchUpProgress
		now := long
		for ; now < long+3*progressPeriod; now += sampleTime {
			for _, s := range x.partitions {
				progress.add(s, now)
			}
		}
		if _, stuck := progress.stuck(now); stuck != x.stuck {
			t.Errorf("%s: stuck is %v", name, stuck)
		}
		if _, stuck := progress.stuck(now + progressGap); stuck {
			t.Errorf("%s: still stuck after the catch-up has ended", name)
		}
	}
}

func TestCatchUpBottleneck(t *testing.T) {
	c := newBulkCluster(t, catalog.Capacity, 0, 0)
	for want, s := range map[string]progressSample{
		"the replication throttle": {acked: 1000, unacked: 10, advanced: true, throttled: true},
		"this broker reads":        {acked: 1000, unacked: 10, advanced: true},
		"it responds, but":         {},
		"the network":              {acked: 1000, unacked: 150, inTransit: 140, advanced: true, throttled: true},
		"its disk is too slow":     {acked: 1000, unacked: 150, inTransit: 5, advanced: true},
	} {
		if got := c.leader.node.shared.peers.to(c.follower.id).bottleneck(s); !strings.HasPrefix(got, want) {
			t.Errorf("%+v: %q, want %q", s, got, want)
		}
	}
}
