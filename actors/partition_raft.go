package actors

import (
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// This file is about a partition's replica among those on other brokers: what they tell each other, and which of them answers
// requests.

// silentTicks is how long a replica that hears no leader may be one that the others have removed.
const silentTicks = 2 * partitions.ElectionTicks

// peerMessage is a message that a replica on another broker has sent.
type peerMessage struct {
	from    *peer
	message partitions.Message
	bytes   int64
}

// deliver takes a frame of messages to the partitions they are for. What a replica keeps of a message shares its memory: a
// small message is copied, so that it does not hold a large frame.
func (n *Node) deliver(from *peer, frame []byte) error {
	view := n.routing.published.Load()
	r := frameReader{rest: frame[frameHeader:]}
	for len(r.rest) > 0 {
		p := r.partition()
		bytes := r.bytes()
		if r.short {
			return r.malformed("messages")
		}
		a := view.find(p)
		if a == nil {
			continue // it has left, or is not here yet: what matters comes again
		}
		if len(bytes) < len(frame)/4 {
			bytes = append([]byte(nil), bytes...)
		}
		m, err := partitions.ParseMessage(bytes)
		if err != nil {
			return err
		}
		a.receive(peerMessage{from: from, message: m, bytes: int64(len(bytes))})
	}
	return nil
}

// receive puts a message into the inbox, which drops it when it is full, as a link would.
func (a *address) receive(m peerMessage) {
	wake := !m.message.Deferrable() || !a.deferred.responses.Load()
	if held := a.inboxBytes.Add(m.bytes); held > max(inboxBytesMost, m.bytes) || a.inbox.add(m, a.inbox.limit, wake) != nil {
		a.inboxBytes.Add(-m.bytes)
	}
}

// inboxBytesMost wait for one replica at most, or one message. A leader has 16 MiB and one batch on its way to a follower, or a snapshot.
const inboxBytesMost = 64<<20 + batch.MaxBytes

// unreachable tells a partition that a message for a replica on another broker was certainly not sent. problem says why, where that is news
// for operators.
type unreachable struct {
	unlogged
	replica id.Replica
	problem string
}

// stepReplica hands the replica what others have sent it.
func (p *partition) stepReplica() {
	p.messages = p.inbox.pop(p.messages[:0], p.limits.RequestsATurn)
	for _, m := range p.messages {
		p.inboxBytes.Add(-m.bytes)
	}
	if len(p.messages) > 0 && p.phase == phaseQueued {
		p.slots.prioritize(p.replica, urgentPeers)
	}
	for _, m := range p.messages {
		if p.running() {
			p.life.replica.Step(m.from.node, m.message)
		}
	}
	clear(p.messages)
}

// postMessages sends what the replica tells others. A message whose broker the replica does not know is lost.
func (p *partition) postMessages(all []partitions.Message) {
	for _, m := range all {
		if m.Node == 0 || m.Node == p.shared.node {
			continue
		}
		if !p.peers.to(m.Node).post(&replicaMessage{address: p.address, carriedMessage: carriedMessage{p.partition, m}}) {
			p.send(p.self, unreachable{replica: m.To})
		}
	}
}

// noteStanding takes note of what the replica is among the others. From settling on it serves as soon as it leads, and has applied
// what it must know for that, or follows a leader: then it names that one.
func (p *partition) noteStanding() {
	if !p.running() {
		return
	}
	s := p.life.replica.RaftStatus()
	if alone := s.Silent > silentTicks; alone != p.alone.Load() {
		p.alone.Store(alone)
	}
	leads := uint64(0)
	if s.Ready {
		leads = uint64(s.Term)
	}
	if leads != p.leads.Load() {
		p.leads.Store(leads)
		if leads != 0 {
			p.leaders.learn(p.partition, s.Term, p.shared.node)
		}
	}
	now := p.seams.Clock.Now().Elapsed
	switch known := leads != 0 || s.LeaderNode != 0 && s.LeaderNode != p.shared.node && s.Silent <= silentTicks; {
	case known:
		p.unled.Store(0)
	case p.unled.Load() == 0:
		p.unled.Store(max(1, int64(now)))
	case p.leaderless(now):
		p.leaders.doubt(p.partition, p.shared.node) // it may have led itself, and has lost its quorum
	}
	if version, ok := p.life.replica.Reached(); ok && version != p.told {
		p.told = version
		p.send(p.catalog, reached{partition: p.partition, version: version})
	}
	if follows := (led{p.partition, s.Term}); s.Role != partitions.RoleLeader && s.LeaderNode != 0 && p.follows != follows {
		p.follows = follows
		p.leaders.learn(p.partition, s.Term, s.LeaderNode)
	}
	if p.phase == phaseSettling && (s.Ready || s.Role != partitions.RoleLeader && s.Leader != 0) {
		p.phase, p.failure = phaseServing, nil
		p.resolveProblem()
		p.settle()
		p.handleHeld()
		p.carryOutReplica()
	}
}

// flaw is what is wrong with a replica that serves all the same, as a sentence for operators; "" where nothing is. Without the
// checkpoint that its log begins with it votes and serves as well as any, but can bring no new replica up to date, and deletes
// nothing.
func (p *partition) flaw() string {
	found := p.life.log.Recovered()
	if found.Base != nil || found.Newest == nil || p.seams.Peers == nil || len(p.others()) == 0 {
		return ""
	}
	return "serving, but the base checkpoint is damaged; if a new replica needs that checkpoint to catch up, this " +
		"replica will transfer leadership"
}

// handOver tells that a stopping partition still leads replicas that could go on without it, having asked one of them to.
func (p *partition) handOver() bool {
	s := p.life.replica.RaftStatus()
	if s.Role != partitions.RoleLeader || s.Voters < 2 {
		return false
	}
	p.life.replica.Transfer()
	p.carryOutReplica()
	return true
}

// others lists the nodes of the partition's other replicas.
func (p *partition) others() []id.Node {
	var all []id.Node
	for _, r := range p.assignment.Replicas {
		if r.Node != p.shared.node {
			all = append(all, r.Node)
		}
	}
	return all
}
