package backup

import (
	"fmt"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestKeptRecordsSurviveARestore(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	from := troupetest.Start(t, troupetest.WithTopic("jobs", 1)).Client(t)
	must(from.CreateQueue(ctx, "mail", []string{"jobs"}, settings{catalog.QueueDeliveryLimit: "1"}))
	for range 3 {
		check(from.ProduceSync(ctx, &client.Record{Topic: "jobs"}))
	}
	work(t, from, "mail", 3, func(offset id.Offset) client.Ack {
		if offset == 1 {
			return accept(offset)
		}
		return client.Ack{Type: client.AckRelease}
	})
	wantError(t, must(from.ExportQueueWithZones(ctx, "mail")).Partitions[0].Err, "use a newer troupe")
	if m, _ := create(t, from, dir); m.Format != keptFormat {
		t.Fatalf("format %d, queues %+v", m.Format, m.Queues)
	}

	_, err := restore(ctx, troupetest.Start(t, troupetest.WithFeatureLevel(catalog.SafeDefaults-1)).Client(t), dir, RestoreOptions{})
	wantError(t, err, "level 31 is required")

	to := troupetest.Start(t).Client(t)
	must(restore(ctx, to, dir, RestoreOptions{}))
	if p := must(to.DescribeQueue(ctx, "mail")).Partitions[0]; p.Kept != 2 || p.Waiting != 0 {
		t.Fatalf("the restored queue has %+v", p)
	}
	must(to.RedriveQueue(ctx, "mail", client.MissingKeep))
	if got := fmt.Sprint(work(t, to, "mail", 2, accept)); got != "[0/0 0/2]" {
		t.Errorf("the redrive delivers %s", got)
	}
}

func TestRetryDelaySurvivesARestore(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	from := troupetest.Start(t, troupetest.WithTopic("jobs", 1)).Client(t)
	check(from.ProduceSync(ctx, &client.Record{Topic: "jobs"}))
	work(t, from, "mail", 1, func(id.Offset) client.Ack { return client.Ack{Type: client.AckRelease, Delay: time.Hour} })
	if m, _ := create(t, from, dir); m.Format != keptFormat {
		t.Fatalf("format %d, queues %+v", m.Format, m.Queues)
	}
	to := troupetest.Start(t).Client(t)
	must(restore(ctx, to, dir, RestoreOptions{}))
	if p := must(to.DescribeQueue(ctx, "mail")).Partitions[0]; p.Delayed != 1 || p.Waiting != 0 {
		t.Errorf("the restored queue has %+v", p)
	}
}
