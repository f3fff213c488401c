package actors

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"troupe/actors/planner"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// replicaMoves is the catalog actor's state for replica placement. Every broker reports the
// assignments that its leaders have reached and the replicas that it has lost. The catalog's leader
// also runs the planner and proposes its steps.
//
// Invariants:
//   - At most one planner command is in flight, and at most one Moved per partition.
//   - A replica enters lost only if the catalog assigns it to the broker that reported it.
type replicaMoves struct {
	planner planner.Planner
	members membership.Feed

	reached   map[id.Partition]id.Offset // the assignment version that a local leader has reached, until the catalog records it
	reporting map[id.Partition]bool      // a Moved is in flight
	forgotten map[id.Replica]bool        // local replicas whose log is lost

	lost      map[id.Replica]bool         // as reported to this broker by all brokers
	lostIn    map[id.Replica]id.Partition // has the same keys
	away      map[id.Node]time.Duration
	targets   unregisteredTargets
	disks     map[id.Node]planner.DiskFull
	levelRise planner.LevelRise
	steps     []planner.Step // planned; the first is in flight
	began     bool           // the rounds have started
	soon      bool           // planAgain is scheduled
}

func newReplicaMoves(l Limits, m membership.Feed) replicaMoves {
	return replicaMoves{
		planner: planner.Planner{Moves: l.Moves, CancelAfter: l.CancelAfter, ReplaceAfter: l.ReplaceAfter, RaiseAfter: l.RaiseAfter}, members: m,
		reached: map[id.Partition]id.Offset{}, reporting: map[id.Partition]bool{}, forgotten: map[id.Replica]bool{},
		lost: map[id.Replica]bool{}, away: map[id.Node]time.Duration{}, disks: map[id.Node]planner.DiskFull{},
		lostIn: map[id.Replica]id.Partition{},
	}
}

// Messages to the catalog actor about replica placement.
type (
	// rounds triggers the periodic check of the cluster.
	rounds struct{ unlogged }
	// brokerJoined signals that gossip and a link now agree that a broker is up.
	brokerJoined struct{ unlogged }
	// planAgain signals that something has changed since the planner last ran.
	planAgain struct{ unlogged }
	// reached reports that a local leader's Raft configuration matches a version of the assignment.
	reached struct {
		unlogged
		partition id.Partition
		version   id.Offset
	}
	// forgotten reports that a local replica has lost its log or its vote.
	forgotten struct {
		unlogged
		replica id.Replica
	}
	// reported carries a broker's list of replicas that have lost their logs.
	reported struct {
		unlogged
		from     id.Node
		replicas []id.Replica
	}
)

// startRounds starts the periodic checks, unless the broker has no peers.
func (c *catalogActor) startRounds() {
	if c.seams.Peers != nil && !c.moves.began {
		c.moves.began = true
		c.sendAfter(c.limits.RoundsEvery, c.self, rounds{})
	}
}

// rounds runs one periodic check of the cluster.
func (c *catalogActor) rounds() {
	if c.halting != nil || c.broken != nil {
		return
	}
	c.sendAfter(c.limits.RoundsEvery, c.self, rounds{})
	switch {
	case c.own == nil:
	case c.own.alone.Load():
		c.follow() // the local replica may have been removed from the group without learning of it
	case c.state != nil:
		c.follower.wanted = c.ownIsLeaving()
	}
	if c.state == nil {
		return
	}
	c.rejoining.round(c)
	c.watchBrokers()
	c.watchDisks()
	c.dropReplacedReplicas()
	c.watchLevel()
	c.slow.round(c)
	c.reportLostReplicas()
	c.reportMoved()
	c.advertise()
	c.proposeMoves()
}

const (
	// planShare divides RoundsEvery to give the delay between a change and the planner's run.
	planShare = 20
	// planPause is added to that delay per partition. The planner visits all partitions, and spends
	// about a twentieth of planPause on each.
	planPause = 100 * time.Microsecond
)

// planSoon runs the planner before the next round, so that a new broker is enlisted, and the next
// step of a move starts, without delay. A burst of changes causes one run.
func (c *catalogActor) planSoon() {
	p := &c.moves
	if p.soon || !p.began || c.own == nil || !c.own.leading() {
		return
	}
	p.soon = true
	_, partitions := c.routing.published.Load().state.Count()
	pause := c.limits.RoundsEvery/planShare + time.Duration(partitions)*planPause
	c.sendAfter(min(pause, c.limits.RoundsEvery), c.self, planAgain{})
}

