package actors

import (
	"cmp"
	"slices"
	"time"

	"troupe/actors/internal/beats"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

const (
	// maxElecting bounds the sleeping partitions that are woken at once and have no leader yet. More
	// would only delay each other, until their elections time out. One stops counting after
	// maxElectingTicks, so that partitions without a majority do not hold back the rest.
	maxElecting      = 2000
	maxElectingTicks = 3 * partitions.ElectionTicks
	// earlySilence is the silence after which a follower may campaign if a broker is demoted.
	earlySilence = 3 * partitions.HeartbeatTicks
)

// peerCrashed makes the ticker run its linkWatch before the next tick.
type peerCrashed struct{ unlogged }

// linkWatch sends this broker's beats, and wakes the partitions for which a link or a demotion has
// changed. It visits no partition while nothing changes. It belongs to the ticker.
type linkWatch struct {
	*shared
	routing *routingTable

	ticks         int
	seen          map[id.Node]linkClass
	followerReads bool
	queue         []*address // to be woken, in order; each has schedule.queued set
	electing      []wokenPartition
}

// linkClass has the facts about a broker on which sleeping replicas act when they change.
type linkClass struct {
	forFollowers
	forLeaders
	// stale is replica.Contact.Confirmed if read leases are about to end, and otherwise 0.
	stale time.Duration
}

type forFollowers struct {
	incarnation      uint64
	crashed, overdue bool
}

type forLeaders struct {
	incarnation  uint64
	silent, full bool
	cause        partitions.DemotionCause
}

type wokenPartition struct {
	address *address
	tick    int
}

// tick is called with every tick of the broker, which counts as the given number.
func (w *linkWatch) tick(ticks int, pace time.Duration) {
	if w.seams.Peers == nil {
		return
	}
	w.ticks++
	now, state := w.seams.Clock.Now().Elapsed, w.admitted()
	for _, p := range w.peers.all() {
		p.beats.Tick(ticks)
		if state == nil || state.Nodes[p.node] != nil && state.Nodes[p.node].State == catalog.Gone {
			continue
		}
		if beat, due := p.beats.Next(w.incarnation, now); due {
			beat.Pace = pace
			p.post(outgoingBeat{beatFrame(&beat)})
		}
	}
	w.check()
}

// check wakes the partitions that changes concern, as far as there is room.
func (w *linkWatch) check() {
	now, overdue := w.seams.Clock.Now().Elapsed, partitions.ElectionTicks
	if slices.ContainsFunc(w.peers.all(), func(p *peer) bool { return w.demoted(p.node) >= partitions.DemotedSlow }) {
		overdue = earlySilence
	}
	for _, p := range w.peers.all() {
		if p.node == w.node {
			continue
		}
		c := p.beats.Contact()
		class := linkClass{
			forFollowers: forFollowers{c.Incarnation, c.Crashed, c.Silent >= overdue},
			forLeaders:   forLeaders{c.Incarnation, c.Silent > partitions.ElectionTicks, w.fullRecently(p.node), w.demoted(p.node)},
		}
		if now-c.Confirmed >= replica.ReadLease/2 {
			class.stale = c.Confirmed
		}
		w.compare(p.node, class)
	}
	w.compare(w.node, linkClass{forLeaders: forLeaders{cause: w.demoted(w.node)}})
	if reads := w.shared.followerReads(); reads != w.followerReads {
		w.followerReads = reads
		w.enqueue(false, func(a *address) bool { return a.sleep.leader.Load() != 0 })
	}
	w.wakeQueued()
}

// compare takes a broker's current class.
func (w *linkWatch) compare(n id.Node, now linkClass) {
	before := w.seen[n]
	if now == before {
		return
	}
	w.seen[n] = now
	view := w.routing.published.Load()
	follows := func(a *address) bool { return a.sleep.leader.Load() == uint64(n) }
	if now.stale != before.stale && now.stale != 0 {
		for _, a := range view.addresses() {
			if follows(a) && a.following() { // not queued, because its lease has to end in time
				w.send(a.pid, contactsChanged{})
			}
		}
	}
	f, was := now.forFollowers, before.forFollowers
	if f.crashed && !was.crashed || f.overdue && !was.overdue || f.incarnation != was.incarnation {
		w.enqueue(true, follows)
	}
	if now.forLeaders != before.forLeaders {
		w.enqueue(false, func(a *address) bool {
			return a.sleep.offers.Load() && slices.Contains(assignedNodes(view.state, a.partition), n)
		})
	}
}

// assignedNodes returns the brokers that a partition is assigned to.
func assignedNodes(state *catalog.State, p id.Partition) []id.Node {
	assignment, _ := state.Assignment(p)
	nodes := make([]id.Node, 0, 8)
	for _, r := range assignment.Replicas {
		nodes = append(nodes, r.Node)
	}
	return nodes
}

// enqueue queues the partitions that match. Urgent ones go first, by how recently they were used.
func (w *linkWatch) enqueue(urgent bool, match func(*address) bool) {
	var added []*address
	for _, a := range w.routing.published.Load().addresses() {
		if !a.schedule.queued && match(a) {
			a.schedule.queued, added = true, append(added, a)
		}
	}
	if !urgent {
		w.queue = append(w.queue, added...)
		return
	}
	slices.SortStableFunc(added, func(a, b *address) int { return cmp.Compare(b.schedule.changedAt, a.schedule.changedAt) })
	w.queue = append(added, w.queue...)
}

func (w *linkWatch) wakeQueued() {
	w.electing = slices.DeleteFunc(w.electing, func(p wokenPartition) bool {
		return !p.address.sleep.electing.Load() || w.ticks-p.tick >= maxElectingTicks
	})
	n := min(len(w.queue), maxElecting-len(w.electing))
	for _, a := range w.queue[:n] {
		a.schedule.queued = false
		a.sleep.electing.Store(true)
		w.electing = append(w.electing, wokenPartition{a, w.ticks})
		w.send(a.pid, contactsChanged{})
	}
	if w.queue = w.queue[n:]; len(w.queue) == 0 {
		w.queue = nil
	}
}

// checkStuck wakes the followers of a leader whose actor leaves its requests unread. Its heartbeats
// would have stopped, but the beats go on. It is called about twice a second.
func (w *linkWatch) checkStuck(view *routingView, a *address) {
	if !a.sleep.offers.Load() || a.queue.countUnread() != 2 {
		return
	}
	for _, n := range assignedNodes(view.state, a.partition) {
		if n != w.node {
			w.peers.to(n).beats.Post(beats.Notice{Partition: a.partition})
		}
	}
}
