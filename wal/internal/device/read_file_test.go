package device

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOpenForReading(t *testing.T) {
	path := filepath.Join(t.TempDir(), "segment")
	if _, err := OpenForReading(path); !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), path) {
		t.Fatalf("opening a missing file: got %v, want os.ErrNotExist with the path", err)
	}
	if err := os.WriteFile(path, []byte("frames"), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := OpenForReading(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if got, err := io.ReadAll(f); err != nil || string(got) != "frames" {
		t.Errorf("read %q, %v; want the file's content", got, err)
	}
	if _, err := f.WriteString("x"); err == nil {
		t.Error("the file is writable")
	}
}
