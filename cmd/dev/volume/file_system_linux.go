package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// fileSystem has the command lines, without the device, and the mount options of a file system.
type fileSystem struct {
	format  []string
	check   []string // what a machine runs at boot, if anything
	repair  []string // what an operator runs if check fails
	options string
}

var fileSystems = map[string]fileSystem{
	"xfs": {format: []string{"mkfs.xfs", "-q", "-s", "size=4096"}},
	"ext4": {
		format:  []string{"mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_itable_init=0,lazy_journal_init=0"},
		check:   []string{"e2fsck", "-p"},
		repair:  []string{"e2fsck", "-f", "-y"},
		options: "errors=remount-ro",
	},
}

// newImage returns a sparse file in memory with an empty file system.
func (s fileSystem) newImage(bytes int64) (*os.File, error) {
	descriptor, err := unix.MemfdCreate("volume", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("memfd_create: %w", err)
	}
	image := os.NewFile(uintptr(descriptor), "image")
	if err = image.Truncate(bytes); err == nil {
		err = runTool(s.format, fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), descriptor), 0)
	}
	if err != nil {
		image.Close()
		return nil, err
	}
	return image, nil
}

// fsck checks a file system, and repairs it if necessary. Write errors can leave ext4 with
// inconsistencies that the check at boot does not correct.
func (s fileSystem) fsck(device string) error {
	const corrected = 1 // an exit status
	if s.check == nil {
		return nil
	}
	err := runTool(s.check, device, corrected)
	if err == nil {
		return nil
	}
	fmt.Fprintln(os.Stderr, "volume: repairing the file system after", err)
	return runTool(s.repair, device, corrected)
}

// mount checks and mounts the file system on a device.
func (s fileSystem) mount(name, device, directory string) error {
	if err := s.fsck(device); err != nil {
		return err
	}
	if err := unix.Mount(device, directory, name, 0, s.options); err != nil {
		return markUnsupported(fmt.Errorf("cannot mount %s: %w", name, err))
	}
	return nil
}

// runTool runs a program on a device. It accepts one exit status besides 0.
func runTool(line []string, device string, accepted int) error {
	command := exec.Command(line[0], slices.Concat(line[1:], []string{device})...)
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	output, err := command.CombinedOutput()
	if command.ProcessState == nil {
		return err
	}
	if err != nil && command.ProcessState.ExitCode() != accepted {
		return fmt.Errorf("%s: %w: %s", line[0], err, output)
	}
	return nil
}
