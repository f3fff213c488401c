package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// privateFile writes a private file and returns its path.
func privateFile(t *testing.T, name string, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// expectOutput runs a command line and checks its exit status and its output.
func expectOutput(t *testing.T, line string, ok bool, want ...string) result {
	t.Helper()
	r := troupe(t, "", strings.Fields(line)...)
	if (r.code == cli.ExitOK) != ok {
		t.Fatalf("troupe %s: exit %d\n%s%s", line, r.code, r.out, r.problems)
	}
	for _, text := range want {
		if !strings.Contains(r.out+r.problems, text) {
			t.Errorf("troupe %s: output lacks %q:\n%s%s", line, text, r.out, r.problems)
		}
	}
	return r
}

func TestDeletingAUserKeepsItsDenyACLs(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTLS(), troupetest.WithUser("ann", "a long test password", "all"),
		troupetest.WithUser("billing", "a long test password", "write topic:salaries"))
	certificate, err := b.Certificate("billing")
	if err != nil {
		t.Fatal(err)
	}
	at := " --broker " + b.Addr() + " --authority " + privateFile(t, "ca.pem", b.Authority())
	ann := at + " --user ann --password-file " + privateFile(t, "password", []byte("a long test password"))
	read := "consume salaries --until end --certificate " + privateFile(t, "billing.pem", certificate) + at
	expectOutput(t, "topic create salaries"+ann, true)
	must(t, "confidential\n", strings.Fields("produce salaries"+ann)...)
	expectOutput(t, "acl allow * read topic:*"+ann, true)
	expectOutput(t, read, true, "confidential")
	expectOutput(t, "acl deny billing read topic:salaries"+ann, true)

	expectOutput(t, "user delete billing"+ann, true, "deleted user billing and 1 ACL; kept 1 deny ACL\n",
		"troupe cert revoke --name billing")
	expectOutput(t, read, false, "NOT_AUTHORIZED")
	if r := expectOutput(t, "acl list billing"+ann, true, "deny"); strings.Contains(r.out, "write") {
		t.Errorf("the allow ACL was kept:\n%s", r.out)
	}
	expectOutput(t, "user create billing --admin"+ann, true, "is already covered by 1 existing ACL")
}
