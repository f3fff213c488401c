package directory

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"troupe/wal/internal/fsys"
)

// The secret is generated once, survives restarts, and is readable only by the broker's user. A
// partial file from a crash is ignored.
func TestDirectoryKeepsASecret(t *testing.T) {
	b := newBench(t, Options{})
	path := filepath.Join(b.path, secretName)
	must(t, os.WriteFile(path+fsys.NewSuffix, []byte("half a secr"), 0o644))
	b.restart()
	none := errors.New("no randomness")
	_, err := b.directory.Secret(func() (string, error) { return "", none })
	wantErr(t, err, none)
	drawn := 0
	for range 3 {
		text, err := b.directory.Secret(func() (string, error) { drawn++; return "a secret", nil })
		must(t, err)
		if string(text) != "a secret\n" {
			t.Errorf("got %q", text)
		}
		b.restart()
	}
	info, err := os.Stat(path)
	must(t, err)
	if info.Mode().Perm() != secretMode || drawn != 1 {
		t.Errorf("mode %v, drawn %d times", info.Mode(), drawn)
	}
}
