package replica_test

import (
	"slices"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/replica"
	"troupe/partitions/tier"
)

// inheritedMillis is above RetentionGrace, which would otherwise keep a backfill for the whole period.
const inheritedMillis = 3_600_000

// inheritingGroup is a sole replica whose retention is inherited.
type inheritingGroup struct {
	*tieredGroup
	settings partitions.Settings
	holders  []partitions.Holder
	survey   *replica.Survey
	answer   queues.Answer // the last one
}

func newInheritingGroup(t *testing.T) *inheritingGroup {
	g := &inheritingGroup{tieredGroup: &tieredGroup{newGroup(t, 1, 1), &tier.Manifest{Partition: id.Partition{Topic: 16}}}}
	g.settings = partitions.Settings{
		MaxBatchBytes: 1 << 20, Retention: partitions.Retention{ByAge: true, Millis: inheritedMillis, Inherited: true},
	}
	config := &queues.Config{Topic: 16, MaxLocks: 10, DeliveryLimit: 5}
	g.now, g.plain = 100*inheritedMillis, true
	g.configure = func(o *replica.Options) {
		o.Settings, o.DatesRecords = g.settings, func() bool { return true }
		o.Holders = func() []partitions.Holder { return g.holders }
		o.Queues = func(queues.ID) (*queues.Config, bool) { return config, false }
	}
	g.observe = func(_ id.Replica, o *replica.Outbox) {
		if o.Survey != nil {
			g.survey = o.Survey
		}
		for _, a := range o.Queued {
			g.answer = a.Answer
		}
	}
	g.reopen()
	return g
}

func (g *inheritingGroup) replica() *replica.Replica { return g.members[1].replica }

func (g *inheritingGroup) reopen() {
	g.crash(1)
	g.start(1)
	g.lead()
}

func (g *inheritingGroup) commit() {
	g.collect(1)
	g.settle()
}

// append writes a record whose timestamp is some time from now.
func (g *inheritingGroup) append(lead id.Timestamp) {
	g.requests++
	b := batch.NewBuilder(batch.None)
	b.Append(g.now+lead, nil, []byte("job"), nil)
	data, _ := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	g.pending[g.requests] = "job"
	g.replica().Produce(partitions.Produce{
		Request: g.requests, Batch: slices.Clone(data), Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
	}, moment(g.now))
	g.commit()
}

// search lets some sixths of the period pass, and then finds the expired records. It deletes none.
func (g *inheritingGroup) search(sixths id.Timestamp) {
	g.replica().Retain(moment(g.now), true)
	g.finishSurvey()
	g.now += sixths*inheritedMillis/6 + 1000
	g.replica().Retain(moment(g.now), true)
	g.finishSurvey()
}

func (g *inheritingGroup) finishSurvey() {
	if g.commit(); g.survey == nil {
		return
	}
	if err := g.survey.Run(replica.WithTier(g.members[1].log, tier.View{State: g.replica().Tiering().State()})); err != nil {
		g.t.Fatal(err)
	}
	g.replica().Surveyed(g.survey, moment(g.now))
	g.survey = nil
	g.commit()
}

// expectStart is search, followed by the deletion.
func (g *inheritingGroup) expectStart(sixths id.Timestamp, want id.Offset) {
	g.t.Helper()
	if g.search(sixths); g.replica().BeginExpiry(moment(g.now)) {
		g.replica().FinishExpiry(true, moment(g.now))
		g.commit()
	}
	if got := g.replica().Status().LogStart; got != want {
		g.t.Fatalf("the log starts at %d, want %d", got, want)
	}
}

// request sends a request for the queue 1, and does not commit it.
func (g *inheritingGroup) request(r queues.Request) {
	g.requests++
	r.Queue = 1
	g.replica().Queues().Handle(g.requests, r, moment(g.now))
}

// longAgo is the lead of a backfilled record.
const longAgo = -50 * inheritedMillis

func TestInheritedRetentionCountsFromTheLaterOfTimestampAndAppend(t *testing.T) {
	g := newInheritingGroup(t)
	g.append(longAgo)
	g.append(longAgo)
	g.expectStart(3, 0)
	g.append(longAgo)
	g.append(inheritedMillis)
	g.reopen()
	g.expectStart(2, 0)
	g.expectStart(1, 2)
	g.expectStart(3, 3)
	g.expectStart(5, 3)
	g.expectStart(1, 4)

	g.settings.Retention.Inherited = false
	g.reopen()
	g.append(longAgo)
	g.expectStart(1, 5)
}

