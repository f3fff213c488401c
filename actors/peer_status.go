package actors

import (
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// statusBroadcast tells the other brokers what this one leads, and its problems. It sends changes at once, and everything now and then, since frames
// can be lost. It belongs to the ticker. Every broker does this, so there are links between all of them.
type statusBroadcast struct {
	*shared
	routing      *routingTable
	members      membership.Feed
	findProblems func() []string // returns the present problems
	problems     []string        // that were sent last
	greeted      map[id.Node]bool
	here         map[id.Node]bool // brokers that gossip has alive and that answer over a link
	catalog      *actor.PID       // the catalog's actor, which must know of new brokers
	ticks        int
}

// healthEvery is the number of ticks between two looks for problems.
const healthEvery = 10

func newStatusBroadcast(r *root) *statusBroadcast {
	return &statusBroadcast{
		shared: r.shared, routing: r.routing, members: r.members, findProblems: r.problems,
		greeted: map[id.Node]bool{}, here: map[id.Node]bool{}, catalog: r.catalog,
	}
}

// tick is called with every tick.
func (h *statusBroadcast) tick() {
	if h.seams.Peers == nil {
		return
	}
	h.ticks++
	h.countSilence()
	whole := h.ticks%h.limits.LeadersEvery == 0
	var changed []led
	order := h.routing.published.Load().order()
	now := h.seams.Clock.Now().Elapsed
	for _, a := range order {
		term := id.Term(a.leads.Load())
		if term == 0 && !a.leaderless(now) {
			continue // another broker leads it, or soon will, and announces that itself
		}
		if a.announced != term {
			a.announced = term
			changed = append(changed, led{a.partition, term})
		}
	}
	worse := h.ticks%healthEvery == 0 && h.refreshProblems()
	for _, m := range h.members.View().Members() {
		if !m.Alive || m.Node == h.shared.node {
			continue
		}
		h.sendTime(m)
		switch p := h.peers.to(m.Node); {
		case p.newLink.Swap(false) || whole || !h.greeted[m.Node]:
			h.greeted[m.Node] = true
			h.sendHealth(p)
			h.sendLeaders(p, h.whatIsLed(order))
		default:
			if worse || h.ticks%max(1, h.limits.LeadersEvery/2) == 0 { // often enough that no broker's knowledge counts as old
				h.sendHealth(p)
			}
			h.sendLeaders(p, changed)
		}
	}
}

// whatIsLed returns the partitions that this broker leads. With term 0 it adds those whose replica here knows no leader, for brokers that still take
// this one for it.
func (h *statusBroadcast) whatIsLed(order []*address) []led {
	var all []led
	now := h.seams.Clock.Now().Elapsed
	for _, a := range order {
		if term := id.Term(a.leads.Load()); term != 0 || a.leaderless(now) {
			all = append(all, led{a.partition, term})
		}
	}
	return all
}

// countSilence counts the ticks since each living broker was last heard, and pings the silent ones. It tells the catalog's actor of brokers that are
// new or back.
func (h *statusBroadcast) countSilence() {
	came := false
	for _, m := range h.members.View().Members() {
		if m.Node == h.shared.node {
			continue
		}
		here := false
		if m.Alive {
			p := h.peers.to(m.Node)
			if p.quiet.Add(1)%probeTicks == 0 {
				p.request(nowhere, &describeRequest{partition: nowhere, done: func(partitions.Status) {}})
			}
			here = h.answering(m.Node)
		}
		came = came || here && !h.here[m.Node]
		h.here[m.Node] = here
	}
	if came {
		h.send(h.catalog, brokerCame{})
	}
}

// refreshProblems looks for problems, and returns whether they have changed.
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
	if near := h.nearLimits(); len(near) > 0 && h.level() >= catalog.Expiry {
		p.post(encodedFrame(limitsFrame(near)))
	}
	p.post(encodedFrame(healthFrame(h.problems)))
	if h.level() >= catalog.Operations {
		p.post(encodedFrame(usageFrame(h.usage(h.routing))))
	}
}

// sendTime sends a broker this one's wall clock now and then, if its program knows that frame.
func (h *statusBroadcast) sendTime(m membership.Member) {
	if h.ticks%clockTicks == 0 && h.level() >= catalog.Retention && m.Level >= catalog.Retention {
		h.peers.to(m.Node).post(encodedFrame(clockFrame(h.seams.Clock.Now().Time)))
	}
}

// sendLeaders sends what is led, in as many frames as it takes. A lost one is made up for by the next full broadcast.
func (h *statusBroadcast) sendLeaders(p *peer, all []led) {
	const most = MaxFrameBytes / leaderBytes / 2
	for len(all) > 0 {
		n := min(len(all), most)
		p.post(encodedFrame(leadersFrame(all[:n])))
		all = all[n:]
	}
}
