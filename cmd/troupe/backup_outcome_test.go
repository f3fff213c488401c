package main

import (
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/backup"
	"troupe/cmd/troupe/internal/cli"
	backupcmd "troupe/cmd/troupe/internal/command/backup"
	"troupe/gateway/troupetest"
)

func wantExit(t *testing.T, code int, want string, arguments ...string) {
	t.Helper()
	if r := troupe(t, "", arguments...); r.code != code || !strings.Contains(r.out+r.problems, want) {
		t.Errorf("troupe %q: exit %d\n%s%swant exit %d with %q", arguments, r.code, r.out, r.problems, code, want)
	}
}

func TestBackupArguments(t *testing.T) {
	t.Parallel()
	for _, command := range []string{"backup", "backup list", "backup verify", "backup prune --keep 1", "restore"} {
		wantExit(t, cli.ExitUsage, "is a URL", append(strings.Fields(command), "nosuch://bucket/prod")...)
	}
	for _, line := range []string{"backup ls", "backup ls /tmp", "backup verfiy", "backup prun", "restore confrim"} {
		wantExit(t, cli.ExitUsage, "unknown command", strings.Fields(line)...)
	}
	dir := t.TempDir()
	wantExit(t, cli.ExitUsage, "--topic is empty", "backup", dir, "--topic", "")
	wantExit(t, cli.ExitUsage, "--topic is empty", "restore", dir, "--topic", "")
	wantExit(t, cli.ExitUsage, "exactly one --topic", "restore", dir, "--as", "old")
	wantExit(t, cli.ExitUsage, "--as is empty", "restore", dir, "--topic", "t", "--as", "")
	wantExit(t, cli.ExitFailed, "does not exist", "restore", filepath.Join(dir, "missing"))
	archive := filepath.Join(dir, "backup.tgz")
	if err := os.WriteFile(archive, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	wantExit(t, cli.ExitFailed, "extract it first", "restore", archive)
}

func TestIncompleteBackupAndItsMetrics(t *testing.T) {
	t.Parallel()
	broker, dir := troupetest.Start(t).Addr(), filepath.Join(t.TempDir(), `a"b`)
	file := filepath.Join(t.TempDir(), "troupe.prom")
	wantExit(t, cli.ExitOK, "directory: "+dir, "backup", dir, "--broker", broker, "--metrics-file", file)
	wantExit(t, cli.ExitFailed, "does not exist", "backup", dir, "--broker", broker, "--metrics-file", file, "--topic", "typo")
	d, err := backup.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	first, _ := d.Manifest(1)
	wantMetrics := func(omitted int) {
		t.Helper()
		labels := `{directory="` + filepath.Dir(dir) + `/a\"b",selection=""}`
		text, _ := os.ReadFile(file)
		for _, want := range []string{
			fmt.Sprintf("\ntroupe_backup_last_success_timestamp_seconds%s %d\n", labels, first.Started.Unix()),
			fmt.Sprintf("\ntroupe_backup_omitted_ranges%s %d\n", labels, omitted),
		} {
			if !strings.Contains(string(text), want) {
				t.Errorf("%q is not in\n%s", want, text)
			}
		}
		entries, _ := os.ReadDir(filepath.Dir(file))
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o644 || len(entries) != 1 {
			t.Errorf("the metrics file is %v among %v: %v", info, entries, err)
		}
	}
	wantMetrics(0)

	text := []byte(`{"format":3,"number":2,"id":"1","started":"2100-01-01T00:00:00Z","topics":[{"name":"t",` +
		`"partitions":[{"log_end":9,"omitted":[{"first":0,"next":9,"cause":"open_transaction"}]}]}]}`)
	name := fmt.Sprintf("000002-%08x.json", crc32.Checksum(text, crc32.MakeTable(crc32.Castagnoli)))
	if err := os.WriteFile(filepath.Join(dir, "manifests", name), text, 0o600); err != nil {
		t.Fatal(err)
	}
	const omission = "t/0 lacks offsets 0 to 8"
	wantExit(t, cli.ExitIncomplete, omission, "backup", "verify", dir)
	wantExit(t, cli.ExitOK, "incomplete", "backup", "list", dir)
	wantExit(t, cli.ExitOK, `"incomplete": true`, "backup", "list", dir, "--output", "json")
	wantExit(t, cli.ExitOK, omission, "restore", dir, "--broker", broker, "--topic", "t")
	wantExit(t, cli.ExitOK, "topic t as old", "restore", dir, "--broker", broker, "--topic", "t", "--as", "old")
	second, _ := d.Manifest(2)
	if err := backupcmd.WriteMetrics(t.Context(), file, dir, d, second); err != nil {
		t.Fatal(err)
	}
	wantMetrics(1)
	wantExit(t, cli.ExitFailed, "backup 3 was created, but", "backup", dir, "--broker", broker, "--metrics-file", file+"/x")
}