func TestTieredBackfillExpiresByItsDates(t *testing.T) {
	g := newInheritingGroup(t)
	g.settings.Tiering.Used = true
	upload := func() {
		g.append(longAgo)
		g.propose(1, g.pack(1))
		g.tick(5)
		g.reopen()
	}
	upload()
	g.expectStart(3, 0)
	upload()
	if first := g.firstInLog(1); first != 2 {
		t.Fatalf("the log still has the entries from offset %d on", first)
	}
	g.expectStart(2, 0)
	g.expectStart(1, 1)
	g.append(longAgo)
	g.expectStart(2, 1)
	g.expectStart(1, 2)
}

func TestExpiryRaces(t *testing.T) {
	begin := func(t *testing.T) *inheritingGroup {
		g := newInheritingGroup(t)
		g.append(0)
		g.append(0)
		g.request(queues.Request{Op: queues.OpStart, Offset: 2})
		g.commit()
		g.holders = []partitions.Holder{{Name: "mail", Queue: 1}}
		if g.search(6); !g.replica().BeginExpiry(moment(g.now)) {
			t.Fatal("nothing has expired")
		}
		return g
	}
	redrive := queues.Request{Op: queues.OpRedrive, Spans: []queues.Span{{First: 1, Next: 2}}}
	for name, c := range map[string]struct {
		before, after func(*inheritingGroup)
		stale         bool
		start         id.Offset
	}{
		"none":          {start: 2},
		"stale catalog": {stale: true},
		"new queue": {before: func(g *inheritingGroup) {
			g.holders = append(g.holders, partitions.Holder{Name: "new", Queue: 2})
		}},
		"uncommitted redrive": {before: func(g *inheritingGroup) { g.request(redrive) }, start: 1},
		"late redrive":        {after: func(g *inheritingGroup) { g.request(redrive) }, start: 2},
	} {
		t.Run(name, func(t *testing.T) {
			g := begin(t)
			if c.before != nil {
				c.before(g)
			}
			g.replica().FinishExpiry(!c.stale, moment(g.now))
			if c.after != nil {
				c.after(g)
			}
			g.commit()
			if got := g.replica().Status().LogStart; got != c.start {
				t.Errorf("the log starts at %d, want %d", got, c.start)
			}
			if r := g.answer.Redriven; len(r) > 0 && r[0].First < c.start {
				t.Errorf("the deleted records %v count as redriven", r)
			}
		})
	}
}

func TestKeptJobHoldsRetentionUntilItIsDiscarded(t *testing.T) {
	g := newInheritingGroup(t)
	for range 3 {
		g.append(0)
	}
	kept := []queues.Span{{First: 1, Next: 2}}
	g.request(queues.Request{Op: queues.OpReset, Offset: 3, Kept: kept})
	g.holders = []partitions.Holder{{Name: "mail", Queue: 1}}
	g.expectStart(6, 1)
	g.reopen()
	g.expectStart(6, 1)
	g.request(queues.Request{Op: queues.OpDiscardKept, Spans: kept})
	g.expectStart(1, 3)
}

func TestZoneHoldsOnlyIfItsRecordsCouldExpire(t *testing.T) {
	for lead, want := range map[id.Timestamp]id.Offset{0: 0, 2 * inheritedMillis: 1} {
		g := newInheritingGroup(t)
		g.append(0)
		waiting := queues.Cursor{Time: g.now + lead, Offset: 1}
		g.append(lead)
		zone := queues.Zone{Span: queues.Span{Next: 2}, Count: 1, Cursor: waiting, Latest: waiting.Time}
		g.request(queues.Request{Op: queues.OpReset, Offset: 2, Zones: []queues.Zone{zone}})
		g.holders = []partitions.Holder{{Name: "mail", Queue: 1}}
		g.expectStart(6, want)
		if holds := g.replica().Holds(); (len(holds) == 1) != (want == 0) {
			t.Errorf("due in %d ms: holds %+v", lead, holds)
		}
	}
}
