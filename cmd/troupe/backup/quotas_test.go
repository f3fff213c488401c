package backup

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestQuotasAreRestored(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	from, dir := troupetest.Start(t).Client(t), t.TempDir()
	entity := client.QuotaEntity{User: "ann", DefaultClientID: true}
	values := map[string]float64{client.ProducerByteRate: 1000, client.RequestPercentage: 0.5}
	check(from.AlterQuotas(ctx, client.QuotaChange{Entity: entity, Set: values}))
	if m, _ := create(t, from, dir); m.Format != 5 {
		t.Errorf("format %d: older releases would restore the backup without its quotas", m.Format)
	}
	expect := func(c *client.Client, want ...client.Quota) {
		t.Helper()
		if diff := cmp.Diff(want, must(c.ListQuotas(ctx))); diff != "" {
			t.Fatalf("quotas (-want +got):\n%s", diff)
		}
	}

	to := troupetest.Start(t).Client(t)
	must(restore(ctx, to, dir, RestoreOptions{NoQuotas: true}))
	expect(to)
	must(restore(ctx, to, dir, RestoreOptions{DryRun: true}))
	expect(to)
	must(restore(ctx, to, dir, RestoreOptions{}))
	expect(to, client.Quota{Entity: entity, Values: values})

	// The original cluster gets a deleted quota back only on request, and keeps a changed one.
	changed := map[string]float64{client.ProducerByteRate: 7}
	check(from.AlterQuotas(ctx, client.QuotaChange{Entity: entity, Set: changed, Unset: []string{client.RequestPercentage}}))
	observer := new(recorder)
	must(restore(ctx, from, dir, RestoreOptions{Observer: observer}))
	if expect(from, client.Quota{Entity: entity, Values: changed}); !observer.warned("client quotas") {
		t.Error("no warning that quotas were left out")
	}
	must(restore(ctx, from, dir, RestoreOptions{AllAccess: true}))
	changed[client.RequestPercentage] = 0.5
	expect(from, client.Quota{Entity: entity, Values: changed})
}
