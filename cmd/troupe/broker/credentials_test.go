package broker

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"troupe/actors/remote"
	"troupe/cmd/troupe/config"
)

// TestSecretFilesOfWindows checks that files saved by PowerShell and Notepad yield the same secret.
func TestSecretFilesOfWindows(t *testing.T) {
	secret := strings.Repeat("s3cret+", 6) + "\n"
	want, err := remote.ParseSecrets([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.ReplaceAll("# ours\n"+secret, "\n", "\r\n")
	utf16 := "\xff\xfe" + strings.Join(strings.Split(lines, ""), "\x00") + "\x00" // of ASCII
	for name, saved := range map[string]string{"CRLF": lines, "a byte-order mark": "\ufeff" + lines, "UTF-16": utf16} {
		file := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := readCredentials(config.Cluster{SecretFile: file})
		if err != nil || !slices.Equal(got.secrets, want) {
			t.Errorf("%s: the same secret: %t, %v", name, slices.Equal(got.secrets, want), err)
		}
	}
}

// TestSecretFilesAreRefused checks that the error for an invalid secret file has the cause and the
// remedy.
func TestSecretFilesAreRefused(t *testing.T) {
	short := filepath.Join(t.TempDir(), "short")
	if err := os.WriteFile(short, []byte("short\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{
		short:          "line 1: the secret has 5 bytes: must be at least 32; create one with `troupe secret new`",
		short + "-not": "does not exist; create it with `(umask 077; troupe secret new > " + short + "-not)` on the first broker",
	} {
		_, err := readCredentials(config.Cluster{SecretFile: file})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "remote: ") {
			t.Errorf("%s: %v", file, err)
		}
	}
}

// TestReadableByAll checks that a world-readable secret is reported. A missing file causes another
// error.
func TestReadableByAll(t *testing.T) {
	name := filepath.Join(t.TempDir(), "secret")
	if readableByAll(name) {
		t.Error("a file that is not there can be read")
	}
	for mode, want := range map[os.FileMode]bool{0o600: false, 0o640: false, 0o644: true} {
		if err := os.WriteFile(name, nil, mode); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(name, mode); err != nil {
			t.Fatal(err)
		}
		if got := readableByAll(name); got != want {
			t.Errorf("mode %v: %v", mode, got)
		}
	}
}
