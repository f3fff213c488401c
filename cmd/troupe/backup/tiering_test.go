package backup

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	poll, deadline := time.NewTicker(10*time.Millisecond), time.Now().Add(time.Minute)
	defer poll.Stop()
	for ; !holds(); <-poll.C {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func startWithStore(t *testing.T, store *troupetest.Store, with ...troupetest.Option) *client.Client {
	return troupetest.Start(t, append(with, troupetest.WithStore(store), troupetest.WithSegmentBytes(16<<10))...).Client(t)
}

func awaitTierEnd(t *testing.T, c *client.Client, topic string, end id.Offset) {
	t.Helper()
	eventually(t, "the records are uploaded", func() bool {
		state := must(c.DescribeTopic(t.Context(), topic)).Partitions[0].Tier
		return state != nil && state.End == end
	})
}

// tieredSource returns a cluster whose topic "orders" has the offsets 5 to 299, all in the bucket.
func tieredSource(t *testing.T, store *troupetest.Store) *client.Client {
	testenv.Long(t)
	t.Parallel()
	c := startWithStore(t, store)
	must(c.CreateTopic(t.Context(), "orders", 1, map[string]string{
		tieringSetting: "true", "retention.ms": "-1", "local.retention.ms": "1", "segment.ms": "1",
	}))
	produce(t, c, "orders", 0, 30)
	awaitTierEnd(t, c, "orders", 300)
	must(c.DeleteRecords(t.Context(), "orders", map[int32]id.Offset{0: 5}))
	eventually(t, "only one manifest remains", func() bool {
		return len(store.Objects()) == int(must(c.DescribeTopic(t.Context(), "orders")).Partitions[0].Tier.Segments)+1
	})
	return c
}

// The original cluster keeps running on the same bucket, and its topic has the same ID as the copy.
func TestRestoreTiersBesideTheOriginal(t *testing.T) {
	store, dir := new(troupetest.Store), t.TempDir()
	source := tieredSource(t, store)

	// The store is slow for longer than a fetch waits.
	store.Hold(troupetest.StoreGet)
	created := make(chan error)
	go func() {
		_, err := Create(t.Context(), source, dir, CreateOptions{})
		created <- err
	}()
	eventually(t, "the backup needs a download", func() bool { return store.Held() > 0 })
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if got, err := source.FetchBatches(ctx, "orders", 0, 0, 5, 1); err == nil {
		t.Errorf("a fetch returned %+v before the download", got)
	}
	store.Release()
	check(<-created)
	want := contents(t, source, "orders")
	original := store.Objects()

	target := startWithStore(t, store, troupetest.WithUser("ann", "password", "all")) // as the operator
	must(target.ClusterSettings(t.Context(), nil, []string{bucketSetting}))
	ctx, interrupted := interruptAt(t, "restoring", 200)
	o := RestoreOptions{Operator: true, Authenticated: true, Observer: interrupted}
	if _, err := restore(ctx, target, dir, o); err == nil || !interrupted.warned("use s3://bucket for tiered storage") {
		t.Fatalf("got %v, with the warnings %q", err, interrupted.warnings)
	}
	eventually(t, "the unfinished restore uploads", func() bool { return len(store.Objects()) > len(original) })
	o.Observer = nil
	must(restore(t.Context(), target, dir, o))
	awaitTierEnd(t, target, "orders", 300)
	if diff := cmp.Diff(want, contents(t, target, "orders")); diff != "" {
		t.Errorf("restored (-want +got):\n%s", diff)
	}

	check(target.DeleteTopic(t.Context(), "orders"))
	eventually(t, "the bucket can be removed", func() bool {
		_, err := target.ClusterSettings(t.Context(), nil, []string{bucketSetting})
		return err == nil
	})
	if got := store.Objects(); !slices.Equal(got, original) {
		t.Errorf("the bucket has %q, want %q", got, original)
	}
}

func TestRestoreOfATieredTopicWithoutABucket(t *testing.T) {
	source, dir := tieredSource(t, new(troupetest.Store)), t.TempDir()
	m, _ := create(t, source, dir)
	target, observer := troupetest.Start(t).Client(t), new(recorder)
	_, err := must(Open(dir)).Restore(t.Context(), target, m, RestoreOptions{})
	wantError(t, err, "but the cluster has no bucket; set one with")
	wantError(t, err, "--no-tiering")
	must(restore(t.Context(), target, dir, RestoreOptions{NoTiering: true, Observer: observer}))
	if diff := cmp.Diff(contents(t, source, "orders"), contents(t, target, "orders")); diff != "" {
		t.Errorf("restored (-want +got):\n%s", diff)
	}
	if settings := must(target.ExportMetadata(t.Context(), false)).Settings; len(settings) > 0 ||
		!observer.warned("the bucket for tiered storage is not restored") {
		t.Errorf("restored %v, with the warnings %q", settings, observer.warnings)
	}
}
