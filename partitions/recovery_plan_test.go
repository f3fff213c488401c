package partitions_test

import (
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

func TestPlanRecovery(t *testing.T) {
	type all = []partitions.Status
	damaged := func(r id.Replica, term id.Term, last id.Index) partitions.Status {
		return as(followerStatus(r, term, last), func(s *partitions.Status) { s.Role, s.Forgotten = partitions.RoleQuarantined, true })
	}
	intact := followerStatus(1, 2, 7, 1, 2, 3)
	repairing := as(damaged(2, 2, 7), func(s *partitions.Status) { s.Forgotten = false })
	empty := partitions.Status{Replica: 9, Node: nodeOf(9), Role: partitions.RoleLearner}
	for name, c := range map[string]struct {
		members, replaced  all
		from, want, fuller id.Replica
		wantErr            string
	}{
		"the highest term":        {members: all{damaged(1, 2, 9), damaged(2, 3, 5), damaged(3, 2, 8)}, want: 2},
		"then the highest index":  {members: all{damaged(1, 2, 7), damaged(2, 2, 5), damaged(3, 2, 8)}, want: 3},
		"then the oldest replica": {members: all{damaged(3, 2, 7), damaged(1, 2, 7)}, want: 1},
		"a replaced one":          {members: all{empty, damaged(2, 2, 5)}, replaced: all{damaged(1, 2, 6)}, want: 1},
		"a lesser one is named":   {members: all{damaged(1, 2, 7), damaged(2, 2, 5)}, from: 2, want: 2, fuller: 1},
		"an intact one first":     {members: all{intact, damaged(2, 2, 8)}, want: 1, fuller: 2},
		"a fuller one is named":   {members: all{intact, damaged(2, 2, 8)}, from: 2, want: 2},
		"an equal one is named":   {members: all{intact, damaged(2, 2, 7)}, from: 2, wantErr: "is damaged"},
		"a majority is intact":    {members: all{intact, followerStatus(2, 2, 7, 1, 2, 3), damaged(3, 2, 8)}, from: 3, wantErr: "a majority"},
		"a repair may succeed":    {members: all{damaged(1, 2, 7), repairing}, wantErr: "being repaired"},
		"a replaced one opens":    {members: all{damaged(1, 2, 7)}, replaced: all{{Replica: 2}}, wantErr: "still opening"},
		"nothing is readable":     {members: all{damaged(1, 0, 0), empty}, wantErr: "no reachable replica"},
	} {
		node := func(r id.Replica) id.Node {
			if r == 0 {
				return 0
			}
			return nodeOf(r)
		}
		plan, err := partitions.PlanRecovery(c.members, c.replaced, node(c.from))
		if plan.Survivor.Replica != c.want || plan.Fuller != node(c.fuller) ||
			(err != nil) != (c.wantErr != "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%s: replica %d, fuller %v, error %v", name, plan.Survivor.Replica, plan.Fuller, err)
		}
	}
}
