package queue

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"testing"
)

// os/exec passes a file to the command as it is, so reading it does not depend on the worker.
func TestCommandInputIsCompleteBeforeTheCommandStarts(t *testing.T) {
	dir := t.TempDir()
	for _, test := range []struct {
		size     int
		tmp      string
		wantFile bool
	}{
		{0, filepath.Join(dir, "missing"), true},
		{4096, filepath.Join(dir, "missing"), true},
		{2 << 20, dir, true},
		{2 << 20, filepath.Join(dir, "missing"), false},
	} {
		t.Setenv("TMPDIR", test.tmp)
		value := bytes.Repeat([]byte("ab"), test.size/2)
		input, done := commandInput(value)
		got, err := io.ReadAll(input)
		left, _ := os.ReadDir(dir)
		done()
		if _, isFile := input.(*os.File); err != nil || !bytes.Equal(got, value) || isFile != test.wantFile || len(left) > 0 {
			t.Errorf("%+v: read %d bytes from a %T with error %v, and %d files have a name", test, len(got), input, err, len(left))
		}
	}
}
