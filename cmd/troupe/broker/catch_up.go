package broker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"troupe/actors"
	"troupe/gateway/tools/display"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// catchUp decides when, after this broker's start, the next broker may be stopped: once every
// partition in the cluster has been seen with all the voters that it should have, in sync. The
// broker serves clients meanwhile. A rolling update reads the result from /readyz.
//
// Brokers that are down are waited for only during findTime. After an outage, a StatefulSet starts
// them only when this broker is ready, and a broker that is down fails its own readiness check. The
// exception is a broker that will never return; see newMember.
type catchUp struct {
	node *actors.Node
	self id.Node
	// strict makes it wait for brokers that are down, too; see syncGate.
	strict bool
	// synced holds the assignment version at which each partition was seen in sync.
	synced map[id.Partition]id.Offset
	// offline describes this broker's partitions that only an operator can recover, as of the last call
	// of unsynced, whose result omits them. It is "" if there are none.
	offline string
}

// check returns why the next broker must not be stopped yet: see waitReason.
func (c *catchUp) check(ctx context.Context, found bool) unready {
	why := c.waitReason(ctx, found)
	return unready{reason: cmp.Or(c.offline, why), shared: why == ""}
}

const (
	catchUpInterval = 250 * time.Millisecond
	// findTime is how long a broker that has just started may take to find the others.
	findTime = 10 * time.Second
	// doNotStop ends every reason why the next broker must wait.
	doNotStop = ": do not stop another broker yet"
)

// waitReason returns why the next broker must not be stopped yet, or "" if it may. found reports
// whether findTime has passed.
func (c *catchUp) waitReason(ctx context.Context, found bool) string {
	if left, of := c.node.Opening(); left > 0 {
		return fmt.Sprintf("still opening %d of %s on this broker", left, display.Plural(int64(of), "partition")) + doNotStop
	}
	router, view := c.node.Router(), c.node.Cluster().Nodes
	absent := func(n id.Node) bool { return found && !c.strict && !isAlive(view, n) }
	if why := c.unsynced(ctx, absent); why != "" {
		return why
	}
	if a, _ := router.Catalog().Assignment(catalog.Partition()); lacksMajority(a, absent) {
		return "" // nothing can be registered or reassigned until more brokers start
	}
	if err := await(ctx, router.Refresh); err != nil {
		return "this broker's copy of the catalog is not up to date" + doNotStop
	}
	state := router.Catalog()
	switch {
	case state.Nodes[c.self] == nil:
		return "this broker is not registered in the catalog yet" + doNotStop
	case !found && !allConnected(state, view):
		return "still connecting to the other brokers" + doNotStop
	}
	// Until a reassignment starts, only the plan shows that a partition is to get more replicas.
	var plan partitions.MovePlan
	if err := await(ctx, func(done func(error)) {
		router.Plan(func(p partitions.MovePlan, err error) { plan = p; done(err) })
	}); err != nil {
		return "cannot get the reassignment plan" + doNotStop
	}
	if i := slices.IndexFunc(plan.Next, func(m partitions.Move) bool { return len(m.To) > len(m.From) }); i >= 0 {
		m := plan.Next[i]
		return fmt.Sprintf("%s has only %d of its %d replicas",
			state.Name(m.Partition), len(m.From), len(m.To)) + doNotStop
	}
	return c.unsynced(ctx, absent) // the catalog may have changed meanwhile
}

