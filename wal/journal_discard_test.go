package wal

import "testing"

func TestReleaseWaitsForTheRemovalOfADiscardedLog(t *testing.T) {
	for _, removed := range []bool{true, false} {
		r := newJournalRig(t, 2, Options{})
		r.commit(0, 100)
		r.commit(1, 100)
		before := r.storedJournal()
		r.now += defaultJournalAge
		r.directory.TickJournal(r.now)
		must(t, r.logs[1].Discard())
		r.runJobs()
		p, replica := rigReplica(1)
		if !r.directory.journal.Membership(replica).Abandoned || r.storedJournal() != before {
			t.Fatal("the discarded log's records were replayed or released")
		}
		if removed {
			must(t, r.directory.Remove(p, replica))
			r.stories = r.stories[:1]
		} else {
			r.now += removalWait
		}
		r.directory.TickJournal(r.now)
		r.runJobs()
		if r.storedJournal() == before {
			t.Errorf("removed is %v: the generation was not released", removed)
		}
		r.powerLoss().verify()
	}
}
