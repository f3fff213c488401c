package backup

import (
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestScheduledRecordsSurviveARestore(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	from := troupetest.Start(t, troupetest.WithTopic("jobs", 1), troupetest.WithFeatureLevel(catalog.MinLevel)).Client(t)
	must(from.CreateQueue(ctx, "mail", []string{"jobs"}, settings{catalog.QueueSchedule: "timestamp"}))
	due := time.Now().Add(50 * time.Minute)
	for _, at := range []time.Time{due, {}, due.Add(time.Minute), {}} {
		check(from.ProduceSync(ctx, &client.Record{Topic: "jobs", Timestamp: at}))
	}
	work(t, from, "mail", 2, accept)
	wantError(t, must(from.ExportQueue(ctx, "mail")).Partitions[0].Err, "use a newer troupe")
	if m, _ := create(t, from, dir); m.Format != zoneFormat {
		t.Fatalf("format %d, queues %+v", m.Format, m.Queues)
	}

	to := troupetest.Start(t, troupetest.WithTopic("other", 1)).Client(t)
	must(to.CreateQueue(ctx, "mail", []string{"other"}, nil))
	only := RestoreOptions{Selection: Selection{Topics: []string{"jobs"}}}
	_, err := restore(ctx, to, dir, only)
	wantError(t, err, "before they are due")
	must(to.AlterQueue(ctx, client.AlterQueueRequest{Queue: "mail", Settings: settings{catalog.QueueSchedule: "timestamp"}}))
	must(restore(ctx, to, dir, only))

	check(to.ProduceSync(ctx, &client.Record{Topic: "jobs"}))
	if got := work(t, to, "mail", 1, accept); got[0] != "0/4" {
		t.Errorf("the restored queue delivers %s", got)
	}
	if s := must(to.DescribeQueue(ctx, "mail")).Partitions[0].Schedule; s.Scheduled != 2 || int64(s.NextDue) != due.UnixMilli() {
		t.Errorf("schedule %+v", s)
	}
	must(to.AlterQueue(ctx, client.AlterQueueRequest{
		Queue: "mail", Settings: settings{catalog.QueueSchedule: "none", catalog.QueueScheduleProtection: "false"},
	}))
	if got := strings.Join(work(t, to, "mail", 2, accept), " "); got != "0/0 0/2" {
		t.Errorf("the restored queue has held back %s", got)
	}
}
