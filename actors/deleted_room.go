package actors

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// HasRoomToKeep reports whether a topic would outlast its deletion, as far as disks go: none of its replicas
// is on one that was last reported as full or crowded. See deletedTopics.freeDisk.
func (r *Router) HasRoomToKeep(t *catalog.Topic) bool {
	usage := r.shared.capacities.disks.Load()
	for _, n := range r.Catalog().NodeIDs() {
		isThere := func(a catalog.Assignment) bool {
			return slices.ContainsFunc(a.All(), func(p partitions.Placed) bool { return p.Node == n })
		}
		if (r.shared.full(n) || usage != nil && usage.Disks[n].Crowded()) && slices.ContainsFunc(t.Partitions, isThere) {
			return false
		}
	}
	return true
}
