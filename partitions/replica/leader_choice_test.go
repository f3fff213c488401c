package replica_test

import (
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// ledByPreferred returns three replicas, of which the first leads.
func ledByPreferred(t *testing.T, seed uint64) *group {
	g := newGroup(t, seed, 3)
	g.assign(1, 1, 2, 3)
	g.settle()
	g.tick(220)
	g.demoted = map[id.Node]partitions.DemotionCause{}
	return g
}

func TestTheMildestDemotionLeads(t *testing.T) {
	g := ledByPreferred(t, 21)
	for _, step := range []struct {
		replica id.Replica
		cause   partitions.DemotionCause
		leader  id.Replica
	}{
		{1, partitions.DemotedSlow, 2},
		{2, partitions.DemotedByOperator, 3},
		{3, partitions.DemotedLink, 1},
		{1, partitions.DemotedLink, 2},
		{2, partitions.DemotedLink, 1}, // among equals, the preferred leader
	} {
		before := g.elected()
		g.demoted[nodeOf(step.replica)] = step.cause
		if g.tick(300); g.leader() != step.leader || g.elected() != before+1 {
			t.Fatalf("%+v: %d elections: %s", step, g.elected()-before, g.describe())
		}
	}
}

func TestTransferToADemotedReplicaIsRejected(t *testing.T) {
	g := ledByPreferred(t, 22)
	g.demoted[nodeOf(2)] = partitions.DemotedByOperator
	if _, err := g.members[1].replica.TransferTo(2); !errors.Is(err, partitions.ErrUnavailable) {
		t.Errorf("got %v, want ErrUnavailable", err)
	}
}

func TestDemotedReplicaLetsAnotherWinTheElection(t *testing.T) {
	for seed := range uint64(20) {
		g := ledByPreferred(t, seed)
		g.demoted[nodeOf(2)] = partitions.DemotedSlow
		before := g.elected()
		g.crash(1)
		if g.tick(2 * partitions.ElectionTicks); g.leader() != 3 || g.elected() != before+1 {
			t.Fatalf("seed %d: %d elections: %s", seed, g.elected()-before, g.describe())
		}
	}
}

func TestDemotedReplicaWithTheLongestLogIsElectedSoon(t *testing.T) {
	for seed := range uint64(20) {
		g := ledByPreferred(t, seed)
		g.demoted[nodeOf(2)] = partitions.DemotedSlow
		g.crash(3)
		g.produce(1)
		g.settle()
		g.crash(1)
		g.start(3)
		if g.tick(2*partitions.ElectionTicks + 3); g.leader() != 2 {
			t.Fatalf("seed %d: the only replica that can lead does not: %s", seed, g.describe())
		}
		if g.tick(30); g.leader() != 3 {
			t.Fatalf("seed %d: the demoted replica has kept its leadership: %s", seed, g.describe())
		}
	}
}

func TestReplicaWithoutRivalsCampaignsEarly(t *testing.T) {
	const gone, slow, healthy = partitions.DemotedUnsteady, partitions.DemotedSlow, partitions.NotDemoted
	for _, c := range []struct {
		leader, other    partitions.DemotionCause
		congested, early bool
	}{
		{gone, slow, false, true}, {gone, slow, true, false}, {healthy, slow, false, false}, {gone, healthy, false, false},
	} {
		g := ledByPreferred(t, 1)
		g.crash(1)
		g.demoted[nodeOf(1)], g.demoted[nodeOf(2)], g.congested = c.leader, c.other, c.congested
		g.tick(partitions.ElectionTicks - partitions.HeartbeatTicks)
		if got := g.members[3].replica.RaftStatus().Leader; got != map[bool]id.Replica{true: 3, false: 1}[c.early] {
			t.Errorf("%+v: %s", c, g.describe())
		}
	}
}

// An early campaign cannot depose a leader that the demoted replica still hears, and is repeated.
func TestEarlyCampaignNeedsAnOverdueLeader(t *testing.T) {
	for phase := range partitions.ElectionTicks {
		g := ledByPreferred(t, 1)
		g.demoted[nodeOf(2)] = partitions.DemotedSlow
		g.cut = func(from, to id.Replica) bool { return from != 2 && to != 2 }
		g.demoted[nodeOf(1)] = partitions.DemotedUnsteady
		if g.tick(4*partitions.ElectionTicks + phase); g.leader() != 1 {
			t.Fatalf("the leader was deposed: %s", g.describe())
		}
		g.crash(1)
		if g.tick(partitions.ElectionTicks); g.leader() != 3 {
			t.Fatalf("phase %d: the campaign was not repeated: %s", phase, g.describe())
		}
	}
}

func TestDemotedReplicaDoesNotWaitForOneThatIsBehind(t *testing.T) {
	g := ledByPreferred(t, 1)
	g.cut = func(from, to id.Replica) bool { return from == 1 && to == 3 }
	g.produce(1)
	g.settle()
	g.crash(1)
	g.demoted[nodeOf(1)], g.demoted[nodeOf(2)] = partitions.DemotedUnsteady, partitions.DemotedSlow
	if g.tick(partitions.ElectionTicks - partitions.HeartbeatTicks); g.leader() != 2 {
		t.Errorf("the only replica that can lead does not: %s", g.describe())
	}
}
