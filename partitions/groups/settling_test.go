package groups

import (
	"errors"
	"testing"
	"time"

	"troupe/partitions"
)

// TestClassicGroupSettlesSoon adds a member to a hundred that send a heartbeat every 3 s. One
// interval and a second later, all have their assignments.
func TestClassicGroupSettlesSoon(t *testing.T) {
	const every = 3 * time.Second
	h := newHost(t, Limits{})
	var members []string
	for range 100 {
		members = append(members, h.name())
	}
	h.begin(members...)

	began := h.now.Elapsed
	newest := h.name()
	joins := map[string]partitions.Request{newest: h.send(joinRequest(newest, "range"))}
	for step := 0; len(joins) <= len(members) && h.now.Elapsed < began+time.Minute; step++ {
		h.pass(partitions.TickMillis * time.Millisecond)
		for i, m := range members {
			turn := time.Duration(i) * every / time.Duration(len(members))
			if phase := (h.now.Elapsed - began - turn) % every; phase < 0 || phase >= partitions.TickMillis*time.Millisecond || joins[m] != 0 {
				continue
			}
			if err := h.beat(m, 1); errors.Is(err, ErrRebalancing) {
				joins[m] = h.send(joinRequest(m, "range"))
			}
		}
	}
	var syncs []partitions.Request
	for _, m := range append(members, newest) {
		joined := answer[*ClassicJoined](h, joins[m])
		q := &ClassicSync{Group: "g", Member: m, Epoch: joined.Epoch}
		for _, other := range joined.Members {
			q.Assignments = append(q.Assignments, Assigned{other.Member, []byte("for " + other.Member)})
		}
		syncs = append(syncs, h.send(q))
	}
	for i, m := range append(members, newest) {
		if a := answer[*ClassicSynced](h, syncs[i]); string(a.Assignment) != "for "+m {
			t.Fatalf("%s: %+v", m, a)
		}
	}
	if took := h.now.Elapsed - began; took > every+time.Second {
		t.Errorf("it took %v", took)
	}
}

// A log that rejects proposals at once, as on a full disk, is retried periodically and not in a
// loop.
func TestRefusedChangeIsTriedAgainLater(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:1")
	h.expectAssignment(h.send(beats("a", 0)), 1, 0)
	waits := h.send(beats("a", 1, parts(0)...))
	h.paused = true
	h.c.Know(topicsNamed("t:2"))
	h.run()
	refused := 0
	refuse := func() {
		for ; len(h.taken) > 0 && refused < 10; refused++ {
			p := h.taken[0]
			h.taken = h.taken[1:]
			h.c.Concluded(p.Number, partitions.ProduceAnswer{Err: partitions.ErrDiskFull}, h.now)
			h.run()
		}
	}
	refuse()
	if refused != 1 {
		t.Errorf("refused %d times, not 1", refused)
	}
	h.pass(retryAfter)
	refuse()
	if refused != 2 {
		t.Errorf("refused %d times, not 2", refused)
	}
	h.waits(waits)
	h.paused = false
	h.pass(retryAfter)
	h.expectAssignment(waits, 2, 0, 1)
}
