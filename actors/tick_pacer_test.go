package actors

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// pacedShare runs a pacer for a minute on a broker whose replicas need cost for each tick. It returns
// the share of the time that ticks took, and the last pace.
func pacedShare(replicas int, cost time.Duration) (share float64, pace time.Duration) {
	var p tickPacer
	var now, busy time.Duration
	for interval := tickTime; now < time.Minute; {
		now += interval
		allowed := p.allows(now, interval)
		if interval = tickTime; allowed {
			p.ticked, interval, busy = replicas, max(tickTime, cost), busy+cost
		} else {
			pace = p.pace
		}
	}
	return float64(busy) / float64(now), pace
}

func TestOnlyCrowdedBrokersSlowTheirTicks(t *testing.T) {
	for _, c := range []struct {
		name     string
		replicas int
		cost     time.Duration
		share    float64
		pace     time.Duration
	}{
		{"fast enough", 30_000, tickTime / 2, 0.5, 0},
		{"late for another reason", 100, 200 * time.Millisecond, 1, 0},
		{"crowded", 30_000, 200 * time.Millisecond, 1.0 / paceFactor, paceFactor * 200 * time.Millisecond},
		{"at the limit", 30_000, time.Second, 0.25, maxPace},
	} {
		share, pace := pacedShare(c.replicas, c.cost)
		if share < 0.9*c.share || share > 1.1*c.share || pace != c.pace {
			t.Errorf("%s: ticks take %.2f of the time at a pace of %v, want %.2f and %v", c.name, share, pace, c.share, c.pace)
		}
	}
}

// crowd makes the leader's broker look crowded to its followers, which then miss its heartbeats too.
func (r *sleepRig) crowd(pace time.Duration) {
	r.drop = func(from, _ id.Node, _ byte, messages []replica.Message) bool {
		return from == r.lead.id && len(messages) > 0
	}
	r.lose = func(from, to id.Node, frame []byte) bool {
		if kind, body, _ := openFrame(frame); kind == frameBeat && from == r.lead.id {
			beat, _ := body.beat()
			beat.Pace = pace
			copy(frame, beatFrame(&beat))
		}
		return r.inspect(from, to, frame)
	}
}

func TestFollowersTakeThePaceOfACrowdedLeader(t *testing.T) {
	r := newAwakeRig(t, sleepSetup{})
	r.crowd(maxPace)
	r.forget()
	r.pass(partitions.HeartbeatTicks * maxPace)
	for _, m := range r.sent {
		if m.from != r.lead.id && m.Kind() == replica.KindPreVote {
			t.Fatalf("broker %v campaigned before the next heartbeat was due", m.from)
		}
	}
	r.isolate(r.lead)
	r.within(congestedTicks*tickTime+3*electionTime, "elected", func() bool { return r.leads(r.second) || r.leads(r.last) })
}

func TestBacklogOfWritesIsNoStall(t *testing.T) {
	c := newCluster(t, 1, Limits{})
	var space diskSpace
	pending := make([]writeTimer, backlogWrites+20)
	for i := range pending {
		space.writeBegins(&pending[i], c.Now().Elapsed)
	}
	stalls := func() bool {
		c.pass(time.Second)
		space.watchWrites(c.Now().Elapsed)
		return space.writes.hangs
	}
	for i := range 20 {
		if space.writeEnds(&pending[i], c.Now().Elapsed); stalls() {
			t.Fatalf("stalled after %d s, although a write has just ended", i+1)
		}
	}
	for range hangTime / time.Second {
		stalls()
	}
	if !stalls() {
		t.Error("not stalled, although no write ends any more")
	}
}
