package actors

import (
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// restartAt restarts all brokers in their directories, at an address.
func (s *site) restartAt(address string) {
	s.settle()
	s.crash()
	s.move("", address, s.brokers...)
	s.boot()
	s.settle()
}

// deferrals returns the keys of the bucket's deferrals, and checks whether the brokers report one.
func (s *site) deferrals(active bool) []string {
	s.t.Helper()
	for _, b := range s.brokers {
		if notices := b.node.TierNotices(); len(notices) > 0 != active {
			s.t.Fatalf("broker %v has the notices %q", b.id, notices)
		}
	}
	return slices.DeleteFunc(s.bucket.keys(tier.OwnerPrefix(0xc)), func(key string) bool { return !strings.HasSuffix(key, ".deferral") })
}

func (s *site) wantSegments(n int) {
	s.t.Helper()
	if got := s.objects(".segment"); len(got) != n {
		s.t.Fatalf("the bucket has the segments %q, want %d", got, n)
	}
}

func TestCopyAtTheSameAddressLeavesAStoppedOwnerAlone(t *testing.T) {
	owner := newSite(t, 1)
	copied := owner.movedCopy()
	copied.move("copy", "", copied.brokers...)
	copied.boot()
	copied.drill()
	copied.wantProblem("tiered storage needs a takeover")
	if len(copied.changed) > 0 {
		t.Fatalf("the copy has changed %q", copied.changed)
	}
	owner.boot()
	owner.upload(1)
	owner.wantRecords()
}

// A snapshot of the volumes becomes the owner, but the original gets all its records back.
func TestSnapshotAtNewAddressesDeletesNoRecords(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		brokers  int
		diverges bool // the original gets a record before its takeover
	}{{1, false}, {1, true}, {3, false}, {3, true}} {
		owner := newSite(t, c.brokers)
		copied := owner.movedCopy()
		copied.move("", "copy", copied.brokers...)
		copied.boot()
		copied.settle()
		copied.trim(2)
		copied.upload(1)
		copied.restartAt("copy") // by now, the bucket has these sites
		copied.deleteTopic()
		copied.settle()
		copied.wantProblem("")
		copied.crash()
		owner.wantSegments(3)

		owner.boot()
		if c.diverges {
			owner.write()
		} else { // it adopts the copy's upload
			owner.values = slices.Clone(copied.values)
		}
		owner.wantError(owner.takeOver("", false), "")
		owner.wantError(owner.repair(partitions.TierKeepLocal), "")
		owner.upload(1)
		owner.wantRecords()
		if start := owner.status().LogStart; start != 0 {
			t.Errorf("the original has adopted the copy's log start %d", start)
		}
	}
}

func TestTakeoverEndsADeferral(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3)
	s.upload(2)
	s.restartAt("")
	if keys := s.deferrals(false); len(keys) > 0 {
		t.Fatalf("a restart at the same addresses has written %q", keys)
	}
	s.restartAt("new")
	first := s.deferrals(true)
	s.trim(2)
	s.upload(1)
	s.wantError(s.repair(partitions.TierClean), "troupe tier takeover")
	s.restartAt("newer")
	if now := s.deferrals(true); len(now) != 1 || !slices.Equal(now, first) {
		t.Fatalf("a restart has changed the deferrals from %q to %q", first, now)
	}
	s.wantProblem("")
	s.wantSegments(3)

	s.wantError(s.takeOver("", false), "")
	s.settle()
	s.wantSegments(1)
	if keys := s.deferrals(false); len(keys) > 0 {
		t.Errorf("the takeover has left %q", keys)
	}
}

// The manifest then keeps expired segments, followed by offsets that were never uploaded.
func TestTrimBeyondTheTierEndDuringADeferral(t *testing.T) {
	s := newSite(t, 1)
	s.upload(1)
	s.restartAt("new")
	s.write()
	s.trim(2)
	if end := s.status().Tier.End; end != 1 {
		t.Fatalf("the tier end is %d, so the trim came too late", end)
	}
	s.upload(1)
	s.restartAt("new")
	s.wantProblem("")
	s.wantSegments(2)
	s.values = s.values[2:]
	s.wantRecords()
	s.wantError(s.takeOver("", false), "")
	s.settle()
	s.wantSegments(1)
	s.wantRecords()
}

func TestDeferralEndsByItself(t *testing.T) {
	s := newSite(t, 1)
	s.upload(2)
	s.settle()
	// As if an earlier restart had written it almost a week ago.
	until := s.brokers[0].instance.Now().Time + id.Timestamp(time.Minute.Milliseconds())
	s.bucket.objects[tier.Deferral{Owner: 1, Until: until}.Key(0xc)] = nil
	s.restartAt("new")
	s.trim(1)
	s.settle()
	s.wantSegments(2)
	s.pass(time.Minute)
	s.deferrals(false)
	s.wantSegments(1)

	s.restartAt("newer")
	s.deleteTopic()
	s.settle()
	s.wantSegments(1)
	s.wantError(s.takeOver("", false), "")
	s.settle()
	s.wantSegments(0)
}

func TestDeferralsWaitForTheirFeatureLevel(t *testing.T) {
	s := newSiteAt(t, 1, catalog.SafeDefaults-1)
	s.restartAt("new")
	s.upload(1)
	if keys := s.deferrals(false); len(keys) > 0 {
		t.Errorf("the bucket has %q", keys)
	}
}
