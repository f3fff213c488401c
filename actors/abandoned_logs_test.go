package actors

import (
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// keepingDisk is a memoryDisk that keeps abandoned logs. Each has 100 MiB.
type keepingDisk struct {
	*memoryDisk
	kept []partitions.AbandonedLog
}

func (d *keepingDisk) Abandon(p id.Partition, r id.Replica, now id.Timestamp) (string, error) {
	d.kept = append(d.kept, partitions.AbandonedLog{Path: p.String(), Since: now, Bytes: 100 << 20})
	return p.String(), d.Remove(p, r)
}

func (d *keepingDisk) HasAbandoned() bool { return len(d.kept) > 0 }

func (d *keepingDisk) Abandoned() ([]partitions.AbandonedLog, error) {
	return slices.Clone(d.kept), nil
}

func (d *keepingDisk) DeleteAbandoned(l partitions.AbandonedLog) error {
	d.kept = slices.DeleteFunc(d.kept, func(k partitions.AbandonedLog) bool { return k == l })
	return nil
}

func TestReturningBrokersKeepAbandonedLogs(t *testing.T) {
	c, p := lostMajority(t, "a")
	if err := c.brokers[0].recover(p, 0); err != nil {
		t.Fatal(err)
	}
	c.until("doomed", func() bool { return len(c.brokers[0].node.Router().Catalog().Doomed) > 0 })
	c.configure = func(b *testBroker, o *Options) {
		b.disk.space = partitions.Space{Free: 500 << 20, Total: 1000 << 20}
		o.Seams.Disk, o.Limits.AbandonedRetention = &keepingDisk{memoryDisk: b.disk}, 15*time.Second
	}
	filling, idle := c.brokers[3], c.brokers[4]
	filling.start()
	idle.start()
	c.until("set aside", func() bool { return filling.node.AbandonedBytes() > 0 && idle.node.AbandonedBytes() > 0 })
	c.until("forgotten", func() bool { return len(c.brokers[0].node.Router().Catalog().Doomed) == 0 })

	filling.disk.space.Free = 140 << 20
	c.pass(2 * time.Second)
	if f, i := filling.node.AbandonedBytes(), idle.node.AbandonedBytes(); f != 0 || i != 100<<20 {
		t.Errorf("the filling disk keeps %d bytes, and the other one %d", f, i)
	}
	c.pass(15 * time.Second)
	if n := idle.node.AbandonedBytes(); n != 0 {
		t.Errorf("%d bytes outlive their retention", n)
	}
}

func TestOnlyRecoveriesAbandonLogs(t *testing.T) {
	c, p := lostMajority(t, "a")
	before := c.brokers[0].node.Router().Catalog()
	if err := c.brokers[0].recover(p, 0); err != nil {
		t.Fatal(err)
	}
	after := c.brokers[0].node.Router().Catalog()
	a, _ := after.Assignment(p)
	r := a.Recoveries[0]
	for name, test := range map[string]struct {
		state   *catalog.State
		replica id.Replica
		want    bool
	}{
		"given up":               {after, r.GivenUp[0].Replica, true},
		"moved away earlier":     {after, 1, true},
		"survivor":               {after, r.Survivor.Replica, false},
		"moved away later":       {after, r.Heir, false},
		"moved without recovery": {before, r.GivenUp[0].Replica, false},
		"deleted topic":          {&catalog.State{}, r.GivenUp[0].Replica, false},
	} {
		if got := isAbandoned(test.state, p, test.replica); got != test.want {
			t.Errorf("%s: abandoned is %v", name, got)
		}
	}
}

func TestAbandonedLogsStayByDefault(t *testing.T) {
	const year = 365 * 24 * 60 * 60 * 1000
	logs := []partitions.AbandonedLog{{Since: 0, Bytes: 800}}
	got := expiryReasons(logs, &DefaultLimits, year, partitions.Space{Free: 150, Total: 1000}, 50)
	if got[0] != "" {
		t.Errorf("deleted because %s", got[0])
	}
}

func TestLimitsOfAbandonedLogs(t *testing.T) {
	logs := []partitions.AbandonedLog{{Since: 0, Bytes: 100}, {Since: 1, Bytes: 100}, {Since: 2, Bytes: 300}}
	for name, test := range map[string]struct {
		now                id.Timestamp
		limit, free, total int64
		want               [3]string
	}{
		"at every limit":       {1000, 0, 150, 1000, [3]string{}},
		"too old":              {1001, 0, 150, 1000, [3]string{"retention"}},
		"clock set back":       {-5000, 0, 150, 1000, [3]string{}},
		"too large together":   {2, 499, 150, 1000, [3]string{"abandoned_bytes"}},
		"one is too large":     {2, 299, 150, 1000, [3]string{2: "abandoned_bytes"}},
		"close to the reserve": {2, 0, 149, 1000, [3]string{"full"}},
		"full":                 {2, 0, 0, 1000, [3]string{"full", "full"}},
	} {
		limits := Limits{AbandonedRetention: time.Second, AbandonedBytes: test.limit}
		got := expiryReasons(logs, &limits, test.now, partitions.Space{Free: test.free, Total: test.total}, 50)
		for i, want := range test.want {
			if (got[i] == "") != (want == "") || !strings.Contains(got[i], want) {
				t.Errorf("%s: log %d has the reason %q, want %q", name, i, got[i], want)
			}
		}
	}
}
