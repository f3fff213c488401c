package fsys

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// maxDirtyBytes is the max unwritten data, of all programs together, for which a syncfs is worth
// the wait. A slow SSD writes this much in a quarter of a second.
const maxDirtyBytes = 64 << 20

// minSyncfsFreeBytes is the free space that a syncfs requires: more than all programs can write
// before it ends. Disk blocks are allocated at writeback, which can fail on a completely full disk
// even though space was reserved. The file system then drops the page, and reports the error to the
// fsync that writes it back, but not to syncfs.
const minSyncfsFreeBytes = 1 << 30

// trustsSyncfs reports whether syncfs is reliable on f's file system. Linux reports write errors
// through it since 5.8. ext4 and xfs are known to record such errors for the whole file system, and
// to make names durable through their journal. Other file systems may do so too, but are not relied
// on.
func trustsSyncfs(f *os.File) bool {
	var s unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &s) != nil {
		return false
	}
	if kind := uint32(s.Type); kind != unix.EXT4_SUPER_MAGIC && kind != unix.XFS_SUPER_MAGIC {
		return false
	}
	var u unix.Utsname
	if unix.Uname(&u) != nil {
		return false
	}
	return reportsThroughSyncfs(unix.ByteSliceToString(u.Release[:]))
}

func reportsThroughSyncfs(release string) bool {
	var major, minor int
	n, _ := fmt.Sscanf(release, "%d.%d", &major, &minor) // n shows whether it parsed
	return n == 2 && (major > 5 || major == 5 && minor >= 8)
}

// syncFileSystem makes everything durable that was written to f's file system. The fsync after the
// syncfs detects a file system that an error has made read-only, on which syncfs always succeeds.
// It also flushes the disk's cache if the syncfs wrote only data and nothing to the file system's
// journal.
func syncFileSystem(f *os.File) error {
	if tooManyDirtyPages() || !hasAmpleSpace(f) {
		return ErrAlone
	}
	err := unix.Syncfs(int(f.Fd()))
	for errors.Is(err, unix.EINTR) {
		err = unix.Syncfs(int(f.Fd()))
	}
	if err != nil {
		return fmt.Errorf("syncfs: %w", err)
	}
	return Fsync(f)
}

// hasAmpleSpace reports whether f's file system is far from full.
func hasAmpleSpace(f *os.File) bool {
	var s unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &s) == nil && int64(s.Bavail)*blockBytes(&s) >= minSyncfsFreeBytes
}

// tooManyDirtyPages reports whether a syncfs would have too much to write.
func tooManyDirtyPages() bool {
	b, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return true
	}
	return unwrittenBytes(b) > maxDirtyBytes
}

// unwrittenBytes returns how many bytes are dirty or under writeback, according to /proc/meminfo.
func unwrittenBytes(meminfo []byte) int64 {
	return meminfoBytes(meminfo, "\nDirty:") + meminfoBytes(meminfo, "\nWriteback:")
}

// meminfoBytes returns one value of /proc/meminfo, or 0 if it is absent.
func meminfoBytes(meminfo []byte, name string) int64 {
	_, line, _ := bytes.Cut(meminfo, []byte(name))
	line, _, _ = bytes.Cut(line, []byte("kB"))
	kilobytes, _ := strconv.ParseInt(string(bytes.TrimSpace(line)), 10, 64)
	return kilobytes << 10
}

// syncData makes a file's contents durable, with only the metadata needed to read them. That
// excludes the modification time.
func syncData(f *os.File) error {
	err := unix.Fdatasync(int(f.Fd()))
	for errors.Is(err, unix.EINTR) {
		err = unix.Fdatasync(int(f.Fd()))
	}
	if err != nil {
		return fmt.Errorf("fdatasync of %s: %w", filepath.Base(f.Name()), err)
	}
	return nil
}
