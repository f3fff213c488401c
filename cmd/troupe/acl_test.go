package main

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestDenyRuleWithoutUsers checks that a deny rule applies before the first user exists, and that
// the broker's secret removes even a rule that denies everything.
func TestDenyRuleWithoutUsers(t *testing.T) {
	directory := t.TempDir()
	b := processAt(t, directory, "127.0.0.1:0", "--http", "127.0.0.1:0")
	if b == nil {
		t.FailNow()
	}
	t.Setenv("TROUPE_BROKER", b.Gateway)
	operator := "--secret-file " + filepath.Join(directory, "data", "secret")
	for _, test := range []struct{ line, want string }{
		{"acl deny * create topic:payroll", "deny * create topic:payroll"},
		{"topic create payroll", "an ACL denies unauthenticated clients create permission"},
		{"topic create orders", "created topic orders"},
		{"acl remove *", "removed: deny"},
		{"topic create payroll", "created topic payroll"},
		{"acl deny * all", "would lock you out"},
		{operator + " acl deny * all", "deny * all cluster"},
		{"topic describe orders", "NOT_AUTHORIZED"},
		{"acl remove *", "--secret-file FILE acl remove"},
		{operator + " acl remove *", "removed: deny"},
		{"topic delete orders", "deleted topic orders"},
	} {
		r := troupe(t, "", strings.Fields(test.line)...)
		if !strings.Contains(r.out+r.problems, test.want) {
			t.Errorf("troupe %s: exit %d, %s%s\nwant %q", test.line, r.code, r.out, r.problems, test.want)
		}
	}
}
