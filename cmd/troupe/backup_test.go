package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

func TestBackupAndRestoreWithUsers(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	home, sourceDir, targetDir := t.TempDir(), t.TempDir(), t.TempDir()
	source, target := brokerAt(t, sourceDir, "127.0.0.1:0"), brokerAt(t, targetDir, "127.0.0.1:0")
	password := filepath.Join(home, "password")
	if err := os.WriteFile(password, []byte("correct horse\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	expand := strings.NewReplacer(
		"OLD_OPERATOR", "--broker "+source.Gateway+" --secret-file "+filepath.Join(sourceDir, "data", "secret"),
		"NEW_OPERATOR", "--broker "+target.Gateway+" --secret-file "+filepath.Join(targetDir, "data", "secret"),
		"OLD", "--broker "+source.Gateway, "NEW", "--broker "+target.Gateway,
		"ANN", "--user ann --password-file "+password, "BEN", "--user ben --password-file "+password,
		"PASSWORD", password, "DIR", filepath.Join(home, "backups"), "BARE", filepath.Join(home, "bare"),
	)
	step := func(line string, code int, want string) {
		t.Helper()
		r := troupe(t, "one\ntwo\nthree\n", strings.Fields(expand.Replace(line))...)
		if r.code != code || !strings.Contains(r.out+r.problems, want) {
			t.Fatalf("troupe %s: exit %d\n%s%swant exit %d with %q", line, r.code, r.out, r.problems, code, want)
		}
	}
	step("OLD topic create orders --partitions 1", cli.ExitOK, "")
	step("OLD topic create salaries --partitions 1", cli.ExitOK, "")
	step("OLD produce orders", cli.ExitOK, "")
	step("OLD produce salaries", cli.ExitOK, "")
	step("OLD consume orders --group billing -n 1", cli.ExitOK, "one")
	step("OLD backup DIR", cli.ExitOK, "created backup 1")
	step("OLD_OPERATOR user create ann --admin --new-password-file PASSWORD", cli.ExitOK, "")
	step("OLD_OPERATOR user create ben --new-password-file PASSWORD", cli.ExitOK, "")
	step("OLD_OPERATOR acl allow ben read topic:* group:billing", cli.ExitOK, "")
	step("OLD_OPERATOR acl deny ben read topic:salaries", cli.ExitOK, "")

	step("OLD BEN backup BARE --no-credentials", cli.ExitFailed, "NOT_AUTHORIZED")
	step("OLD ANN backup DIR", cli.ExitFailed, "requires the cluster secret")
	step("OLD ANN backup BARE --no-credentials", cli.ExitOK, "2 users")
	step("NEW restore BARE --dry-run", cli.ExitFailed, "any local client")
	step("NEW restore BARE --dry-run --accept-new-readers", cli.ExitOK, "no credentials for 2 of its users")
	step("OLD_OPERATOR backup DIR --rate fast", cli.ExitUsage, "--rate")
	step("OLD_OPERATOR backup DIR", cli.ExitOK, "copied 0 records")
	step("backup verify DIR", cli.ExitOK, "verified backup 2")
	step("backup prune DIR", cli.ExitUsage, "--keep")
	step("backup prune DIR --keep 1", cli.ExitOK, "deleted 1 backup and 0 segment files")
	step("backup list DIR --output json", cli.ExitOK, `"number": 2`)

	step("NEW restore DIR --number 1", cli.ExitFailed, "has no backup 1")
	step("NEW restore DIR", cli.ExitFailed, "--secret-file is required")
	step("NEW_OPERATOR restore DIR --replicas 3", cli.ExitFailed, "use --replicas")
	step("NEW_OPERATOR restore DIR --replicas 3 --dry-run", cli.ExitFailed, "use --replicas")
	step("NEW_OPERATOR user create ann", cli.ExitOK, "")
	step("NEW_OPERATOR restore DIR", cli.ExitOK, `user "ann" exists and keeps its current password`)
	step("NEW ANN topic list", cli.ExitFailed, "invalid user name or password")
	step("NEW BEN consume orders --group billing -n 1", cli.ExitOK, "two")
	step("NEW BEN consume salaries --until end", cli.ExitFailed, "NOT_AUTHORIZED")
	step("NEW_OPERATOR user delete ben", cli.ExitOK, "")
	step("NEW_OPERATOR restore DIR", cli.ExitOK, "already restored from backup 2: 2 topics")
	step("NEW BEN topic list", cli.ExitFailed, "invalid user name or password")
	step("NEW_OPERATOR restore DIR --topic orders --all-access", cli.ExitOK, "2 users")
	step("NEW BEN topic list", cli.ExitOK, "orders")
	step("NEW_OPERATOR cluster status", cli.ExitOK, "retention and compaction are suspended for restored topics (orders, salaries)")
	step("NEW_OPERATOR restore confirm", cli.ExitOK, "resumed retention for orders, salaries")

	segments, _ := filepath.Glob(filepath.Join(home, "backups/topics/*/0/*.log"))
	if err := os.Truncate(segments[0], 20); err != nil {
		t.Fatal(err)
	}
	step("backup verify DIR", cli.ExitUnhealthy, segments[0]+": truncated")
}
