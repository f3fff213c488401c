package answers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareFetchSuite covers ShareFetch and ShareAcknowledge. Each sequence has a group and a topic of
// its own, and two members.
func shareFetchSuite() suite {
	var all []sequence
	add := func(name string, version int16, steps func(g *shareGroup, a, b *shareMember) []step) {
		g := &shareGroup{name: fmt.Sprint("share-", name, "-", version), version: version}
		all = append(all, sequence{fmt.Sprint(name, ", version ", version), steps(g, g.member("a"), g.member("b"))})
	}
	for version := int16(1); version <= 2; version++ {
		add("epochs", version, shareEpochs)
		add("types", version, shareTypes)
	}
	add("states", 2, shareStates)
	add("modes", 2, shareModes)
	add("sizes", 2, shareSizes)
	add("closing", 2, shareClosing)
	add("partitions", 2, sharePartitions)
	add("names", 2, shareNames)
	add("renewal", 2, shareRenewal)
	add("failing", 2, shareFailing)
	add("start", 2, shareStart)
	add("resets", 2, shareResets)
	add("locks", 2, shareLocks)
	add("dead", 2, shareDeadLetters)
	add("ranges", 2, shareRanges)
	add("minimum", 2, shareMinBytes)
	add("unnamed", 2, shareUnnamed)
	add("unset-latest", 2, shareNegativeReset(-1, "latest"))
	add("unset-earliest", 2, shareNegativeReset(-1, "earliest"))
	add("unset-duration", 2, shareNegativeReset(-1, "by_duration:P36500D"))
	add("negative", 2, shareNegativeReset(-2, "latest"))
	return suite{name: "share-fetch", setUp: (*broker).coordinateShares, concurrent: true, sequences: all}
}

// noting extends the name of a step, so that a row of testdata/differences.md can match it alone.
func noting(suffix string, s step) step { return step{s.name + suffix, s.run} }

// coordinateShares waits until Kafka has created and loaded its topic of share group state.
func (b *broker) coordinateShares() {
	if !b.slow {
		return
	}
	b.coordinate()
	g := &shareGroup{name: "share-first", version: 2}
	g.create(1).run(b)
	b.until("share state", func() bool { return len(g.reset(0).run(b)) == 0 })
}

func shareEpochs(g *shareGroup, a, _ *shareMember) []step {
	return []step{
		g.create(3), g.reset(0),
		a.fetch(atEpoch(1), adding(0)), a.fetch(atEpoch(-1)), a.fetch(atEpoch(-2)),
		a.acknowledge(atEpoch(0)), a.acknowledge(atEpoch(1)), a.acknowledge(atEpoch(-1)),
		a.fetch(atEpoch(0), acks(0, 0, accept)),
		a.fetch(adding(0)), a.fetch(), a.fetch(atEpoch(1)), a.fetch(atEpoch(9)), a.fetch(atEpoch(-2)),
		a.acknowledge(atEpoch(0), acks(0, 0, accept)), a.acknowledge(atEpoch(9), acks(0, 0, accept)),
		a.acknowledge(), a.acknowledge(adding(0)), a.acknowledge(acks(0, 0, accept)), a.fetch(),
		a.fetch(atEpoch(0), acks(1, 1, accept)), a.fetch(),
		a.fetch(atEpoch(0), adding(0)), a.fetch(acks(1, 1, accept)), // the locks stay
		a.fetch(atEpoch(-1), acks(2, 2, accept)), a.fetch(atEpoch(1)), g.lag(),
		a.fetch(atEpoch(0)), a.fetch(), a.fetch(atEpoch(-1), adding(0)), a.fetch(atEpoch(2)),
	}
}

