package wal

import "testing"

func TestSaturatedLogSyncsWhatItHasCollected(t *testing.T) {
	r := newJournalRig(t, 2, Options{JournalRecordBytes: 2500, Saturated: func() bool { return true }})
	r.commit(0, 100)  // grows the file
	r.commit(1, 3000) // syncs the term
	clear(r.cache.syncs)
	r.directory.TickJournal(0)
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
			if r.directory.journal.Membership(r.logs[0].owner).HoldsBack {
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
	if !r.directory.journal.Membership(r.logs[0].owner).HoldsBack {
		t.Error("the release skips the log")
	}
}
