package actors

import (
	"time"

	"troupe/actors/planner"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// full reports whether a broker's disk is full, according to its last health report.
func (s *shared) full(n id.Node) bool {
	if n == s.node {
		return s.space.err() != nil
	}
	report := s.peers.to(n).lastHealth.Load()
	return report != nil && report.full
}

// fullFor returns partitions.Options.FullNow. Freeing a full disk needs writes to the catalog.
func (s *shared) fullFor(p id.Partition) func(id.Node) bool {
	if p == catalog.Partition() {
		return nil
	}
	return s.full
}

// fullRecently reports whether a broker's disk is full, or was within RoomAfter. Its replicas
// should not lead. Without that delay, leadership would flap when free space hovers around the
// reserve.
func (s *shared) fullRecently(n id.Node) bool {
	if n == 0 || s.full(n) {
		return n != 0
	}
	at := s.peers.to(n).fullAt.Load()
	return at != 0 && s.seams.Clock.Now().Elapsed-time.Duration(at) < s.limits.RoomAfter
}

// disks returns the brokers whose disks are full now.
func (s *shared) disks(state *catalog.State) map[id.Node]planner.DiskFull {
	all := map[id.Node]planner.DiskFull{}
	for _, n := range state.NodeIDs() {
		if s.full(n) {
			all[n] = planner.DiskFull{}
		}
	}
	return all
}

// watchDisks updates, in each round, how long disks have been full or have had free space again.
func (c *catalogActor) watchDisks() {
	disks := c.moves.disks
	for _, n := range c.state.NodeIDs() {
		d, known := disks[n]
		full := c.full(n)
		if !known && !full {
			continue
		}
		d = d.After(c.limits.RoundsEvery, full, c.limits.CancelAfter)
		if d.RoomFor >= c.limits.RoomAfter {
			delete(disks, n)
		} else {
			disks[n] = d
		}
	}
}
