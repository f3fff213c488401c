package catchup

import (
	"strings"
	"testing"
	"time"
)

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
		var progress Progress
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
	var link Link
	for want, s := range map[string]progressSample{
		"the replication throttle": {acked: 1000, unacked: 10, advanced: true, throttled: true},
		"this broker reads":        {acked: 1000, unacked: 10, advanced: true},
		"it responds, but":         {},
		"the network":              {acked: 1000, unacked: 150, inTransit: 140, advanced: true, throttled: true},
		"its disk is too slow":     {acked: 1000, unacked: 150, inTransit: 5, advanced: true},
	} {
		if got := link.bottleneck(s); !strings.HasPrefix(got, want) {
			t.Errorf("%+v: %q, want %q", s, got, want)
		}
	}
}
