package troupetest_test

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/tier"
)

// A bucket at its quota may still accept a manifest, which then frees the expired segments.
func TestRetentionDoesNotWaitForAFailingUpload(t *testing.T) {
	o := startTiered(t, 1)
	o.tier(16)
	o.tier(32)
	o.store.Fail(troupetest.StorePut, errOutage)
	o.write(16, 2*time.Hour)
	o.awaitProblem(".segment")
	o.deleteRecords(16)
	o.awaitProblem(".manifest")
	o.store.Fail(0, nil)
	o.awaitTierEnd(64)
	o.awaitNoOrphans()
	o.wantRecords(16)
}

// A leader that has cached its manifest must notice that another cluster has replaced it.
func TestCachedManifestIsReplacedByItsSuccessor(t *testing.T) {
	o := startTiered(t, 1)
	o.tier(16)
	o.tier(32)
	o.awaitNoOrphans()
	committed := len(o.store.Objects())
	o.store.Hold(troupetest.StoreList)
	o.store.Fail(troupetest.StorePut, errOutage) // a listing follows the failure
	o.write(16, 2*time.Hour)
	o.until("the leader lists its objects", func() bool { return o.store.Held() > 0 })
	o.store.Fail(0, nil)

	state := o.Broker(0).Inside().Catalog()
	at := tier.Location{Bucket: state.TierBucket(), Cluster: state.Cluster, Partition: o.partition()}
	objects := o.store.Objects()
	url := objects[slices.IndexFunc(objects, func(url string) bool { return strings.HasSuffix(url, ".manifest") })]
	key, done := strings.TrimPrefix(url, at.URL("")), make(chan error)
	report := func(err error) { done <- err }
	var data []byte
	o.store.Get(at.Bucket, key, 0, 1<<20, func(body io.Reader) (err error) {
		data, err = io.ReadAll(body)
		return err
	}, report)
	<-done
	old, _, err := tier.ParseManifest(data)
	if err != nil {
		t.Fatal(err)
	}
	successor := old.Next(tier.Name{Term: old.Name.Term, Attempt: old.Name.Attempt + 1000}, 16, nil)
	data, _ = successor.Encode()
	o.store.Put(at.Bucket, at.ManifestKey(successor.Name), data, report)
	<-done
	o.store.Delete(at.Bucket, key, report)
	<-done
	o.store.Release()

	if p := o.awaitProblem("troupe tier takeover"); p.LogStart != 0 || p.Tier.End != 48 {
		t.Fatalf("the log starts at %d, with the tier %+v", p.LogStart, p.Tier)
	}
	abandoned := int64(len(o.store.Objects()) - committed) // by an upload that began before the leader noticed
	if _, err := o.c.TakeOverBucket(t.Context(), "", false); !errors.Is(err, client.CodeNotAuthorized) {
		t.Fatalf("a takeover without the secret returned %v", err)
	}
	operator := o.Client(t, o.Broker(0).AsOperator())
	if _, err := operator.TakeOverBucket(t.Context(), "", false); err != nil {
		t.Fatal(err)
	}
	if resp, err := operator.RepairTier(t.Context(), "orders", 0, protocol.TierAdopt); err != nil || resp.Problem != "" {
		t.Fatal(resp, err)
	}
	o.awaitLogStart(16)
	if p := o.awaitTierEnd(64); p.Tier.Orphans != 1+abandoned { // the other cluster has left its expired segment
		t.Errorf("got the tier %+v after %d abandoned objects, with the objects %q", p.Tier, abandoned, o.store.Objects())
	}
	if resp, err := o.c.RepairTier(t.Context(), "orders", 0, protocol.TierClean); err != nil || resp.Problem != "" {
		t.Fatal(resp, err)
	}
	o.awaitNoOrphans()
	o.wantRecords(16)
}

func TestCompareReplicasWithoutLocalRecords(t *testing.T) {
	o := startTiered(t, 3)
	o.tier(4) // one batch, so that the tier entry is in the same file
	p := o.partition()
	o.until("a log is empty", func() bool { s := o.status(0, p); return s.First > s.Applied })
	compared, err := o.c.CompareReplicas(t.Context(), "orders", 0, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range compared.Replicas {
		if r.Verdict != "equal" {
			t.Errorf("got %+v", r)
		}
	}
}
