package replica_test

import (
	"errors"
	"math"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/partitions/tier"
)

// tieredGroup is a group whose records leave local retention after a second.
type tieredGroup struct {
	*group
	manifest *tier.Manifest
}

func newTieredGroup(t *testing.T) *tieredGroup {
	return &tieredGroup{newGroup(t, 1, 3), &tier.Manifest{Partition: id.Partition{Topic: 16}}}
}

// write appends records, and returns the leader.
func (g *tieredGroup) write(records int) id.Replica {
	leader := g.lead()
	for range records {
		g.produce(leader)
		g.settle()
	}
	return leader
}

// pack returns the leader's next upload, or nil if none is due.
func (g *tieredGroup) pack(leader id.Replica) *tier.Manifest {
	m, now := g.members[leader], moment(g.now)
	m.replica.Configure(partitions.Settings{MaxBatchBytes: 1 << 20, Tiering: partitions.TierSettings{
		Used: true, Upload: true, Local: partitions.Retention{ByAge: true, Millis: 1000},
		SegmentBytes: 1 << 20,
	}})
	tiering := m.replica.Tiering()
	if plan := tiering.Plan(now); plan != nil {
		tiering.Planned(plan, plan.Run(m.log), now)
	}
	u := tiering.StartUpload(now)
	if u == nil {
		return nil
	}
	for done := false; !done; {
		var err error
		if done, err = u.Step(m.log); err != nil {
			g.t.Fatal(err)
		}
	}
	name, ok := tiering.NextNameFor(0)
	if !ok {
		g.t.Fatal("the leader has no name for an upload")
	}
	segment, _ := u.Result()
	return g.manifest.Next(name, 0, &tier.Segment{Upload: name, Segment: segment})
}

// propose proposes a manifest, and returns its state. Nothing is replicated yet.
func (g *tieredGroup) propose(leader id.Replica, m *tier.Manifest) tier.State {
	_, state := m.Encode()
	if _, err := g.members[leader].replica.Tiering().Propose(state, moment(g.now)); err != nil {
		g.t.Fatal(err)
	}
	g.manifest = m
	g.collect(leader)
	return state
}

// firstInLog returns the first offset in a replica's log.
func (g *tieredGroup) firstInLog(r id.Replica) id.Offset { return g.members[r].log.base.NextOffset }

func TestOnlyOldRecordsAreUploaded(t *testing.T) {
	g := newTieredGroup(t)
	leader := g.write(5)
	if m := g.pack(leader); m != nil {
		t.Fatalf("young records up to %d are uploaded", m.End)
	}
	g.tick(1100 / partitions.TickMillis)
	g.write(3)
	state := g.propose(leader, g.pack(leader))
	g.tick(5)
	for r, m := range g.members {
		s := m.replica.Status()
		if state.End != 5 || s.Tier.End != 5 || s.LogStart != 0 || g.firstInLog(r) != 5 {
			t.Errorf("replica %d: tier end %d, log start %d, first local offset %d, want 5, 0, 5",
				r, s.Tier.End, s.LogStart, g.firstInLog(r))
		}
	}
	if m := g.pack(leader); m != nil {
		t.Errorf("another upload ends at %d", m.End)
	}
}

// An upload limits timestamps that are in the future, so its records may expire sooner than they did locally.
func TestRetentionSearchesAgainAfterAnUpload(t *testing.T) {
	g := newTieredGroup(t)
	leader := g.write(5)
	g.tick(1100 / partitions.TickMillis)
	m, upload := g.members[leader], g.pack(leader)
	m.replica.Configure(partitions.Settings{Retention: partitions.Retention{ByAge: true, Millis: 1e9}})
	survey := func() *replica.Survey {
		g.tick(int(partitions.RetentionGrace.Milliseconds() / partitions.TickMillis))
		m.replica.Retain(moment(g.now), true)
		return m.replica.Outbox().Survey
	}
	survey() // starts the grace period
	s := survey()
	if s == nil || s.Run(m.log) != nil {
		t.Fatal("the first search has failed")
	}
	if m.replica.Surveyed(s, moment(g.now)); survey() != nil {
		t.Fatal("the search is repeated although nothing has changed")
	}
	if g.propose(leader, upload); survey() == nil {
		t.Error("the search is not repeated after the upload")
	}
}

