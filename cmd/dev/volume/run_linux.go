package main

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// options is the command line.
type options struct {
	directory, fileSystem string
	gibibytes             int64
	limits                limits
	volatile              bool
	seed                  uint64
}

func parseOptions() (o options, err error) {
	flags := flag.NewFlagSet("volume [flags] DIR", flag.ExitOnError)
	flags.StringVar(&o.fileSystem, "fs", "xfs", "file system: xfs or ext4")
	flags.Int64Var(&o.gibibytes, "gb", 4, "size in GiB; only blocks that were written use memory")
	flags.Float64Var(&o.limits.mbps, "mbps", 125, "MB/s, reads and writes together")
	flags.Float64Var(&o.limits.iops, "iops", 3000, "operations per second; each covers up to 256 KiB")
	flags.DurationVar(&o.limits.latency, "latency", time.Millisecond, "minimum duration of a read or write")
	flags.BoolVar(&o.volatile, "volatile", false, "writes are durable only after a flush")
	flags.Uint64Var(&o.seed, "seed", 1, "seed for the choice of the writes that survive")
	_ = flags.Parse(os.Args[1:]) // it exits on an error
	switch {
	case flags.NArg() != 1:
		return o, errors.New("usage: " + flags.Name())
	case fileSystems[o.fileSystem].format == nil:
		return o, fmt.Errorf("invalid value %q for -fs: must be xfs or ext4", o.fileSystem)
	case !(o.gibibytes > 0 && o.limits.mbps > 0 && o.limits.iops > 0):
		return o, errors.New("-gb, -mbps and -iops must be positive")
	}
	o.directory, err = filepath.Abs(flags.Arg(0))
	if err == nil {
		o.directory, err = filepath.EvalSymlinks(o.directory) // a link could lead out of the namespace
	}
	return o, err
}

func run() error {
	o, err := parseOptions()
	if err != nil {
		return err
	}
	if os.Args[0] == mounterName {
		return runMounter(o)
	}
	v := new(volume)
	if err = v.open(o); err == nil {
		err = v.serve(fmt.Sprintf("/proc/%d/root%s", v.mounter.process.Process.Pid, o.directory))
	}
	return errors.Join(err, v.close())
}

// volume is a device with its file system.
type volume struct {
	file    *deviceFile
	mounter *mounter
	mounted bool
}

// open creates and mounts the file system. The caller must call close, also after an error.
func (v *volume) open(o options) error {
	if os.Geteuid() != 0 {
		return unsupportedError{errors.New("needs root")}
	}
	// The FUSE library closes its descriptor, so the mounter gets another.
	descriptor, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return unsupportedError{fmt.Errorf("open /dev/fuse: %w", err)}
	}
	duplicate, err := unix.FcntlInt(uintptr(descriptor), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return err
	}
	connection := os.NewFile(uintptr(duplicate), "/dev/fuse")
	defer connection.Close()
	image, err := fileSystems[o.fileSystem].newImage(o.gibibytes << 30)
	if err != nil {
		return err
	}
	v.file = &deviceFile{
		device: newDevice(image, o.limits, o.volatile, o.seed), bytes: o.gibibytes << 30, released: make(chan struct{}, 1),
	}
	if v.mounter, err = startMounter(connection); err != nil {
		return err
	}
	if err := v.mounter.do("connect"); err != nil {
		return err
	}
	if err := v.file.serve(descriptor); err != nil {
		return err
	}
	return v.remount()
}

func (v *volume) close() error {
	if v.mounter == nil {
		return nil
	}
	return errors.Join(v.file.device.cut(100), v.mounter.stop()) // without power, no I/O can block the unmount
}

// serve responds to requests until the input ends.
func (v *volume) serve(path string) error {
	if err := (response{Path: path}).print(); err != nil {
		return err
	}
	requests := bufio.NewScanner(os.Stdin)
	for requests.Scan() {
		r := responseTo(v.do(strings.TrimSpace(requests.Text())))
		r.counters = v.file.device.status()
		if err := r.print(); err != nil {
			return err
		}
	}
	return requests.Err()
}

// do executes one request.
func (v *volume) do(request string) error {
	d := v.file.device
	switch request {
	case "status":
		return nil
	case string(modeOK), string(modeSlow), string(modeStall), string(modeHold), string(modeNoFlush):
		d.set(mode(request), 0)
		return nil
	case "writeback":
		d.set(modeOK, 0) // it could wait forever in another mode
		return v.mounter.do(request)
	case "remount":
		return v.remount()
	}
	verb, argument, _ := strings.Cut(request, " ")
	switch n, err := strconv.Atoi(argument); {
	case err != nil || n < 0:
	case verb == "fail":
		d.set(modeOK, n)
		return nil
	case verb == "cut" && n <= 100:
		return d.cut(n)
	}
	return fmt.Errorf("invalid request %q", request)
}

// detachTimeout limits the wait for the kernel to detach a loop device.
const detachTimeout = time.Minute

// remount mounts the file system on a new loop device. The power returns only after the old one is
// detached, so nothing that the kernel had cached survives a cut.
func (v *volume) remount() error {
	v.file.device.set(modeOK, 0)
	if v.mounted {
		if err := v.mounter.do("unmount"); err != nil {
			return err
		}
		v.mounted = false
		select {
		case <-v.file.released:
		case <-time.After(detachTimeout):
			return fmt.Errorf("the loop device is still in use %v after the unmount", detachTimeout)
		}
	}
	v.file.device.powerOn()
	err := v.mounter.do("mount")
	v.mounted = err == nil
	return err
}