// planAgain runs the planner for planSoon. Only the rounds advance timeouts, such as that for
// replacing a broker.
func (c *catalogActor) planAgain() {
	c.moves.soon = false
	if c.halting == nil && c.broken == nil && c.state != nil {
		c.proposeMoves()
	}
}

// watchBrokers tracks how long brokers have been down. A broker counts as down only if gossip does
// not report it alive and no link to it is up, because either alone may be wrong. Time is counted
// in rounds: the clock may be set, and a broker that was paused has observed nothing.
func (c *catalogActor) watchBrokers() {
	p, view := &c.moves, c.moves.members.View()
	watched := append(c.state.NodeIDs(), p.targets.list(c.state)...)
	maps.DeleteFunc(p.away, func(n id.Node, _ time.Duration) bool { return !slices.Contains(watched, n) })
	for _, n := range watched {
		m, found := view.Member(n)
		switch _, away := p.away[n]; {
		case found && m.Alive || c.linked(n) || c.cutOff(n):
			delete(p.away, n)
		case !away:
			p.away[n] = 0
		default:
			p.away[n] += c.limits.RoundsEvery
		}
	}
}

// unregisteredTargets caches the brokers that a moving partition is assigned to, but that the catalog does
// not list. A broker can be given replicas as soon as gossip knows it, and may be lost before it is registered.
type unregisteredTargets struct {
	state *catalog.State // from which nodes was computed
	nodes []id.Node
}

func (u *unregisteredTargets) list(s *catalog.State) []id.Node {
	if u.state == s {
		return u.nodes
	}
	u.state, u.nodes = s, nil
	for t := range s.StoredTopics() {
		for _, a := range t.Partitions {
			for _, r := range a.Replicas {
				if a.Moving() && s.Nodes[r.Node] == nil && !slices.Contains(u.nodes, r.Node) {
					u.nodes = append(u.nodes, r.Node)
				}
			}
		}
	}
	return u.nodes
}

// plannerInput returns a copy of this broker's current view of the cluster, without the usage.
func (c *catalogActor) plannerInput() *planner.Input {
	p, linked := &c.moves, map[id.Node]bool{c.shared.node: true}
	for _, peer := range c.peers.all() {
		linked[peer.node] = c.reachable(peer.node)
	}
	return &planner.Input{
		State: c.state, View: p.members.View(), Away: maps.Clone(p.away), Disks: maps.Clone(p.disks),
		Lost: maps.Clone(p.lost), Leaderless: c.leaderlessWithLostReplicas(), LevelRise: p.levelRise,
		Linked: func(n id.Node) bool { return linked[n] }, BalancingOff: !c.state.Balances(),
	}
}

// leaderlessWithLostReplicas returns planner.Input.Leaderless. A broker whose replica is lost does
// not count as the leader, even if it is the last one heard of.
func (c *catalogActor) leaderlessWithLostReplicas() map[id.Partition]bool {
	if len(c.moves.lost) == 0 {
		return nil
	}
	all := map[id.Partition]bool{}
	for _, at := range c.moves.lostIn { // any order: into a map
		a, _ := c.state.Assignment(at)
		if !slices.ContainsFunc(a.Replicas, func(r partitions.Placed) bool { return c.moves.lost[r.Replica] }) {
			continue
		}
		leader, _ := c.leaders.leader(at)
		leads := func(r partitions.Placed) bool { return r.Node == leader && !c.moves.lost[r.Replica] }
		if !slices.ContainsFunc(a.Whole(), leads) || !c.present(leader) {
			all[at] = true
		}
	}
	return all
}

// planProposal proposes one step of the planner.
type planProposal struct{ planner.Step }

// propose sends the command to the catalog. A raise of the feature level is conditional on the
// catalog's version, because a broker that does not support the level may be enlisted in between.
func (o planProposal) propose(c *catalogActor) {
	if _, raises := o.Command.(catalog.Raise); raises {
		c.proposeAt(c.state.Version, o, o.Command)
		return
	}
	c.propose(o.Command, o)
}

