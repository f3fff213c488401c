package accounts

import (
	"context"
	"errors"
	"slices"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// countedWrites counts the requests that add ACLs.
type countedWrites struct {
	*client.Client
	writes int
}

func (c *countedWrites) PutRules(ctx context.Context, rules []client.Rule) error {
	c.writes++
	return c.Client.PutRules(ctx, rules)
}

func TestRefusedAdministratorChangesNothing(t *testing.T) {
	c, ctx := &countedWrites{Client: troupetest.Start(t).Client(t)}, t.Context()
	credentials := must(client.PasswordCredentials("pencil", client.LeastIterations))
	for _, name := range []string{"*", "User:bob", "User:*", "_operator", " bob", ""} {
		if err := must(Find(ctx, c, name)).Create(ctx, credentials, true); !errors.Is(err, client.CodeInvalidUser) || c.writes > 0 {
			t.Fatalf("user %q: %v after %d writes", name, err, c.writes)
		}
	}

	// Only the broker finds that there are no credentials. The ACL that existed before stays.
	if err := c.PutRules(ctx, must(ParseRules("bob", "all topic:*", "", false))); err != nil {
		t.Fatal(err)
	}
	before := must(c.ListRules(ctx))
	err := must(Find(ctx, c, "bob")).Create(ctx, nil, true)
	if after := must(c.ListRules(ctx)); err == nil || !slices.Equal(before, after) {
		t.Errorf("got %v and the ACLs %v, want an error and %v", err, after, before)
	}

	if err := must(Find(ctx, c, "Group:dev")).Create(ctx, credentials, true); err != nil {
		t.Fatal(err)
	}
	if a := must(Find(ctx, c, "Group:dev")); len(a.Rules) != 4 || a.Rules[0].User != "User:Group:dev" {
		t.Errorf("the user Group:dev has the ACLs %v", a.Rules)
	}
}

func TestMisleadingRulesAreRefused(t *testing.T) {
	for text, valid := range map[string]bool{
		"read topic:pay,audit": false, "read topic:*.logs": false, "read topic:a,b*": false, "read topic:**": false,
		"read group:a,group:b": false, "read subject:*-value": false, "read topic:__troupe,a": false,
		"all": true, "read topic:.* group:a* topic:__catalog": true,
	} {
		if _, err := ParseRules("ann", text, "", true); (err == nil) != valid {
			t.Errorf("deny %s: %v", text, err)
		}
	}
}
