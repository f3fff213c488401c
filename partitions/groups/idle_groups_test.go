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
		return u.Near() && (u.Limit == partitions.LimitIdleGroups || u.Limit == partitions.LimitIdleGroupBytes)
	})
	if i < 0 {
		return ""
	}
	return all[i].Group
}

func TestOvertakenGroupsStayWithinHalfOfTheLimit(t *testing.T) {
	h := newHost(t, Limits{Kept: 7 * time.Minute, IdleGroups: 4})
	h.c.Know(atNewestLevel("t:2"))
	ask[*Committed](h, committing("ahead", Commit{Partition: first, Offset: 5}, Commit{Partition: second, Offset: 9}))
	for _, group := range []string{"older", "newer"} {
		h.pass(time.Second)
		h.makeIdle(group)
	}
	h.logStart = 9
	h.pass(6 * time.Minute)
	h.expectGroups("ahead", "newer", "older")
	h.pass(20 * time.Minute)
	h.expectGroups("ahead", "newer")
	h.logStart = 10
	h.pass(20 * time.Minute)
	if h.expectGroups("ahead", "newer"); h.atRisk() != "" {
		t.Errorf("%s is named although there is room", h.atRisk())
	}
}

// makeIdle commits an offset at which each group could resume.
func (h *host) makeIdle(groups ...string) {
	for _, group := range groups {
		if err := ask[*Committed](h, committing(group, Commit{Partition: first, Offset: 5})).Err; err != nil {
			h.t.Fatal(err)
		}
	}
}

func TestNoticePrecedesExpiryIfOtherGroupsSurge(t *testing.T) {
	const notice = 5 * time.Minute
	h := newHost(t, Limits{Kept: roundsPerKept * notice, Groups: 4})
	h.c.Know(atNewestLevel("t:2"))
	h.makeIdle("monthly")
	if h.pass((roundsPerKept + 1) * notice); h.atRisk() != "" {
		t.Errorf("%s is named although there is room", h.atRisk())
	}
	h.makeIdle("a", "b", "c")
	h.pass(notice - sweepInterval)
	if h.expectGroups("a", "b", "c", "monthly"); h.atRisk() != "monthly" {
		t.Errorf("the group at risk is %q", h.atRisk())
	}
	h.pass(4 * sweepInterval)
	h.expectGroups("a", "b", "c")
}

func TestBurstOfIdleGroupsIsAnnouncedBeforeItDisplacesOne(t *testing.T) {
	h := newHost(t, Limits{Kept: 70 * time.Minute, IdleGroups: 2})
	h.c.Know(atNewestLevel("t:2"))
	h.makeIdle("monthly")
	h.pass(100 * time.Minute)
	h.makeIdle("a", "b")
	h.pass(69 * time.Minute)
	if h.expectGroups("a", "b", "monthly"); h.atRisk() != "monthly" {
		t.Errorf("the group at risk is %q", h.atRisk())
	}
	h.pass(3 * sweepInterval)
	h.expectGroups("a", "b")
}

func TestLongestIdleGroupIsNamedBeforeItExpires(t *testing.T) {
	for name, l := range map[string]Limits{
		"idle groups": {IdleGroups: 2}, "idle bytes": {IdleBytes: 170}, "all groups": {Groups: 4}, "all bytes": {Bytes: 340},
	} {
		t.Run(name, func(t *testing.T) {
			l.Kept = 70 * time.Minute
			h := newHost(t, l)
			h.c.Know(atNewestLevel("t:2"))
			for _, group := range []string{"z", "a", "b"} {
				h.makeIdle(group)
				h.pass(time.Minute)
			}
			h.pass(50 * time.Minute)
			if got := h.atRisk(); got != "" {
				t.Errorf("%s is named too early", got)
			}
			h.makeIdle("y")
			h.pass(15 * time.Minute)
			if h.expectGroups("a", "b", "y", "z"); h.atRisk() != "z" {
				t.Errorf("the group at risk is %q", h.atRisk())
			}
			h.pass(15 * time.Minute)
			h.expectGroups("a", "b", "y")
		})
	}
}
