package wal

import (
	"testing"
	"time"

	"troupe/wal/internal/device"
)

func TestSaturation(t *testing.T) {
	type second struct{ groups, pauses, journaledMB, bypassedMB int64 }
	slow, relieved, light := second{20, 0, 50, 0}, second{200, 0, 40, 35}, second{300, 200, 15, 5}
	for _, c := range []struct {
		name        string
		first, then second
		seconds     int
		want        bool
	}{
		{"idle", second{}, second{}, 1, false},
		{"fast disk", light, second{500, 0, 400, 0}, 1, false},
		{"high latency", light, second{20, 0, 1, 0}, 1, false},
		{"bursts", light, second{20, 10, 50, 0}, 1, false},
		{"saturated", light, slow, 1, true},
		{"relieved under the same load", slow, relieved, 60, true},
		{"capacity has expired", slow, relieved, 610, false},
		{"brief lull", slow, light, 1, true},
		{"load has dropped", slow, light, 2, false},
	} {
		var s saturation
		for i, load := 0, c.first; i <= c.seconds; i, load = i+1, c.then {
			s.groups, s.pauses, s.bytes = load.groups, load.pauses, load.journaledMB*1e6
			s.bypassed.Store(load.bypassedMB * 1e6)
			s.tick(time.Duration(i+1)*time.Second, device.Load{}, defaultJournalRecordBytes)
		}
		if got := s.on.Load(); got != c.want {
			t.Errorf("%s: saturated is %v", c.name, got)
		}
	}
}

func TestSlowGroupsNeedACongestedDevice(t *testing.T) {
	for load, want := range map[device.Load]bool{
		{Known: true, Utilization: 0.98, WriteLatency: 8 * time.Millisecond}: true,
		{Known: true, Utilization: 0.98, WriteLatency: time.Millisecond}:     false,
		{Known: true, Utilization: 0.6, WriteLatency: 8 * time.Millisecond}:  false,
	} {
		s := saturation{groups: 20, bytes: 50e6}
		if s.tick(time.Second, load, defaultJournalRecordBytes); s.on.Load() != want || (s.congestedUntil > 0) != want {
			t.Errorf("%+v: saturated is %v, and congested until %v", load, s.on.Load(), s.congestedUntil)
		}
	}
}

func TestSaturatedLogSyncsWhatItHasCollected(t *testing.T) {
	r := newJournalRig(t, 2, Options{JournalRecordBytes: 2500})
	r.commit(0, 100)  // grows the file
	r.commit(1, 3000) // syncs the term
	clear(r.cache.syncs)
	r.directory.journal.saturation.on.Store(true)
	for range 2 {
		r.commit(1, 900)
		r.commit(1, 900)
		r.wantSyncs(map[string]int{"journal-1": 2})
		r.commit(1, 900)
		r.wantSyncs(map[string]int{"segment": 1})
	}
	r.commit(1, 1700)
	r.wantSyncs(map[string]int{"segment": 1})
	r.powerLoss().verify()
}

func TestReleaseSkipsALogThatHasSyncedItself(t *testing.T) {
	for name, sizes := range map[string][]int{"before its next record": {2000, 100}, "after it": {100, 2000}} {
		t.Run(name, func(t *testing.T) {
			r := newJournalRig(t, 1, Options{JournalRecordBytes: 1000, Saturated: func() bool { return true }})
			r.commit(0, 100)
			r.directory.TickJournal(defaultJournalAge)
			r.runJob(0) // starts the next generation
			flush := r.jobs
			r.jobs = nil
			for _, size := range sizes {
				r.commit(0, size)
			}
			if r.directory.journal.holdsBack(r.logs[0]) {
				t.Error("the release must wait for the log")
			}
			clear(r.cache.syncs)
			r.jobs = flush
			r.runJobs()
			if got := r.storedJournal().Generation; got != 2 || r.cache.syncs["segment"] != 0 {
				t.Errorf("generation %d after the syncs %v", got, r.cache.syncs)
			}
			r.powerLoss().verify()
		})
	}
}

func TestReleaseDoesNotHurryOnAnIdleDevice(t *testing.T) {
	r := newJournalRig(t, 1, Options{JournalRecordBytes: 1000})
	r.commit(0, 100)
	r.directory.TickJournal(defaultJournalAge)
	r.runJob(0) // starts the next generation
	r.jobs = nil
	for _, size := range []int{2000, 100, 2000} {
		r.commit(0, size)
	}
	if !r.directory.journal.holdsBack(r.logs[0]) {
		t.Error("the release skips the log")
	}
}
