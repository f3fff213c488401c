package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Users and rules from the first administrator on. Nobody but whoever has the broker's secret can do without a login then.
func TestUsersAndRules(t *testing.T) {
	directory := t.TempDir()
	b := processAt(t, directory, "127.0.0.1:0", "--http", "127.0.0.1:0")
	if b == nil {
		t.FailNow()
	}
	secret, saved := filepath.Join(directory, "data", "secret"), filepath.Join(directory, "ann.yaml")
	chosen := filepath.Join(directory, "ben")
	if err := os.WriteFile(chosen, []byte("\ufeffcorrect horse\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TROUPE_BROKER", b.Gateway)
	must(t, "", "user", "create", "ann", "--admin", "--save", saved)
	for _, test := range []struct{ line, says string }{
		{"topic list", "LOGIN_REQUIRED"},
		{"--login " + saved + " topic create orders", "created topic orders"},
		{"--login " + saved + " user create ben --new-password-file " + chosen, "created user ben\n"},
		{"--login " + saved + " user create ben", "there is a user ben already"},
		{"--user ben --password-file " + chosen + " topic describe orders", "`troupe acl allow ben describe topic:orders`"},
		{"--login " + saved + " acl allow ben read,write topic:ord* group:billing", "allow ben read,write topic:ord*\nallow ben read group:billing\n"},
		{"--user ben --password-file " + chosen + " topic describe orders", "orders"},
		{"--user ben --password-file " + chosen + " user list", "NOT_AUTHORIZED"},
		{"--user ben --password-file " + saved + " topic list", "on a single line"},
		{"--login " + saved + " acl allow ben read topic:order", "there is no topic order; this counts for one to come\n"},
		{"--login " + saved + " acl remove ben read topic:order", "no longer: allow"},
		{"--login " + saved + " acl allow ben read topic:*ders", "spaces stand between resources"},
		{"--login " + saved + " topic create payroll", "created"},
		{"--user ben --password-file " + chosen + " consume payroll --group billing", "`troupe acl allow ben describe topic:payroll`"},
		{"--login " + saved + " acl deny * write topic:orders", "deny * write topic:orders\n"},
		{"--login " + saved + " acl remove ben read group:billing", "no longer: allow ben read group:billing\n"},
		{"--login " + saved + " acl remove ben read group:billing", "no such rule"},
		{"--login " + saved + " acl deny * all", "this counts for you, too"},
		{"--login " + saved + " topic list", "No topics are visible to user ann"},
		{"--secret-file " + secret + " acl remove * all topic:* group:* cluster transactional-id:*", "no longer: deny * all topic:*"},
		{"--login " + saved + " acl list ben", "read,write  topic:ord*    anywhere\n"},
		{"--login " + saved + " user password ben", "which is not shown again"},
		{"--user ben --password-file " + chosen + " topic list", "the name or the password is wrong"},
		{"--login " + saved + " user delete ben", "deleted user ben and 2 rules about it\n"},
		{"--login " + saved + " user delete ann", "cannot delete itself"},
		{"--secret-file " + secret + " user delete ann", "deleted user ann and 4 rules about it\n"},
		{"--login " + saved + " topic list", "the name or the password is wrong"},
		{"--secret-file " + secret + " user create eve --admin", "created user eve, who may do everything; the password"},
	} {
		r := troupe(t, "", strings.Fields(test.line)...)
		if !strings.Contains(r.out+r.problems, test.says) {
			t.Errorf("troupe %s: exit %d, %s%s\nit does not say %q", test.line, r.code, r.out, r.problems, test.says)
		}
	}
}