func shareTypes(g *shareGroup, a, _ *shareMember) []step {
	return []step{
		g.create(20), g.reset(0), a.fetch(adding(0)),
		a.acknowledge(acks(0, 0)), a.acknowledge(acks(1, 0, accept)), a.acknowledge(acks(0, 2, accept, accept)),
		a.acknowledge(acks(0, 0, accept, accept)), a.acknowledge(acks(0, 0, 5)), a.acknowledge(acks(0, 0, -1)),
		a.acknowledge(acks(0, 0, renew)), a.acknowledge(acks(3, 4, accept), acks(0, 1, accept)),
		a.acknowledge(acks(0, 4, accept), acks(2, 6, accept)), a.acknowledge(acks(0, 4, accept), acks(4, 6, accept)),
		a.acknowledge(acks(-5, -2, accept)), a.fetch(acks(1, 0, accept)), g.lag(),
		a.acknowledge(acks(0, 5, accept, release, release, reject, gap, release), acks(8, 9, release)), a.fetch(), g.lag(),
		a.fetch(acks(1, 2, accept), acks(5, 19, accept)), g.lag(),
	}
}

func shareStates(g *shareGroup, a, b *shareMember) []step {
	return []step{
		g.create(5, 5, 5), g.reset(0), a.fetch(adding(0), about(5)), b.fetch(adding(0), about(5)),
		a.acknowledge(acks(5, 5, accept)), a.acknowledge(acks(3, 6, accept)), g.lag(),
		a.acknowledge(acks(2, 2, accept)), a.acknowledge(acks(2, 2, accept)), a.acknowledge(acks(1, 3, accept)),
		a.acknowledge(acks(0, 0, accept), acks(2, 2, accept)), g.lag(),
		a.acknowledge(acks(0, 1, accept)), a.acknowledge(acks(0, 1, accept)), a.acknowledge(acks(0, 3, accept)), g.lag(),
		a.acknowledge(acks(10, 10, accept)), a.acknowledge(acks(1000, 1001, accept)), b.acknowledge(acks(9, 12, accept)),
		b.acknowledge(acks(5, 1<<63-1, accept)), g.lag(),
		b.acknowledge(acks(5, 5, release)), b.acknowledge(acks(5, 5, accept)),
		a.fetch(acks(6, 6, accept)), // a failed acknowledgement does not stop the fetch
		a.acknowledge(acksIn(1, 0, 0, accept)),
	}
}

func shareModes(g *shareGroup, a, _ *shareMember) []step {
	mode := shareOption{"mode 2", func(r *kmsg.ShareFetchRequest) { r.ShareAcquireMode = 2 }}
	return []step{
		g.create(20, 20, 20, 20), g.reset(0),
		a.fetch(adding(0), about(5)), a.fetch(exactly(5)), a.fetch(exactly(20)), a.fetch(about(5)),
		a.fetch(about(0)), a.fetch(exactly(0)), a.fetch(about(-1)), a.fetch(), a.fetch(mode),
	}
}

func shareSizes(g *shareGroup, a, _ *shareMember) []step {
	bytes := func(n int32) shareOption {
		return shareOption{fmt.Sprint("MaxBytes ", n), func(r *kmsg.ShareFetchRequest) { r.MaxBytes = n }}
	}
	return []step{
		g.create(4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4), g.reset(0),
		a.fetch(adding(0), bytes(1)), a.fetch(about(16), batchSize(6)), a.fetch(exactly(8), batchSize(2)),
		a.fetch(about(8), batchSize(0)), a.fetch(bytes(0)), a.fetch(),
	}
}

// shareRanges shows where BatchSize splits the acquired records.
func shareRanges(g *shareGroup, a, _ *shareMember) []step {
	a.showsSplits = true
	return []step{
		g.create(slices.Repeat([]int{4}, 17)...), g.reset(2),
		a.fetch(adding(0), about(18), batchSize(6)), a.fetch(about(12), batchSize(4)), a.fetch(about(8), batchSize(1)),
		a.fetch(about(8), batchSize(8)), a.fetch(exactly(10), batchSize(2)),
	}
}

func shareMinBytes(g *shareGroup, a, _ *shareMember) []step {
	return []step{
		g.create(1), g.reset(0), a.fetch(adding(0)),
		g.write(0, 1), a.fetchAtLeast(1000, 300, acks(0, 0, accept)),
		g.write(0, 1), g.write(0, 1), a.fetchAtLeast(100, 8000),
		g.write(1, 1), a.fetchAtLeast(1000, 300, acks(1, 3, accept), adding(1)),
		g.write(1, 200), a.fetchAtLeast(1000, 8000), a.fetchAtLeast(0, 8000),
	}
}

