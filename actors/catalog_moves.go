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

// replicaMoves is the catalog's actor's part in where replicas live. On every broker it reports what leaders here have reached
// and what replicas here have lost; on the one that leads the catalog it has the planner decide, and proposes that.
//
// Invariants: at most one command of the planner's is under way, and one Moved of each partition; what is remembered of
// others' reports names replicas that the catalog has on the broker that reported them.
type replicaMoves struct {
	planner planner.Planner
	members membership.Feed

	reached   map[id.Partition]id.Offset // the version that a leader here has reached, until the catalog knows
	reporting map[id.Partition]bool      // a Moved is under way
	forgotten map[id.Replica]bool        // replicas here whose log is lost

	lost      map[id.Replica]bool // as all brokers have reported to this one
	away      map[id.Node]time.Duration
	disks     map[id.Node]planner.DiskFull
	levelRise planner.LevelRise
	steps     []planner.Step // decided, the first of them under way
	began     bool           // the rounds go on
	soon      bool           // the planner looks before the next round
}

func newReplicaMoves(l Limits, m membership.Feed) replicaMoves {
	return replicaMoves{
		planner: planner.Planner{Moves: l.Moves, CancelAfter: l.CancelAfter, ReplaceAfter: l.ReplaceAfter, RaiseAfter: l.RaiseAfter}, members: m,
		reached: map[id.Partition]id.Offset{}, reporting: map[id.Partition]bool{}, forgotten: map[id.Replica]bool{},
		lost: map[id.Replica]bool{}, away: map[id.Node]time.Duration{}, disks: map[id.Node]planner.DiskFull{},
	}
}

// Messages to the catalog's actor about where replicas live.
type (
	// rounds: it is time to look how the cluster is.
	rounds struct{ unlogged }
	// brokerCame: gossip and a link agree that a broker is there, which they did not before.
	brokerCame struct{ unlogged }
	// planAgain: something has changed since the planner decided last.
	planAgain struct{ unlogged }
	// reached: the partition's leader lives here, and its configuration is what that version of the assignment wants.
	reached struct {
		unlogged
		partition id.Partition
		version   id.Offset
	}
	// forgotten: a replica here has lost its log, or what it must know of it.
	forgotten struct {
		unlogged
		replica id.Replica
	}
	// reported: a broker says that these replicas of its have lost their logs.
	reported struct {
		unlogged
		from     id.Node
		replicas []id.Replica
	}
)

// startRounds begins to look after the cluster, where there is one.
func (c *catalogActor) startRounds() {
	if c.seams.Peers != nil && !c.moves.began {
		c.moves.began = true
		c.later(c.limits.RoundsEvery, c.self, rounds{})
	}
}

// rounds looks how the cluster is.
func (c *catalogActor) rounds() {
	if c.halting != nil || c.broken != nil {
		return
	}
	c.later(c.limits.RoundsEvery, c.self, rounds{})
	switch {
	case c.own == nil:
	case c.own.alone.Load():
		c.follow() // what this broker holds of the catalog may have been removed without a word, before it had heard any of it
	case c.state != nil:
		c.follower.wanted = false
	}
	if c.state == nil {
		return
	}
	c.watchBrokers()
	c.watchDisks()
	c.watchLevel()
	c.reportLostReplicas()
	c.reportMoved()
	c.advertise()
	c.proposeMoves()
}

const (
	// planShare is which part of the time between two rounds passes before the planner looks at a change.
	planShare = 20
	// planPause is added for each partition: the planner looks at all of them, and takes about a twentieth of that for each.
	planPause = 100 * time.Microsecond
)

// planSoon has the planner look before the next round, for something has changed: a broker that has come is enlisted, and the next step of
// a move begins, without a wait for the round. Many changes in a row have it look once.
func (c *catalogActor) planSoon() {
	p := &c.moves
	if p.soon || !p.began || c.own == nil || !c.own.leading() {
		return
	}
	p.soon = true
	_, partitions := c.routing.published.Load().state.Count()
	pause := c.limits.RoundsEvery/planShare + time.Duration(partitions)*planPause
	c.later(min(pause, c.limits.RoundsEvery), c.self, planAgain{})
}

// planAgain is that look. What takes time to decide, such as that a broker is gone for good, is left to the rounds.
func (c *catalogActor) planAgain() {
	c.moves.soon = false
	if c.halting == nil && c.broken == nil && c.state != nil {
		c.proposeMoves()
	}
}

// watchBrokers notes which brokers have come and gone. A broker counts as away while gossip does not have it alive and no link to it is up:
// either alone may be wrong. For how long is counted in rounds: the clock may be set, and a broker that stood still has seen nobody.
func (c *catalogActor) watchBrokers() {
	p, view := &c.moves, c.moves.members.View()
	for _, n := range c.state.NodeIDs() {
		m, found := view.Member(n)
		switch _, away := p.away[n]; {
		case found && m.Alive || c.linked(n):
			delete(p.away, n)
		case !away:
			p.away[n] = 0
		default:
			p.away[n] += c.limits.RoundsEvery
		}
	}
}