func (o planProposal) conclude(c *catalogActor, _ catalog.Result, err error) {
	if err != nil {
		c.log.Info("the catalog rejected a planned change; planning again", "plan", o.Why, "reason", err)
		c.moves.steps = nil
		return
	}
	c.log.Info("planned", "plan", o.Why)
	c.reconcile()
	if p := &c.moves; len(p.steps) > 0 {
		p.steps = p.steps[1:]
		if len(p.steps) > 0 && c.own.leading() {
			planProposal{p.steps[0]}.propose(c)
			return
		}
		p.steps = nil
		c.planSoon()
	}
}

// reportMoved tells the catalog which assignments local leaders have reached.
func (c *catalogActor) reportMoved() {
	p := &c.moves
	for _, at := range slices.SortedFunc(maps.Keys(p.reached), comparePartitions) {
		a, found := c.state.Assignment(at)
		switch version := p.reached[at]; {
		case c.halting != nil || p.reporting[at] || found && a.Version < version: // the local catalog is behind
		case !found || a.Version > version || !a.Moving():
			delete(p.reached, at)
		default:
			p.reporting[at] = true
			movedProposal{a.Moved(at)}.propose(c)
		}
	}
}

func comparePartitions(a, b id.Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
}

// movedProposal tells the catalog that an assignment is reached. After a failure, the next round
// retries it.
type movedProposal struct{ command catalog.Moved }

func (o movedProposal) propose(c *catalogActor) { c.propose(o.command, o) }

func (o movedProposal) conclude(c *catalogActor, _ catalog.Result, err error) {
	delete(c.moves.reporting, o.command.Partition)
	if err == nil {
		c.log.Info("partition reassignment completed",
			"partition", c.state.Name(o.command.Partition), "gone", o.command.Gone)
	}
	c.reconcile()
}

// reportLostReplicas tells the catalog's leader which local replicas have lost their logs, until
// the catalog has replaced them.
func (c *catalogActor) reportLostReplicas() {
	p := &c.moves
	if len(p.forgotten) == 0 || c.state == nil || c.seams.Peers == nil || c.rejoining.blocks(c) {
		return
	}
	var all []id.Replica
	for _, r := range slices.Sorted(maps.Keys(p.forgotten)) {
		if t := c.hosted[r]; t == nil || t.leaving {
			delete(p.forgotten, r)
			continue
		}
		all = append(all, r)
	}
	leader, _ := c.leaders.leader(catalog.Partition())
	switch {
	case len(all) == 0:
	case c.own.leading():
		c.noteLostReplicas(reported{from: c.shared.node, replicas: all})
	case leader != 0 && leader != c.shared.node:
		c.peers.to(leader).post(encodedFrame(lostFrame(all)))
	}
}

// dropReplacedReplicas forgets the lost replicas that are no longer assigned.
func (c *catalogActor) dropReplacedReplicas() {
	for lost, at := range c.moves.lostIn { // any order: each on its own
		a, _ := c.state.Assignment(at)
		if !slices.ContainsFunc(a.Replicas, func(r partitions.Placed) bool { return r.Replica == lost }) {
			delete(c.moves.lost, lost)
			delete(c.moves.lostIn, lost)
		}
	}
}

// noteLostReplicas records a broker's lost replicas, if the catalog assigns them to that broker.
func (c *catalogActor) noteLostReplicas(m reported) {
	p := &c.moves
	if c.state == nil || !slices.ContainsFunc(m.replicas, func(r id.Replica) bool { return !p.lost[r] }) {
		return
	}
	assigned := map[id.Replica]id.Partition{}
	for t := range c.state.StoredTopics() {
		for number := range t.Partitions {
			for _, r := range t.Partitions[number].Replicas {
				if r.Node == m.from {
					assigned[r.Replica] = id.Partition{Topic: t.ID, Number: int32(number)}
				}
			}
		}
	}
	for _, r := range m.replicas {
		if at, found := assigned[r]; found && !p.lost[r] {
			p.lost[r], p.lostIn[r] = true, at
			c.log.Warn("replica lost its log; it is replaced once its partition has a leader", "replica", uint64(r), "broker", m.from.String())
		}
	}
}
