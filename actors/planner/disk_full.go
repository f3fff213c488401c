package planner

import (
	"time"

	"troupe/partitions/id"
)

// DiskFull tracks a broker's disk that is full, or recently was.
//
// It is remembered for a while after space is free again. Cancelling a move to a full disk frees
// space there, and the move would otherwise restart and fill the disk again.
type DiskFull struct {
	FullFor time.Duration // not reset by short periods with free space
	RoomFor time.Duration // since it was last full; 0: it is full
}

// After returns the state one round later. Free space that lasts less than pause does not reset
// FullFor, because a log that fails on a full disk frees its unfinished files, and then takes that
// space again.
func (d DiskFull) After(round time.Duration, full bool, pause time.Duration) DiskFull {
	switch {
	case !full:
		return DiskFull{FullFor: d.FullFor, RoomFor: d.RoomFor + round}
	case d.RoomFor >= pause:
		return DiskFull{FullFor: round}
	}
	return DiskFull{FullFor: d.FullFor + round}
}

// briefStall is how long a disk may reject writes, and must then accept them, for that to be ignored.
const briefStall = 15 * time.Second

// full reports whether a node gets no new replicas, because its disk is full or recently was. A slow
// write also makes a disk report itself as full, which must not stop moves to it for long.
func (in *Input) full(n id.Node) bool {
	d, full := in.Disks[n]
	disk := in.disk(n)
	stalled := d.FullFor < briefStall && d.RoomFor >= briefStall && disk.Total > 0 && !disk.Crowded()
	return full && !stalled
}

// fullFor reports whether a node's disk is full, and has been for the given time.
func (in *Input) fullFor(n id.Node, after time.Duration) bool {
	d, full := in.Disks[n]
	return full && d.RoomFor == 0 && d.FullFor >= after
}
