package partitions

import "fmt"

// Space describes the disk that holds a broker's logs.
type Space struct {
	Directory string // for messages
	Free      int64  // bytes that the broker may still write
	Total     int64  // bytes of the whole disk
	// FileSystem is the same for all brokers that share this free space. It is 0 if unknown.
	FileSystem uint64
	Limit      SpaceLimit // what bounds Free
	// PerInode is how much of Free each free inode stands for, if they are scarce. Otherwise it is 0.
	PerInode int64
}

// MaxDiskBytes is the most that a disk counts as, so that sums and percentages cannot overflow.
// Elastic file systems report 8 EiB.
const MaxDiskBytes = 1 << 50

// SpaceLimit is the resource that a disk runs out of first.
type SpaceLimit uint8

// The limits of a disk.
const (
	SpaceBlocks SpaceLimit = iota
	SpaceInodes            // the free space is what segments in the remaining inodes would hold
	SpaceQuota             // the file system reports free space, but refuses writes
)

// Reserve is the disk space that is kept free for work that must continue on a full disk:
// checkpoints, log starts and log repairs.
//
// The disk counts as full from when less than Bytes is free until a tenth more than Bytes is free.
// This hysteresis keeps a broker from alternately rejecting and accepting batches.
type Reserve struct {
	Bytes int64 // 0: DefaultReserve of the disk
	space Space
	full  bool
}

// DefaultReserve returns 5% of a disk's size, but at most 1 GiB.
func DefaultReserve(total int64) int64 { return min(1<<30, total/20) }

// Measured records a measurement, and reports whether the disk has become full or stopped being
// full.
func (r *Reserve) Measured(s Space) (changed bool) {
	minFree := r.of(s)
	if r.full {
		minFree += minFree / 10
	}
	before := r.full
	r.space, r.full = s, s.Free < minFree
	return r.full != before
}

// Spent subtracts bytes written since the last measurement, and reports whether the disk has become
// full. It keeps writes between two measurements from using up the reserve.
func (r *Reserve) Spent(bytes int64) (changed bool) {
	if r.space.Total == 0 {
		return false // not measured yet
	}
	s := r.space
	s.Free = max(0, s.Free-bytes)
	return r.Measured(s)
}

func (r *Reserve) of(s Space) int64 {
	if r.Bytes != 0 {
		return r.Bytes
	}
	return DefaultReserve(s.Total)
}

// Space returns the last measurement and its reserve in bytes. The measurement is zero before the
// first one.
func (r *Reserve) Space() (s Space, reserve int64) { return r.space, r.of(r.space) }

// Directory returns the measured directory, or "" before the first measurement.
func (r *Reserve) Directory() string { return r.space.Directory }

// Err returns nil unless the disk is full. The error unwraps to ErrDiskFull, and names the
// directory, the free space, the reserve and the remedies.
func (r *Reserve) Err() error {
	if !r.full {
		return nil
	}
	cause := fmt.Sprintf("has %s free, and the disk reserve is %s", SizeText(r.space.Free), SizeText(r.of(r.space)))
	switch r.space.Limit {
	case SpaceInodes:
		cause = "is running out of inodes (see `df -i`), so it " + cause
	case SpaceQuota:
		cause = "refuses writes although it reports free space, probably because of a quota"
	}
	return fmt.Errorf("%w: the disk of %s %s; lower local.retention.ms and "+
		"segment.ms of tiered topics (which loses no records), delete old records with `troupe "+
		"topic trim TOPIC --before -7d`, delete topics, move replicas to other brokers with `troupe cluster drain "+
		"ID`, or free other space; writes resume automatically", ErrDiskFull, r.space.Directory, cause)
}

// SizeText formats a byte count with a binary unit.
func SizeText(n int64) string {
	for _, unit := range []struct {
		name string
		size int64
	}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}} {
		if n >= unit.size {
			return fmt.Sprintf("%.1f %s", float64(n)/float64(unit.size), unit.name)
		}
	}
	return fmt.Sprintf("%d bytes", n)
}
