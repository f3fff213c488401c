package wal

import (
	"bytes"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

// pass ticks the journal as a broker does, and calls each, if it is not nil, before every tick.
func (r *journalRig) pass(d time.Duration, each func()) {
	for end := r.now + d; r.now < end; {
		if each != nil {
			each()
		}
		r.now += 500 * time.Millisecond
		r.directory.TickJournal(r.now)
		r.runJobs()
	}
}

// holder returns a file whose durable bytes have a batch of a story, or "".
func (r *journalRig) holder(s *story) string {
	for path := range r.cache.files() {
		for _, e := range s.entries {
			if bytes.Contains(r.cache.durable[path], e.Payload) {
				return filepath.Base(path)
			}
		}
	}
	return ""
}

// newErasureRig returns a rig with one log. It has just removed a second, whose story it returns,
// and whose batches were in three generations.
func newErasureRig(t *testing.T) (*journalRig, *story) {
	r := newJournalRig(t, 2, Options{JournalBytes: 2 << 20})
	for _, n := range []int{70, 3, 2} {
		r.age()
		for range n {
			r.commit(1, 777)
		}
		r.commit(0, 100)
	}
	gone := r.stories[1]
	must(t, r.logs[1].Discard())
	must(t, r.directory.Remove(rigReplica(1)))
	r.stories = r.stories[:1]
	if r.holder(gone) == "" {
		t.Fatal("the journal has nothing to erase")
	}
	return r, gone
}

func TestRemovedReplicaLeavesTheJournal(t *testing.T) {
	for _, other := range []string{"is written", "is idle", "rests"} {
		r, gone := newErasureRig(t)
		r.pass(35*time.Second, func() {
			if other == "is written" && r.now%(5*time.Second) == 0 {
				r.commit(0, 100)
			} else if other == "rests" {
				must(t, r.logs[0].Rest())
			}
		})
		if name := r.holder(gone); name != "" || len(r.errors) > 0 {
			t.Errorf("the other log %s: records are left in %q; errors: %v", other, name, r.errors)
		}
		r.powerLoss().verify()
		r.pass(time.Minute, nil)
		r.cache.before = func(s Step) error {
			t.Errorf("an idle journal does I/O: %v %s", s.Kind, s.Path)
			return nil
		}
		r.pass(5*time.Minute, nil)
		r.cache.before = nil
	}
}

func TestErasureSurvivesPowerLossAtEveryStep(t *testing.T) {
	r, _ := newErasureRig(t)
	random := rand.New(rand.NewPCG(1, 1))
	crash := func(Step) error {
		for _, named := range []bool{true, false} {
			files := r.cache.powerLoss(random, 50)
			if !named { // as if the identity file were from a backup
				identity := r.directory.stored(t)
				identity.Journal = JournalState{}
				files[format.IdentityName] = identity.AppendTo(nil)
			}
			after := layOutRig(t, r.options, files)
			after.stories = r.stories
			after.verify()
		}
		return nil
	}
	r.pass(35*time.Second, func() {
		if r.cache.before = nil; r.now%(5*time.Second) == 0 {
			r.commit(0, 100)
		}
		r.cache.before = crash
	})
	r.cache.before = nil
}

func TestFailedErasureRemovesTheJournal(t *testing.T) {
	for _, kind := range []fsys.StepKind{StepWrite, StepSync} {
		r, gone := newErasureRig(t)
		r.failing("journal-", kind)
		r.pass(15*time.Second, nil)
		if name := r.holder(gone); name != "" || len(r.errors) != 1 {
			t.Errorf("%v fails: records are left in %q; errors: %v", kind, name, r.errors)
		}
		r.commit(0, 100)
		r.powerLoss().verify()
	}
}

func TestDroppedSegmentIsErasedOnlyIfTheJournalHasIt(t *testing.T) {
	for _, overwritten := range []bool{false, true} {
		r := newJournalRig(t, 2, Options{})
		r.commit(1, 777)
		l, s := r.logs[1], r.stories[1]
		for i := 0; overwritten && i < 20; i++ {
			r.commit(0, 100)
		}
		s.commit(t, l)
		must(t, l.Compacted().Roll(s.offset))
		must(t, l.DropFront(s.baseAt(s.next-1)))
		steps := 0
		r.cache.before = func(s Step) error {
			if strings.HasPrefix(filepath.Base(s.Path), "journal-") {
				steps++
			}
			return nil
		}
		r.pass(35*time.Second, nil)
		if name := r.holder(s); name != "" || overwritten && steps > 0 {
			t.Errorf("overwritten %t: records are left in %q after %d steps", overwritten, name, steps)
		}
	}
}
