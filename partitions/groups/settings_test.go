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
	if g := h.fold.Group("g"); len(g.Members) != 1 || g.Member("a") == nil {
		t.Errorf("after 59 s: %+v", g)
	}
	h.pass(2 * time.Second)
	expect(t, "after 61 s", ask[*Beaten](h, emptyBeat("a", 1)).Err, ErrUnknownMember)
}

func TestAssignmentIntervalSetting(t *testing.T) {
	h := newHost(t, Limits{})
	h.configure(map[string]string{catalog.GroupAssignmentInterval: "3000"})
	h.told(h.send(joinBeat("a")), 1, 0, 1)
	h.told(h.send(joinBeat("b")), 2)
	h.pass(2 * time.Second)
	h.told(h.send(emptyBeat("a", 1)), 1, 0, 1)
	h.pass(2 * time.Second)
	h.told(h.send(emptyBeat("a", 1)), 3, 0)
}
