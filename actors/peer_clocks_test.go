package actors

import (
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// keeping starts brokers that know each other's time, and creates a topic on only the last one,
// with a retention of one hour and two records.
func keeping(t *testing.T, n int) (*testCluster, *testBroker, id.Partition) {
	var programs []id.Level
	for range n {
		programs = append(programs, catalog.NewestLevel)
	}
	c := newMixedCluster(t, Limits{}, programs...)
	b := c.brokers[n-1]
	c.until("that the feature level rises", func() bool { return b.level() == catalog.NewestLevel })
	p := at(c.create(b, "orders", 1, b), 0)
	set := &responses[error]{}
	b.node.Router().AlterTopic(catalog.AlterTopic{Topic: p.Topic, Set: map[string]string{"retention.ms": "1h"}}, func(_ *catalog.Topic, err error) { set.take(err) })
	c.until("altered", func() bool { return len(set.all) > 0 })
	if err := set.only(t); err != nil {
		t.Fatal(err)
	}
	if a := b.produce(p, "a", "b"); a.Err != nil {
		t.Fatal(a.Err)
	}
	return c, b, p
}

// restart restarts a broker with a wall clock that is skew ahead.
func (b *testBroker) restart(skew id.Timestamp) {
	b.kill()
	b.skew = skew
	b.start()
}

func (b *testBroker) status(p id.Partition) partitions.Status {
	b.cluster.t.Helper()
	a := &responses[partitions.Status]{}
	b.node.Router().Describe(p, a.take)
	b.cluster.until("described", func() bool { return len(a.all) > 0 })
	return a.only(b.cluster.t)
}

// A leader that starts with its clock a day ahead deletes nothing and reports why. Retention
// resumes once the clock is corrected.
func TestRetentionPausesWhileTheClockIsWrong(t *testing.T) {
	for _, n := range []int{2, 3} {
		c, b, p := keeping(t, n)
		b.restart(day)
		c.pass(time.Minute)
		s := b.status(p)
		const why = "this broker's clock is 24 h ahead of the other brokers, so time-based retention is paused"
		if s.LogStart != 0 || !strings.Contains(s.Problem, why) {
			t.Fatalf("%d brokers: the log begins at %d, problem %q", n, s.LogStart, s.Problem)
		}
		if all := b.node.Problems(); len(all) != 1 || !strings.Contains(all[0], why) {
			t.Errorf("%d brokers: problems %q", n, all)
		}
		b.skew = 0
		c.pass(5 * time.Second)
		if s, all := b.status(p), b.node.Problems(); s.LogStart != 0 || s.Problem != "" || len(all) != 0 {
			t.Errorf("%d brokers, set right: the log begins at %d, problem %q, problems %q", n, s.LogStart, s.Problem, all)
		}
		c.now += id.Timestamp(time.Hour / time.Millisecond)
		c.pass(15 * time.Second)
		if s := b.status(p); s.LogStart != 2 {
			t.Errorf("%d brokers, an hour later: the log begins at %d, problem %q", n, s.LogStart, s.Problem)
		}
	}
}

// Records expire as long as most clocks, including the leader's, are right. A broker that is down
// does not delay that.
func TestRetentionWithSomeClocksWrong(t *testing.T) {
	t.Parallel()
	for name, happens := range map[string]func(others []*testBroker){
		"all are right":          func([]*testBroker) {},
		"another is ahead":       func(others []*testBroker) { others[0].restart(day) },
		"another is behind":      func(others []*testBroker) { others[0].restart(-day) },
		"another is down":        func(others []*testBroker) { others[0].kill() },
		"all are a little ahead": func(others []*testBroker) { others[0].skew, others[1].skew = 50_000, 55_000 },
	} {
		c, b, p := keeping(t, 3)
		happens(c.brokers[:2])
		b.restart(0)
		c.pass(time.Minute)
		if s := b.status(p); s.LogStart != 0 || s.Problem != "" {
			t.Errorf("%s: after a minute the log begins at %d, problem %q", name, s.LogStart, s.Problem)
		}
		c.now += id.Timestamp(time.Hour / time.Millisecond)
		c.pass(15 * time.Second)
		if s := b.status(p); s.LogStart != 2 || s.Problem != "" {
			t.Errorf("%s: after an hour the log begins at %d, problem %q", name, s.LogStart, s.Problem)
		}
	}
}

// A wrong clock stays untrusted after the brokers that disagreed with it have gone down.
func TestAWrongClockStaysWrongAlone(t *testing.T) {
	c, b, p := keeping(t, 2)
	b.restart(day)
	c.pass(5 * time.Second)
	c.brokers[0].kill()
	c.pass(time.Minute)
	if s := b.status(p); s.LogStart != 0 || s.Problem == "" {
		t.Fatalf("the log begins at %d, problem %q", s.LogStart, s.Problem)
	}
	b.skew = 0
	c.pass(5 * time.Second)
	if s := b.status(p); s.Problem != "" {
		t.Errorf("set right, problem %q", s.Problem)
	}
}

func TestDisagreement(t *testing.T) {
	const minute = id.Timestamp(60_000)
	for _, c := range []struct {
		others []id.Timestamp
		want   string
	}{
		{nil, ""},
		{[]id.Timestamp{2 * minute}, ""}, // each is a minute from the median
		{[]id.Timestamp{2*minute + 2}, "2 min behind"},
		{[]id.Timestamp{-minute, -minute}, ""},
		{[]id.Timestamp{-minute - 1, -minute - 1}, "1 min ahead of"},
		{[]id.Timestamp{-180 * minute, -181 * minute}, "3 h ahead of"},
		{[]id.Timestamp{0, 50 * day}, ""},
		{[]id.Timestamp{3 * day, 3 * day, 0, 3 * day}, "3 days behind"},
		{[]id.Timestamp{maxClockTime, -maxClockTime}, ""},
	} {
		got := disagreement(c.others)
		if c.want == "" && got != "" || !strings.Contains(got, c.want) {
			t.Errorf("others are %v ms ahead: %q, want %q", c.others, got, c.want)
		}
	}
}
