package planner

import (
	"slices"

	"troupe/membership"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// deletedBytes has the sizes of the deleted topics on one broker.
type deletedBytes struct {
	total  int64
	topics map[id.TopicID]int64
}

// reclaimable returns the space that purges would free on each broker, beyond what moves will.
func (in *Input) reclaimable() map[id.Node]deletedBytes {
	all := map[id.Node]deletedBytes{}
	for topic, d := range in.State.Deleted.All() {
		for n, a := range d.Topic.Partitions {
			at, fresh := id.Partition{Topic: topic, Number: int32(n)}, incoming(a)
			for _, r := range a.Replicas {
				on, bytes := all[r.Node], in.usageOf(at).Bytes
				if slices.Contains(fresh, r) {
					bytes -= in.toCopy(at, r.Replica)
				}
				if on.topics == nil {
					on.topics = map[id.TopicID]int64{}
				}
				on.total += bytes
				on.topics[topic] += bytes
				all[r.Node] = on
			}
		}
	}
	return all
}

// Obstacles returns a broker, and the deleted topics there whose purge lets a live replica be
// repaired, rebuilt, drained or added that now fits nowhere. It names one broker at a time, because
// a purge frees space on others too.
func (p *Planner) Obstacles(in *Input) (id.Node, []*catalog.DeletedTopic) {
	if in.Usage == nil || in.State.Deleted.Len() == 0 {
		return 0, nil
	}
	in = new(*in)
	in.liveOnly = true
	kept, purged := in.reclaimable(), *in
	purged.purged = true
	fits, arriving := map[id.Partition]bool{}, map[id.Node]int64{}
	for _, s := range p.required(in) {
		at := s.Command.(catalog.Assign).Partition
		fits[at] = true
		for _, n := range in.receivers(s) {
			arriving[n] += in.usageOf(at).Bytes
		}
	}
	waiting := p.required(&purged)
	for _, site := range in.targets(nil) {
		on, bytes, need := kept[site.Node], arriving[site.Node], int64(0)
		for _, s := range waiting {
			at := s.Command.(catalog.Assign).Partition
			more := bytes + in.usageOf(at).Bytes
			if !fits[at] && slices.Contains(in.receivers(s), site.Node) && site.Shortfall(more) <= on.total {
				bytes, need = more, site.Shortfall(more)
			}
		}
		if need > 0 {
			size := func(d *catalog.DeletedTopic) int64 { return on.topics[d.Topic.ID] }
			return site.Node, catalog.ChoosePurges(in.State.DeletedTopics(), size, need)
		}
	}
	return 0, nil
}

// required returns the steps that are not for balance, and for which there is room.
func (p *Planner) required(in *Input) []Step {
	repairs, _ := p.repair(in)
	plan := p.rearrange(in, membership.Scope{RequiredOnly: true})
	return slices.Concat(repairs, plan.rebuild, plan.required)
}