func TestUncommittedUploadTrimsNothing(t *testing.T) {
	g := newTieredGroup(t)
	leader := g.write(5)
	g.tick(1100 / partitions.TickMillis)
	m := g.pack(leader)
	g.cut = func(from, to id.Replica) bool { return from == leader || to == leader }
	state := g.propose(leader, m)
	g.tick(100)
	g.cut = func(id.Replica, id.Replica) bool { return false }
	g.tick(20)
	for r, m := range g.members {
		if s := m.replica.Tiering().State(); !s.IsZero() || g.firstInLog(r) != 0 {
			t.Errorf("replica %d has %+v, and its log starts at %d", r, s, g.firstInLog(r))
		}
	}
	_, err := g.members[g.lead()].replica.Tiering().Propose(state, moment(g.now))
	if !errors.Is(err, partitions.ErrNotReady) {
		t.Errorf("an upload of an earlier term: got %v, want ErrNotReady", err)
	}
}

// A snapshot is the leader's base, which is older than the entry that allowed the trim.
func TestBaseHasTierState(t *testing.T) {
	g := newTieredGroup(t)
	leader := g.lead()
	absent := leader%3 + 1
	g.crash(absent)
	g.write(5)
	g.tick(1100 / partitions.TickMillis)
	g.write(3)
	state := g.propose(leader, g.pack(leader))
	g.tick(100)
	if base := g.members[leader].log.base; base.NextOffset != 5 || base.Tier != state {
		t.Fatalf("the base is at offset %d with %+v, want 5 with %+v", base.NextOffset, base.Tier, state)
	}
	g.start(absent)
	g.tick(40)
	g.crash(absent)
	g.start(absent)
	if got := g.members[absent].replica.Tiering().State(); got != state || g.firstInLog(absent) != 5 {
		t.Errorf("after a snapshot and a restart: got %+v from offset %d, want %+v", got, g.firstInLog(absent), state)
	}
}

// The last tier entry of a survivor may be uncommitted, and its segment deleted.
func TestHeirIgnoresTierEntries(t *testing.T) {
	g := newTieredGroup(t)
	leader := g.write(5)
	g.tick(1100 / partitions.TickMillis)
	committed := g.propose(leader, g.pack(leader))
	g.write(3)
	g.tick(1100 / partitions.TickMillis)
	g.cut = func(id.Replica, id.Replica) bool { return true }
	g.propose(leader, g.pack(leader))
	g.settle()

	log := g.members[leader].log
	inheritance, err := partitions.Inherit(log.Recovered(), placed(9)[0])
	if err != nil {
		t.Fatal(err)
	}
	entries, _ := log.Entries(log.first(), log.last()+1, math.MaxInt)
	if entries[len(entries)-1].Type != partitions.EntryTier {
		t.Fatal("the survivor's log does not end with a tier entry")
	}
	if entries, err = inheritance.Take(entries); err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if e.Type == partitions.EntryTier {
			t.Errorf("the heir has the tier entry %d", e.Index)
		}
	}
	if base, _ := inheritance.Birth(); base.Tier != committed {
		t.Errorf("the heir starts with %+v, want %+v", base.Tier, committed)
	}
}

// An upload finds no record if it covers only markers. Records may become due while it runs.
func TestSkippedUploadKeepsLaterRecordsDue(t *testing.T) {
	g := newTieredGroup(t)
	leader := g.write(5)
	g.tick(1100 / partitions.TickMillis)
	g.pack(leader)
	tiering := g.members[leader].replica.Tiering()
	skipped := tiering.StartUpload(moment(g.now))
	g.write(3)
	g.tick(1100 / partitions.TickMillis)
	g.pack(leader)
	tiering.Skip(skipped)
	if m := g.pack(leader); m == nil || m.End != 8 {
		t.Errorf("the next upload is %+v, want one that ends at 8", m)
	}
}
