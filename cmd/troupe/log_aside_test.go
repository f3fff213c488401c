package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/offline"
	"troupe/simulation/testenv"
)

func asideEntries(t *testing.T, data string) []offline.AsideEntry {
	t.Helper()
	var listed struct{ Entries []offline.AsideEntry }
	if err := json.Unmarshal([]byte(must(t, "", "log", "aside", "list", data, "--output=json")), &listed); err != nil {
		t.Fatal(err)
	}
	return listed.Entries
}

// TestAsideExportAndDelete saves and deletes the original of a repaired log while its broker runs.
func TestAsideExportAndDelete(t *testing.T) {
	testenv.Long(t)
	testenv.Need(t, "tar")
	t.Parallel()
	directory := damagedLog(t)
	data := filepath.Join(directory, "data")
	if all := asideEntries(t, data); len(all) > 0 {
		t.Fatalf("before the repair: %+v", all)
	}
	flip(t, data, "second")
	must(t, "", "log", "repair", data, "--accept-loss", "--partition", "hurt/0")
	brokerAt(t, directory, "127.0.0.1:0")
	e := asideEntries(t, data)[0]

	r := troupe(t, "", "log", "aside", "delete", data, e.Name)
	holds := regexp.MustCompile(`original +t16/0 .*Z +3 +0\D+3 +damaged: hole`)
	if r.code != cli.ExitFailed || !holds.MatchString(r.out) || !strings.Contains(r.problems, "--accept-loss") {
		t.Errorf("without --accept-loss: %+v", r)
	}
	archive, saved := must(t, "", "log", "aside", "export", data, e.Name), t.TempDir()
	unpack := func(archive string) error {
		tar := exec.Command("tar", "-xzf", "-", "-C", saved)
		tar.Stdin = strings.NewReader(archive)
		return tar.Run()
	}
	if unpack(archive[:len(archive)/2]) == nil {
		t.Error("half of the archive can be unpacked")
	}
	if err := unpack(archive); err != nil {
		t.Fatal(err)
	}
	want := troupe(t, "", "log", "dump", e.Log, "--values").out
	if out := must(t, "", "log", "aside", "delete", data, e.Log+"/", "--accept-loss"); !holds.MatchString(out) {
		t.Errorf("with --accept-loss: %s", out)
	}
	got := troupe(t, "", "log", "dump", filepath.Join(saved, e.Name), "--values").out
	if left := asideEntries(t, data); got != want || !strings.Contains(got, "fourth") || len(left) > 0 {
		t.Errorf("%+v is left, and the archive has\n%swant\n%s", left, got, want)
	}
}

func TestAsideDeletesNothingElse(t *testing.T) {
	t.Parallel()
	const unfinished = "t16-p0-r2-diverged-20260102T150405Z"
	data := t.TempDir()
	aside, replica := filepath.Join(data, "aside"), filepath.Join(data, "replicas", "t16-p0-r2")
	if err := errors.Join(
		os.MkdirAll(filepath.Join(aside, unfinished), 0o700), os.MkdirAll(replica, 0o700),
		os.WriteFile(filepath.Join(aside, "journal-0-1"), []byte("x"), 0o600),
		os.Mkdir(filepath.Join(aside, "t16-p0-r2-1"), 0o700), os.Symlink(filepath.Dir(replica), filepath.Join(aside, "link")),
	); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"", ".", "..", "../replicas", replica, aside, "link/t16-p0-r2", "typo", unfinished} {
		r := troupe(t, "", "log", "aside", "delete", data, "journal-0-1", name, "--accept-loss")
		if r.code != cli.ExitFailed || len(asideEntries(t, data)) != 4 {
			t.Fatalf("%q: %+v", name, r)
		}
	}
	for _, line := range [][]string{{"export", data, "link"}, {"export", data, unfinished}, {"list", replica}} {
		if r := troupe(t, "", append([]string{"log", "aside"}, line...)...); r.code != cli.ExitFailed {
			t.Errorf("%q: %+v", line, r)
		}
	}
	must(t, "", "log", "aside", "export", data, "journal-0-1")
	out := must(t, "", "log", "aside", "delete", data, "journal-0-1", "link", "t16-p0-r2-1", "--accept-loss")
	if _, err := os.Stat(replica); err != nil || len(asideEntries(t, data)) != 1 {
		t.Errorf("%v\n%s", err, out)
	}
}
