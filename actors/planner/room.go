package planner

import (
	"slices"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// DrainRoom compares a drain with the space for it, in bytes.
type DrainRoom struct {
	Held     int64 // by the broker's live replicas
	Room     int64 // what the other available brokers can take together
	Unplaced int64 // of the replicas that would fit nowhere because of the drain
}

// RoomToDrain places a broker's replicas as a drain would, together with those of other drains and
// rebuilds. Running moves count as finished, and deleted topics as free, because a drain purges them.
func (p *Planner) RoomToDrain(in *Input, n id.Node) (room DrainRoom) {
	in = new(*in)
	in.liveOnly, in.purged, in.Disks = true, true, nil // a stalled disk takes replicas later
	before := in.targets(p.dead(in))
	for i := range before {
		s := &before[i]
		s.Used, s.Leaving = s.Used-s.Leaving, 0
		if s.Down {
			s.Down, s.Size = false, 0 // it stays Full, and nothing waits for it
		}
	}
	after := slices.Clone(before)
	for i := range after {
		s := &after[i]
		if s.Draining = s.Draining || s.Node == n; !s.Draining {
			room.Room += s.Size - min(s.Size, s.Shortfall(s.Size))
		}
	}
	for at, a := range in.assignments {
		if slices.Contains(nodesOf(a.Replicas), n) {
			room.Held += in.usageOf(at).Bytes
		}
	}
	if unplaced := p.lackingRoom(in, after); unplaced > 0 {
		room.Unplaced = max(0, unplaced-p.lackingRoom(in, before))
	}
	return room
}

// lackingRoom returns the bytes of the replicas that must move, and could if the disks were larger.
func (p *Planner) lackingRoom(in *Input, sites []membership.Site) int64 {
	bytes := p.unplaced(in, sites)
	if bytes == 0 {
		return 0
	}
	unlimited := slices.Clone(sites)
	for i := range unlimited {
		unlimited[i].Size = 0
	}
	return bytes - p.unplaced(in, unlimited)
}

// unplaced returns the bytes of the replicas that placement leaves on draining or dead brokers.
func (p *Planner) unplaced(in *Input, sites []membership.Site) (bytes int64) {
	stays, brokers := map[id.Node]bool{}, countNotDraining(sites)
	for _, s := range sites {
		stays[s.Node] = !s.Draining
	}
	var all []membership.Assignment
	for at, a := range in.assignments {
		one := in.describe(at, a)
		one.Replicas = min(one.Replicas, p.wanted(in, at, a, brokers))
		all = append(all, one)
	}
	changed := map[id.Partition][]id.Node{}
	for _, c := range membership.Plan(sites, all, membership.Scope{RequiredOnly: true}).Required {
		changed[c.Partition] = c.Nodes
	}
	for _, a := range all {
		if nodes, found := changed[a.Partition]; found {
			a.Nodes = nodes
		}
		placed := slices.DeleteFunc(a.Nodes, func(n id.Node) bool { return !stays[n] })
		bytes += int64(max(0, a.Replicas-len(placed))) * a.Bytes
	}
	return bytes
}

// RepairsWithoutRoom returns those of one broker's lost replicas whose successors fit nowhere. A lost
// replica keeps its space until it is replaced, because it may have records that the others then lose.
func (p *Planner) RepairsWithoutRoom(in *Input, lost map[id.Replica]bool) map[id.Replica]bool {
	in = new(*in)
	in.Lost, in.Leaderless = lost, nil
	fitting, crowded := p.repair(in)
	if len(crowded) == 0 {
		return nil
	}
	in.Usage = nil
	possible, _ := p.repair(in)
	waiting := map[id.Replica]bool{}
	for _, s := range possible {
		for _, r := range s.Command.(catalog.Assign).Replace {
			waiting[r] = true
		}
	}
	for _, s := range fitting {
		for _, r := range s.Command.(catalog.Assign).Replace {
			delete(waiting, r)
		}
	}
	return waiting
}
