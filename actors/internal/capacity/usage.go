package capacity

import (
	"slices"
	"time"

	"troupe/actors/planner"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Disks returns the disks as they were reported. Unlike Usage, it does not visit the catalog.
func (all Reports) Disks() map[id.Node]planner.DiskSpace { return all.disks(nil, nil) }

// Usage returns the planner's input for a state of the catalog. A report may be older than that
// state, so the replicas that have left a broker since count as free space, and those that have
// arrived count in full. Otherwise one full disk would cause one move after another.
func (all Reports) Usage(state *catalog.State) *planner.Usage {
	_, count := state.Count()
	reported, grown := make(map[id.Replica]*Replica, 3*count), map[id.Node]int64{}
	sizes := make(map[id.Partition]int64, count) // also from replicas that have left: their copies may lack a report
	for node, report := range all {              // any order: replica IDs are unique
		for i := range report.Replicas {
			r := &report.Replicas[i]
			reported[r.ID], sizes[r.Partition] = r, max(sizes[r.Partition], r.Bytes)
		}
		grown[node] = -report.stored()
	}
	unopened := map[id.Node]int64{}
	u := &planner.Usage{
		Partitions: make(map[id.Partition]planner.PartitionUsage, count), Copied: map[id.Replica]int64{},
	}
	for t := range state.StoredTopics() {
		for number, a := range t.Partitions {
			replicas := append(slices.Clip(a.Replicas), a.Leaving...)
			at := id.Partition{Topic: t.ID, Number: int32(number)}
			u.Partitions[at] = planner.PartitionUsage{Bytes: sizes[at], WriteRate: writeRate(replicas, reported)}
			for _, placed := range replicas {
				switch r, incoming := reported[placed.Replica], IsIncoming(a, placed.Replica); {
				case r != nil && incoming:
					u.Copied[r.ID] = r.Bytes
					grown[placed.Node] += r.Bytes
				case r != nil && !r.Incoming && r.Bytes == 0:
					unopened[placed.Node] += sizes[at]
				case r != nil && !r.Incoming:
					grown[placed.Node] += r.Bytes
				case !incoming && !slices.Contains(a.Leaving, placed):
					grown[placed.Node] += sizes[at]
				}
			}
		}
	}
	u.Disks = all.disks(grown, unopened)
	return u
}

// writeRate returns a partition's write rate. It ignores a replica that has just restarted, and one
// that writes more than the others because it catches up.
func writeRate(replicas []partitions.Placed, reported map[id.Replica]*Replica) int64 {
	rates := make([]int64, 0, catalog.MaxReplicas)
	for _, placed := range replicas {
		if r := reported[placed.Replica]; r != nil && r.WriteRate > 0 {
			rates = append(rates, r.WriteRate)
		}
	}
	return median(rates)
}

func (r *Report) stored() (bytes int64) {
	for i := range r.Replicas {
		bytes += r.Replicas[i].Bytes
	}
	return bytes
}

// disks returns the measured disks, after each broker's replicas have grown by the given bytes.
// unopened has the estimated bytes of the replicas that were reported without a size.
//
// A disk's size is what replicas can use: their bytes and the free space. No move frees other
// files. Brokers on one file system get equal parts of it, because a move between them frees
// nothing, and moves to all of them take the same free space.
func (all Reports) disks(grown, unopened map[id.Node]int64) map[id.Node]planner.DiskSpace {
	type sums struct{ brokers, stored, grown int64 }
	shared, of := map[uint64]*sums{}, map[id.Node]*sums{}
	for node, r := range all { // any order: it only adds
		if !r.Measured {
			continue
		}
		s := shared[r.FileSystem]
		if s == nil || r.FileSystem == 0 {
			s = &sums{}
		}
		s.brokers, s.stored, s.grown = s.brokers+1, s.stored+r.stored()+unopened[node], s.grown+grown[node]
		shared[r.FileSystem], of[node] = s, s
	}
	disks := make(map[id.Node]planner.DiskSpace, len(of))
	for node, s := range of { // any order: into a map
		free := min(all[node].Free, partitions.MaxDiskBytes) // earlier releases report more
		disks[node] = planner.DiskSpace{Total: max(1, (s.stored+free)/s.brokers), Free: max(0, free-s.grown) / s.brokers}
	}
	return disks
}

// SecondsLeft returns partitions.MovePlan.SecondsLeft. A running move gains only what it copies
// beyond its partition's new records.
func (all Reports) SecondsLeft(plan partitions.MovePlan, u *planner.Usage) int64 {
	var left, rate int64
	for node, r := range all { // any order: it only adds
		if !slices.Contains(plan.Away, node) {
			rate += r.CopyRate
		}
	}
	for _, m := range plan.Moving {
		if m.Bytes > 0 {
			left, rate = left+m.Bytes, rate-u.Partitions[m.Partition].WriteRate
		}
	}
	for _, m := range plan.Next {
		left += m.Bytes
	}
	const longest = int64(365 * 24 * time.Hour / time.Second)
	if rate <= 0 || left/rate > longest {
		return 0
	}
	return (left + rate - 1) / rate
}
