package planner

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// cancel takes back moves whose target is away, drains, or has no room, where all brokers that had the partition before are here: it is
// assigned to those again. Such a move may never end. Meanwhile it is not known here which replicas vote, so nothing else may be decided for
// the partition, not even that it leaves a broker that drains.
func (p *Planner) cancel(in *Input) []Step {
	var all []Step
	for _, at := range in.State.Partitions() {
		a, _ := in.State.Assignment(at)
		stay, fresh := beforeMove(a)
		why := p.whyCancel(in, fresh)
		if why == "" || slices.ContainsFunc(stay, func(r partitions.Placed) bool { return !in.here(r.Node) || in.Lost[r.Replica] }) {
			continue
		}
		all = append(all, Step{
			catalog.Assign{Partition: at, Nodes: nodesOf(stay), If: a.Version, Pinned: a.Pinned},
			fmt.Sprintf("%v stays on its current brokers (reassignment cancelled): %s", in.State.Name(at), why),
		})
	}
	return all
}

// whyCancel is the reason not to wait for a move that makes these replicas; "" where there is none.
func (p *Planner) whyCancel(in *Input, fresh []partitions.Placed) string {
	for _, r := range fresh {
		switch node := in.State.Nodes[r.Node]; {
		case in.gone(r.Node, p.CancelAfter):
			return fmt.Sprintf("target broker %v is down", r.Node)
		case node != nil && node.State == catalog.Draining:
			return fmt.Sprintf("target broker %v is being drained", r.Node)
		case in.fullFor(r.Node, p.CancelAfter):
			return fmt.Sprintf("the disk of target broker %v is full", r.Node)
		}
	}
	return ""
}

// beforeMove divides the replicas of a partition that moves into those that it had before and those that its move has made. Both are nil
// where nothing can be taken back: after a repair the leaving replicas are ruined, and after a cancelled move they are the fresh ones.
func beforeMove(a catalog.Assignment) (stay, fresh []partitions.Placed) {
	made := func(r partitions.Placed) bool { return r.Replica >= a.Fresh }
	if !a.Moving() || a.Fresh == 0 || len(a.Ruined) > 0 || slices.ContainsFunc(a.Leaving, made) {
		return nil, nil
	}
	for _, r := range a.Replicas {
		if made(r) {
			fresh = append(fresh, r)
		} else {
			stay = append(stay, r)
		}
	}
	stay = append(stay, a.Leaving...)
	if len(stay)%2 == 0 {
		return nil, nil
	}
	return stay, fresh
}
