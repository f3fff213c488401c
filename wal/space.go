package wal

import (
	"fmt"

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

// Space returns the disk space available to this user, which inodes or a quota may limit. If plenty
// is free, it also restores the spare.
func (d *Directory) Space() (partitions.Space, error) {
	if !d.background.begin() {
		return d.measure()
	}
	defer d.background.end()
	s, err := d.usableSpace()
	if err != nil {
		return s, err
	}
	d.journal.free.Store(s.Free)
	d.spare.measured(s.Free, d.journal.spareBytes())
	if d.options.Measure == nil {
		d.spare.restoreInodes()
	}
	return s, nil
}

// usableSpace measures the space for new segments.
func (d *Directory) usableSpace() (partitions.Space, error) {
	if d.options.Measure != nil {
		return d.options.Measure(), nil
	}
	stat, err := statDisk(d.path)
	if err != nil {
		return partitions.Space{}, err
	}
	s, inodes := spaceOf(d.path, stat), uint64(stat.Ffree)
	// File systems without a limit report no inodes at all, or none that is free.
	if stat.Files > 0 && inodes < uint64(s.Free/inodeBytes) && (inodes > 0 || isDiskFull(d.spare.probe(1, 0))) {
		s.Free, s.Limit, s.PerInode = int64(inodes)*inodeBytes, partitions.SpaceInodes, inodeBytes
	} else if inodes > 0 && inodes <= uint64(s.Free/scarceInodeBytes) {
		s.PerInode = s.Free / int64(inodes)
	}
	// statfs omits most quotas. If it shows little space, a probe would only take the rest.
	if s.Free >= 2*resumeBytes && d.spare.refused.Load() {
		full := isDiskFull(d.spare.probe(resumeFiles, resumeBytes))
		if d.spare.refused.Store(full); full {
			s.Free, s.Limit = 0, partitions.SpaceQuota
		}
	}
	return s, nil
}

// inspectDisk adapts the spare to the file system, and looks for a quota that the last process reached.
func (s *spare) inspectDisk(path string) {
	const btrfs = 0x9123683e
	stat, err := statDisk(path)
	if err != nil {
		return
	}
	if uint32(stat.Type) == btrfs {
		s.rewrites = rewriteBytes
	}
	if spaceOf(path, stat).Free >= 2*resumeBytes && hasAnyFile(path, format.IdentityName) {
		s.note(s.probe(resumeFiles, resumeBytes))
	}
}

// measure measures only the blocks, which is what existing files need to grow.
func (d *Directory) measure() (partitions.Space, error) {
	if d.options.Measure != nil {
		return d.options.Measure(), nil
	}
	return measureDisk(d.path)
}

func measureDisk(path string) (partitions.Space, error) {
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
