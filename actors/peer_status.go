package actors

import (
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/delta"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/id"
)

// statusBroadcast sends this broker's leaderships and problems to the other brokers. It sends
// changes at once, and confirms everything periodically, since frames can be lost. It belongs to
// the ticker. Every broker does this, so all of them are linked.
type statusBroadcast struct {
	*shared
	routing      *routingTable
	members      membership.Feed
	findProblems func() []string // returns the present problems
	problems     []string        // as last sent
	greeted      map[id.Node]bool
	up           map[id.Node]bool // brokers that gossip reports alive and that are reachable
	catalog      *actor.PID       // the catalog actor, which is notified of new brokers
	ticks        int

	listed   delta.List[led] // the last result of ledPartitions
	listedAt int             // in ticks

	diskFull bool // at the last tick; a change is sent at once, because leaders use up the reserve meanwhile
}

// healthEvery is the number of ticks between two checks for problems.
const healthEvery = 10

func newStatusBroadcast(r *root) *statusBroadcast {
	return &statusBroadcast{
		shared: r.shared, routing: r.routing, members: r.members, findProblems: r.problems,
		greeted: map[id.Node]bool{}, up: map[id.Node]bool{}, catalog: r.catalog,
	}
}

// tick is called with every tick. Only the partitions that the ticker has visited can have changed.
func (h *statusBroadcast) tick(visited []*address) {
	if h.seams.Peers == nil {
		return
	}
	h.ticks++
	h.countSilence()
	fullBroadcast := h.ticks%h.limits.LeadersEvery == 0
	var changed []led
	now := h.seams.Clock.Now().Elapsed
	for _, a := range visited {
		term := id.Term(a.leads.Load())
		if term == 0 && !a.leaderless(now) {
			continue // another broker leads it, or soon will, and announces that itself
		}
		if a.announced != term {
			a.announced = term
			changed = append(changed, led{a.partition, term})
		}
	}
	wasFull := h.diskFull
	h.diskFull = h.space.err() != nil
	problemsChanged := (h.ticks%healthEvery == 0 || h.diskFull != wasFull) && h.refreshProblems()
	for _, m := range h.members.View().Members() {
		if !m.Alive || m.Node == h.shared.node {
			continue
		}
		p := h.peers.to(m.Node)
		greets := p.newLink.Swap(false) || !h.greeted[m.Node]
		if greets || h.ticks%clockTicks == 0 {
			p.post(encodedFrame(clockFrame(h.clocks.local().Time)))
		}
		switch {
		case greets || fullBroadcast || p.lists.ownLeaders.Requested():
			h.greeted[m.Node] = true
			h.sendHealth(p)
			h.confirmLeaders(p, h.routing.published.Load().addresses())
		default:
			if problemsChanged || h.ticks%max(1, h.limits.LeadersEvery/2) == 0 { // often enough that no report counts as outdated
				h.sendHealth(p)
			}
			h.sendLeaders(p, changed)
		}
	}
}

// confirmLeaders gives a broker all leaderships, as the changes since the last time.
func (h *statusBroadcast) confirmLeaders(p *peer, addresses []*address) {
	if h.listedAt != h.ticks {
		h.listed, h.listedAt = ledFormat.Next(h.listed, h.ledPartitions(addresses)), h.ticks
	}
	p.post(encodedFrame(leaderChangesFrame(p.lists.ownLeaders.Send(ledFormat, h.listed))))
}

// ledPartitions returns the partitions that this broker leads. It adds, with term 0, those whose
// local replica knows no leader, for brokers that still consider this one the leader.
func (h *statusBroadcast) ledPartitions(addresses []*address) []led {
	var all []led
	now := h.seams.Clock.Now().Elapsed
	for _, a := range addresses {
		if term := id.Term(a.leads.Load()); term != 0 || a.leaderless(now) {
			all = append(all, led{a.partition, term})
		}
	}
	return all
}

// countSilence counts the ticks since each live broker's last frame, and probes the silent ones. It
// notifies the catalog actor of brokers that are new or back.
func (h *statusBroadcast) countSilence() {
	joined := false
	for _, m := range h.members.View().Members() {
		if m.Node == h.shared.node {
			continue
		}
		up := false
		if m.Alive {
			p := h.peers.to(m.Node)
			if p.quiet.Add(1)%probeTicks == 0 {
				p.request(probePartition, &describeRequest{partition: probePartition, done: func(partitions.Status) {}})
			}
			up = h.reachable(m.Node)
		}
		joined = joined || up && !h.up[m.Node]
		h.up[m.Node] = up
	}
	if joined {
		h.send(h.catalog, brokerJoined{})
	}
}

// refreshProblems collects the problems, and reports whether they have changed.
func (h *statusBroadcast) refreshProblems() bool {
	problems := h.findProblems()
	if slices.Equal(problems, h.problems) {
		return false
	}
	h.problems = problems
	return true
}

// sendHealth sends a broker the problems and the usage.
func (h *statusBroadcast) sendHealth(p *peer) {
	if h.space.err() != nil {
		p.post(encodedFrame(startFrame(frameFull, 0)))
	}
	if near := h.nearLimits(); len(near) > 0 {
		p.post(encodedFrame(limitsFrame(near)))
	}
	p.post(encodedFrame(healthFrame(h.problems)))
	p.post(encodedFrame(usageFrame(h.usage(h.routing))))
}

// sendLeaders sends leaderships, in as many frames as needed. The next confirmLeaders makes up for
// a lost frame.
func (h *statusBroadcast) sendLeaders(p *peer, all []led) {
	const limit = MaxFrameBytes / leaderBytes / 2
	for len(all) > 0 {
		n := min(len(all), limit)
		p.post(encodedFrame(leadersFrame(all[:n])))
		all = all[n:]
	}
}