// shareUnnamed fetches records with an empty group ID. It needs its own member ID, because shareNames
// opens and closes a session of that group at the same time.
func shareUnnamed(g *shareGroup, a, _ *shareMember) []step {
	unnamed := shareOption{"no group name", func(r *kmsg.ShareFetchRequest) {
		r.GroupID, r.MemberID = new(""), new("unnamed")
	}}
	return []step{
		g.create(1), a.fetch(unnamed, adding(0)), g.write(0, 2), a.fetch(unnamed),
		a.acknowledge(unnamed, acks(1, 2, accept)),
	}
}

// shareNegativeReset resets a group that has a position to a negative offset.
func shareNegativeReset(offset int64, policy string) func(g *shareGroup, a, _ *shareMember) []step {
	return func(g *shareGroup, a, _ *shareMember) []step {
		after := fmt.Sprint(" after a reset to ", offset)
		return []step{
			g.create(5), g.configure("share.auto.offset.reset", policy), g.reset(3), g.reset(offset), noting(after, g.lag()),
			noting(after, a.fetch(adding(0))), g.write(0, 1), noting(after, a.fetch()),
		}
	}
}

func shareClosing(g *shareGroup, a, b *shareMember) []step {
	return []step{
		g.create(4), g.reset(0), a.fetch(adding(0)), b.fetch(adding(0)),
		a.acknowledge(atEpoch(-1), acks(0, 0, accept)), b.fetch(waiting),
		b.fetch(atEpoch(-1), acks(1, 1, accept)), a.fetch(adding(0), waiting), b.fetch(adding(0)),
		a.disconnect(), b.fetch(waiting, exactly(1)), a.fetch(atEpoch(1)),
	}
}

func sharePartitions(g *shareGroup, a, b *shareMember) []step {
	return []step{
		g.create(2), g.reset(0), a.fetch(adding(0), adding(1)), a.fetch(), g.write(1, 2), a.fetch(),
		g.write(0, 1), a.fetch(forgetting(0)), a.fetch(), b.fetch(adding(0)), // forgetting releases nothing
		g.write(0, 1), a.fetch(acks(0, 0, accept), forgetting(0)), a.acknowledge(acks(1, 1, accept)), a.fetch(),
		a.fetch(adding(0)), a.fetch(adding(1)), a.fetch(forgetting(7)),
		a.fetch(adding(7)), a.fetch(), a.fetch(forgetting(7)), a.acknowledge(acksIn(7, 0, 0, accept)),
		a.fetch(acksIn(-1, 0, 0, accept)), a.fetch(forgetting(-1)),
		a.fetch(adding(0), ofUnknownTopic), a.fetch(atEpoch(0), adding(0), forgetting(0)),
		a.acknowledge(acks(0, 0, accept), ofUnknownTopic),
		{"DeleteTopics: share topic", func(b *broker) outcome { b.remove(g.name); return nil }},
		b.fetch(), noting(", deleted topic", b.acknowledge(acks(2, 2, accept))),
	}
}

func shareNames(g *shareGroup, a, _ *shareMember) []step {
	steps := []step{g.create(), g.reset(0)}
	for _, c := range []struct {
		what string
		name *string
	}{{"null", nil}, {"empty", new("")}, {"blank", new(" ")}, {"36 bytes", new(strings.Repeat("n", 36))}, {"37 bytes", new(strings.Repeat("n", 37))}} {
		member := shareOption{"member " + c.what, func(r *kmsg.ShareFetchRequest) { r.MemberID = c.name }}
		group := shareOption{"group " + c.what, func(r *kmsg.ShareFetchRequest) { r.GroupID = c.name }}
		steps = append(steps, a.fetch(atEpoch(0), member), a.acknowledge(atEpoch(-1), member),
			a.fetch(atEpoch(0), group), a.acknowledge(atEpoch(-1), group))
	}
	return steps
}

