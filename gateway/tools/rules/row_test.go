package rules

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
)

// TestRows groups ACLs that differ only in their operation, and expands them again.
func TestRows(t *testing.T) {
	all := []protocol.Rule{
		{User: "ben", Host: "*", Operation: "read", Resource: "group", Name: "*"},
		{User: "ann", Host: "*", Operation: "read", Resource: "topic", Name: "logs-", Prefixed: true},
		{User: "ann", Host: "*", Operation: "write", Resource: "topic", Name: "logs-", Prefixed: true},
		{User: "ann", Host: "*", Operation: "write", Resource: "topic", Name: "logs-*"},
		{User: "ann", Host: "10.0.0.7", Operation: "all", Resource: "cluster", Name: "kafka-cluster", Deny: true},
	}
	type line struct {
		User, Permission, About, Host string
		Rights                        []string
	}
	want := []line{
		{"ann", "allow", "topic:logs-*", "*", []string{"read", "write"}},
		{"ann", "allow", "topic:logs-*", "*", []string{"write"}}, // a literal name that ends in *
		{"ann", "deny", "cluster", "10.0.0.7", []string{"all"}},
		{"ben", "allow", "group:*", "*", []string{"read"}},
	}
	var got []line
	var again []protocol.Rule
	for _, r := range Rows(all) {
		got, again = append(got, line{r.User, r.Permission(), r.About(), r.Host, r.Rights}), append(again, r.Rules()...)
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(append(all[1:len(all):len(all)], all[0]), again); d != "" {
		t.Error(d)
	}
}
