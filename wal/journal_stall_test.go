package wal

import (
	"testing"
	"time"

	"troupe/wal/internal/device"
	"troupe/wal/internal/format"
)

func TestFullJournalOfACongestedDeviceStalls(t *testing.T) {
	for _, c := range []struct {
		name      string
		end       func(r *journalRig, release []func())
		overflows int64
	}{
		{"until the release", func(r *journalRig, release []func()) { r.jobs = release }, 0},
		{"for a limited time", func(r *journalRig, _ []func()) { r.directory.TickJournal(maxStall + 1) }, 2},
		{"until the release fails", func(r *journalRig, release []func()) {
			r.failing(format.IdentityName, StepWrite)
			r.jobs = release
		}, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newJournalRig(t, 2, Options{})
			r.directory.journal.Tick(1, device.Load{Known: true, Utilization: 1, WriteLatency: time.Second})
			var release []func()
			for range 12 {
				r.submit(0, 100)
				r.runJob(0)
				release, r.jobs = append(release, r.jobs...), nil
			}
			first := r.submit(0, 100)
			r.runJobs()
			second := r.submit(1, 100)
			r.directory.TickJournal(maxStall)
			if r.runJobs(); *first || *second || r.cache.syncs["segment"] > 0 {
				t.Fatalf("the commits did not wait: %v", r.cache.syncs)
			}
			c.end(r, release)
			r.runJobs()
			if stats := r.directory.JournalStats(); !*first || !*second || stats.Overflows != c.overflows {
				t.Errorf("acknowledged: %v and %v, with %+v", *first, *second, stats)
			}
			r.powerLoss().verify()
		})
	}
}
