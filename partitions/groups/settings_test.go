package groups

import (
	"testing"
	"time"

	"troupe/partitions/catalog"
)

// configure gives group g settings, in a catalog whose topic t has two partitions.
func (h *host) configure(settings map[string]string) {
	s := atNewestLevel("t:2")
	s.GroupSettings = s.GroupSettings.With("g", settings)
	h.c.Know(s)
}

func TestSessionTimeoutAndHeartbeatIntervalSettings(t *testing.T) {
	h := newHeartbeatHost(t, Limits{}, "t:2")
	if a := ask[*Beaten](h, joinBeat("a")); a.Every != 5000 {
		t.Errorf("by default: %+v", a)
	}
	h.configure(map[string]string{catalog.GroupSessionTimeout: "60000", catalog.GroupHeartbeatInterval: "25000"})
	if a := ask[*Beaten](h, emptyBeat("a", 1)); a.Every != 25_000 {
		t.Errorf("with a setting: %+v", a)
	}
	native := beats("native", 0)
	native.Topics = nil
	if a := ask[*Beaten](h, native); a.Every != 3333 {
		t.Errorf("a member with its own session timeout: %+v", a)
	}
	h.pass(59 * time.Second)
	if g := h.machine.Group("g"); len(g.Members) != 1 || g.Member("a") == nil {
		t.Errorf("after 59 s: %+v", g)
	}
	h.pass(2 * time.Second)
	expect(t, "after 61 s", ask[*Beaten](h, emptyBeat("a", 1)).Err, ErrUnknownMember)
}

func TestAssignmentIntervalSetting(t *testing.T) {
	h := newHost(t, Limits{})
	h.configure(map[string]string{catalog.GroupAssignmentInterval: "3000"})
	h.expectAssignment(h.send(joinBeat("a")), 1, 0, 1)
	h.expectAssignment(h.send(joinBeat("b")), 2)
	h.pass(2 * time.Second)
	h.expectAssignment(h.send(emptyBeat("a", 1)), 1, 0, 1)
	h.pass(2 * time.Second)
	h.expectAssignment(h.send(emptyBeat("a", 1)), 3, 0)
}

func (h *host) configureCluster(settings map[string]string) {
	s := atNewestLevel("t:2")
	s.ClusterSettings = settings
	h.c.Know(s)
}

func TestOffsetsRetentionSetting(t *testing.T) {
	h := newHost(t, Limits{})
	ask[*Committed](h, committing("monthly", Commit{Partition: first, Offset: 5}))
	h.now.Time += 30 * 24 * 3600 * 1000
	h.failOver()
	h.configureCluster(nil) // a catalog that is still behind
	h.pass(time.Second)
	h.configureCluster(map[string]string{catalog.OffsetsRetention: "50000"})
	h.pass(2 * sweepInterval)
	h.expectGroups("monthly")
	h.configureCluster(nil)
	h.pass(sweepInterval)
	h.expectGroups()
}

func TestSessionTimeoutBoundsSettings(t *testing.T) {
	h := newHost(t, Limits{})
	h.configureCluster(map[string]string{
		catalog.GroupMinSessionTimeout: "1000", catalog.GroupMaxSessionTimeout: "4000",
		catalog.ConsumerMinSessionTimeout: "60000", catalog.ShareMaxSessionTimeout: "9000",
	})
	for session, want := range map[int32]error{999: ErrInvalidSession, 1000: ErrMemberNamed, 4001: ErrInvalidSession} {
		q := joinRequest("", "range")
		q.Session = session
		expect(t, "classic join", ask[*ClassicJoined](h, q).Err, want)
	}
	for kind, want := range map[Kind]int32{Heartbeat: 60_000, Share: 9000} {
		expect(t, kind.String(), h.answers[h.sendJoin(kind.String(), kind)].Refused(), nil)
		if got := h.machine.Group(kind.String()).Members[0].Session; got != want {
			t.Errorf("%v: got a session timeout of %d ms, want %d", kind, got, want)
		}
	}
}
