package fsys

import (
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"troupe/partitions"
	"troupe/wal/internal/format"
)

const (
	// inodeBytes is how much a free inode can store: the smallest default segment.
	inodeBytes = format.DefaultSegmentBytes * 7 / 8
	// With this much free space for each free inode, small replicas use up the inodes first. It is 16 times
	// ext4's default.
	scarceInodeBytes = 256 << 10
	// After a write was refused, the disk counts as full until it grants this much.
	resumeFiles = 4
	resumeBytes = 8 << 20
)

// UsableSpace measures the space for new segments, which inodes or a quota may limit.
func (s *Spare) UsableSpace() (partitions.Space, error) {
	path := filepath.Dir(s.path)
	stat, err := statDisk(path)
	if err != nil {
		return partitions.Space{}, err
	}

	space, inodes := spaceOf(path, stat), uint64(stat.Ffree)
	// File systems without a limit report no inodes at all, or none that is free.
	if stat.Files > 0 && inodes < uint64(space.Free/inodeBytes) && (inodes > 0 || isDiskFull(s.probe(1, 0))) {
		space.Free, space.Limit, space.PerInode = int64(inodes)*inodeBytes, partitions.SpaceInodes, inodeBytes
	} else if inodes > 0 && inodes <= uint64(space.Free/scarceInodeBytes) {
		space.PerInode = space.Free / int64(inodes)
	}
	// statfs omits most quotas. If it shows little space, a probe would only take the rest.
	if space.Free >= 2*resumeBytes && s.refused.Load() {
		full := isDiskFull(s.probe(resumeFiles, resumeBytes))
		if s.refused.Store(full); full {
			space.Free, space.Limit = 0, partitions.SpaceQuota
		}
	}
	return space, nil
}

// InspectDisk adapts the spare to the file system, and looks for a quota that the last process reached.
func (s *Spare) InspectDisk() {
	const btrfs = 0x9123683e
	path := filepath.Dir(s.path)
	stat, err := statDisk(path)
	if err != nil {
		return
	}
	if uint32(stat.Type) == btrfs {
		s.rewrites = RewriteBytes
	}
	if spaceOf(path, stat).Free >= 2*resumeBytes && HasAnyFile(path, format.IdentityName) {
		s.Note(s.probe(resumeFiles, resumeBytes))
	}
}

// MeasureDisk measures the blocks of a path's file system.
func MeasureDisk(path string) (partitions.Space, error) {
	stat, err := statDisk(path)
	if err != nil {
		return partitions.Space{}, err
	}
	return spaceOf(path, stat), nil
}

func statDisk(path string) (*unix.Statfs_t, error) {
	var stat unix.Statfs_t
	if err := unix.Statfs(path, &stat); err != nil {
		return nil, fmt.Errorf("cannot determine the free space of %s: %w", path, err)
	}
	return &stat, nil
}

// spaceOf converts blocks to bytes. A disk above partitions.MaxDiskBytes keeps its used space if that
// is small, and otherwise its free space.
func spaceOf(path string, stat *unix.Statfs_t) partitions.Space {
	block := max(blockBytes(stat), 1)
	free, total, limit := uint64(stat.Bavail), uint64(stat.Blocks), uint64(partitions.MaxDiskBytes/block)
	if total > limit {
		used := total - min(free, total)
		free, total = min(free, limit-min(used, limit/2)), limit
	}
	return partitions.Space{
		Directory: path, Free: int64(min(free, limit)) * block, Total: int64(total) * block,
		FileSystem: fileSystemID(path, int64(stat.Blocks)*block),
	}
}

// bootID identifies the running kernel, which containers share and cloned machines do not.
var bootID = sync.OnceValues(func() ([]byte, error) { return os.ReadFile("/proc/sys/kernel/random/boot_id") })

// fileSystemID returns partitions.Space.FileSystem for a path. The size tells apart directories of
// one device that have different quotas.
func fileSystemID(path string, size int64) uint64 {
	var s unix.Stat_t
	boot, err := bootID()
	if err != nil || unix.Stat(path, &s) != nil {
		return 0
	}
	h := fnv.New64a()
	fmt.Fprint(h, boot, s.Dev, size)
	return h.Sum64()
}
