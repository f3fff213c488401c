package actors

import (
	"troupe/actors/internal/slots"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// This file connects a replica to its peers on other brokers: it carries their Raft messages and
// tracks their leader.

// silentTicks is how long a replica must be without a leader before it suspects that it was removed
// from the group.
const silentTicks = 2 * partitions.ElectionTicks

// peerMessage is a message that a replica on another broker has sent.
type peerMessage struct {
	from    *peer
	message replica.Message
	bytes   int64
	notice  *replica.SleepNotice // in place of message, if it is set
}

// deliver passes a frame's messages to their partitions. A replica may retain a message's memory,
// so a small message is copied to avoid pinning a large frame.
func (n *Node) deliver(from *peer, frame []byte) error {
	view, whole := n.routing.published.Load(), frameBuffer(frame)
	r := frameReader{rest: frame[frameHeader:]}
	for len(r.rest) > 0 {
		p := r.partition()
		bytes := r.bytes()
		if r.short {
			return r.malformed("messages")
		}
		a := view.find(p)
		if a == nil {
			continue // the replica has left or not started yet; Raft resends what matters
		}
		buffer := whole
		if len(bytes) < len(frame)/4 || n.shared.check {
			bytes, buffer = n.shared.copyMessage(bytes)
		} else if whole != nil {
			whole.Retain()
		}
		m, err := replica.ParseMessage(bytes)
		if err != nil {
			return err
		}
		a.receive(peerMessage{from: from, message: m.In(buffer), bytes: int64(len(bytes))})
	}
	if whole != nil && !n.shared.check {
		whole.Release()
	}
	return nil
}

// copyMessage returns a copy of an encoded message, and its Buffer if it has one.
func (s *shared) copyMessage(message []byte) ([]byte, partitions.Buffer) {
	if buffer := s.entryBuffers()(len(message)); buffer != nil {
		return append(buffer.Bytes()[:0], message...), buffer
	}
	return append([]byte(nil), message...), nil
}

// receive puts a message into the inbox. If that is full, the message is dropped, as a network
// would drop it.
func (a *address) receive(m peerMessage) {
	wake := !m.message.Deferrable(id.Index(a.deferred.applied.Load()))
	if held := a.inboxBytes.Add(m.bytes); held > max(maxInboxBytes, m.bytes) || a.inbox.add(m, a.inbox.limit, wake) != nil {
		a.inboxBytes.Add(-m.bytes)
	}
}

// maxInboxBytes limits a replica's inbox, except that one message always fits. A leader has at most
// 16 MiB and one batch in flight to a follower, or a snapshot.
const maxInboxBytes = 64<<20 + batch.MaxBytes

// unreachable notifies a partition that a message for a replica on another broker was definitely
// not sent. problem is set if operators need to know why.
type unreachable struct {
	unlogged
	replica id.Replica
	problem string
}

// stepReplica passes the messages in the inbox to the replica.
func (p *partition) stepReplica() {
	p.messages = p.inbox.pop(p.messages[:0], p.limits.RequestsATurn)
	for _, m := range p.messages {
		p.inboxBytes.Add(-m.bytes)
		if m.notice != nil {
			p.sleep.notices.read()
		} else if p.phase == phaseQueued {
			p.slots.Prioritize(p.replica, slots.UrgentPeers)
		}
	}
	for _, m := range p.messages {
		switch {
		case !p.running():
		case m.notice != nil:
			p.current.replica.Sleep().Notified(*m.notice)
		default:
			p.current.replica.Step(m.from.node, m.message)
		}
	}
	clear(p.messages)
}

// postMessages sends the replica's messages. It drops those whose broker the replica does not know.
func (p *partition) postMessages(all []replica.Message) {
	posted := make([]replicaMessage, len(all))
	for i, m := range all {
		if m.Node == 0 || m.Node == p.shared.node {
			continue
		}
		p.lagging.behind.Sending(m)
		posted[i] = replicaMessage{address: p.address, carriedMessage: carriedMessage{p.partition, m}}
		if !p.peers.to(m.Node).post(&posted[i]) {
			p.send(p.self, unreachable{replica: m.To})
		}
	}
}

// publishRaftStatus publishes the replica's role and its leader. A settling partition starts
// serving once its replica is a ready leader, or follows a leader that it can name to clients.
func (p *partition) publishRaftStatus() {
	if !p.running() {
		return
	}
	s := p.current.replica.RaftStatus()
	if alone := s.Silent > silentTicks; alone != p.alone.Load() {
		p.alone.Store(alone)
	}
	p.publishElectorate(s)
	if rival := uint64(p.current.replica.Rival()); rival != p.rival.Load() {
		p.rival.Store(rival)
	}
	if awaits := p.current.replica.AwaitsRestore(); awaits != p.awaitsRestore.Load() {
		p.awaitsRestore.Store(awaits)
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
		p.leaderlessSince.Store(0)
	case p.leaderlessSince.Load() == 0:
		p.leaderlessSince.Store(max(1, int64(now)))
	case p.leaderless(now):
		p.leaders.forgetLeader(p.partition, p.shared.node) // it may have been the leader, and lost its quorum
	}
	if version, ok := p.current.replica.Reached(); ok && version != p.reportedVersion {
		p.reportedVersion = version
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

// publishElectorate publishes the voters of a replica that has long been without a leader.
func (p *partition) publishElectorate(s replica.RaftStatus) {
	switch known := p.electorate.Load(); {
	case s.Silent > silentTicks && (known == nil || known.applied != s.Applied):
		p.electorate.Store(electorateOf(p.current.replica.Status()))
	case s.Silent <= silentTicks && known != nil:
		p.electorate.Store(nil)
	}
}

// checkpointProblem describes a damaged base checkpoint for operators, or returns "". Such a
// replica votes and serves normally, but cannot send a snapshot to a new replica, and deletes
// nothing.
func (p *partition) checkpointProblem() string {
	found := p.current.log.Recovered()
	if found.Base != nil || found.Newest == nil || p.seams.Peers == nil || len(p.others()) == 0 {
		return ""
	}
	if p.running() && p.leadsAlone() {
		if targets := p.assignment.Replicas; len(targets) == 1 && targets[0].Replica == p.replica {
			return "" // its move was undone
		}
		return immovableProblem
	}
	return "serving, but the base checkpoint is damaged; if a new replica needs that checkpoint to catch up, this " +
		"replica will transfer leadership; it cannot become the only replica until you rebuild it with " +
		"`troupe cluster assign --replace`"
}

const immovableProblem = "serving, but the base checkpoint is damaged, so this only replica cannot be copied to " +
	"another broker; restore that file, or back up and restore the topic (see RECOVERY-CASES.md)"

func (p *partition) leadsAlone() bool {
	s := p.current.replica.RaftStatus()
	return s.Role == partitions.RoleLeader && s.Voters == 1 && !s.Joint
}

// reportImmovable sets or clears immovableProblem after a change of the assignment.
func (p *partition) reportImmovable() {
	if was := p.readProblem(); p.phase == phaseServing && p.leadsAlone() && (was == "" || was == immovableProblem) {
		p.reportProblem(p.checkpointProblem())
	}
}

// handOver starts a leadership transfer if the replica leads and there are other voters, and
// reports whether that was the case.
func (p *partition) handOver() bool {
	s := p.current.replica.RaftStatus()
	if s.Role != partitions.RoleLeader || s.Voters < 2 || p.shared.clusterStops.Load() {
		return false
	}
	p.current.replica.Transfer()
	p.carryOutReplica()
	return true
}

// others returns the nodes of the partition's other replicas. If no other is assigned, they are
// those of the leaving ones, which can change between two calls.
func (p *partition) others() []id.Node {
	var all []id.Node
	for _, r := range p.assignment.Replicas {
		if r.Node != p.shared.node {
			all = append(all, r.Node)
		}
	}
	if len(all) == 0 {
		return p.leavingNodes()
	}
	return all
}
