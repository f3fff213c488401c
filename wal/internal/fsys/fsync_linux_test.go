package fsys

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	tidwall "github.com/tidwall/wal"
	"golang.org/x/sys/unix"

	"troupe/simulation/testenv"
)

// startExt4 runs cmd/dev/volume, and returns the root of its file system and a function that sends a request.
func startExt4(t *testing.T, program string) (root string, do func(request string)) {
	process := exec.Command(program, "-fs", "ext4", "-gb", "2", "-volatile", "-latency", "0", t.TempDir())
	requests, err := process.StdinPipe()
	must(t, err)
	output, err := process.StdoutPipe()
	must(t, err)
	must(t, process.Start())
	t.Cleanup(func() {
		_ = requests.Close()
		_ = process.Wait() // the kernel cleans up, however it exits
	})
	responses := json.NewDecoder(output)
	receive := func() (path string) {
		var r struct {
			Path, Error          string
			Unsupported, Missing bool
		}
		switch must(t, responses.Decode(&r)); {
		case r.Missing:
			testenv.Missing(t, "%s", r.Error)
		case r.Unsupported:
			testenv.Unsupported(t, "%s", r.Error)
		case r.Error != "":
			t.Fatal(r.Error)
		}
		return r.Path
	}
	return receive(), func(request string) {
		_, err := fmt.Fprintln(requests, request)
		must(t, err)
		receive()
	}
}

// writeBack writes a file's data to the device, so that only its metadata is not durable.
func writeBack(t *testing.T, path string) {
	f, err := os.Open(path)
	must(t, err)
	defer f.Close()
	must(t, unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT))
}

// TestSyncFailsAfterAFailedCommit lets the fsync of another file fail the commit of ext4's journal that
// has a change. No later sync may report that change as durable.
func TestSyncFailsAfterAFailedCommit(t *testing.T) {
	testenv.Long(t)
	program := filepath.Join(t.TempDir(), "volume")
	if output, err := exec.Command("go", "build", "-C", "../../../cmd/dev/volume", "-o", program).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	for name, sync := range map[string]func(f *os.File, tail Tail) error{
		"file":        func(f *os.File, _ Tail) error { return Disk{}.SyncFile(f) },
		"directory":   func(f *os.File, _ Tail) error { return Disk{}.SyncDirectory(filepath.Dir(f.Name())) },
		"tail":        func(_ *os.File, tail Tail) error { return tail.Sync() },
		"closed tail": func(_ *os.File, tail Tail) error { return tail.Close() },
		"file system": func(f *os.File, _ Tail) error {
			if err := (Disk{}).SyncAll(f); !errors.Is(err, ErrAlone) {
				return err
			}
			return Disk{}.SyncFile(f) // other programs have too many dirty pages
		},
	} {
		t.Run(name, func(t *testing.T) {
			root, do := startExt4(t, program)
			directory := filepath.Join(root, "log")
			tail, err := openTidwall(directory, 1<<20)
			must(t, err)
			defer tail.Close()
			must(t, errors.Join(Disk{}.SyncDirectory(root), tail.Sync()))

			var batch tidwall.Batch
			batch.Write(1, []byte("entry"))
			must(t, tail.WriteBatch(&batch))
			writeBack(t, tail.file().Name())
			other, err := os.Create(filepath.Join(root, "other"))
			must(t, err)
			defer other.Close()
			do("fail 1")
			if other.Sync() == nil {
				t.Fatal("the commit did not fail")
			}
			do("ok")

			for n := range 2 { // the kernel reports some errors only once
				if sync(tail.file(), tail) == nil {
					t.Errorf("sync %d succeeded", n+1)
				}
			}
		})
	}
}

// A service manager may mount the parent of a data directory read-only.
func TestSyncSucceedsOnAReadOnlyMount(t *testing.T) {
	mount, err := unix.OpenTree(unix.AT_FDCWD, t.TempDir(), unix.OPEN_TREE_CLONE|unix.OPEN_TREE_CLOEXEC)
	if err == nil {
		defer unix.Close(mount)
		err = unix.MountSetattr(mount, "", unix.AT_EMPTY_PATH, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY})
	}
	if err != nil {
		testenv.Unsupported(t, "cannot create a read-only mount: %v", err)
	}
	must(t, Disk{}.SyncDirectory(fmt.Sprint("/proc/self/fd/", mount)))
}
