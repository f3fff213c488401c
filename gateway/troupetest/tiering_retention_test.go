package troupetest_test

import (
	"slices"
	"testing"
	"time"

	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// retention.ms also delays deletion after the append, so it is short here, and the records that are to
// stay have timestamps in the future.
func TestRetentionByAgeOverBothTiers(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1)
	o.tier(40)
	o.write(80, -time.Hour)
	o.alter("local.retention.ms=-1", "local.retention.bytes=20000")
	o.await("recent records are uploaded", func(p protocol.DescribedPartition) bool { return p.Tier.End >= 80 })
	first := o.segments()[0]
	o.alter("retention.ms=100", "local.retention.ms=-2")
	o.awaitLogStart(40)
	o.until("the first segment is deleted", func() bool { return !slices.Contains(o.segments(), first) })
	o.awaitNoOrphans()
	o.wantRecords(40)
}

func TestRetentionBySizeOverBothTiers(t *testing.T) {
	const limit = 100 << 10
	o := startTiered(t, 1, "local.retention.bytes=32768", "segment.ms=3600000")
	o.write(240, 0)
	p := o.await("the records are uploaded", func(p protocol.DescribedPartition) bool { return p.Tier.End >= 170 })
	if p.Tier.End > 210 {
		t.Errorf("the tier end is %d, which leaves less than local retention", p.Tier.End)
	}
	o.alter("retention.bytes=102400")
	p = o.await("both tiers are near the limit", func(p protocol.DescribedPartition) bool {
		return (240-p.LogStart)*tierValueBytes < limit+3*tierSegmentBytes && p.Tier.Bytes < limit
	})
	p = o.awaitNoOrphans()
	if kept := int(240-p.LogStart) * (tierValueBytes + 64); kept < limit || p.LogStart >= p.Tier.End {
		t.Errorf("%d bytes are left, from offset %d, with the tier %+v", kept, p.LogStart, p.Tier)
	}
	if got := o.fetchOnce(0); got.Err == nil || got.Err.Code != protocol.CodeOffsetOutOfRange {
		t.Errorf("a fetch below the log start returned %v", got.Err)
	}
	o.wantRecords(int(p.LogStart))
}

func TestRetentionContinuesInAnOutage(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for name, settings := range map[string][]string{
		"age":  {"retention.ms=100", "local.retention.ms=-2"},
		"size": {"retention.bytes=20000"},
	} {
		t.Run(name, func(t *testing.T) {
			o := startTiered(t, 1)
			o.tier(40)
			o.store.Fail(troupetest.StoreAll, errOutage)
			o.Broker(0).Restart(t) // the manifest is no longer cached
			o.write(120, 2*time.Hour)
			o.write(4, -time.Hour)
			o.alter(settings...)
			o.await("local records are deleted", func(p protocol.DescribedPartition) bool { return p.LogStart >= 120 })
			o.awaitFreed(0, 24)
			old := o.segments()
			o.store.Fail(0, nil)
			o.until("the expired segments are deleted", func() bool {
				return !slices.ContainsFunc(o.segments(), func(url string) bool { return slices.Contains(old, url) })
			})
			o.awaitProblem("")
		})
	}
}

func TestDeleteTieredRecords(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1)
	before := o.tier(100)
	o.write(8, 0)
	o.deleteRecords(50)
	o.wantRecords(50)
	o.await("segments are dropped", func(p protocol.DescribedPartition) bool { return p.Tier.Bytes < before.Tier.Bytes*3/4 })
	o.awaitNoOrphans()
	o.Broker(0).Restart(t)
	o.wantRecords(50)
	if got := o.fetchOnce(49); got.Err == nil || got.Err.Code != protocol.CodeOffsetOutOfRange {
		t.Errorf("a fetch below the log start returned %v", got.Err)
	}

	o.deleteRecords(102)
	o.until("no segment is left", func() bool { return len(o.segments()) == 0 })
	o.wantRecords(102)
	o.alter("local.retention.ms=1")
	o.awaitTierEnd(108)
	o.wantRecords(102)
}

func TestDisablingTieredStorage(t *testing.T) {
	testenv.Long(t)
	o := startTiered(t, 1)
	o.tier(40)
	o.alter("remote.log.copy.disable=true", "local.retention.ms=-2")
	o.write(40, 2*time.Hour)
	// A new leader lists its objects twice, and would have uploaded in between.
	o.Broker(0).Restart(t)
	puts, lists := o.store.Calls(troupetest.StorePut), o.store.Calls(troupetest.StoreList)
	o.until("the leader has listed its objects", func() bool { return o.store.Calls(troupetest.StoreList) >= lists+2 })
	if p := o.describe(); p.Tier.End != 40 || p.Tier.Backlog != 0 || o.store.Calls(troupetest.StorePut) != puts {
		t.Errorf("uploads have continued: %+v", p.Tier)
	}
	o.wantRecords(0)

	o.alter("remote.storage.enable=false", "remote.log.copy.disable=false", "remote.log.delete.on.disable=true")
	o.awaitLogStart(40)
	o.until("no segment is left", func() bool { return len(o.segments()) == 0 })
	o.wantRecords(40)

	o.alter("remote.storage.enable=true", "local.retention.ms=3600000")
	if p := o.awaitTierEnd(80); p.LogStart != id.Offset(40) {
		t.Errorf("the log starts at %d", p.LogStart)
	}
	o.wantRecords(40)
}
