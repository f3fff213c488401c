package backup

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

// The topic comes back with its ID, and so with its folder, while a newer topic has its name.
func TestBackupOfAnUndeletedTopic(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	from := troupetest.Start(t, troupetest.WithTopic("orders", 1)).Client(t)
	must(from.ClusterSettings(ctx, settings{catalog.DeletedTopicRetention: "1d"}, nil))
	produce(t, from, "orders", 0, 3)
	create(t, from, dir)
	check(from.DeleteTopic(ctx, "orders"))
	must(from.CreateTopic(ctx, "orders", 1, nil))
	produce(t, from, "orders", 0, 1)
	if m, _ := create(t, from, dir); len(m.Topics) != 1 {
		t.Errorf("the backup has the topics %+v", m.Topics)
	}
	must(from.UndeleteTopic(ctx, client.UndeleteTopicRequest{Topic: "orders", NewName: "old"}))
	produce(t, from, "old", 0, 2)
	create(t, from, dir)

	to := troupetest.Start(t).Client(t)
	must(restore(ctx, to, dir, RestoreOptions{}))
	if diff := cmp.Diff(contents(t, from, "orders", "old"), contents(t, to, "orders", "old")); diff != "" {
		t.Errorf("restored (-want +got):\n%s", diff)
	}
}

func TestPeriodAndProtectionNeedNoFurtherPermission(t *testing.T) {
	ctx := t.Context()
	from, dir := source(t, 1)
	must(from.DeleteRecords(ctx, "t", map[int32]client.Offset{0: 1}))
	must(from.AlterTopic(ctx, "t", settings{catalog.DeletionProtection: "true"}, nil))
	m, _ := create(t, from, dir)
	m.DefaultSettings = settings{catalog.DeletedTopicRetention: "5000"}
	const password = "a long test password"
	to := troupetest.Start(t, troupetest.WithUser("ann", password, "alter cluster", "delete topic:t"))
	ann := to.Client(t, client.WithLogin("ann", password))

	m.Settings = settings{"num.partitions": "2"}
	rejects(t, ann, dir, m, RestoreOptions{}, "NOT_AUTHORIZED")
	wantError(t, ann.RestoreClusterSettings(ctx, settings{"num.partitions": "2", catalog.DeletedTopicRetention: "1"}),
		"NOT_AUTHORIZED")
	m.Settings = nil
	must(must(Open(dir)).Restore(ctx, ann, m, RestoreOptions{}))
	if got := must(ann.ListDeletedTopics(ctx, "")).UndeleteMillis; got != 5000 {
		t.Errorf("the period is %d ms", got)
	}
}
