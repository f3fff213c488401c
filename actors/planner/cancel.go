package planner

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// cancel cancels the moves whose target is down, draining or out of space, those that delay a
// rebuild, and those that a deleted topic does not need, provided that the partition can return to
// its previous brokers. It is reassigned to them.
//
// Such a move might never finish. While it lasts, the planner does not know which replicas vote, so
// it can decide nothing else for the partition, not even a move off a draining broker.
//
// Kafka's tools expect a move to outlast its target's restart, and nothing would repeat it. So a pinned
// partition waits until the target counts as lost, unless that would hold up a drain.
func (p *Planner) cancel(in *Input) []Step {
	var all []Step
	overflow, lost := in.overflow(), p.lostBrokers(in)
	for at, a := range in.assignments {
		stay, fresh := beforeMove(a)
		if len(fresh) == 0 {
			continue
		}
		wait := p.CancelAfter
		if a.Pinned && p.leaves(in, nodesOf(stay), nil) == 0 {
			wait = p.ReplaceAfter
		}
		why := cmp.Or(p.whyCancel(in, fresh, wait), p.delaysRebuild(in, a, lost))
		if i := slices.IndexFunc(fresh, func(r partitions.Placed) bool { return overflow[r.Replica] }); i >= 0 {
			why = fmt.Sprintf("it would fill the disk of target broker %v", fresh[i].Node)
		}
		if in.deleted(at.Topic) && len(stay) >= len(a.Replicas) && p.leaves(in, nodesOf(stay), lost) == 0 {
			why = "its topic was deleted"
		}
		if why == "" || !p.canReturn(in, a, stay) {
			continue
		}
		// A pin would keep the partition below its topic's replication factor for ever.
		pinned := a.Pinned && len(stay) >= in.State.StoredTopic(at.Topic).Replicas()
		all = append(all, Step{
			catalog.Assign{Partition: at, Nodes: nodesOf(stay), If: a.Version, Pinned: pinned},
			fmt.Sprintf("%v stays on its current brokers (reassignment cancelled): %s", in.State.Name(at), why),
		})
	}
	return all
}

// canReturn reports whether a moving partition can return to its previous replicas.
//
// It waits for a broker that is down, unless that is draining or dead, and so may never come back. A
// minority of such replicas is no obstacle if the move keeps them, because they vote at each of its
// steps. A leaving one may have been removed already, and would have to catch up before it votes.
func (p *Planner) canReturn(in *Input, a catalog.Assignment, stay []partitions.Placed) bool {
	available := 0
	for _, r := range stay {
		switch {
		case in.Lost[r.Replica]:
			return false
		case in.available(r.Node):
			available++
		case slices.Contains(a.Leaving, r) || p.leaves(in, []id.Node{r.Node}, p.dead(in)) == 0:
			return false
		}
	}
	return 2*available > len(stay)
}

// whyCancel returns the reason to cancel a move that creates these replicas, or "" if there is
// none. wait is how long their brokers may be down.
func (p *Planner) whyCancel(in *Input, fresh []partitions.Placed, wait time.Duration) string {
	for _, r := range fresh {
		switch node := in.State.Nodes[r.Node]; {
		case in.awayFor(r.Node, wait):
			return fmt.Sprintf("target broker %v is down", r.Node)
		case node != nil && node.State == catalog.Draining:
			return fmt.Sprintf("target broker %v is being drained", r.Node)
		case in.fullFor(r.Node, p.CancelAfter):
			return fmt.Sprintf("the disk of target broker %v is full", r.Node)
		}
	}
	return ""
}

// overflow returns the new replicas for which a crowded disk has no room. Partitions grow while they
// move, and an operator's move is not checked. The room goes to the most urgent moves, and among
// those to the ones with the least left to copy. Live replicas can use the space of deleted topics,
// which a disk purges before it is full.
func (in *Input) overflow() map[id.Replica]bool {
	type arrival struct {
		partitions.Placed
		urgency urgency
		bytes   int64
		room    int64
	}
	var all []arrival
	kept := in.reclaimable()
	for at, a := range in.assignments {
		for _, r := range incoming(a) {
			if bytes := in.toCopy(at, r.Replica); bytes > 0 && in.disk(r.Node).Crowded() && !in.full(r.Node) {
				one := arrival{r, routine - 1, bytes, in.disk(r.Node).Free}
				if !in.deleted(at.Topic) {
					one.urgency, one.room = in.urgencyOfRunning(a), one.room+kept[r.Node].total
				}
				all = append(all, one)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b arrival) int {
		return cmp.Or(cmp.Compare(b.urgency, a.urgency), cmp.Compare(a.bytes, b.bytes))
	})
	over, taken := map[id.Replica]bool{}, map[id.Node]int64{}
	for _, a := range all {
		if taken[a.Node]+a.bytes > a.room {
			over[a.Replica] = true
		} else {
			taken[a.Node] += a.bytes
		}
	}
	return over
}

// delaysRebuild returns the reason to cancel a move that keeps a replica on a lost broker and gives
// up one that could stay, or "". The lost one cannot be replaced while the move lasts.
func (p *Planner) delaysRebuild(in *Input, a catalog.Assignment, lost []id.Node) string {
	gone := replaced(a, lost)
	if len(gone) == 0 || len(a.Leaving) == 0 || p.leaves(in, nodesOf(a.Leaving), lost) != 0 || in.replaceableInMove(a, gone) {
		return ""
	}
	return "a lost replica is rebuilt first"
}

// beforeMove splits the replicas of a moving partition into those that it had before and those that
// the move created. Both are nil if the move cannot be cancelled: after a repair the leaving
// replicas are ruined, and after a cancelled move they are the new ones.
func beforeMove(a catalog.Assignment) (stay, fresh []partitions.Placed) {
	isNew := func(r partitions.Placed) bool { return r.Replica >= a.Fresh }
	if !a.Moving() || a.Fresh == 0 || len(a.Ruined) > 0 || slices.ContainsFunc(a.Leaving, isNew) {
		return nil, nil
	}
	for _, r := range a.Replicas {
		if isNew(r) {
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
