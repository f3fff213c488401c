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

// controller places replicas, in the catalog actor. Every broker reports the
// assignments that its leaders have reached and the replicas that it has lost. The catalog's leader
// also runs the planner and proposes its steps.
//
// Invariants:
//   - At most one planner command is in flight, and at most one Moved per partition.
//   - A replica enters lost only if the catalog assigns it to the broker that reported it.
type controller struct {
	*shared
	host     controllerHost
	routing  *routingTable
	planning planning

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

// controllerHost is what the controller needs from the catalog actor.
type controllerHost interface {
	componentHost
	Reconcile()
	proposeAt(end id.Offset, p proposal, command catalog.Command)
	// hosts reports whether a replica runs here, and is not leaving.
	hosts(id.Replica) bool
	// rejoins reports whether the broker may not change the catalog yet, after a restore.
	rejoins() bool
}

func newController(s *shared, host controllerHost, routing *routingTable, m membership.Feed) *controller {
	l := &s.limits
	return &controller{
		shared: s, host: host, routing: routing,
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

// receive handles the controller's messages, and ignores others.
func (c *controller) receive(message any) {
	switch m := message.(type) {
	case reached:
		c.reached[m.partition] = m.version
		c.reportMoved()
	case forgotten:
		c.forgotten[m.replica] = true
		c.reportLostReplicas()
	case reported:
		c.noteLostReplicas(m)
	case brokerJoined:
		c.planSoon()
	case planAgain:
		c.planAgain()
	case plannerResult:
		c.planning.finish(c, m)
	}
}

// observe advances the timeouts by one round.
func (c *controller) observe() {
	c.watchBrokers()
	c.watchDisks()
	c.dropReplacedReplicas()
	c.watchLevel()
}

// startRounds starts the periodic checks, unless the broker has no peers.
func (c *controller) startRounds() {
	if c.seams.Peers != nil && !c.began {
		c.began = true
		c.sendAfter(c.limits.RoundsEvery, c.host.Self(), rounds{})
	}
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
func (c *controller) planSoon() {
	if c.soon || !c.began || !c.host.own().leading() {
		return
	}
	c.soon = true
	_, partitions := c.routing.published.Load().state.Count()
	pause := c.limits.RoundsEvery/planShare + time.Duration(partitions)*planPause
	c.sendAfter(min(pause, c.limits.RoundsEvery), c.host.Self(), planAgain{})
}

// planAgain runs the planner for planSoon. Only the rounds advance timeouts, such as that for
// replacing a broker.
func (c *controller) planAgain() {
	c.soon = false
	if !c.host.Stopping() && c.host.State() != nil {
		c.proposeMoves()
	}
}

// watchBrokers tracks how long brokers have been down. A broker counts as down only if gossip does
// not report it alive and no link to it is up, because either alone may be wrong. Time is counted
// in rounds: the clock may be set, and a broker that was paused has observed nothing.
func (c *controller) watchBrokers() {
	view := c.members.View()
	watched := append(c.host.State().NodeIDs(), c.targets.list(c.host.State())...)
	maps.DeleteFunc(c.away, func(n id.Node, _ time.Duration) bool { return !slices.Contains(watched, n) })
	for _, n := range watched {
		m, found := view.Member(n)
		switch _, away := c.away[n]; {
		case found && m.Alive || c.linked(n) || c.cutOff(n):
			delete(c.away, n)
		case !away:
			c.away[n] = 0
		default:
			c.away[n] += c.limits.RoundsEvery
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
func (c *controller) plannerInput() *planner.Input {
	linked := map[id.Node]bool{c.node: true}
	for _, peer := range c.peers.all() {
		linked[peer.node] = c.reachable(peer.node)
	}
	return &planner.Input{
		State: c.host.State(), View: c.members.View(), Away: maps.Clone(c.away), Disks: maps.Clone(c.disks),
		Lost: maps.Clone(c.lost), Leaderless: c.leaderlessWithLostReplicas(), LevelRise: c.levelRise,
		Linked: func(n id.Node) bool { return linked[n] }, BalancingOff: !c.host.State().Balances(),
	}
}

// leaderlessWithLostReplicas returns planner.Input.Leaderless. A broker whose replica is lost does
// not count as the leader, even if it is the last one heard of.
func (c *controller) leaderlessWithLostReplicas() map[id.Partition]bool {
	if len(c.lost) == 0 {
		return nil
	}
	all := map[id.Partition]bool{}
	for _, at := range c.lostIn { // any order: into a map
		a, _ := c.host.State().Assignment(at)
		if !slices.ContainsFunc(a.Replicas, func(r partitions.Placed) bool { return c.lost[r.Replica] }) {
			continue
		}
		leader, _ := c.leaders.leader(at)
		leads := func(r partitions.Placed) bool { return r.Node == leader && !c.lost[r.Replica] }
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
func (o planProposal) propose(c *controller) {
	end := partitions.NoExpectation
	if _, raises := o.Command.(catalog.Raise); raises {
		end = c.host.State().Version
	}
	c.host.proposeAt(end, o, o.Command)
}

func (o planProposal) conclude(c *catalogActor, _ catalog.Result, err error) {
	c.controller.stepEnded(o, err)
}

func (c *controller) stepEnded(o planProposal, err error) {
	if err != nil {
		c.log.Info("the catalog rejected a planned change; planning again", "plan", o.Why, "reason", err)
		c.steps = nil
		return
	}
	c.log.Info("planned", "plan", o.Why)
	c.host.Reconcile()
	if len(c.steps) > 0 {
		c.steps = c.steps[1:]
		if len(c.steps) > 0 && c.host.own().leading() {
			planProposal{c.steps[0]}.propose(c)
			return
		}
		c.steps = nil
		c.planSoon()
	}
}

// reportMoved tells the catalog which assignments local leaders have reached.
func (c *controller) reportMoved() {
	for _, at := range slices.SortedFunc(maps.Keys(c.reached), comparePartitions) {
		a, found := c.host.State().Assignment(at)
		switch version := c.reached[at]; {
		case c.host.halting() || c.reporting[at] || found && a.Version < version: // the local catalog is behind
		case !found || a.Version > version || !a.Moving():
			delete(c.reached, at)
		default:
			c.reporting[at] = true
			moved := a.Moved(at)
			c.host.proposeAt(partitions.NoExpectation, movedProposal{moved}, moved)
		}
	}
}

func comparePartitions(a, b id.Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
}

// movedProposal tells the catalog that an assignment is reached. After a failure, the next round
// retries it.
type movedProposal struct{ command catalog.Moved }

func (o movedProposal) conclude(c *catalogActor, _ catalog.Result, err error) {
	c.controller.movedEnded(o, err)
}

func (c *controller) movedEnded(o movedProposal, err error) {
	delete(c.reporting, o.command.Partition)
	if err == nil {
		c.log.Info("partition reassignment completed",
			"partition", c.host.State().Name(o.command.Partition), "gone", o.command.Gone)
	}
	c.host.Reconcile()
}

// reportLostReplicas tells the catalog's leader which local replicas have lost their logs, until
// the catalog has replaced them.
func (c *controller) reportLostReplicas() {
	if len(c.forgotten) == 0 || c.host.State() == nil || c.seams.Peers == nil || c.host.rejoins() {
		return
	}
	var all []id.Replica
	for _, r := range slices.Sorted(maps.Keys(c.forgotten)) {
		if !c.host.hosts(r) {
			delete(c.forgotten, r)
			continue
		}
		all = append(all, r)
	}
	leader, _ := c.leaders.leader(catalog.Partition())
	switch {
	case len(all) == 0:
	case c.host.own().leading():
		c.noteLostReplicas(reported{from: c.node, replicas: all})
	case leader != 0 && leader != c.node:
		c.peers.to(leader).post(encodedFrame(lostFrame(all)))
	}
}

// dropReplacedReplicas forgets the lost replicas that are no longer assigned.
func (c *controller) dropReplacedReplicas() {
	for lost, at := range c.lostIn { // any order: each on its own
		a, _ := c.host.State().Assignment(at)
		if !slices.ContainsFunc(a.Replicas, func(r partitions.Placed) bool { return r.Replica == lost }) {
			delete(c.lost, lost)
			delete(c.lostIn, lost)
		}
	}
}

// noteLostReplicas records a broker's lost replicas, if the catalog assigns them to that broker.
func (c *controller) noteLostReplicas(m reported) {
	if c.host.State() == nil || !slices.ContainsFunc(m.replicas, func(r id.Replica) bool { return !c.lost[r] }) {
		return
	}
	assigned := map[id.Replica]id.Partition{}
	for t := range c.host.State().StoredTopics() {
		for number := range t.Partitions {
			for _, r := range t.Partitions[number].Replicas {
				if r.Node == m.from {
					assigned[r.Replica] = id.Partition{Topic: t.ID, Number: int32(number)}
				}
			}
		}
	}
	for _, r := range m.replicas {
		if at, found := assigned[r]; found && !c.lost[r] {
			c.lost[r], c.lostIn[r] = true, at
			c.log.Warn("replica lost its log; it is replaced once its partition has a leader", "replica", uint64(r), "broker", m.from.String())
		}
	}
}

// watchDisks updates, in each round, how long disks have been full or have had free space again.
func (c *controller) watchDisks() {
	disks := c.disks
	for _, n := range c.host.State().NodeIDs() {
		d, known := disks[n]
		full := c.full(n)
		if !known && !full {
			continue
		}
		d = d.After(c.limits.RoundsEvery, full, c.limits.CancelAfter)
		if d.RoomFor >= c.limits.RoomAfter {
			delete(disks, n)
		} else {
			disks[n] = d
		}
	}
}

// watchLevel tracks, in each round, how long the cluster has been ready for a higher feature level.
func (c *controller) watchLevel() {
	seen := planner.Input{State: c.host.State(), View: c.members.View(), Linked: c.reachable}
	now := planner.LevelRise{To: seen.AttainableLevel(), Links: c.peers.begun.Load()}
	if last := c.levelRise; last.To == now.To && last.Links == now.Links {
		now.For = last.For + c.limits.RoundsEvery
	}
	c.levelRise = now
}

// present reports whether gossip reports a broker alive or it has a link to this one, because
// either alone may be wrong. It is false for a broker that was removed from the cluster.
func (c *controller) present(n id.Node) bool {
	if node := c.host.State().Nodes[n]; node != nil && node.State == catalog.Gone {
		return false
	}
	m, found := c.members.View().Member(n)
	return found && m.Alive || c.linked(n) || c.cutOff(n)
}
