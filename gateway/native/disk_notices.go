package native

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// maxDiskNotices limits how many brokers diskNotices names.
const maxDiskNotices = 10

// diskNotices names the disks that fill up unless the operator acts.
func diskNotices(state *catalog.State, view partitions.ClusterView) (all []string) {
	for i, d := range view.FillingDisks {
		if i == maxDiskNotices {
			return append(all, fmt.Sprintf("in all, the disks of %d brokers are filling up", len(view.FillingDisks)))
		}
		const (
			start = "; start them with `troupe cluster rebalance`"
			grow  = "; add a broker, enlarge the disk, or lower the retention of large topics"
		)
		advice := "reassignments cannot free enough" + grow
		switch {
		case d.TooSmall:
			advice = "the rest is too little for the replicas that must be rebuilt or moved" + grow
		case d.Deferred && state.Balances():
			advice = "the reassignments that would free it are deferred" + start
		case d.Deferred:
			advice = "the reassignments that would free it wait because " + catalog.AutoBalanceEnable + " is false" + start
		}
		all = append(all, fmt.Sprintf("the disk of broker %v is filling up: replicas use %d%% of the space "+
			"available to them, and %s", d.Node, d.Percent, advice))
	}
	return all
}

// drainNotices names the draining brokers that still have replicas while another broker lacks room.
func drainNotices(state *catalog.State, view partitions.ClusterView) (all []string) {
	for _, n := range state.NodeIDs() {
		lacksRoom := func(d partitions.FillingDisk) bool { return d.Node != n && !d.Deferred }
		held := state.Held(n).Replicas
		if state.Nodes[n].State == catalog.Draining && held > 0 && slices.ContainsFunc(view.FillingDisks, lacksRoom) {
			all = append(all, fmt.Sprintf("broker %v is draining (replicas left: %d), and replicas that fit on no "+
				"other broker wait for disk space", n, held))
		}
	}
	return all
}
