package actors

import (
	"errors"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

func TestBrokersReportUsage(t *testing.T) {
	c := newMixedCluster(t, Limits{}, catalog.NewestLevel, catalog.NewestLevel, catalog.NewestLevel)
	observer, reporter, victim := c.brokers[0], c.brokers[1], c.brokers[2]
	reporter.disk.space = partitions.Space{Free: 700 << 20, Total: 1000 << 20}
	c.create(observer, "orders", 6, c.brokers...)
	c.pass(5 * time.Second)
	want := partitions.Usage{DiskFree: 700 << 20, DiskTotal: 1000 << 20, DiskReserve: 50 << 20}
	if got := observer.seen(reporter.id).Usage; got == nil || *got != want {
		t.Fatalf("usage %+v, want %+v", got, want)
	}
	c.split(victim, observer, true)
	c.split(victim, reporter, true)
	c.until("six partitions and the catalog are under-replicated", func() bool {
		return observer.seen(observer.id).Usage.UnderReplicated+observer.seen(reporter.id).Usage.UnderReplicated == 7
	})
	c.until("no usage of the broker that is down", func() bool { return observer.seen(victim.id).Usage == nil })
}

func TestNegativeUsageIsMalformed(t *testing.T) {
	_, body, _ := openFrame(usageFrame(partitions.Usage{UnderReplicated: -1}))
	if _, err := body.usage(); !errors.Is(err, partitions.ErrMalformed) {
		t.Errorf("got %v", err)
	}
}
