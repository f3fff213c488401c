package wal

import (
	"testing"
	"time"

	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A single broker runs for a while with a wrong clock. Once that is corrected, records and tombstones
// stay for as long as the settings say, and not much longer.
func TestCompactionAfterAWrongClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for name, offset := range map[string]time.Duration{"ahead": year, "behind": -year} {
		t.Run(name, func(t *testing.T) {
			k, settings := newKeyedLog(t, Options{}), keyedSettings
			defer func() { must(t, k.log.Discard()) }()
			c, hour := &settings.Compaction, time.Hour.Milliseconds()
			c.MinLag, c.MaxLag, c.DeleteRetention = hour, hour, hour
			restart := func(jump time.Duration) {
				k.replica.SaveCheckpoint()
				must(t, k.settle())
				must(t, k.log.Close())
				k.now.Time, k.log = k.now.Time+id.Timestamp(jump.Milliseconds()), k.open()
				k.lead()
				k.replica.Configure(settings)
			}
			pass := func(minutes int, compacted, purged bool) {
				t.Helper()
				for range minutes {
					k.now.Time, k.now.Elapsed = k.now.Time+60_000, k.now.Elapsed+time.Minute
					k.replica.Compaction().Tick(k.now, true)
					must(t, k.settle())
					must(t, k.finish())
				}
				if m := k.manifest(); (m.Through > 0) != compacted || (m.Purged > 0) != purged {
					t.Fatalf("compacted through %d, and purged through %d", m.Through, m.Purged)
				}
			}
			restart(50 * year)
			restart(max(offset, 0))
			k.produce(10)
			restart(min(offset, 0))
			pass(15, false, false)
			k.produce(20)
			restart(-offset)
			pass(59, false, false)
			pass(16, true, false)
			pass(44, true, false)
			pass(20, true, true)
		})
	}
}

// The repair of a time in the future restarts all ages, also for a plan that is under way.
func TestPlanDoesNotOutliveARedate(t *testing.T) {
	k, settings := newKeyedLog(t, Options{}), keyedSettings
	defer func() { must(t, k.log.Discard()) }()
	lag := (replica.JumpTrust + 30*time.Second).Milliseconds() // ends in the minute of the repair
	settings.Compaction.MinLag, settings.Compaction.MaxLag = lag, lag
	for _, jump := range []time.Duration{24 * time.Hour, -24 * time.Hour} {
		k.produce(10)
		must(t, k.log.Close())
		k.now.Time, k.log = k.now.Time+id.Timestamp(jump.Milliseconds()), k.open()
		k.lead()
	}
	k.replica.Configure(settings)
	began := k.now.Elapsed
	for k.manifest().Through == 0 && k.now.Elapsed-began < time.Hour {
		k.now.Time, k.now.Elapsed = k.now.Time+60_000, k.now.Elapsed+time.Minute
		k.replica.Compaction().Tick(k.now, true)
		must(t, k.settle())
		must(t, k.finish())
	}
	if took := k.now.Elapsed - began; took != 22*time.Minute {
		t.Errorf("compacted after %v, want 11 minutes after the repair at 11 minutes", took)
	}
}
