package actors

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/tier"
)

// move gives brokers a directory and an address for their next start. Each began with "".
func (s *site) move(directory, address string, brokers ...*testBroker) {
	before := s.configure
	s.configure = func(b *testBroker, o *Options) {
		if before(b, o); slices.Contains(brokers, b) {
			o.Site = tier.NewSite(b.id, directory, address)
		}
	}
}

func (s *site) wantSites(n int) {
	s.t.Helper()
	if keys := s.bucket.keys(tier.OwnerPrefix(0xc)); strings.Count(fmt.Sprint(keys), ".site") != n {
		s.t.Fatalf("the bucket has %q, want %d sites", keys, n)
	}
}

// movedCopy stops the cluster, and returns a stopped copy of it in other directories and at other addresses.
func (s *site) movedCopy() *site {
	s.upload(2)
	s.settle()
	s.crash()
	copied := s.snapshot()
	copied.move("copy", "copy", copied.brokers...)
	return copied
}

func TestCopyElsewhereLeavesAStoppedOwnerAlone(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		owner := newSite(t, brokers)
		copied := owner.movedCopy()
		if brokers > 1 { // as if an empty broker had joined the copy
			delete(owner.bucket.objects, tier.NewSite(owner.brokers[1].id, "", "").Key(0xc))
		}
		for range 2 {
			copied.boot()
			copied.pass(time.Second)
			copied.wantProblem("tiered storage needs a takeover")
			copied.settle()
			copied.crash()
		}
		copied.boot()
		copied.drill()
		copied.do(func(r *Router, done func(error)) {
			admin.New(r).AbandonPurges(func(_ []string, err error) { done(err) })
		})
		unset := catalog.AlterSettings{Scope: catalog.ScopeCluster, Unset: []string{catalog.RemoteStorageURL}}
		copied.do(func(r *Router, done func(error)) { admin.New(r).AlterSettings(unset, done) })
		copied.wantError(copied.setBucket(firstBucket), "troupe tier takeover")
		if len(copied.changed) > 0 {
			t.Fatalf("the copy has changed %q", copied.changed)
		}
		owner.boot()
		owner.upload(1)
		owner.wantRecords()
		owner.wantProblem("")
	}
}

func TestMovedClusterNeedsOneTakeover(t *testing.T) {
	t.Parallel()
	original := newSite(t, 3)
	s := original.movedCopy()
	original.boot()
	original.settle()
	s.boot()
	s.settle()
	s.wantProblem("tiered storage needs a takeover")
	s.wantError(s.takeOver("", false), "is running")

	s = original.movedCopy()
	s.boot()
	s.write()
	s.settle()
	s.wantError(s.takeOver("", false), "")
	s.wantError(s.repair(partitions.TierAdopt), "")
	s.upload(1)
	s.wantProblem("")
	s.crash()
	s.boot()
	s.upload(1)
	s.wantRecords()
	s.wantSites(3)
}

func TestRestartsThatNeedNoTakeover(t *testing.T) {
	s := newSite(t, 3)
	s.settle()
	restart := func(directory, address string, moved ...*testBroker) {
		t.Helper()
		s.crash()
		s.move(directory, address, moved...)
		s.boot()
		s.settle()
		s.wantProblem("")
		s.upload(1)
		s.wantSites(3)
	}
	restart("", "new", s.brokers...)
	restart("third", "third", s.brokers[:2]...)
	for _, b := range s.brokers {
		b.kill()
		s.move("fourth", "fourth", b)
		b.start()
		s.settle()
	}
	restart("fourth", "fifth", s.brokers...)
	s.wantRecords()
}

func TestSlowResponsesDoNotExtendAGrant(t *testing.T) {
	owner := newSite(t, 1)
	owner.settle()
	copied := owner.snapshot()
	owns := func(s *site) bool {
		_, err := s.brokers[0].node.routing.bucket.MayChange()
		return err == nil
	}
	owner.claimDelay = 2 * owner.limits.TierClaimWait
	owner.pass(time.Second)
	copied.boot()
	copied.until("the copy has claimed the bucket", func() bool { return owns(copied) })
	for range 100 {
		owner.pass(50 * time.Millisecond)
		if tenure, err := owner.brokers[0].node.routing.bucket.MayChange(); err == nil && tenure.Owner == 1 {
			t.Fatal("the earlier claim still grants access")
		}
	}
}

func TestReadOnlyCopyBacksOff(t *testing.T) {
	s := newSite(t, 1)
	s.crash()
	s.readOnly, s.changed = true, nil
	s.boot()
	s.pass(20 * s.limits.TierClaimWait)
	if len(s.changed) > 10 {
		t.Errorf("%d attempts to write", len(s.changed))
	}
	s.readOnly = false
	s.pass(7 * s.limits.TierClaimWait)
	s.upload(1)
}

// A store that is starting holds writes for a long time, and is then as fast as before.
func TestOutageIsNotTakenForASlowStore(t *testing.T) {
	for name, c := range map[string]struct {
		recovers bool
		from, to time.Duration // TierClaimWaits from the first response to the claim
	}{
		"outage":     {recovers: true, from: 2, to: 3},
		"slow store": {from: 7, to: 10},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1)
			wait := s.limits.TierClaimWait
			s.settle()
			s.crash()
			s.bucket.putTime, s.changed = wait, nil
			s.boot()
			s.until("asked for the owner", func() bool { return len(s.changed) > 0 })
			if c.recovers {
				s.bucket.putTime = 0
			}
			s.pass(wait + c.from*wait - wait/10)
			s.wantReadOnly()
			s.pass((c.to - c.from) * wait)
			s.bucket.putTime = 0
			if !slices.ContainsFunc(s.changed, func(key string) bool { return strings.HasSuffix(key, ".claim") }) {
				t.Fatalf("no claim after %v: %q", c.to*wait, s.changed)
			}
			s.upload(1)
		})
	}
}