// plannerInput is what this broker sees of the cluster now.
func (c *catalogActor) plannerInput() *planner.Input {
	return &planner.Input{
		State: c.state, View: c.moves.members.View(), Away: c.moves.away, Disks: c.moves.disks, Lost: c.moves.lost,
		LevelRise: c.moves.levelRise, Linked: c.answering, Leaderless: c.leaderlessWithLostReplicas(),
	}
}

// leaderlessWithLostReplicas returns planner.Input.Leaderless. A broker whose replica is lost does
// not count as the leader, even if it is the last one heard of.
func (c *catalogActor) leaderlessWithLostReplicas() map[id.Partition]bool {
	if len(c.moves.lost) == 0 {
		return nil
	}
	all := map[id.Partition]bool{}
	for _, at := range c.state.Partitions() {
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

// proposeMoves has the planner decide, on the broker that leads the catalog and sees all of it, and proposes what it decides, one
// command after the other. What the first one changes may make the next one void; then the catalog refuses it.
func (c *catalogActor) proposeMoves() {
	p := &c.moves
	if len(p.steps) > 0 || !c.own.leading() || c.state.Version != c.routing.fold.Load().Version {
		return
	}
	if p.steps = p.planner.Next(c.plannerInput()); len(p.steps) > 0 {
		planOrder{p.steps[0]}.propose(c)
	}
}

// planOrder proposes what the planner decided.
type planOrder struct{ planner.Step }

// propose sends a command to the catalog. A feature level is valid only for the catalog that it was decided on: a broker that does not know it may be enlisted in between.
func (o planOrder) propose(c *catalogActor) {
	if _, raises := o.Command.(catalog.Raise); raises {
		c.proposeAt(c.state.Version, o, o.Command)
		return
	}
	c.propose(o.Command, o)
}

func (o planOrder) conclude(c *catalogActor, _ catalog.Result, err error) {
	if err != nil {
		c.log.Info("the catalog rejected a planned change; planning again", "plan", o.Why, "reason", err)
		c.moves.steps = nil
		return
	}
	c.log.Info("planned", "plan", o.Why)
	c.reconcile()
	if p := &c.moves; len(p.steps) > 0 {
		if p.steps = p.steps[1:]; len(p.steps) > 0 && c.own.leading() {
			planOrder{p.steps[0]}.propose(c)
			return
		}
		p.steps = nil
		c.planSoon()
	}
}

// reportMoved tells the catalog what leaders here have reached.
func (c *catalogActor) reportMoved() {
	p := &c.moves
	for _, at := range slices.SortedFunc(maps.Keys(p.reached), comparePartitions) {
		a, found := c.state.Assignment(at)
		switch version := p.reached[at]; {
		case c.halting != nil || p.reporting[at] || found && a.Version < version: // the catalog known here is behind
		case !found || a.Version > version || !a.Moving():
			delete(p.reached, at)
		default:
			p.reporting[at] = true
			movedOrder{a.Moved(at)}.propose(c)
		}
	}
}

func comparePartitions(a, b id.Partition) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Number, b.Number))
}

// movedOrder tells the catalog that an assignment is reached. What fails is tried again with the next round.
type movedOrder struct{ command catalog.Moved }

func (o movedOrder) propose(c *catalogActor) { c.propose(o.command, o) }

func (o movedOrder) conclude(c *catalogActor, _ catalog.Result, err error) {
	delete(c.moves.reporting, o.command.Partition)
	if err == nil {
		c.log.Info("partition reassignment completed",
			"partition", c.state.Name(o.command.Partition), "gone", o.command.Gone)
	}
	c.reconcile()
}

// reportLostReplicas tells the broker that leads the catalog which replicas here have lost their logs, until the catalog has others in
// their place.
func (c *catalogActor) reportLostReplicas() {
	p := &c.moves
	if len(p.forgotten) == 0 || c.state == nil || c.seams.Peers == nil {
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

// noteLostReplicas takes a broker's word for what it has lost, as far as the catalog has that on this broker. It is forgotten with the
// replicas.
func (c *catalogActor) noteLostReplicas(m reported) {
	if c.state == nil {
		return
	}
	p, assigned := &c.moves, map[id.Replica]id.Node{}
	for _, at := range c.state.Partitions() {
		a, _ := c.state.Assignment(at)
		for _, r := range a.Replicas {
			assigned[r.Replica] = r.Node
		}
	}
	maps.DeleteFunc(p.lost, func(r id.Replica, _ bool) bool { return assigned[r] == 0 })
	for _, r := range m.replicas {
		if assigned[r] == m.from && !p.lost[r] {
			p.lost[r] = true
			c.log.Warn("replica lost its log; it is replaced once its partition has a leader", "replica", uint64(r), "broker", m.from.String())
		}
	}
}
