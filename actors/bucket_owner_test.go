package actors

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/tier"
)

// drill does everything that could make a copy change the bucket.
func (s *site) drill() {
	s.settle()
	s.write()
	s.trim(1)
	s.settle()
	s.deleteTopic()
	s.settle()
}

func TestCopyNeverDisplacesARunningOwner(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(*site){
		"identical":    func(*site) {},
		"outdated":     func(s *site) { s.upload(3) },
		"just started": func(s *site) { s.crash(); s.boot(); s.pass(500 * time.Millisecond) },
		"restarted":    func(s *site) { s.crash(); s.boot(); s.upload(1) },
	} {
		for _, brokers := range []int{1, 3} {
			t.Run(fmt.Sprint(name, brokers), func(t *testing.T) {
				owner := newSite(t, brokers)
				owner.upload(2)
				copied := owner.snapshot()
				meanwhile(owner)
				copied.boot()
				copied.drill()
				copied.wantProblem("another copy of this cluster's data directories owns s3://records")
				copied.wantError(copied.takeOver("", true), "is running")
				copied.wantReadOnly()

				owner.crash()
				copied.settle()
				copied.wantReadOnly()
				owner.boot()
				owner.upload(1)
				owner.wantRecords()
				owner.wantProblem("")
			})
		}
	}
}

func TestOldCopyLeavesAStoppedOwnerAlone(t *testing.T) {
	for _, uploads := range []int{0, 2} {
		owner := newSite(t, 3)
		owner.upload(uploads)
		owner.write()
		copied := owner.snapshot() // it has every record
		owner.settle()
		owner.crash()
		copied.boot()
		copied.drill()
		copied.wantProblem("they are an old copy")
		copied.wantReadOnly()
		owner.boot()
		owner.upload(1)
		owner.wantRecords()
	}
}

func TestClaimIsRenewedOnlyAfterChanges(t *testing.T) {
	t.Parallel()
	owner := newSite(t, 1)
	copied := owner.snapshot()
	owner.createTiered("later")
	owner.pass(time.Hour + time.Minute)
	version, changes := owner.state().Version, len(owner.changed)
	owner.pass(time.Hour + time.Minute)
	owner.wantSites(1)
	if keys := owner.bucket.keys(""); owner.state().Version != version || len(owner.changed) != changes || len(keys) != 2 {
		t.Errorf("an idle cluster has changed %q, and the bucket has %q", owner.changed[changes:], keys)
	}
	owner.crash()
	copied.boot()
	copied.drill()
	copied.wantReadOnly()
}

func TestOwnerThatWasCutOffTakesTheBucketBack(t *testing.T) {
	owner := newSite(t, 3)
	owner.upload(2)
	copied := owner.snapshot()
	owner.endpoint = nil
	copied.boot()
	copied.settle()
	owner.endpoint = copied.endpoint
	owner.settle()
	copied.changed = nil
	copied.drill()
	copied.wantReadOnly()
	owner.upload(1)
	owner.wantRecords()
}

func TestRollingRestartDoesNotWaitForTheOwner(t *testing.T) {
	s := newSite(t, 3)
	s.limits.TierClaimWait = time.Hour
	for _, b := range s.brokers {
		b.kill()
		s.upload(1)
		b.start()
		// MayChange has no error while the broker has not loaded the catalog.
		s.until("ready", func() bool { return len(b.ready) == 1 && b.ready[0] == nil })
		s.until("confirmed", func() bool { _, err := b.node.routing.bucket.MayChange(); return err == nil })
	}
	s.wantRecords()
}

func TestWrongEndpointGetsNoRecords(t *testing.T) {
	for name, other := range map[string]func(*site) *purgeBucket{
		"empty": func(*site) *purgeBucket { return emptyBucket() }, "copied": (*site).copyOfBucket,
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 3)
			s.settle()
			wrong, b := other(s), s.leader(s.partition())
			b.kill()
			s.endpoints = map[id.Node]endpoint{b.id: {firstBucket: wrong}}
			b.start()
			s.until("it leads again", func() bool { return s.leader(s.partition()) == b })
			s.write()
			s.settle()
			s.wantProblem("check this broker's endpoint")
			if keys := wrong.keys(s.prefix); len(keys) > 0 {
				t.Fatalf("the wrong store has %q", keys)
			}
			s.endpoints = nil
			s.upload(1)
			s.wantRecords()
		})
	}
}

