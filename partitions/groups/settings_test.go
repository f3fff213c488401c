package groups

import (
	"testing"
	"time"

	"troupe/partitions"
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
	h.configureCluster(nil) // its records still wait
	h.pass(2 * sweepInterval)
	h.expectGroups("monthly")
	h.configureCluster(map[string]string{catalog.OffsetsRetention: "10080"})
	h.pass(sweepInterval)
	h.expectGroups()
	if e := h.expiring; len(e) != 1 || e[0].Name != "monthly" || e[0].Commits[0].Offset != 5 {
		t.Errorf("reported %+v for the audit log", e)
	}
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

func TestInitialRebalanceDelay(t *testing.T) {
	for _, c := range []struct {
		delay   string
		members int           // that join 2 s apart, with a rebalance timeout of 60 s
		wait    time.Duration // after the last one
	}{{"3000", 3, 3 * time.Second}, {"3000", 30, 2 * time.Second}, {"2147483647", 1, time.Minute}} {
		h := newHost(t, Limits{})
		h.configureCluster(map[string]string{catalog.InitialRebalanceDelay: c.delay})
		var joins []partitions.Request
		for range c.members {
			h.pass(2 * time.Second)
			joins = append(joins, h.send(joinRequest(h.name(), "range")))
		}
		if h.pass(c.wait - 100*time.Millisecond); h.answers[joins[0]] != nil {
			t.Fatalf("%+v: the group started early", c)
		}
		h.pass(200 * time.Millisecond)
		var members []string
		for _, n := range joins {
			a := answer[*ClassicJoined](h, n)
			if members = append(members, a.Member); a.Err != nil || a.Epoch != 1 {
				t.Fatalf("%+v: %+v", c, a)
			}
		}
		h.begin(append([]string{h.name()}, members...)...) // later rebalances do not wait
	}
}

func TestClusterDefaultsOfGroups(t *testing.T) {
	h, s := newHost(t, Limits{}), atNewestLevel("t:2")
	s.ClusterSettings = map[string]string{
		"group.consumer.session.timeout.ms": "60000", "group.consumer.heartbeat.interval.ms": "7000",
		"group.share.session.timeout.ms": "70000", "group.share.heartbeat.interval.ms": "8000",
	}
	s.GroupSettings = s.GroupSettings.With("own", map[string]string{catalog.GroupSessionTimeout: "50000"})
	h.c.Know(s)
	for _, c := range []struct {
		group          string
		kind           Kind
		session, every int32
	}{{"consumer", Heartbeat, 60_000, 7000}, {"share", Share, 70_000, 8000}, {"own", Heartbeat, 50_000, 7000}} {
		a := answer[*Beaten](h, h.sendJoin(c.group, c.kind))
		if session := h.machine.Group(c.group).Members[0].Session; session != c.session || a.Every != c.every {
			t.Errorf("%+v: got a session timeout of %d ms and %+v", c, session, a)
		}
	}
}
