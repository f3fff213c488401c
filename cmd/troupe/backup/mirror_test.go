package backup

import (
	"slices"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/simulation/testenv"
)

func TestBackupOfAMirrorRestoresAnOrdinaryTopic(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	from, to := troupetest.Start(t).Client(t), troupetest.Start(t).Client(t)
	mirror := must(from.RestoreTopic(ctx, client.ExportedTopic{Topic: "orders", Partitions: 1, Backup: 7, Mirror: true}))
	must(from.RestoreRecords(ctx, &client.RestoreRecordsRequest{
		Topic: "orders", TopicID: mirror.TopicID, Next: 7, Batches: [][]byte{batchAt(0, 3), batch.Hole(3, 4), batchAt(4, 3)},
	}))
	create(t, from, dir)
	_, err := restore(ctx, from, dir, RestoreOptions{})
	wantError(t, err, "these topics exist in the cluster: orders")
	must(restore(ctx, to, dir, RestoreOptions{}))
	if want, got := contents(t, from, "orders"), contents(t, to, "orders"); len(got) != 7 || !slices.Equal(got, want) {
		t.Errorf("restored %q, want %q", got, want)
	}
	produce(t, to, "orders", 0, 1)
}

func TestConfirmSkipsMirrorsBeforeTheirCutover(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), troupetest.Start(t).Client(t)
	for _, name := range []string{"moved", "waiting"} {
		must(c.RestoreTopic(ctx, client.ExportedTopic{Topic: name, Partitions: 1, Backup: 7, Mirror: true}))
	}
	check(c.AdvanceRestore(ctx, "moved", 0, protocol.RestoreLoaded))
	_, err := Confirm(ctx, c, []string{"moved", "waiting"})
	wantError(t, err, "troupe migrate cutover")
	if got := must(Confirm(ctx, c, nil)); !slices.Equal(got, []string{"moved"}) {
		t.Errorf("confirmed %q", got)
	}
}
