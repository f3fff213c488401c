package replica_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// until runs the group one step at a time until a condition holds. The disk of one replica hangs
// while it leads.
func (g *group) until(hangs id.Replica, done func() bool) {
	g.t.Helper()
	for range 100_000 {
		if done() {
			return
		}
		busy := false
		if len(g.network) > 0 {
			g.deliver(0)
			continue
		}
		for _, r := range g.order {
			if m := g.members[r]; len(m.unsaved) > 0 && (r != hangs || m.replica.Status().Role != partitions.RoleLeader) {
				g.persist(r)
				busy = true
			}
		}
		if !busy {
			g.now += partitions.TickMillis
			for _, r := range g.order {
				if m := g.members[r]; m.replica != nil {
					m.replica.Tick(moment(g.now).Elapsed)
					g.collect(r)
				}
			}
		}
	}
	g.t.Fatalf("it never comes to that: %s", g.describe())
}

// Three voters become one. It loses power before it knows that the change is complete, leads the
// three again, and loses power once more before its own first entry is durable. The removed voters
// have that entry.
func TestThoseThatLeftLetOthersLead(t *testing.T) {
	for seed := range uint64(10) {
		g := newGroup(t, 300+seed, 3)
		sole := g.lead()
		g.produce(sole)
		g.settle()
		others := []id.Replica{sole%3 + 1, (sole+1)%3 + 1}
		left := func() bool {
			for _, r := range others {
				if g.members[r].voters != 1 {
					return false
				}
			}
			return true
		}
		g.assign(1, sole)
		g.until(0, left)
		again := func() {
			g.crash(sole)
			g.members[sole].log.forgetCommit()
			g.network = nil
			g.start(sole)
		}
		again()
		if s := g.members[sole].replica.Status(); !s.Joint {
			t.Fatalf("seed %d: it knows that the change is over: %s", seed, g.describe())
		}
		ends := g.members[sole].replica.Status().Last
		g.until(sole, func() bool {
			for _, r := range others {
				if g.last(r) <= ends || len(g.members[r].unsaved) > 0 {
					return false
				}
			}
			return true
		})
		again()
		if got := g.members[sole].replica.Status().Last; got != ends {
			t.Fatalf("seed %d: its log ends with entry %d, not %d", seed, got, ends)
		}
		if l := g.lead(); l != sole {
			t.Fatalf("seed %d: replica %d leads", seed, l)
		}
		g.produce(sole)
		g.settle()
		g.compare()
		if len(g.acknowledged) != 2 {
			t.Errorf("seed %d: %d batches are acknowledged, two were sent", seed, len(g.acknowledged))
		}
	}
}

// A query of the end offset is answered, at whichever step of a change from three voters to one it arrives.
func TestEndOffsetWhileVotersLeave(t *testing.T) {
	for arrival, late := 0, false; !late; arrival++ {
		g := newGroup(t, 300, 3)
		sole := g.lead()
		g.produce(sole)
		g.settle()
		var answers []partitions.OffsetAnswer
		g.observe = func(_ id.Replica, o *replica.Outbox) { answers = append(answers, o.Offsets...) }
		leader := g.members[sole].replica
		alone := func() bool { s := leader.Status(); return len(s.Voters) == 1 && !s.Joint }
		g.cut = func(_, _ id.Replica) bool { return alone() }
		g.assign(1, sole)
		steps := 0
		g.until(0, func() bool { steps++; return steps > arrival || alone() })
		late = alone()
		leader.Reads().ListOffsets(partitions.ListOffsets{Request: 1000, At: partitions.OffsetLatest})
		g.collect(sole)
		g.until(0, alone)
		g.tick(20)
		if len(answers) != 1 || answers[0].Err != nil || answers[0].Offset != 1 {
			t.Fatalf("a query at step %d got %+v, want offset 1", arrival, answers)
		}
	}
}
