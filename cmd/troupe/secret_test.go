package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"troupe/actors/remote"
	"troupe/cmd/troupe/internal/cli"
)

// TestSecretNew checks that the printed secrets are valid and distinct.
func TestSecretNew(t *testing.T) {
	file := must(t, "", "secret", "new") + must(t, "", "secret", "new")
	var third struct{ Secret string }
	if err := json.Unmarshal([]byte(must(t, "", "secret", "new", "--output", "json")), &third); err != nil {
		t.Fatal(err)
	}
	secrets, err := remote.ParseSecrets([]byte(file + third.Secret))
	if err != nil || len(secrets) != 3 {
		t.Errorf("%d different secrets of 3, %v", len(secrets), err)
	}
	if r := troupe(t, "", "secret", "new", "please"); r.code != cli.ExitUsage {
		t.Errorf("with a word too much: exit %d\n%s%s", r.code, r.out, r.problems)
	}
}

// TestSecretIsKeptFromOthers runs the manual's command that creates a cluster secret, and checks
// that only the owner can read the file.
func TestSecretIsKeptFromOthers(t *testing.T) {
	text, err := os.ReadFile(installPage)
	if err != nil {
		t.Fatal(err)
	}
	line := strings.TrimPrefix(regexp.MustCompile(`(?m)^\$ .*troupe secret new.*$`).FindString(string(text)), "$ ")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	command := exec.CommandContext(t.Context(), "sh", "-c", "umask 022\n"+strings.Replace(line, "troupe", `"$TROUPE"`, 1))
	command.Dir, command.Env = t.TempDir(), append(os.Environ(), "TROUPE="+self)
	if printed, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, printed)
	}
	info, err := os.Stat(filepath.Join(command.Dir, "secret"))
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode() != 0o600 {
		t.Errorf("%s: %v", line, info.Mode())
	}
}
