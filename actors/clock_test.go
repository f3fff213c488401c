package actors

import (
	"errors"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

const day = id.Timestamp(24 * time.Hour / time.Millisecond)

// A fetch waits for the requested time, locally and on another broker, whatever both wall clocks do
// before and meanwhile.
func TestFetchesWaitWhateverTheClockSays(t *testing.T) {
	for name, clock := range map[string]struct{ before, then, meanwhile id.Timestamp }{
		"ahead for a moment": {day, 0, 0},
		"set back meanwhile": {0, 0, -day},
		"ahead meanwhile":    {0, 0, day},
		"ahead, set right":   {0, day, 0},
	} {
		c, near, far, p := remote(t, Limits{})
		set := func(skew id.Timestamp) {
			near.skew, far.skew = skew, skew
			c.pass(time.Second)
		}
		set(clock.before)
		set(clock.then)
		forwarded, _ := near.park(p, 0, 2*time.Second)
		direct, _ := far.park(p, 0, 2*time.Second)
		set(clock.meanwhile)
		c.pass(900 * time.Millisecond)
		if len(forwarded.all)+len(direct.all) != 0 {
			t.Errorf("%s: answered before their time: %+v, %+v", name, forwarded.all, direct.all)
		}
		c.pass(200 * time.Millisecond)
		for _, a := range []partitions.FetchAnswer{forwarded.only(t), direct.only(t)} {
			if a.Err != nil || a.Batches != nil {
				t.Errorf("%s: %+v", name, a)
			}
		}
	}
}

// Append times ignore a jump of the wall clock for a while, so a search by them must ignore it too.
func TestSearchByAppendTimeAfterAClockJump(t *testing.T) {
	c, near, far, p := remote(t, Limits{})
	near.produce(p, "old")
	near.skew, far.skew = day, day
	c.pass(time.Second)
	req := partitions.ListOffsets{At: partitions.OffsetAppended, Time: near.node.Router().Now().Time}
	near.produce(p, "new")
	var a responses[partitions.OffsetAnswer]
	near.node.Router().ListOffsets(p, req, a.take)
	c.run()
	if got := a.only(t); got.Err != nil || got.Offset != 1 {
		t.Errorf("got offset %d (%v), want 1", got.Offset, got.Err)
	}
}

// A refresh times out on schedule even if the clock is set back meanwhile.
func TestRefreshUnderAWrongClock(t *testing.T) {
	c, b, _ := behind(t)
	first := b.refresh()
	c.run()
	c.pass(time.Second)
	b.skew = -day
	second := b.refresh()
	c.pass(DefaultLimits.ForwardWait + 100*time.Millisecond)
	for _, a := range []*responses[error]{first, second} {
		if err := a.only(t); !errors.Is(err, partitions.ErrNotReady) {
			t.Errorf("%v", err)
		}
	}
}

// The age of another broker's health report does not depend on wall clocks.
func TestHealthAgesWhateverTheClockSays(t *testing.T) {
	c := newCluster(t, 2, Limits{})
	c.pass(time.Minute)
	for _, skew := range []id.Timestamp{day, -day} {
		c.brokers[0].skew = skew
		if n := c.brokers[0].node.Cluster().Nodes[1]; n.AgeMillis < 0 || n.AgeMillis > 60_000 || len(n.Problems) > 0 {
			t.Errorf("with a clock %d ms ahead: told %d ms ago, problems %q", skew, n.AgeMillis, n.Problems)
		}
	}
}
