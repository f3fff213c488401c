package replica_test

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/partitions/tier"
)

// newTierAhead returns a group whose leader is gone, and whose other logs end at offset 2. Replica 1 has
// installed a snapshot with a tier state that ends at end. Replica 2 has gone back in time.
func newTierAhead(t *testing.T, end id.Offset) (*rolledBack, tier.State) {
	g := newRolledBack(t, false)
	log := g.members[1].log
	g.members[1].replica.SaveCheckpoint()
	g.collect(1)
	g.settle()
	base := log.Recovered().Newest
	base.Tier = tierState(base.Term, end)
	if err := log.DropFront(base); err != nil {
		t.Fatal(err)
	}
	g.crash(3)
	g.restart(1, 2)
	return g, base.Tier
}

// campaign lets the election timer of only one replica expire.
func (g *rolledBack) campaign(r id.Replica) {
	for range 2 * partitions.ElectionTicks {
		g.members[r].replica.Tick(moment(g.now).Elapsed)
		g.collect(r)
		g.settle()
	}
}

func tierState(term id.Term, end id.Offset) tier.State {
	_, state := (&tier.Manifest{Name: tier.NewName(0, term, 1), End: end}).Encode()
	return state
}

func TestLeaderDoesNotReuseTieredOffsets(t *testing.T) {
	g, state := newTierAhead(t, 5)
	g.campaign(1)
	if g.write(1); g.acknowledged[5] == "" || len(g.failed) > 0 {
		t.Fatalf("acknowledged %v with failures %v, want a record at offset 5", g.acknowledged, g.failed)
	}
	g.restart(1, 2)
	g.write(1)
	for r := id.Replica(1); r <= 2; r++ {
		if tiering := g.members[r].replica.Tiering(); tiering.State() != state || !tiering.Holds(5) {
			t.Errorf("replica %d has %+v, want %+v without a gap", r, tiering.State(), state)
		}
	}
}

func TestVoteCountsOnlyForACandidateWithTheTieredRecords(t *testing.T) {
	for unapplied, want := range map[int]id.Replica{0: 0, 2: 0, 3: 2} {
		g, _ := newTierAhead(t, 5)
		g.campaign(2)
		g.crash(1)
		for range unapplied {
			g.produce(2)
		}
		g.settle()
		g.extendMessages = true
		g.restart(1, 2)
		clear(g.leaders)
		g.campaign(2)
		if got := g.leaders[g.members[2].log.state.Term]; got != want {
			t.Errorf("with a log that ends at offset %d: replica %d was elected, want %d", 2+unapplied, got, want)
		}
	}
}

func TestFollowerRejectsRecordsAtTieredOffsets(t *testing.T) {
	g, _ := newTierAhead(t, 5)
	g.campaign(2)
	if g.write(1); g.acknowledged[2] != "" {
		t.Error("offset 2 is acknowledged, although replica 1 reads another record there")
	}
	g.wantOnlyFailure(1, partitions.ErrDiverged)
}

func TestFollowerRejectsALowerTierEnd(t *testing.T) {
	g, _ := newTierAhead(t, 2)
	g.campaign(2)
	leader := g.members[2].replica
	if _, err := leader.Tiering().Propose(tierState(leader.Status().Term, 1), moment(g.now)); err != nil {
		t.Fatal(err)
	}
	g.tick(5)
	g.wantOnlyFailure(1, partitions.ErrDiverged)
}

func TestFollowerRejectsASnapshotWithoutItsTieredRecords(t *testing.T) {
	g, _ := newTierAhead(t, 5)
	g.campaign(2)
	g.crash(1)
	g.start(3)
	g.write(1)
	g.trim()
	g.start(1)
	g.tick(40)
	g.wantOnlyFailure(1, partitions.ErrDiverged)
}

// pulledLog is a log whose compacted segments end at offset 5.
type pulledLog struct{ *memoryLog }

type pulledStore struct{ partitions.CompactedStore }

func (pulledLog) Compacted() partitions.CompactedStore { return pulledStore{} }
func (pulledStore) Manifest() *compaction.Manifest     { return &compaction.Manifest{Through: 5} }
func (pulledStore) FrontIndex(int64) id.Index          { return 0 }
func (pulledStore) LogBytes() int64                    { return 0 }

func TestLeaderDoesNotReuseCompactedOffsets(t *testing.T) {
	r, err := replica.New(replica.Options{
		Partition: id.Partition{Topic: 16}, Replica: 1, Node: nodeOf(1), Log: pulledLog{founder(1, placed(1))},
	}, moment(0))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < 5 && !r.RaftStatus().Ready; i++ {
		r.Tick(0)
		for _, w := range r.Outbox().Writes {
			r.Persisted(w.Sequence)
		}
	}
	if ready, end := r.RaftStatus().Ready, r.Reads().Bounds().HighWatermark; !ready || end != 5 {
		t.Errorf("ready %t at offset %d, want ready at offset 5", ready, end)
	}
}
