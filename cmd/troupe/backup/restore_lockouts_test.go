package backup

import (
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestPartialRestoreKeepsLockouts(t *testing.T) {
	t.Parallel()
	ctx, dir, from := t.Context(), t.TempDir(), shop(t).Client(t)
	for user, text := range map[string]string{
		"eve": "all", "bob": "delete topic:* group:*", "ci": "all topic:*",
	} {
		rules := must(client.ParseRules(user, text))
		for i := range rules {
			rules[i].Deny = true
		}
		check(from.PutRules(ctx, rules))
	}
	create(t, from, dir)
	to := troupetest.Start(t).Client(t)
	must(restore(ctx, to, dir, RestoreOptions{Selection: Selection{Topics: []string{"orders"}}}))
	denied := map[string]string{}
	for _, r := range must(to.ListRules(ctx)) {
		if r.Name == "*" {
			t.Errorf("%+v affects more than what was restored", r)
		} else if r.Deny && r.Resource == subjectResource && r.Name == "zip" {
			denied[r.User] += r.Operation
		}
	}
	wantEqual(t, denied, map[string]string{"eve": "all", "bob": "delete"})
}
