package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// running returns the brokers that are up.
func (x *disaster) running() []*Broker {
	return slices.DeleteFunc(slices.Clone(x.brokers), func(b *Broker) bool { return !b.Up() })
}

// catalog returns the newest catalog that a broker has had.
func (x *disaster) catalog() *catalog.State {
	s := x.world.operator.newestCatalog(func(b *Broker) bool { return b.node != nil })
	if s == nil || s.Version < x.before.Version {
		return x.before
	}
	return s
}

func (x *disaster) hasMoved(p id.Partition) bool {
	was, _ := x.before.Assignment(p)
	is, _ := x.catalog().Assignment(p)
	return was.Version != is.Version
}

// intact reports whether the losses have hit a minority of a partition's replicas, at most.
func (x *disaster) intact(p id.Partition) bool {
	was, _ := x.before.Assignment(p)
	is, _ := x.catalog().Assignment(p)
	hit := map[id.Replica]bool{}
	for _, r := range slices.Concat(was.All(), is.All()) {
		if x.lost[r.Node] != nil {
			hit[r.Replica] = true
		}
	}
	for r, of := range x.damaged { // any order: into a set
		if of == p {
			hit[r] = true
		}
	}
	// A replica that has silently lost committed entries can win an election, and those that have them diverge.
	for r, known := range x.logs.replicas { // any order: into a set
		if known.partition == p && known.diverged && x.torn[p] {
			hit[r.Replica] = true
		}
	}
	return 2*len(hit) < min(len(was.Replicas), len(is.Replicas))
}

// reports reports whether the status of a broker with a replica of p has one of the phrases.
func (x *disaster) reports(p id.Partition, phrases ...string) bool {
	a, _ := x.catalog().Assignment(p)
	for _, b := range x.brokers {
		if b.instance.Over() || !slices.ContainsFunc(a.All(), b.hosts) {
			continue
		}
		status := fmt.Sprint(b.node.Problems())
		if slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(status, phrase) }) {
			return true
		}
	}
	return false
}

// orphaned reports whether a single broker has lost a partition with the torn tail of its catalog, and has
// kept the partition's log.
func (x *disaster) orphaned(p id.Partition) bool {
	b := x.brokers[0]
	if x.world.several() || !x.torn[catalog.Partition()] || !b.Up() {
		return false
	}
	_, known := b.node.Router().Catalog().Assignment(p)
	return !known && slices.Contains(slices.Collect(maps.Values(b.logs.Held())), p)
}

// beyondRepair reports whether a partition lacks an intact majority, and status shows that.
func (x *disaster) beyondRepair(p id.Partition) bool {
	if x.orphaned(p) {
		return true
	}
	a, _ := x.catalog().Assignment(p)
	survives := func(r partitions.Placed) bool { return x.lost[r.Node] == nil }
	return !x.intact(p) && (!slices.ContainsFunc(a.Replicas, survives) ||
		x.reports(p, "quarantined", "damaged", "without a leader"))
}

// explainsExit reports whether a single broker has exited because its catalog is damaged, and has said so.
func (x *disaster) explainsExit(err error) bool {
	explained := !x.world.several() && !x.intact(catalog.Partition()) &&
		strings.Contains(err.Error(), "catalog partition: quarantined")
	x.refused = x.refused || explained
	return explained
}

// lacksRoom reports whether one of a partition's disks is small, and status says that it is in the way.
func (x *disaster) lacksRoom(p id.Partition) bool {
	a, _ := x.catalog().Assignment(p)
	small := func(b *Broker) bool { return x.sizes[b] > 0 && slices.ContainsFunc(a.All(), b.hosts) }
	return slices.ContainsFunc(x.brokers, small) && x.reports(p, "disk full", "disk space")
}

// unexplained describes something that does not work although it should, or without a reason in status.
// It returns "" if there is nothing.
func (x *disaster) unexplained() string {
	if x.refused && len(x.running()) == 0 {
		return ""
	}
	if x.behind(catalog.Partition()) != "" && x.beyondRepair(catalog.Partition()) {
		return x.unserved(x.needsCatalog)
	}
	for _, b := range x.brokers {
		if !b.dark && !b.Up() {
			return b.name + " is not ready"
		}
	}
	for _, p := range x.catalog().Partitions() {
		if why := x.behind(p); why != "" && !x.beyondRepair(p) && !x.lacksRoom(p) {
			return why
		}
	}
	return cmp.Or(x.unserved(x.beyondRepair), x.undrained())
}

// needsCatalog reports whether a partition may wait for a leader of the catalog. That moves and rebuilds
// replicas, and brings a restarted broker's copy up to date.
func (x *disaster) needsCatalog(p id.Partition) bool {
	a, _ := x.catalog().Assignment(p)
	outdated := func(b *Broker) bool {
		return !b.dark && slices.ContainsFunc(a.Replicas, b.hosts) &&
			(!b.Up() || b.node.Router().Catalog().Version < x.before.Version)
	}
	return !x.intact(p) || x.hasMoved(p) || slices.ContainsFunc(x.brokers, outdated)
}

// unserved describes a request that fails without an excuse or a full disk, or returns "".
func (x *disaster) unserved(excused func(id.Partition) bool) string {
	for _, c := range x.load.calls {
		if full := errors.Is(c.err, partitions.ErrDiskFull) && x.lacksRoom(c.partition); !full && !excused(c.partition) {
			return fmt.Sprintf("a client cannot %s %v: %v", c.what, c.partition, c.err)
		}
	}
	return ""
}

// countOutcomes counts the marks of a phase that has passed.
func (x *disaster) countOutcomes() {
	for _, t := range x.topics {
		p, marks := t.partition, &x.world.marks
		switch i := slices.IndexFunc(x.load.calls, func(c *routerCall) bool { return c.partition == p }); {
		case i >= 0 && errors.Is(x.load.calls[i].err, partitions.ErrDiskFull):
			marks.count(MarkDisasterFull)
		case i >= 0:
			marks.count(MarkDisasterOffline)
		case x.world.damageMap.any(p):
			marks.count(MarkDisasterSurvived)
		}
	}
}

// behind describes a replica on a surviving broker that has not caught up, or returns "".
func (x *disaster) behind(p id.Partition) string {
	a, _ := x.catalog().Assignment(p)
	leader, log := x.logs.leader(catalog.Assignment{Replicas: a.All()})
	if log == nil {
		return fmt.Sprintf("%v has no leader among %v", p, a.All())
	}
	for _, r := range a.Replicas {
		if has, _ := x.logs.replica(r); x.lost[r.Node] == nil && has.Applied != leader.Applied {
			return fmt.Sprintf("replica %d of %v (%+v) is at %+v, but its leader at %+v", r.Replica, p, a, has, leader)
		}
	}
	return ""
}

// undrained describes a drain that could finish but has not, or returns "".
func (x *disaster) undrained() string {
	s, targets := x.catalog(), 0
	for _, b := range x.running() {
		if len(x.sizes) > 0 && (b.node.Full() != "" || len(b.node.Cluster().FillingDisks) > 0) {
			return ""
		}
		if n := s.Nodes[b.identity]; n != nil && n.State == catalog.Active {
			targets++
		}
	}
	draining := func(r partitions.Placed) bool {
		return s.Nodes[r.Node] != nil && s.Nodes[r.Node].State == catalog.Draining
	}
	for _, p := range s.Partitions() {
		if a, _ := s.Assignment(p); slices.ContainsFunc(a.All(), draining) && len(a.Replicas) <= targets && x.intact(p) {
			return fmt.Sprintf("%v has not left a draining broker: %+v", p, a)
		}
	}
	return ""
}
