package actors

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Purges keep some headroom on a disk, so that live writes do not wait for them. The percentages
// are of the space that replicas can use.
const (
	headroomPercent = 5
	maxHeadroom     = 10 << 30
	// A disk that fills fast keeps what it would take in fillingRounds measurements, up to
	// fillingPercent.
	fillingRounds  = 10
	fillingPercent = 15
	// Purges that free less than this part of the headroom are not worth a topic.
	worthDivisor = 5
)

// diskRoom is a measurement of one disk, from which its purges follow.
type diskRoom struct {
	free, reserve int64 // free includes the reserve
	shrunk        int64 // by how much free has fallen since the measurement before
	stored        int64 // in all replicas
	deleted       map[id.TopicID]int64
}

// need returns how many bytes to purge. That is 0 if there is room, or if the deleted topics
// together would not help.
func (d diskRoom) need() int64 {
	var kept int64
	for _, bytes := range d.deleted { // any order: a sum
		kept += bytes
	}
	hysteresis := d.reserve / 10
	free := d.free - d.reserve - hysteresis // above 0, a full disk accepts writes again
	usable := d.stored + free
	headroom := min(usable*headroomPercent/100, maxHeadroom)
	worth := headroom / worthDivisor
	if free <= 0 {
		worth = max(min(worth, hysteresis), 1-free)
	}
	headroom = max(headroom, min(d.shrunk*fillingRounds, usable*fillingPercent/100))
	if free > headroom || kept < worth {
		return 0
	}
	// If the headroom is out of reach, the last tenth is spared, with the topics that free nothing.
	return max(worth, min(headroom-free, kept-kept/10))
}

func (d diskRoom) size(t *catalog.DeletedTopic) int64 { return d.deleted[t.Topic.ID] }

// HasRoomToKeep reports whether a topic would outlast its deletion, as far as the last reports of
// its disks go. Which topics a short disk purges depends on their users, so any counts as lost
// that frees enough alone. See deletedTopics.freeDisk.
func (r *Router) HasRoomToKeep(t *catalog.Topic) bool {
	state, usage := r.Catalog(), r.shared.capacities.disks.Load()
	_, reserve := r.shared.space.space()                        // reports lack it, and brokers are usually alike
	for n, report := range r.shared.capacities.reports(state) { // any order: one suffices
		awaited := slices.ContainsFunc(r.shared.capacities.fillingDisks(), func(f partitions.FillingDisk) bool {
			return f.Node == n && f.TooSmall
		})
		full := r.shared.full(n)
		if !report.Measured || !full && !awaited && (usage == nil || !usage.Disks[n].Crowded()) {
			continue
		}
		room := diskRoom{free: report.Free + reserve, reserve: reserve, deleted: map[id.TopicID]int64{}}
		if full {
			room.free = reserve
		}
		for _, replica := range report.Replicas {
			room.stored += replica.Bytes
			if topic := replica.Partition.Topic; topic == t.ID || state.Deleted.At(topic) != nil {
				room.deleted[topic] += replica.Bytes
			}
		}
		size, need := room.deleted[t.ID], room.need()
		if awaited && size > room.stored/100 {
			return false
		}
		if need == 0 {
			continue
		}
		own := &catalog.DeletedTopic{Topic: t}
		if size >= need || slices.Contains(catalog.ChoosePurges(append(state.DeletedTopics(), own), room.size, need), own) {
			return false
		}
	}
	return true
}
