package replica_test

import (
	"errors"
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// rolledBack is a group of three whose disks can go back in time.
type rolledBack struct {
	*group
	copies map[id.Replica]memoryLog
	failed map[id.Replica]error
}

func newRolledBack(t *testing.T, beforeIntegrity bool) *rolledBack {
	g := &rolledBack{group: newGroup(t, 1, 3), copies: map[id.Replica]memoryLog{}, failed: map[id.Replica]error{}}
	g.plain, g.beforeIntegrity = true, beforeIntegrity
	g.onFailure = func(r id.Replica, err error) { g.failed[r] = err }
	g.restart(1, 2, 3)
	g.write(2)
	return g
}

func (g *rolledBack) restart(replicas ...id.Replica) {
	for _, r := range replicas {
		g.crash(r)
		g.start(r)
	}
}

// write commits n batches, and lets all replicas store the commit index.
func (g *rolledBack) write(n int) {
	leader := g.lead()
	for range n {
		g.produce(leader)
	}
	g.tick(30)
}

func (g *rolledBack) trim() {
	leader := g.lead()
	g.members[leader].replica.DeleteRecords(partitions.DeleteRecords{Request: 1000, Before: partitions.EverythingSoFar}, moment(g.now))
	g.collect(leader)
	g.tick(30)
}

func (g *rolledBack) copy(replicas ...id.Replica) {
	for _, r := range replicas {
		log := *g.members[r].log
		log.entries = slices.Clone(log.entries)
		g.copies[r] = log
	}
}

func (g *rolledBack) restore(replicas ...id.Replica) {
	clear(g.acknowledged)
	clear(g.leaders)
	for _, r := range replicas {
		g.members[r].log = new(g.copies[r])
	}
	g.restart(replicas...)
}

func (g *rolledBack) wantOnlyFailure(r id.Replica, want error) {
	g.t.Helper()
	if len(g.failed) != 1 || !errors.Is(g.failed[r], want) {
		g.t.Fatalf("failures %v, want only replica %d with %v: %s", g.failed, r, want, g.describe())
	}
}

// Replicas 1 and 2 go back in time and continue. Replica 3 returns with what they have forgotten.
func TestDivergedReplicaIsQuarantined(t *testing.T) {
	for name, test := range map[string]struct {
		elections, before, after               int // the first two are forgotten
		trimBefore, trimAfter, beforeIntegrity bool
	}{
		"longer":                  {before: 9, after: 1},
		"shorter":                 {before: 1, after: 9},
		"below level 20":          {before: 9, after: 1, beforeIntegrity: true},
		"same term and length":    {elections: 1, before: 3, after: 3},
		"same term, longer":       {elections: 1, before: 9},
		"same term, shorter":      {elections: 1, before: 1, after: 9},
		"higher term":             {elections: 4, before: 9, after: 3},
		"trimmed":                 {before: 9, after: 1, trimBefore: true},
		"higher term and trimmed": {elections: 4, before: 9, after: 3, trimBefore: true},
		"leader has trimmed":      {before: 1, after: 9, trimAfter: true},
		"same term, both trimmed": {elections: 1, before: 3, after: 3, trimBefore: true, trimAfter: true},
	} {
		for _, failover := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				g := newRolledBack(t, test.beforeIntegrity)
				g.copy(1, 2)
				for range test.elections {
					g.restart(1, 2, 3)
					g.lead()
				}
				if g.write(test.before); test.trimBefore {
					g.trim()
				}
				g.crash(3)
				g.copy(3)
				g.restore(1, 2)
				if g.write(test.after); test.trimAfter {
					g.trim()
				}
				if failover {
					g.restart(1, 2)
					g.lead()
				}
				g.start(3)
				g.tick(200)
				g.wantOnlyFailure(3, partitions.ErrDiverged)
				if was := g.copies[3]; g.members[3].log.last() != was.last() || g.members[3].log.first() != was.first() {
					t.Error("the diverged log has changed")
				}
				g.compare()
			})
		}
	}
}

func TestDivergedReplicaIsNotElected(t *testing.T) {
	g := newRolledBack(t, false)
	g.copy(1, 2)
	g.restart(1, 2, 3)
	g.write(9)
	g.crash(3)
	g.restore(1, 2)
	g.write(1)
	g.crash(1)
	g.restart(2, 3)
	g.tick(200)
	if len(g.failed) > 0 || g.leader() != 0 || g.members[3].replica.Rival() != nodeOf(2) {
		t.Fatalf("failures %v: %s", g.failed, g.describe())
	}
	g.start(1)
	g.tick(200)
	g.wantOnlyFailure(3, partitions.ErrDiverged)
	g.compare()
}

func TestOutdatedCopyDoesNotCommitItsTail(t *testing.T) {
	for _, beforeIntegrity := range []bool{false, true} {
		g := newRolledBack(t, beforeIntegrity)
		old, connected := g.lead(), g.cut
		g.cut = func(from, to id.Replica) bool { return from == old || to == old }
		g.write(5)
		g.crash(old)
		g.copy(old)
		g.cut = connected
		g.lead()
		g.start(old)
		g.write(1)
		g.restore(old)
		g.tick(30)
		if commit := g.members[old].log.state.Commit; commit != g.copies[old].state.Commit {
			t.Errorf("the copy has committed entry %d", commit)
		}
		if !beforeIntegrity {
			g.wantOnlyFailure(old, partitions.ErrLostEntries)
		}
	}
}

// An election in an idle partition compares the logs without a read or a question.
func TestLogCheckReadsNothingWhenIdle(t *testing.T) {
	g := newRolledBack(t, false)
	for _, r := range g.order {
		g.members[r].replica.SaveCheckpoint()
		g.collect(r)
		g.settle()
		g.members[r].log.bad = g.members[r].log.last()
	}
	g.restart(1, 2, 3)
	g.cut = func(_, _ id.Replica) bool {
		m, _ := replica.ParseMessage(g.currentMessage)
		return m.Kind() == replica.KindHeartbeatReply
	}
	if g.lead(); len(g.failed) > 0 {
		t.Fatal(g.failed)
	}
}
