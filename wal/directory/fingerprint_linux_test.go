package directory

import (
	"os"
	"path/filepath"
	"testing"

	"troupe/simulation/testenv"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys"
)

func TestFingerprintTellsACopyFromARestart(t *testing.T) {
	of := func(path string) string { return (&Directory{path: path}).Fingerprint() }
	path := filepath.Join(fastDirectory(t), "data")
	must(t, os.MkdirAll(filepath.Join(path, format.ReplicasName), 0o750))
	original := of(path)
	must(t, os.Mkdir(filepath.Join(path, format.ReplicasName, "new"), 0o750))
	must(t, os.Symlink(path, path+".link"))
	if got := of(path + ".link"); got != original {
		t.Errorf("%q has become %q", original, got)
	}
	must(t, os.Rename(path, path+".old"))
	must(t, os.CopyFS(path, os.DirFS(path+".old")))
	if fsys.InodeFingerprint(path) == "" {
		testenv.Unsupported(t, "needs a file system with stable inode numbers")
	}
	if of(path) == original || of(path+".old") == original {
		t.Errorf("a copy, or another path, has %q too", original)
	}
}
