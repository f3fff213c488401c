package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

// Users and ACLs, starting with the first administrator. From then on, only the broker's secret
// replaces a login.
func TestUsersAndRules(t *testing.T) {
	testenv.Long(t)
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
	for _, test := range []struct{ line, want string }{
		{"topic list", "LOGIN_REQUIRED"},
		{"--login " + saved + " topic create orders", "created topic orders"},
		{"--login " + saved + " user create ben --new-password-file " + chosen, "created user ben\n"},
		{"--login " + saved + " user create ben", "user ben already exists"},
		{"--user ben --password-file " + chosen + " topic describe orders", "`troupe acl allow ben describe topic:orders --"},
		{"--login " + saved + " acl allow ben read,write topic:ord* group:billing", "allow ben read,write topic:ord*\nallow ben read group:billing\n"},
		{"--user ben --password-file " + chosen + " topic describe orders", "orders"},
		{"--user ben --password-file " + chosen + " user list", "NOT_AUTHORIZED"},
		{"--user ben --password-file " + saved + " topic list", "on a single line"},
		{"--login " + saved + " acl allow ben read topic:order", "topic order does not exist; the ACL will apply once it is created\n"},
		{"--login " + saved + " acl remove ben read topic:order", "removed: allow"},
		{"--login " + saved + " acl allow ben read topic:*ders", "separate resources with spaces"},
		{"--login " + saved + " topic create payroll", "created"},
		{"--user ben --password-file " + chosen + " consume payroll --group billing", "`troupe acl allow ben describe topic:payroll --"},
		{"--login " + saved + " acl deny * write topic:orders", "deny * write topic:orders\n"},
		{"--login " + saved + " acl remove ben read group:billing", "removed: allow ben read group:billing\n"},
		{"--login " + saved + " acl remove ben read group:billing", "no matching ACL"},
		{"--login " + saved + " acl deny * all", "would lock you out"},
		{"--login " + saved + " acl remove ann", "would lock you out"},
		{"--login " + saved + " user create * --admin", "matches every user"},
		{"--login " + saved + " user create User:ben --admin", "leave out the prefix"},
		{"--user ben --password-file " + chosen + " user list", "NOT_AUTHORIZED"},
		{"--secret-file " + secret + " acl deny * all", "deny * all cluster"},
		{"--login " + saved + " topic list", "No topics are visible to user ann"},
		{"--secret-file " + secret + " acl remove * all topic:* group:* cluster transactional-id:*", "removed: deny * all topic:*"},
		{"--login " + saved + " acl list ben", "read,write   topic:ord*    anywhere\n"},
		{"--login " + saved + " user password ben", "shown only once"},
		{"--user ben --password-file " + chosen + " topic list", "invalid user name or password"},
		{"--login " + saved + " user delete ben", "deleted user ben and 2 ACLs\n"},
		{"--login " + saved + " user delete ann", "while logged in as that user"},
		{"--secret-file " + secret + " user delete ann", "deleted user ann and 4 ACLs\n"},
		{"--login " + saved + " topic list", "invalid user name or password"},
		{"--secret-file " + secret + " user create eve --admin", "created user eve with all permissions; password"},
	} {
		r := troupe(t, "", strings.Fields(test.line)...)
		if !strings.Contains(r.out+r.problems, test.want) {
			t.Errorf("troupe %s: exit %d, %s%s\nit does not say %q", test.line, r.code, r.out, r.problems, test.want)
		}
	}
}