// await calls an asynchronous function and waits for its error.
func await(ctx context.Context, call func(done func(error))) error {
	done := make(chan error, 1)
	call(func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func isAlive(view []partitions.NodeView, n id.Node) bool {
	return slices.ContainsFunc(view, func(v partitions.NodeView) bool { return v.Node == n && v.Alive })
}

// hasReported reports whether a broker has sent this one a health report since this one started, or
// is known to run behind a broken link.
func hasReported(view []partitions.NodeView, n id.Node) bool {
	return slices.ContainsFunc(view, func(v partitions.NodeView) bool {
		return v.Node == n && (v.AgeMillis >= 0 || v.CutOff)
	})
}

// allConnected reports whether every live broker is registered and every active broker has
// reported. Before that, the reassignment plan may be incomplete.
func allConnected(state *catalog.State, view []partitions.NodeView) bool {
	for n, node := range state.Nodes {
		if node.State == catalog.Active && !hasReported(view, n) {
			return false
		}
	}
	return !slices.ContainsFunc(view, func(v partitions.NodeView) bool { return v.Alive && state.Nodes[v.Node] == nil })
}

// unsynced queries the replicated partitions that have not been seen in sync at their current
// assignment. It returns a reason if any is still out of sync, and otherwise "".
func (c *catchUp) unsynced(ctx context.Context, absent func(id.Node) bool) string {
	type response struct {
		partition id.Partition
		status    partitions.Status
		local     bool
	}
	router := c.node.Router()
	state := router.Catalog()
	var pending []id.Partition
	for _, p := range state.Partitions() {
		a, _ := state.Assignment(p)
		if version, ok := c.synced[p]; len(a.Replicas) > 1 && (!ok || version != a.Version) {
			pending = append(pending, p)
		}
	}
	responses := make(chan response, 2*len(pending))
	for _, p := range pending {
		router.Describe(p, func(s partitions.Status) { responses <- response{p, s, false} })
		router.DescribeHere(p, func(s partitions.Status) { responses <- response{p, s, true} })
	}
	leaders, locals := map[id.Partition]partitions.Status{}, map[id.Partition]partitions.Status{}
	for range cap(responses) {
		select {
		case r := <-responses:
			if r.local {
				locals[r.partition] = r.status
			} else {
				leaders[r.partition] = r.status
			}
		case <-ctx.Done():
			return ctx.Err().Error()
		}
	}
	var here, elsewhere, offline []id.Partition
	for _, p := range pending {
		a, _ := state.Assignment(p)
		held := slices.ContainsFunc(a.Replicas, func(r partitions.Placed) bool { return r.Node == c.self })
		switch {
		case caughtUp(leaders[p], a, absent) && (!held || follows(locals[p], leaders[p])):
			c.synced[p] = a.Version
		case len(here)+len(elsewhere) == 0 && !isLeader(leaders[p]) &&
			cannotElect(a, absent, func(r partitions.Placed) bool { return c.quarantined(ctx, p, r) }):
			// Queried only while nothing else is out of sync, which bounds the requests at startup.
			if awaitsRecovery(a, held, absent) {
				offline = append(offline, p)
			}
		case held:
			here = append(here, p)
		default:
			elsewhere = append(elsewhere, p)
		}
	}
	reason := func(list []id.Partition, what string) string {
		return fmt.Sprintf("%s %s, including %s", display.Plural(int64(len(list)), "partition"), what,
			state.Name(list[0])) + doNotStop
	}
	if c.offline = ""; len(offline) > 0 {
		c.offline = reason(offline, "on this broker not yet in sync since startup")
	}
	switch {
	case len(here) > 0:
		return reason(here, "on this broker not yet in sync since startup")
	case len(elsewhere) > 0:
		return reason(elsewhere, "on other brokers not in sync")
	}
	return ""
}

// quarantined reports whether a replica responds that it is quarantined.
func (c *catchUp) quarantined(ctx context.Context, p id.Partition, r partitions.Placed) bool {
	role := make(chan partitions.Role, 1)
	c.node.Router().DescribeReplica(p, r, func(s partitions.Status) { role <- s.Role })
	select {
	case got := <-role:
		return got == partitions.RoleQuarantined
	case <-ctx.Done():
		return false
	}
}

// awaitsRecovery reports whether a broker stays unready for a partition that cannot elect a leader. One
// that holds a replica does, unless an absent broker, which may start only when this one is ready, has another.
func awaitsRecovery(a catalog.Assignment, held bool, absent func(id.Node) bool) bool {
	return held && countAbsent(a.All(), absent) == 0
}

// cannotElect reports whether too many replicas are quarantined, lost or absent for an election.
func cannotElect(a catalog.Assignment, absent func(id.Node) bool, quarantined func(partitions.Placed) bool) bool {
	unusable := 0
	for _, r := range a.All() {
		if absent(r.Node) || slices.Contains(a.Ruined, r.Replica) || quarantined(r) {
			unusable++
		}
	}
	return 2*unusable >= len(a.Replicas)
}

func isLeader(s partitions.Status) bool { return s.Ready && s.Role == partitions.RoleLeader }

// follows reports whether the local replica works and knows the leader, if there is one. After a
// quick restart, the leader may still report the state of the previous process.
func follows(local, leader partitions.Status) bool {
	return !isLeader(leader) || local.Problem == "" && local.Leader == leader.Replica && local.Term == leader.Term
}

// caughtUp reports whether a partition has as many voters as it is assigned replicas, all in sync
// according to its leader. Replicas on absent brokers are not required, and neither is a leader if
// those replicas prevent an election.
func caughtUp(s partitions.Status, a catalog.Assignment, absent func(id.Node) bool) bool {
	if !isLeader(s) {
		return lacksMajority(a, absent)
	}
	inSync := 1
	for _, p := range s.Peers {
		switch {
		case p.Learner || absent(p.Node):
		case p.Active && p.State == "replicate":
			inSync++
		default:
			return false
		}
	}
	if gainsVoters(a) && countAbsent(a.All(), absent) == 0 {
		return false // the old voters are needed until the new ones know that the change is committed
	}
	return inSync+countAbsent(a.All(), absent) >= len(a.Replicas)
}

// gainsVoters reports whether a running reassignment ends with more intact replicas than it began with.
func gainsVoters(a catalog.Assignment) bool {
	before := slices.DeleteFunc(a.All(), func(r partitions.Placed) bool {
		return r.Replica >= a.Fresh || slices.Contains(a.Ruined, r.Replica)
	})
	return a.Moving() && a.Fresh != 0 && len(before) < len(a.Replicas)
}

// lacksMajority reports whether absent brokers may prevent a partition from electing a leader.
// During a reassignment the catalog does not show which replicas vote, so any of them may.
func lacksMajority(a catalog.Assignment, absent func(id.Node) bool) bool {
	n := countAbsent(a.All(), absent)
	return n > 0 && (a.Moving() || 2*n >= len(a.Replicas))
}

func countAbsent(replicas []partitions.Placed, absent func(id.Node) bool) (n int) {
	for _, r := range replicas {
		if absent(r.Node) {
			n++
		}
	}
	return n
}

// isOnlyBroker reports whether this broker is the only one in its cluster.
func (b *service) isOnlyBroker() bool {
	for n, node := range b.node.Router().Catalog().Nodes {
		if n != b.directory.Identity().Node && node.State != catalog.Gone {
			return false
		}
	}
	return b.node.HoldsCatalog() && b.alone()
}

// reportCatchUp keeps /readyz failing until the next broker may be stopped. The returned function
// stops the reporting.
func (b *service) reportCatchUp(ctx context.Context) (end func()) {
	b.http.serving.Store(true)
	if left, _ := b.node.Opening(); left == 0 && b.isOnlyBroker() {
		b.http.wait("")
		return func() {}
	}
	c := &catchUp{node: b.node, self: b.directory.Identity().Node, synced: map[id.Partition]id.Offset{}}
	member := loadNewMember(b.directory, b.cluster.NewMember(), b.log)
	ctx, cancel := context.WithCancel(ctx)
	var reporting sync.WaitGroup
	reporting.Go(func() {
		defer logOpening(b.node, b.log, openingInterval)()
		ticker := time.NewTicker(catchUpInterval)
		defer ticker.Stop()
		for began, ready := time.Now(), false; ctx.Err() == nil; {
			why, decided := member.check(b.node.Router(), func() error { return await(ctx, b.node.Router().Refresh) })
			u := unready{reason: why}
			if why == "" && !ready {
				u = c.check(ctx, time.Since(began) > findTime)
			}
			if ctx.Err() != nil {
				return
			}
			if u.reason == "" && !ready {
				ready = true // check the predecessor again: the catalog was refreshed
				continue
			}
			b.http.waitFor(u)
			ready = u.reason == ""
			if ready && decided {
				member.finish()
				return
			}
			select {
			case <-ticker.C:
			case <-ctx.Done():
			}
		}
	})
	return func() {
		cancel()
		reporting.Wait()
	}
}
