package backup

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestRevocationsAreRestoredFirst(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	from, dir := troupetest.Start(t).Client(t), t.TempDir()
	for _, topic := range []string{"a", "b"} {
		must(from.CreateTopic(ctx, topic, 1, nil))
	}
	want := must(from.RevokeCertificates(ctx, []client.Revocation{
		{Serial: "0A", Issuer: "CN=ca", Subject: "CN=ann", Expires: 1800000000000},
		{User: "ben", IssuedBefore: 1700000000000},
	}))
	create(t, from, dir)

	to := troupetest.Start(t).Client(t)
	check := func(when string, want []client.Revocation) {
		t.Helper()
		if diff := cmp.Diff(want, must(to.ListRevocations(ctx))); diff != "" {
			t.Fatalf("%s (-want +got):\n%s", when, diff)
		}
	}
	observer := new(recorder)
	must(restore(ctx, to, dir, RestoreOptions{Selection: Selection{Topics: []string{"a"}}, Observer: observer}))
	check("after restoring one topic", nil)
	if !observer.warned("--all-access") {
		t.Error("no warning that revocations were left out")
	}
	must(restore(ctx, to, dir, RestoreOptions{Selection: Selection{Topics: []string{"b"}}, AllAccess: true}))
	check("after restoring one topic with all access", want)

	// A restore that fails at the ACLs has already applied the revocations.
	to = troupetest.Start(t).Client(t)
	r := &restoration{client: to, revoked: want}
	err := r.restoreAccess(ctx, nil, []client.Rule{{User: "ann", Operation: "invalid", Resource: "topic", Name: "a"}})
	wantError(t, err, "INVALID_RULE")
	check("after a failure at the ACLs", want)
}
