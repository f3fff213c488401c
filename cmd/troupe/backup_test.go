package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/simulation/tier"
)

func TestBackupAndRestoreWithUsers(t *testing.T) {
	tier.Long(t)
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
	step("OLD topic create orders --partitions 1", exitOK, "")
	step("OLD topic create salaries --partitions 1", exitOK, "")
	step("OLD produce orders", exitOK, "")
	step("OLD produce salaries", exitOK, "")
	step("OLD consume orders --group billing -n 1", exitOK, "one")
	step("OLD backup DIR", exitOK, "created backup 1")
	step("OLD_OPERATOR user create ann --admin --new-password-file PASSWORD", exitOK, "")
	step("OLD_OPERATOR user create ben --new-password-file PASSWORD", exitOK, "")
	step("OLD_OPERATOR acl allow ben read topic:* group:billing", exitOK, "")
	step("OLD_OPERATOR acl deny ben read topic:salaries", exitOK, "")

	step("OLD BEN backup BARE --no-credentials", exitFailed, "NOT_AUTHORIZED")
	step("OLD ANN backup DIR", exitFailed, "requires the cluster secret")
	step("OLD ANN backup BARE --no-credentials", exitOK, "2 users")
	step("NEW restore BARE --dry-run", exitOK, "no credentials for 2 of its users")
	step("OLD_OPERATOR backup DIR --rate fast", exitUsage, "--rate")
	step("OLD_OPERATOR backup DIR", exitOK, "copied 0 records")
	step("backup verify DIR", exitOK, "verified backup 2")
	step("backup prune DIR", exitUsage, "--keep")
	step("backup prune DIR --keep 1", exitOK, "deleted 1 backup and 0 segment files")
	step("backup list DIR --output json", exitOK, `"number": 2`)

	step("NEW restore DIR --number 1", exitFailed, "has no backup 1")
	step("NEW restore DIR", exitFailed, "--secret-file is required")
	step("NEW_OPERATOR restore DIR --replicas 3", exitFailed, "use --replicas")
	step("NEW_OPERATOR restore DIR --replicas 3 --dry-run", exitFailed, "use --replicas")
	step("NEW_OPERATOR user create ann", exitOK, "")
	step("NEW_OPERATOR restore DIR", exitOK, `user "ann" exists and keeps its current password`)
	step("NEW ANN topic list", exitFailed, "invalid user name or password")
	step("NEW BEN consume orders --group billing -n 1", exitOK, "two")
	step("NEW BEN consume salaries --until end", exitFailed, "NOT_AUTHORIZED")
	step("NEW_OPERATOR user delete ben", exitOK, "")
	step("NEW_OPERATOR restore DIR", exitOK, "already restored from backup 2: 2 topics")
	step("NEW BEN topic list", exitFailed, "invalid user name or password")
	step("NEW_OPERATOR restore DIR --topic orders --all-access", exitOK, "2 users")
	step("NEW BEN topic list", exitOK, "orders")
	step("NEW_OPERATOR cluster status", exitOK, "retention and compaction are suspended for restored topics (orders, salaries)")
	step("NEW_OPERATOR restore confirm", exitOK, "resumed retention for orders, salaries")

	segments, _ := filepath.Glob(filepath.Join(home, "backups/topics/*/0/*.log"))
	if err := os.Truncate(segments[0], 20); err != nil {
		t.Fatal(err)
	}
	step("backup verify DIR", exitUnhealthy, segments[0]+": truncated")
}
