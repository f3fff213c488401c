package planner

import (
	"slices"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Usage is what brokers have measured. It is immutable: a new measurement is a new Usage.
type Usage struct {
	// Disks lacks the brokers that have not reported. They count as having room.
	Disks map[id.Node]DiskSpace
	// Partitions lacks the partitions that are not measured. They count as empty and idle.
	Partitions map[id.Partition]PartitionUsage
	// Copied has the bytes that the new replicas of moving partitions already hold. The rest of the
	// partition's size is reserved on their disks.
	Copied map[id.Replica]int64
}

// DiskSpace is the size and the free space of a broker's disk in bytes, both without its reserve.
type DiskSpace struct{ Total, Free int64 }

// PartitionUsage is the size and the traffic of a partition.
type PartitionUsage struct {
	Bytes     int64 // on the local disk of its largest replica
	WriteRate int64 // bytes per second, averaged over minutes
}

// Crowded reports whether the disk is so full that replicas should leave it.
func (d DiskSpace) Crowded() bool {
	s := membership.Site{Size: d.Total, Used: d.Total - d.Free}
	return s.Crowded()
}

func (in *Input) disk(n id.Node) DiskSpace {
	if in.Usage == nil {
		return DiskSpace{}
	}
	return in.Usage.Disks[n]
}

func (in *Input) usageOf(at id.Partition) PartitionUsage {
	if in.Usage == nil {
		return PartitionUsage{}
	}
	return in.Usage.Partitions[at]
}

// toCopy returns the bytes that a new replica still lacks.
func (in *Input) toCopy(at id.Partition, r id.Replica) int64 {
	if in.Usage == nil {
		return 0
	}
	return max(in.Usage.Partitions[at].Bytes-in.Usage.Copied[r], 0)
}

// describe returns a partition as it is, for placement.
func (in *Input) describe(at id.Partition, a catalog.Assignment) membership.Assignment {
	u := in.usageOf(at)
	return membership.Assignment{
		Partition: at, Replicas: len(a.Replicas), Nodes: nodesOf(a.Replicas), Version: a.Version,
		Bytes: u.Bytes, WriteRate: u.WriteRate,
	}
}

// targets returns the sites for moves, without the given brokers. Those that are down get nothing,
// and the bytes of running moves are accounted for.
func (in *Input) targets(without []id.Node) []membership.Site {
	arriving, leaving := map[id.Node]int64{}, map[id.Node]int64{}
	for at, a := range in.assignments {
		for _, r := range incoming(a) {
			arriving[r.Node] += in.toCopy(at, r.Replica)
		}
		for _, r := range a.Leaving {
			if (a.Fresh == 0 || r.Replica < a.Fresh) && !slices.Contains(a.Ruined, r.Replica) { // others may be empty
				leaving[r.Node] += in.usageOf(at).Bytes
			}
		}
	}
	sites := in.sites(func(n id.Node) bool { return !slices.Contains(without, n) })
	kept := in.reclaimable()
	for i := range sites {
		s := &sites[i]
		s.Down = !in.available(s.Node)
		s.Full, s.Used, s.Leaving = s.Full || s.Down, s.Used+arriving[s.Node], leaving[s.Node]
		if in.purged {
			s.Used -= kept[s.Node].total
		} else {
			s.Leaving += kept[s.Node].total // no live replica moves to make room for them
		}
	}
	return sites
}

// reserve takes the room for a replica on each of the nodes, if all of them have it.
func reserve(sites []membership.Site, nodes []id.Node, bytes int64) bool {
	if slices.ContainsFunc(sites, func(s membership.Site) bool { return slices.Contains(nodes, s.Node) && !s.Fits(bytes) }) {
		return false
	}
	for i, s := range sites {
		if slices.Contains(nodes, s.Node) {
			sites[i].Used += bytes
		}
	}
	return true
}
