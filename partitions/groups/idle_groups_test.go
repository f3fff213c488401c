package groups

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions"
)

// atRisk returns the group that a limit on idle groups names, if the limit is near.
func (h *host) atRisk() string {
	all := h.c.AppendLimitUsage(nil)
	i := slices.IndexFunc(all, func(u partitions.LimitUsage) bool {
		return u.Near() && (u.Limit == partitions.Limit(40) || u.Limit == partitions.Limit(41))
	})
	if i < 0 {
		return ""
	}
	return all[i].Group
}

func TestOffsetsStayWhileTheGroupCouldResume(t *testing.T) {
	h := newHost(t, Limits{Kept: 7 * time.Minute})
	h.c.Know(atNewestLevel("t:2"))
	ask[*Committed](h, committing("ahead", Commit{Partition: first, Offset: 5}, Commit{Partition: second, Offset: 9}))
	ask[*Committed](h, committing("behind", Commit{Partition: first, Offset: 5}))
	h.logStart = 9
	h.pass(6 * time.Minute)
	h.expectGroups("ahead", "behind")
	h.pass(20 * time.Minute)
	h.expectGroups("ahead")
	h.logStart = 10
	h.pass(2 * sweepInterval)
	h.expectGroups()
}

func TestLongestIdleGroupIsNamedBeforeItExpires(t *testing.T) {
	for name, l := range map[string]Limits{
		"idle groups": {IdleGroups: 2}, "idle bytes": {IdleBytes: 170}, "all groups": {Groups: 4}, "all bytes": {Bytes: 340},
	} {
		t.Run(name, func(t *testing.T) {
			l.Kept = 70 * time.Minute
			h := newHost(t, l)
			h.c.Know(atNewestLevel("t:2"))
			commit := func(group string) {
				expect(t, "a commit", ask[*Committed](h, committing(group, Commit{Partition: first, Offset: 5})).Err, nil)
			}
			for _, group := range []string{"z", "a", "b"} {
				commit(group)
				h.pass(time.Minute)
			}
			h.pass(50 * time.Minute)
			if got := h.atRisk(); got != "" {
				t.Errorf("%s is named too early", got)
			}
			commit("y")
			h.pass(15 * time.Minute)
			if h.expectGroups("a", "b", "y", "z"); h.atRisk() != "z" {
				t.Errorf("the group at risk is %q", h.atRisk())
			}
			h.pass(15 * time.Minute)
			h.expectGroups("a", "b", "y")
		})
	}
}
