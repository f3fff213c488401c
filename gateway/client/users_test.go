package client_test

import (
	"errors"
	"fmt"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"

	"github.com/google/go-cmp/cmp"
)

// Users and ACLs can be created, listed and deleted, including more ACLs than fit into one request.
func TestUsersAndRules(t *testing.T) {
	c, ctx := troupetest.Start(t).Client(t), t.Context()
	credentials, err := client.PasswordCredentials("pencil", client.LeastIterations, client.ScramSHA512)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.PutUser(ctx, "ann", credentials); err != nil {
		t.Fatal(err)
	}
	want := []client.ListedUser{{User: "ann", Credentials: []client.ListedCredential{{Mechanism: client.ScramSHA512, Iterations: client.LeastIterations}}}}
	if got, err := c.ListUsers(ctx); err != nil || cmp.Diff(want, got) != "" {
		t.Errorf("%v (-want +got):\n%s", err, cmp.Diff(want, got))
	}
	var rules []client.Rule
	for i := range 1500 {
		rules = append(rules, client.Rule{User: "ann", Host: "*", Operation: "read", Resource: "topic", Name: fmt.Sprintf("t%04d", i)})
	}
	if err := c.PutRules(ctx, rules); err != nil {
		t.Fatal(err)
	}
	if got, err := c.ListRules(ctx); err != nil || cmp.Diff(rules, got) != "" {
		t.Errorf("%v (-want +got):\n%s", err, cmp.Diff(rules, got))
	}
	if err := c.DeleteRules(ctx, rules[1:]); err != nil {
		t.Fatal(err)
	}
	if got, err := c.ListRules(ctx); err != nil || len(got) != 1 {
		t.Errorf("left are %v, %v", got, err)
	}
	if err := c.DeleteUser(ctx, "ann"); err != nil {
		t.Fatal(err)
	}
	if err := c.DeleteUser(ctx, "ann"); !errors.Is(err, client.CodeUnknownUser) {
		t.Errorf("deleted twice: %v", err)
	}
}

func TestPasswordCredentialsRefuse(t *testing.T) {
	for _, c := range []struct {
		password   string
		iterations int
		mechanism  string
	}{{"", 4096, client.ScramSHA256}, {"p", 4095, client.ScramSHA256}, {"p", 16_385, client.ScramSHA256}, {"p", 4096, "PLAIN"}} {
		if _, err := client.PasswordCredentials(c.password, c.iterations, c.mechanism); err == nil {
			t.Errorf("%+v is taken", c)
		}
	}
}
