package actors

import (
	"fmt"

	"troupe/actors/planner"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// CheckDrainRoom reports whether the other brokers' disks can take a broker's replicas, which Drain
// does not check. It passes for a broker that is down: its replicas must be rebuilt wherever they fit.
//
// Errors: catalog.ErrNodeInUse, partitions.ErrNotReady until all brokers that are up have reported
// their disks, and those of Plan.
func (r *Router) CheckDrainRoom(n id.Node, done func(error)) {
	state := r.Catalog()
	up := func(n id.Node) bool {
		m, found := r.members.View().Member(n)
		return found && m.Alive && r.shared.knownUp(n) && state.Nodes[n] != nil && state.Nodes[n].State == catalog.Active
	}
	if err := r.CheckDrainable(n); err != nil || !up(n) || len(state.Nodes) < 2 {
		done(err)
		return
	}
	for _, other := range state.NodeIDs() {
		if up(other) && !r.shared.full(other) && !r.shared.capacities.known(other) { // a stalled disk never reports
			done(fmt.Errorf("broker %v has not reported its disk space yet; try again, or skip the check with "+
				"--accept-full-disks: %w", other, partitions.ErrNotReady))
			return
		}
	}
	r.submitToCatalog(&planRequest{drain: n, done: func(_ partitions.MovePlan, err error) { done(err) }})
}

// reportLag is how many measurements of a disk it takes until a write shows in the capacity reports of
// a small cluster: one to measure the logs, one to report them, and one to spare.
const reportLag = 3

// fitsNarrowly reports whether a drain passes by so little that unreported writes could change that.
func fitsNarrowly(room planner.DrainRoom) bool { return room.Unplaced == 0 && room.Held > room.Room/10 }

// drainRoomError returns nil if a drain fits. own is this broker's disk; the others are usually alike.
func drainRoomError(room planner.DrainRoom, own partitions.Space) error {
	if room.Unplaced == 0 {
		return nil
	}
	lack := "not enough disk space"
	if own.PerInode > 0 {
		lack += ", counting scarce inodes as space (see `df -i`)"
	}
	return fmt.Errorf("%s: its replicas hold %s, the other running brokers have room for %s, and "+
		"replicas of %s would fit on none of them that may take their partitions, beside any other drains; add a "+
		"broker, enlarge the disks or delete records, or pass --accept-full-disks to move what fits, which can block "+
		"producers: %w",
		lack, partitions.SizeText(room.Held), partitions.SizeText(room.Room), partitions.SizeText(room.Unplaced),
		catalog.ErrNodeInUse)
}
