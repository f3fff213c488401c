package actors

import (
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/tier"
)

func (s *site) restart() {
	s.crash()
	s.boot()
	s.settle()
}

func (s *site) location() tier.Location {
	return tier.Location{Bucket: s.state().TierBucket(), Cluster: s.state().Cluster, Partition: s.partition()}
}

func TestLostManifestIsRebuilt(t *testing.T) {
	s := newSite(t, 1)
	s.upload(3)
	delete(s.bucket.objects, s.objects("manifest")[0])
	s.restart()
	s.wantRecords()

	s.bucket.objects[s.objects("manifest")[0]][40]++
	s.restart()
	s.wantProblem("`troupe tier repair` rebuilds it")
	s.wantError(s.repair(partitions.TierCheck), "")
	s.upload(1)
	s.restart()
	s.wantRecords()
	s.wantProblem("")
}

func TestLostSegmentIsReportedUntilItIsGivenUp(t *testing.T) {
	for _, manifestToo := range []bool{false, true} {
		s := newSite(t, 1)
		s.upload(3)
		key, want := s.objects("segment")[1], "segments are missing"
		delete(s.bucket.objects, key)
		if manifestToo {
			delete(s.bucket.objects, s.objects("manifest")[0])
		}
		s.restart()
		s.wantProblem(want)
		s.wantError(s.repair(partitions.TierClean), want)
		s.wantError(s.repair(partitions.TierRecordGaps), "")
		s.values = slices.Delete(s.values, 1, 2)
		s.upload(1)
		s.wantRecords()
		s.wantProblem("")
	}
}

func TestTrimGivesUpALostBucket(t *testing.T) {
	s := newSite(t, 1)
	s.upload(2)
	for _, key := range s.objects("") {
		delete(s.bucket.objects, key)
	}
	s.restart()
	s.wantProblem("cannot be rebuilt")
	s.trim(2)
	s.values = nil
	s.upload(1)
	s.wantRecords()
	s.wantProblem("")
}

func TestOnlyOwnAbandonedUploadsAreDeleted(t *testing.T) {
	s := newSite(t, 1)
	s.upload(1)
	later := s.snapshot()
	later.bucket = s.copyOfBucket()
	later.endpoint = endpoint{firstBucket: later.bucket}
	later.boot()
	later.upload(1)

	held, term := s.bucket.objects[s.objects("segment")[0]], s.status().Tier.Manifest.Term
	committed := s.objects("")
	for name, data := range map[tier.Name][]byte{
		tier.NewName(0, term, 1):     held, // of an earlier owner
		tier.NewName(1, term+100, 1): held,
		tier.NewName(1, term, 7):     later.bucket.objects[later.objects("segment")[1]], // with records that it lacks
		tier.NewName(1, term, 8):     []byte("not a segment"),
	} {
		s.bucket.objects[s.location().SegmentKey(name)] = data
	}
	want := s.objects("")
	s.bucket.objects[s.location().SegmentKey(tier.NewName(1, term, 9))] = held
	s.restart()
	if got := s.objects(""); !slices.Equal(got, want) || s.status().Tier.Orphans != 4 {
		t.Fatalf("the bucket has %q, want %q: %+v", got, want, s.status().Tier)
	}
	s.wantProblem("")
	s.wantError(s.repair(partitions.TierClean), "")
	if got := s.objects(""); !slices.Equal(got, committed) || s.status().Tier.Orphans != 0 {
		t.Fatalf("the bucket has %q, want %q: %+v", got, committed, s.status().Tier)
	}
}

func TestAbandonedUploadStaysUntilItIsReplaced(t *testing.T) {
	s := newSite(t, 1)
	s.upload(1)
	later := s.snapshot()
	later.bucket = s.copyOfBucket()
	later.endpoint = endpoint{firstBucket: later.bucket}
	later.boot()
	later.upload(1)

	key := s.location().SegmentKey(tier.NewName(1, s.status().Tier.Manifest.Term, 7))
	s.write()
	s.crash()
	s.bucket.objects[key] = later.bucket.objects[later.objects("segment")[1]]
	s.boot()
	s.until("deleted", func() bool { return s.bucket.objects[key] == nil })
	if got := s.status().Tier; got.End != 2 || got.Orphans != 0 {
		t.Errorf("offset 1 is in no segment: %+v", got)
	}
}

func TestExpiryNeedsNoListing(t *testing.T) {
	s := newSite(t, 1)
	s.limits.TierSweepAfter = time.Hour
	s.restart()
	s.upload(4)
	segments, lists := s.objects("segment"), s.bucket.lists
	s.bucket.denied = true
	s.trim(1)
	s.settle()
	s.bucket.denied = false
	s.trim(3)
	s.until("deleted", func() bool { return len(s.objects("")) == 2 })
	if got := s.objects("segment"); !slices.Equal(got, segments[3:]) || s.bucket.lists != lists {
		t.Errorf("the bucket has %q after %d listings", got, s.bucket.lists-lists)
	}
}

func TestRecoveryKeepsTheUploadsOfLostReplicas(t *testing.T) {
	s := newSite(t, 5)
	survivor := s.brokers[2]
	s.topic = s.create(s.brokers[0], "recovered", 1, s.brokers[2:]...)
	s.do(func(r *Router, done func(error)) {
		tiered := catalog.AlterTopic{Topic: s.topic.ID, Set: map[string]string{
			catalog.RemoteStorageEnable: "true", "local.retention.ms": "1", "segment.ms": "1",
		}}
		r.AlterTopic(tiered, func(_ *catalog.Topic, err error) { done(err) })
	})
	s.upload(1)
	survivor.kill()
	s.upload(3)
	s.brokers[3].kill()
	s.brokers[4].kill()
	survivor.start()
	s.settle()
	s.bucket.putTime = 2 * time.Second // a consumer that did not wait for the adoption would skip the gap
	s.do(func(r *Router, done func(error)) {
		r.Recover(s.partition(), survivor.id, func(_ *catalog.Topic, err error) { done(err) })
	})
	s.until("adopting", func() bool { return s.bucket.putting > 0 })
	if a := s.leader(s.partition()).fetch(s.partition(), 1); a.Err == nil {
		t.Fatalf("a consumer does not wait: %+v", a)
	}
	s.wantRecords()
	s.upload(1)
	s.wantRecords()
	if got := s.status(); got.Gaps.Count(0, got.HighWatermark) != 5 {
		t.Errorf("the gaps %v do not leave five records below offset %d", got.Gaps, got.HighWatermark)
	}
}
