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

func TestLockoutByNestedSubnets(t *testing.T) {
	deny := func(host, resource string) ACL {
		return ACL{User: "bob", Host: host, Deny: true, Operation: "delete", Resource: resource, Name: "*"}
	}
	got := lockoutACLs([]ACL{deny("10.0.0.0/8", "topic"), deny("10.1.0.0/16", "group"), deny("192.0.2.1", "group")})
	wantEqual(t, got, []ACL{deny("10.1.0.0/16", subjectResource)})
}
