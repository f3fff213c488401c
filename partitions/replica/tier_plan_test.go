package replica_test

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/partitions/tier"
)

// backlogGroup is a tieredGroup whose records wait 10 seconds for a segment of 32 KiB.
type backlogGroup struct {
	*tieredGroup
	*replica.Tiering
	leader   id.Replica
	segments int64 // in the next state
}

func newBacklogGroup(t *testing.T) *backlogGroup {
	g := newTieredGroup(t)
	leader := g.lead()
	r := g.members[leader].replica
	r.Configure(partitions.Settings{MaxBatchBytes: 1 << 20, Tiering: partitions.TierSettings{
		Used: true, Upload: true, Local: partitions.Retention{ByAge: true, Millis: 1},
		SegmentBytes: 32 << 10, SegmentMillis: 10_000,
	}})
	return &backlogGroup{g, r.Tiering(), leader, 1}
}

// add adds records to the backlog, and returns its size.
func (g *backlogGroup) add(records int) int64 {
	g.write(records)
	g.tick(1)
	if plan := g.Plan(moment(g.now)); plan != nil {
		g.Planned(plan, plan.Run(g.members[g.leader].log), moment(g.now))
	}
	return g.Status().Backlog
}

// commit commits the upload of the records below an offset.
func (g *backlogGroup) commit(end id.Offset) {
	name, _ := g.NextNameFor(0)
	m := tier.Manifest{Name: name, End: end, Segments: make([]tier.Segment, g.segments)}
	m.Segments[0].Next = end
	_, state := m.Encode()
	if _, err := g.Propose(state, moment(g.now)); err != nil {
		g.t.Fatal(err)
	}
	g.collect(g.leader)
	g.settle()
	g.add(0)
}

func (g *backlogGroup) wantUpload(want bool, when string) {
	g.t.Helper()
	if got := g.StartUpload(moment(g.now)) != nil; got != want {
		g.t.Fatalf("%s: an upload starts: %t, want %t", when, got, want)
	}
}

func TestEarlyUpload(t *testing.T) {
	g := newBacklogGroup(t)
	g.UploadEarly(g.add(1), 0, moment(g.now))
	g.wantUpload(false, "with a tiny backlog")
	backlog := g.add(29)
	g.wantUpload(false, "without a request")
	g.UploadEarly(backlog, time.Hour, moment(g.now))
	g.wantUpload(true, "after a request")

	rest := g.add(15) - backlog
	g.commit(30)
	g.wantUpload(false, "after the upload")
	g.UploadEarly(backlog, 0, moment(g.now))
	g.wantUpload(false, "after an outdated request")
	g.UploadEarly(rest, time.Second, moment(g.now))
	g.wantUpload(false, "within the interval")
	g.tick(1000 / partitions.TickMillis)
	g.UploadEarly(rest, time.Second, moment(g.now))
	g.wantUpload(true, "after the interval")
}

// Otherwise a slow store would get one tiny segment after the other.
func TestRecordsThatArriveDuringAnUploadWaitForTheirOwnSegment(t *testing.T) {
	g := newBacklogGroup(t)
	g.add(5)
	g.tick(10_000 / partitions.TickMillis)
	g.wantUpload(true, "after segment.ms")
	g.add(1)
	g.commit(5)
	g.wantUpload(false, "after the upload")
	g.tick(10_000 / partitions.TickMillis)
	g.wantUpload(true, "after another segment.ms")
}

func TestTieredSegmentsAreReportedAsALimit(t *testing.T) {
	g := newBacklogGroup(t)
	g.add(5)
	g.segments = tier.MaxSegments * 81 / 100
	g.commit(5)
	want := partitions.LimitUsage{Limit: partitions.LimitTieredSegments, Used: g.segments, Max: tier.MaxSegments}
	if got := g.members[g.leader].replica.AppendLimitUsage(nil); !slices.Contains(got, want) || !want.Near() {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// Records from the future are searched by their append time, in a log that lacks a withheld election.
func TestSoleVoterPlansBeforeItsElectionIsWritten(t *testing.T) {
	g := newGroup(t, 1, 1)
	g.plain = true
	g.produce(g.lead())
	g.settle()
	g.crash(1)
	g.start(1)
	m := g.members[g.lead()]
	if written := m.log.base.Index + id.Index(len(m.log.entries)); m.replica.Status().Applied <= written {
		t.Fatalf("the election is written: the log ends at entry %d", written)
	}
	m.replica.Configure(partitions.Settings{Tiering: partitions.TierSettings{
		Used: true, Upload: true, Local: partitions.Retention{ByAge: true, Millis: 1000}, SegmentBytes: 1 << 20,
	}})
	tiering, now := m.replica.Tiering(), moment(g.now)
	now.Time -= 60_000 // the clock has stepped back
	plan := tiering.Plan(now)
	err := plan.Run(m.log)
	if tiering.Planned(plan, err, now); err != nil || tiering.MayHaveBacklog() {
		t.Errorf("the plan returns %v, and leaves a backlog: %t", err, tiering.MayHaveBacklog())
	}
}