func shareRenewal(g *shareGroup, a, _ *shareMember) []step {
	flag := shareOption{"IsRenewAck with limits", func(r *kmsg.ShareFetchRequest) { r.IsRenewAck = true }}
	return []step{
		g.create(6), g.reset(0), g.configure("share.record.lock.duration.ms", "45000"),
		a.fetch(renewing, adding(0)), a.fetch(atEpoch(0), adding(0)), g.write(0, 1),
		a.fetch(renewing, acks(0, 1, renew)), a.fetch(renewing, acks(0, 2, accept, renew, release)), a.fetch(renewing),
		a.fetch(renewing, acks(3, 3, accept)), a.fetch(renewing, acks(2, 2, renew)),
		a.fetch(flag, acks(1, 1, renew)), a.fetch(atEpoch(0), adding(0)), a.fetch(acks(1, 1, renew)),
		a.acknowledge(renewing, acks(1, 1, renew)), a.acknowledge(renewing, acks(3, 3, renew)),
		a.acknowledge(renewing, acks(4, 4, accept)),
		g.configure("share.renew.acknowledge.enable", "false"),
		a.acknowledge(renewing, acks(1, 1, renew)), a.fetch(renewing, acks(1, 1, renew)), a.acknowledge(acks(1, 1, accept)),
	}
}

// shareFailing releases a batch until its records reach the delivery limit.
func shareFailing(g *shareGroup, a, _ *shareMember) []step {
	return []step{
		g.create(20), g.reset(0), a.fetch(adding(0)), a.acknowledge(acks(0, 19, release)),
		a.fetch(), a.acknowledge(acks(0, 19, release)), a.fetch(), a.acknowledge(acks(0, 19, release)),
		a.fetch(), a.fetch(), a.acknowledge(acks(0, 19, release)),
		a.fetch(), a.acknowledge(acks(0, 0, release)), a.fetch(), a.acknowledge(acks(1, 1, accept)), a.fetch(), g.lag(),
	}
}

func shareStart(g *shareGroup, a, b *shareMember) []step {
	return []step{
		g.create(3), g.lag(), a.join(), g.lag(), noting(" in a new group", a.fetch(adding(0))),
		g.write(0, 2), b.fetch(adding(0)), noting(" after the first fetch", g.lag()), g.reset(0),
		g.configure("share.auto.offset.reset", "earliest"), g.write(1, 2), a.fetch(adding(1)),
	}
}

func shareResets(g *shareGroup, a, _ *shareMember) []step {
	return []step{
		g.create(5, 5), g.reset(3), g.lag(), a.fetch(adding(0), about(1)), a.acknowledge(atEpoch(-1), acks(3, 4, accept)),
		g.trim(7), noting(", after the deletion", a.fetch(adding(0))), noting(", again after the deletion", a.fetch()),
		g.trim(9), a.acknowledge(atEpoch(-1), acks(7, 9, accept)), g.lag(),
		g.reset(12), noting(" beyond the end", g.lag()), a.fetch(adding(0)), g.write(0, 4), a.fetch(),
	}
}

// shareLocks holds one record while the others are accepted.
func shareLocks(g *shareGroup, a, _ *shareMember) []step {
	return []step{
		g.create(60, 60, 60), g.configure("share.partition.max.record.locks", "100"), g.reset(0),
		a.fetch(adding(0), exactly(500)), a.fetch(exactly(500)), a.acknowledge(acks(1, 99, accept)), a.fetch(exactly(10)),
	}
}

func shareDeadLetters(g *shareGroup, a, _ *shareMember) []step {
	return []step{
		g.create(3), g.deadLetters(), g.configure("errors.deadletterqueue.topic.name", "dlq."+g.name, "share.delivery.count.limit", "2"),
		g.reset(0), a.fetch(adding(0)), a.acknowledge(acks(0, 0, reject)), g.deadLetter(0),
		g.configure("errors.deadletterqueue.copy.record.enable", "true"),
		a.acknowledge(acks(1, 1, release)), a.fetch(), a.acknowledge(acks(1, 1, release)), g.deadLetter(1),
	}
}

// shareFetchScene has requests that need no session. shareFetchSuite has the others.
func shareFetchScene() scene {
	r := kmsg.NewPtrShareFetchRequest()
	r.GroupID, r.MemberID, r.ShareSessionEpoch = new("s"), new("m"), 1
	return scene{name: "share-sessions", requests: []sceneRequest{
		{"without a session", span(1, 2), r},
		{"without a session", span(1, 2), acknowledgementsOf(r)},
	}}
}
