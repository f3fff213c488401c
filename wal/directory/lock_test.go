package directory

import (
	"math/rand/v2"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// A child process has a copy of every descriptor between fork and exec.
func TestCloseUnlocksDespiteACopiedDescriptor(t *testing.T) {
	path := t.TempDir()
	copyOf := func(lock *os.File) {
		fd, err := unix.Dup(int(lock.Fd()))
		must(t, err)
		t.Cleanup(func() { unix.Close(fd) })
	}
	for range 2 {
		d, err := OpenDirectory(path, Options{Random: rand.New(rand.NewPCG(1, 2))})
		must(t, err)
		copyOf(d.lock)
		must(t, d.Close())
	}
}
