package fsys

import (
	"fmt"

	"golang.org/x/sys/unix"
)

const zfsSuperMagic = 0x2fc12fc1

// InodeFingerprint returns a file's inode number and birth time, as far as its file system is known to
// keep them across mounts.
func InodeFingerprint(path string) string {
	var fs unix.Statfs_t
	var s unix.Statx_t
	if unix.Statfs(path, &fs) != nil || unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &s) != nil {
		return ""
	}
	inode, birth := fmt.Sprintf(" inode %d", s.Ino), ""
	if s.Mask&unix.STATX_BTIME != 0 {
		birth = fmt.Sprintf(" born %d.%09d", s.Btime.Sec, s.Btime.Nsec)
	}
	switch uint32(fs.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.TMPFS_MAGIC:
		return inode + birth
	case zfsSuperMagic:
		return inode
	}
	return ""
}
