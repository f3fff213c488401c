package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// mounterName is the name under which this program runs as the mounter.
const mounterName = "volume-mounter"

// mounter is the child process that owns the mount namespace.
type mounter struct {
	process   *exec.Cmd
	requests  io.WriteCloser
	responses *json.Decoder
}

// startMounter starts the mounter with this process's arguments and a descriptor of /dev/fuse.
func startMounter(connection *os.File) (*mounter, error) {
	process := &exec.Cmd{
		Path: "/proc/self/exe", Args: append([]string{mounterName}, os.Args[1:]...),
		Stderr: os.Stderr, ExtraFiles: []*os.File{connection},
		// Go also makes all mounts of the new namespace private.
		SysProcAttr: &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL},
	}
	requests, err := process.StdinPipe()
	if err != nil {
		return nil, err
	}
	responses, err := process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := process.Start(); err != nil {
		return nil, markUnsupported(fmt.Errorf("cannot create a mount namespace: %w", err))
	}
	return &mounter{process: process, requests: requests, responses: json.NewDecoder(responses)}, nil
}

// do sends a request, and waits for its result.
func (m *mounter) do(request string) error {
	var r response
	_, err := fmt.Fprintln(m.requests, request)
	if err == nil {
		err = m.responses.Decode(&r)
	}
	switch {
	case err != nil:
		return fmt.Errorf("the mounter has exited: %w", err)
	case r.Unsupported:
		return unsupportedError{errors.New(r.Error)}
	case r.Error != "":
		return errors.New(r.Error)
	}
	return nil
}

// stop ends the process, and with it the namespace and its mounts.
func (m *mounter) stop() error { return errors.Join(m.requests.Close(), m.process.Wait()) }

// runMounter is the main function of the mounter. The file system is mounted on top of FUSE, so
// nothing can be written to the directory while it is unmounted.
func runMounter(o options) error {
	random := rand.New(rand.NewPCG(o.seed, 1))
	actions := map[string]func() error{
		"connect":   func() error { return mountFUSE(o.directory) },
		"mount":     func() error { return mountLoop(o) },
		"unmount":   func() error { return os.NewSyscallError("umount", unix.Unmount(o.directory, 0)) },
		"writeback": func() error { return writeBack(o.directory, random) },
	}
	requests := bufio.NewScanner(os.Stdin)
	for requests.Scan() {
		if err := responseTo(actions[requests.Text()]()).print(); err != nil {
			return err
		}
	}
	return requests.Err()
}

// mountFUSE mounts the inherited connection. It closes the descriptor, so that the kernel fails all
// requests once the server has exited.
func mountFUSE(directory string) error {
	const connection = 3
	defer unix.Close(connection)
	options := fmt.Sprintf("fd=%d,rootmode=40000,user_id=%d,group_id=%d,allow_other", connection, os.Geteuid(), os.Getegid())
	if err := unix.Mount("volume", directory, "fuse", unix.MS_NOSUID|unix.MS_NODEV, options); err != nil {
		return markUnsupported(fmt.Errorf("cannot mount FUSE on %s: %w", directory, err))
	}
	return nil
}

func mountLoop(o options) error {
	loop, err := attachLoop(filepath.Join(o.directory, deviceFileName))
	if err != nil {
		return err
	}
	defer loop.Close()
	return fileSystems[o.fileSystem].mount(o.fileSystem, loop.Name(), o.directory)
}

// writeBack starts to write the dirty pages of about half of the files, without a flush.
func writeBack(directory string, random *rand.Rand) error {
	return filepath.WalkDir(directory, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && random.IntN(2) == 0 {
			var f *os.File
			if f, err = os.Open(path); err == nil {
				err = errors.Join(unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE), f.Close())
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // the file system is in use
			return nil
		}
		return err
	})
}

// markUnsupported marks an error that means a missing privilege or kernel driver.
func markUnsupported(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.ENODEV) {
		return unsupportedError{err}
	}
	return err
}
