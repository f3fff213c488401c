package native

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// maxRackNotices limits how many racks rackNotices names.
const maxRackNotices = 10

// rackNotices names the racks whose loss would stop writes, if the running brokers allow a placement
// that survives the loss of any rack. As in placement, all brokers without a rack form one.
func rackNotices(state *catalog.State, view partitions.ClusterView) (all []string) {
	sizes := map[string]int{}
	for _, n := range view.Nodes {
		if known := state.Nodes[n.Node]; known != nil && known.State == catalog.Active && n.Alive {
			sizes[known.Rack]++
		}
	}
	if len(sizes) < 3 {
		return nil
	}
	risks := map[string]rackRisk{}
	for t := range state.Topics.Values() {
		for number, a := range t.Partitions {
			rack, found := criticalRack(state, sizes, a.Replicas)
			repairing := !found && a.Moving()
			if repairing {
				isNew := func(r partitions.Placed) bool { return a.Fresh != 0 && r.Replica >= a.Fresh }
				rack, found = criticalRack(state, sizes, slices.DeleteFunc(slices.Clone(a.All()), isNew))
			}
			if found {
				risks[rack] = risks[rack].with(id.Partition{Topic: t.ID, Number: int32(number)}, repairing, a.Pinned)
			}
		}
	}
	for i, rack := range slices.Sorted(maps.Keys(risks)) {
		if i == maxRackNotices {
			return append(all, fmt.Sprintf("in all, there are %d racks whose loss would stop writes", len(risks)))
		}
		all = append(all, risks[rack].notice(state, rack))
	}
	return all
}

// criticalRack returns a rack without which the replicas have no majority, unless racks with the given
// numbers of brokers cannot avoid that.
func criticalRack(state *catalog.State, sizes map[string]int, replicas []partitions.Placed) (string, bool) {
	minority, counts := (len(replicas)-1)/2, map[string]int{}
	for _, r := range replicas {
		node := state.Nodes[r.Node]
		if node == nil {
			continue
		}
		if counts[node.Rack]++; counts[node.Rack] > minority {
			places := 0
			for _, size := range sizes { // any order: a sum
				places += min(size, minority)
			}
			return node.Rack, places >= len(replicas)
		}
	}
	return "", false
}

// rackRisk counts the partitions that depend on one rack, by their remedy.
type rackRisk struct {
	repairing, pinned, movable int
	lastPinned                 id.Partition
	hasCatalog                 bool
}

func (r rackRisk) with(at id.Partition, repairing, pinned bool) rackRisk {
	r.hasCatalog = r.hasCatalog || at == catalog.Partition()
	switch {
	case repairing:
		r.repairing++
	case pinned:
		r.pinned, r.lastPinned = r.pinned+1, at
	default:
		r.movable++
	}
	return r
}

func (r rackRisk) notice(state *catalog.State, rack string) string {
	subject, affected := fmt.Sprintf("rack %q", rack), "1 partition"
	if rack == "" {
		subject = "the brokers without a rack"
	}
	if n := r.repairing + r.pinned + r.movable; n > 1 {
		affected = fmt.Sprintf("%d partitions", n)
	}
	if r.hasCatalog {
		affected += ", including the catalog"
	}
	parts := []string{fmt.Sprintf("losing %s would stop writes to %s, although there are enough racks", subject, affected)}
	if r.repairing > 0 {
		parts = append(parts, fmt.Sprintf("running reassignments will spread %d", r.repairing))
	}
	if r.movable > 0 && state.Balances() {
		parts = append(parts, "replicas are spread automatically while all brokers are up and the other racks have "+
			"room: see `troupe cluster rebalance --dry-run`")
	} else if r.movable > 0 {
		parts = append(parts, catalog.AutoBalanceEnable+" is false, so spread the replicas with `troupe cluster "+
			"rebalance`, which needs room in the other racks")
	}
	if r.pinned > 0 {
		parts = append(parts, fmt.Sprintf("move pinned partitions (%d) yourself, as in `troupe cluster assign %s "+
			"--nodes A,B,C`", r.pinned, state.Name(r.lastPinned)))
	}
	return strings.Join(parts, "; ")
}
