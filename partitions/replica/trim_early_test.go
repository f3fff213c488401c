package replica_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

func TestFullFollowerTrimsBeforeItAppends(t *testing.T) {
	for name, c := range map[string]struct {
		level27, full bool
		want          id.Offset
	}{
		"full":           {true, true, 6},
		"not full":       {true, false, 0},
		"below level 27": {false, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t, 11, 3)
			g.plain, g.extendMessages = true, c.level27
			for _, r := range g.order {
				g.crash(r)
				g.start(r)
			}
			g.assign(1, 1, 2, 3)
			g.tick(220)
			for i := range 20 {
				if i == 10 {
					g.cut = func(_, to id.Replica) bool { return to == 3 }
				}
				g.produce(1)
				g.tick(5)
			}
			g.members[1].replica.DeleteRecords(partitions.DeleteRecords{Before: 6}, moment(g.now))
			g.tick(5)
			if c.full {
				g.setFullDisks(3)
			}

			follower, front := g.members[3], id.Offset(-1)
			g.observe = func(r id.Replica, out *replica.Outbox) {
				for _, w := range out.Writes {
					if r == 3 && len(w.Entries) > 0 && front < 0 {
						front = follower.log.base.NextOffset
					}
				}
			}
			g.cut = func(_, _ id.Replica) bool { return false }
			g.tick(40)
			if front != c.want {
				t.Errorf("the log began at offset %d at its first append, want %d", front, c.want)
			}
			if s := follower.replica.Status(); s.LogStart != 6 || s.HighWatermark != 20 {
				t.Errorf("the follower has offsets %d to %d, want 6 to 20", s.LogStart, s.HighWatermark)
			}
			g.compare()
		})
	}
}

// After a recovery, a replica that has trimmed early may lead without the entry that moved the log start.
func TestLeaderRestoresALostLogStart(t *testing.T) {
	g := newGroup(t, 11, 1)
	g.plain = true
	g.crash(1)
	m := g.members[1]
	m.log.base.NextOffset = 6
	g.start(1)
	g.produce(g.lead())
	g.tick(5)
	if s := m.replica.Status(); s.LogStart != 6 || s.HighWatermark != 7 {
		t.Errorf("the leader has offsets %d to %d, want 6 to 7", s.LogStart, s.HighWatermark)
	}
}
