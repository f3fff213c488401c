package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

const (
	loopControl = "/dev/loop-control"
	// maxAttachAttempts limits the retries when other processes take the free loop device first.
	maxAttachAttempts = 100
)

// attachLoop attaches a free loop device to a file. The kernel detaches it when it is neither open
// nor mounted.
func attachLoop(path string) (*os.File, error) {
	control, err := os.OpenFile(loopControl, os.O_RDWR, 0)
	if err != nil {
		return nil, unsupportedError{err}
	}
	defer control.Close()
	file, err := unix.Open(path, unix.O_RDWR|unix.O_DIRECT|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	defer unix.Close(file)
	config := unix.LoopConfig{Fd: uint32(file), Size: blockBytes}
	config.Info.Flags = unix.LO_FLAGS_AUTOCLEAR | unix.LO_FLAGS_DIRECT_IO
	for attempt := 1; ; attempt++ {
		loop, err := configureFreeLoop(control, &config)
		if taken := errors.Is(err, unix.EBUSY) || errors.Is(err, unix.ENXIO); !taken || attempt == maxAttachAttempts {
			return loop, err
		}
	}
}

func configureFreeLoop(control *os.File, config *unix.LoopConfig) (*os.File, error) {
	number, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
	if err != nil {
		return nil, fmt.Errorf("cannot find a free loop device: %w", err)
	}
	loop, err := os.OpenFile(fmt.Sprintf("/dev/loop%d", number), os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) { // as in a container
		return nil, unsupportedError{err}
	} else if err != nil {
		return nil, markUnsupported(err)
	}
	if err = unix.IoctlLoopConfigure(int(loop.Fd()), config); err == nil {
		err = enableFlushes(loop)
	}
	if err != nil {
		loop.Close()
		return nil, fmt.Errorf("cannot configure %s: %w", loop.Name(), err)
	}
	return loop, nil
}

// enableFlushes restores the default cache mode. If an earlier user of the loop device has set
// "write through", the kernel still drops all flushes.
func enableFlushes(loop *os.File) error {
	path, want := filepath.Join("/sys/block", filepath.Base(loop.Name()), "queue/write_cache"), []byte("write back")
	if current, err := os.ReadFile(path); err != nil || bytes.HasPrefix(current, want) {
		return err
	}
	return os.WriteFile(path, want, 0)
}