// restored returns a copy that is three uploads and two terms behind its original, which is cut off.
func restored(t *testing.T) (original, copied *site) {
	original = newSite(t, 3)
	original.upload(2)
	original.write() // the copy has it only in its log
	copied = original.snapshot()
	for range 2 {
		original.crash()
		original.boot()
	}
	original.upload(3)
	original.createTiered("later")
	original.endpoint = nil
	copied.boot()
	copied.settle()
	return original, copied
}

func TestTakeoverAdoptsNewerUploads(t *testing.T) {
	original, s := restored(t)
	s.brokers[2].kill()
	s.leader(catalog.Partition())
	s.wantError(s.repair(partitions.TierAdopt), "uploads and deletes are stopped")
	s.wantError(s.takeOver("", false), "")
	s.wantError(s.repair(partitions.TierAdopt), "")
	s.values = slices.Clone(original.values)
	s.wantRecords()
	s.brokers[2].start()
	s.upload(1)
	if got := s.status(); got.HighWatermark != 7 || len(got.Gaps) > 0 || got.Tier.Orphans > 0 || len(s.objects("manifest")) != 1 {
		t.Errorf("got %+v, with the objects %q", got, s.objects(""))
	}
	if s.createTiered("new").ID <= original.state().Topic("later").ID {
		t.Error("a new topic may get the prefix of one that only the original knows")
	}

	original.endpoint, original.changed = s.endpoint, nil
	original.drill()
	original.wantReadOnly()
	s.crash()
	s.boot()
	s.upload(1)
	s.wantRecords()
}

func TestTakeoverAfterWritesNeedsAChoice(t *testing.T) {
	t.Parallel()
	for _, writes := range []int{1, 5} {
		for _, keep := range []partitions.TierAction{partitions.TierKeepBucket, partitions.TierKeepLocal} {
			original, s := restored(t)
			for range writes {
				s.write()
			}
			segments := s.objects("segment")
			s.wantError(s.takeOver("", false), "")
			s.wantError(s.repair(partitions.TierAdopt), "--keep")
			s.settle()
			s.wantError(s.repair(keep), "")
			if keep == partitions.TierKeepBucket {
				s.values = append(original.values, s.values[min(len(original.values), len(s.values)):]...)
			}
			s.upload(1)
			s.settle()
			s.wantRecords()
			if slices.ContainsFunc(segments, func(key string) bool { return s.bucket.objects[key] == nil }) ||
				(s.status().Tier.Orphans > 0) != (keep == partitions.TierKeepLocal) {
				t.Errorf("of %q, the bucket has %q: %+v", segments, s.objects("segment"), s.status().Tier)
			}
		}
	}
}

// uploadUnclaimed uploads n records as a cluster below catalog.Safeguards does, which has no claim and
// names no owner. It leaves the site stopped.
func (s *site) uploadUnclaimed(n int) {
	own := func(claims ...tier.Claim) {
		o := tier.Ownership{Revision: s.state().Ownership.Revision, Claims: claims}
		s.wantError(result(s, func(done func(error)) {
			s.router().Propose(catalog.ClaimBucket{Ownership: o}, nil, func(_ *catalog.Topic, err error) { done(err) })
		}), "")
	}
	forget := func() {
		for _, key := range s.bucket.keys(tier.OwnerPrefix(0xc)) {
			delete(s.bucket.objects, key)
		}
	}
	nobody := tier.Claim{Generation: s.state().Ownership.Last().Generation + 1, Token: 1}
	forget()
	s.bucket.objects[nobody.Key(0xc)] = []byte("a claim")
	own(nobody)
	s.upload(n)
	s.bucket.down = true
	own()
	s.pass(time.Second)
	if o := s.state().Ownership; len(o.Claims) > 0 || o.Requested {
		s.t.Fatalf("the catalog has %+v", o)
	}
	s.crash()
	s.bucket.down = false
	forget()
}

func TestBucketOfTheLevelBeforeKeepsWorking(t *testing.T) {
	s := newSite(t, 3)
	s.uploadUnclaimed(2)
	copied := s.snapshot()
	s.boot()
	s.uploadUnclaimed(2)
	copied.boot() // a rehearsal comes first
	copied.settle()
	copied.wantProblem("an old copy")
	s.boot()
	s.settle()
	copied.wantReadOnly()
	s.trim(1)
	s.values = s.values[1:]
	s.upload(1)
	s.wantRecords()
	if s.wantProblem(""); len(s.objects("")) != 5 {
		t.Errorf("the bucket has %q, want four segments and a manifest", s.objects(""))
	}
}

func TestReplaceBucket(t *testing.T) {
	s := newSite(t, 3)
	s.wantError(s.setBucket("s3://mistyped"), "connection refused")
	s.endpoint[secondBucket] = emptyBucket()
	s.wantError(s.setBucket(secondBucket), "") // nothing was uploaded
	s.bucket = s.endpoint[secondBucket]
	s.upload(2)

	const third = "s3://third"
	s.brokers[2].kill()
	s.leader(catalog.Partition())
	s.endpoint[third] = emptyBucket()
	s.wantError(s.setBucket(third), ".manifest does not exist")
	s.upload(1) // a refusal lets uploads continue
	s.endpoint[third] = s.copyOfBucket()
	delete(s.endpoint[third].objects, s.objects("segment")[1])
	s.wantError(s.setBucket(third), "segments are missing")

	s.endpoint[third] = s.copyOfBucket()
	before := maps.Clone(s.bucket.objects)
	s.bucket.putTime = time.Second
	s.write()
	s.until("uploading", func() bool { return s.bucket.putting > 0 })
	s.wantError(s.setBucket(third), "")
	s.brokers[2].start()
	s.upload(1)
	s.crash()
	s.boot()
	s.wantRecords()
	for key := range before {
		if s.bucket.objects[key] == nil {
			t.Errorf("%s was deleted from the old bucket", key)
		}
	}
}

func TestUploadToAReplacedBucketIsNotCommitted(t *testing.T) {
	s := newSite(t, 1)
	s.upload(1)
	s.endpoint[secondBucket], s.bucket.putTime = s.copyOfBucket(), time.Second
	s.write()
	s.until("only the manifest is left to upload", func() bool { return len(s.objects("segment")) == 2 })
	s.wantError(s.takeOver(secondBucket, true), "")
	s.settle()
	s.wantRecords()
}

func TestReplaceLostBucket(t *testing.T) {
	s := newSite(t, 1)
	s.upload(2)
	s.endpoint = endpoint{secondBucket: emptyBucket()}
	s.write()
	deleted := s.createTiered("deleted")
	s.do(func(r *Router, done func(error)) { admin.New(r).DeleteTopic(deleted.ID, done) })
	s.settle()
	s.wantError(s.setBucket(secondBucket), "troupe tier abandon")
	s.do(func(r *Router, done func(error)) {
		admin.New(r).AbandonPurges(func(_ []string, err error) { done(err) })
	})
	s.wantError(s.takeOver(secondBucket, false), "--accept-loss")
	s.wantError(s.takeOver(secondBucket, true), "")
	s.wantError(s.repair(partitions.TierAdopt), "troupe tier repair --accept-loss")
	s.wantError(s.repair(partitions.TierRecordGaps), "")
	s.values = s.values[2:]
	s.upload(1)
	s.wantRecords()
	s.settle()
	s.wantProblem("")
}

func TestDrillOnACopyOfTheBucket(t *testing.T) {
	original, s := restored(t)
	original.endpoint = s.endpoint
	s.endpoint[secondBucket] = s.copyOfBucket()
	s.wantError(s.setBucket(secondBucket), "troupe tier takeover s3://second")
	s.wantError(s.takeOver(secondBucket, false), "")
	s.wantError(s.repair(partitions.TierAdopt), "")
	s.values = slices.Clone(original.values)
	s.wantRecords()
	s.drill()
	original.upload(1)
	original.wantRecords()
}

func TestTakeoverKeepsLocalRecordsThatTheBucketHasLost(t *testing.T) {
	original := newSite(t, 1)
	original.write()
	original.write()
	s := original.snapshot()
	original.upload(1)
	original.trim(1) // by mistake
	original.upload(1)
	original.crash()
	s.boot()
	s.wantError(s.takeOver("", false), "")
	s.wantError(s.repair(partitions.TierAdopt), "--keep")
	s.wantError(s.repair(partitions.TierKeepLocal), "")
	s.upload(1)
	s.wantRecords()
}

func TestTakeoverThroughAWrongEndpoint(t *testing.T) {
	s := newSite(t, 3)
	s.endpoints = map[id.Node]endpoint{s.brokers[0].id: {firstBucket: emptyBucket()}}
	s.until("another broker leads", func() bool {
		return slices.ContainsFunc([]int32{0, 1, 2}, func(n int32) bool { return s.leader(at(s.topic, n)) != s.brokers[0] })
	})
	s.wantError(s.takeOver("", false), "check their endpoints")
}

func TestUpgradeWithAWrongEndpoint(t *testing.T) {
	s := newSite(t, 1)
	s.uploadUnclaimed(1)
	right := s.endpoint
	s.endpoint = endpoint{firstBucket: emptyBucket()}
	s.boot()
	s.settle()
	s.wantProblem("has none of this cluster's segments")
	s.endpoint = right
	s.restart()
	s.upload(1)
	s.wantRecords()
}
