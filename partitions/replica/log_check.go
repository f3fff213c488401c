package replica

import (
	"fmt"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"troupe/partitions"
	"troupe/partitions/id"
)

// logCheck keeps a replica whose log contradicts its leader's from counting towards a majority.
//
// Raft assumes that disks never go back in time. It acknowledges a follower's commit index unseen, and
// takes equal terms for equal entries. Both are wrong once a majority was restored from older copies. So
// from feature level 20 on, some messages carry a logPoint:
//
//	append            the leader's, before the entries, until the follower has acknowledged any
//	heartbeat reply   a question: only the index is set
//	heartbeat         the answer: the leader's, at that index
//	granted vote      the voter's, at its applied index; likewise a pre-vote
//
// An election thus needs no further round trip. A follower that restarts under the same leader asks.
// Below that level, only terms and the entries of an append are compared.
//
// Invariant: Raft gets no message that would make it acknowledge or commit an entry above verified,
// unless the entry came from that leader.
type logCheck struct {
	logPoints
	host   checkHost
	node   *raftNode
	writes *writes // read only

	progress checkProgress
	// rival is the last voter since a leader was heard whose applied entries this log lacks, or 0.
	rival id.Replica
}

// checkProgress is how far the log has been compared with that of one leader in one term.
type checkProgress struct {
	leader   id.Replica
	term     id.Term
	verified id.Index // the logs are equal up to here
	complete bool     // the whole log is verified, and so is whatever this leader adds
	claimed  id.Index // the leader believes that the replica has acknowledged this index
	answers  bool     // the leader has sent a point, so it answers questions
	dropped  logPoint // of the last append, if it was dropped until an answer arrives
}

// checkHost is what logCheck needs of its replica.
type checkHost interface {
	nodeOf(id.Replica) id.Node
	drainPending()
	fail(error)
}

// admit returns the message that Raft may get in place of m, if any. It fails the replica if m shows that
// its log cannot be trusted.
func (c *logCheck) admit(m Message) (_ Message, ok bool) {
	switch m.raft.GetType() {
	case pb.MsgAppResp:
		return m, m.raft.GetReject() || m.Term() != c.term || id.Index(m.raft.GetIndex()) <= c.log.last
	case pb.MsgHeartbeatResp:
		if m.point.index != 0 {
			c.answer(m)
			return m, false
		}
	case pb.MsgPreVoteResp, pb.MsgVoteResp:
		return m, c.countsVote(m)
	case pb.MsgApp, pb.MsgHeartbeat, pb.MsgSnap:
		if m, ok = c.admitFromLeader(m); !ok {
			return m, false
		}
		if err := c.checkTier(m.raft); err != nil {
			c.host.fail(err)
			return m, false
		}
	}
	return m, true
}

func (c *logCheck) admitFromLeader(m Message) (_ Message, ok bool) {
	p := &c.progress
	// A leader that introduces itself again may have won the same term twice, unless it only repeats a
	// dropped append. Starting over for that one would discard the answer that it waits for.
	same := p.leader == m.From && p.term == m.Term()
	if same && m.raft.GetType() == pb.MsgApp {
		same, p.dropped = m.point.index == 0 || m.point == p.dropped, logPoint{}
	}
	if same && p.complete || m.Term() < c.term || m.Term() == c.term && c.leads() {
		return m, true
	}
	if c.host.drainPending(); c.failure != nil {
		return m, false
	}
	if last, _ := c.termAt(c.log.last); last > m.Term() {
		return m, false // entries became durable before their term did, and this leader is older
	}
	if !same {
		*p, c.rival = checkProgress{leader: m.From, term: m.Term()}, 0
	}
	p.answers = p.answers || m.point.index != 0 || c.integrity()
	var err error
	switch m.Kind() {
	case KindHeartbeat:
		m, err = c.checkHeartbeat(m)
		ok = true
	case KindSnapshot:
		ok, err = c.checkSnapshot(m)
	default:
		previous := logPoint{id.Index(m.raft.GetIndex()), id.Term(m.raft.GetLogTerm()), m.point.fingerprint}
		ok, err = c.checkAppend(previous, m.point.index != 0, m.raft.Entries)
		if !ok {
			p.dropped = m.point
		}
	}
	if err != nil {
		c.host.fail(err)
		return m, false
	}
	p.complete = p.complete || p.verified >= c.log.last
	return m, ok
}

func (c *logCheck) leads() bool { return c.node.BasicStatus().RaftState == raft.StateLeader }

// required returns the index up to which the leader must have this log: what is committed, or everything
// if the log ends in that leader's term.
func (c *logCheck) required() id.Index {
	if last, _ := c.termAt(c.log.last); last == c.progress.term {
		return c.log.last
	}
	return max(c.writes.state.Commit, c.applied.index)
}

// checkAppend reports whether Raft may get the entries that follow a point of the leader's log. described
// says that the leader has given the point's fingerprint, if it knows it.
func (c *logCheck) checkAppend(shared logPoint, described bool, entries []*pb.Entry) (bool, error) {
	p, required, previous := &c.progress, c.required(), shared.index
	if term, ok := c.termAt(previous); ok && term != shared.term {
		if previous <= required {
			return false, c.diverged(previous)
		}
		return true, nil // Raft rejects it
	}
	replaces := false // the rest of the log
	for _, raw := range entries {
		e := fromRaft(raw)
		if term, ok := c.termAt(e.Index); ok && term != e.Term {
			if e.Index <= required {
				return false, c.diverged(e.Index)
			}
			replaces = previous >= c.writes.state.Commit // otherwise Raft ignores the entries
			break
		}
		shared = logPoint{e.Index, e.Term, fingerprint(shared.fingerprint, e)}
	}
	if shared.index > p.verified && (described || shared.fingerprint != 0 || !p.answers) {
		if err := c.compare(shared); err != nil {
			return false, err
		}
	}
	if needed := max(shared.index, required); p.verified < needed {
		c.ask(needed)
		return !p.answers, nil
	}
	p.complete = replaces
	return true, nil
}

// checkHeartbeat takes an answer from a heartbeat. It removes the commit index and the read lease while
// they concern entries that are not verified.
func (c *logCheck) checkHeartbeat(m Message) (Message, error) {
	p, commit := &c.progress, id.Index(m.raft.GetCommit())
	if m.point.index != 0 {
		if err := c.compare(m.point); err != nil {
			return m, err
		}
	}
	p.claimed = max(p.claimed, commit)
	if term, _ := c.termAt(commit); !p.answers && term == p.term {
		p.verified = max(p.verified, commit)
	}
	if commit > p.verified {
		c.ask(max(commit, c.required()))
	}
	if p.verified < max(commit, c.applied.index) {
		m.raft = &pb.Message{
			Type: m.raft.Type, From: m.raft.From, To: m.raft.To, Term: m.raft.Term, Context: m.raft.Context,
		}
	}
	return m, nil
}

// checkSnapshot reports whether Raft may get a snapshot, which may replace the log.
func (c *logCheck) checkSnapshot(m Message) (bool, error) {
	base, err := partitions.ParseCheckpoint(m.raft.GetSnapshot().GetData())
	if err != nil {
		return true, nil // install reports it
	}
	required, history := c.required(), historyOf(base)
	if term, _ := c.termAt(base.Index); base.Index <= required || term == base.Term { // Raft keeps the log
		return c.checkAppend(logPoint{base.Index, base.Term, history.Fingerprint}, true, nil)
	}
	if term, _ := c.termAt(required); term > base.Term || c.applied.next > base.NextOffset {
		return false, c.diverged(required)
	}
	if theirs, ok := historyPoint(history, required); ok {
		err = c.compare(theirs)
	}
	return true, err
}

// compare compares the log with a point of the leader's, and advances verified if they agree.
func (c *logCheck) compare(theirs logPoint) error {
	p := &c.progress
	own, err := c.pointAt(theirs.index)
	switch {
	case err != nil:
		return err
	case own.term == 0: // the entry is trimmed, or beyond the end
	case !own.contradicts(theirs):
		p.verified = max(p.verified, own.index)
	case own.term == theirs.term || own.index <= c.required():
		return c.diverged(own.index)
	case own.index <= p.claimed:
		return fmt.Errorf("%w: entry %d is not the one that the replica had acknowledged; %s",
			partitions.ErrLostEntries, own.index, lostEntriesCauses)
	}
	return nil
}

func (c *logCheck) diverged(at id.Index) error {
	return fmt.Errorf("%w on broker %v at or before entry %d (this replica ends at offset %d)",
		partitions.ErrDiverged, c.host.nodeOf(c.progress.leader), at, c.applied.next)
}

// ask requests the leader's point at an index. The reply to its answer makes the leader repeat its append.
func (c *logCheck) ask(i id.Index) {
	if p := &c.progress; p.answers {
		c.post(pb.MsgHeartbeatResp, p.leader, p.term, logPoint{index: i})
	}
}

// answer responds to a follower's question. If the index is too old, the follower gets a snapshot anyway.
func (c *logCheck) answer(m Message) {
	if c.host.drainPending(); c.failure != nil || m.Term() != c.term || !c.leads() {
		return
	}
	switch point, err := c.pointAt(m.point.index); {
	case err != nil:
		c.host.fail(err)
	case point.index != 0:
		c.post(pb.MsgHeartbeat, m.From, c.term, point)
	}
}

func (c *logCheck) post(kind pb.MessageType, to id.Replica, term id.Term, point logPoint) {
	f := &messageFields{kind: kind, from: uint64(c.options.Replica), to: uint64(to), term: uint64(term)}
	c.outbox.Messages = append(c.outbox.Messages,
		Message{From: c.options.Replica, To: to, Node: c.host.nodeOf(to), raft: f.link(), point: point})
}

// countsVote reports whether a response to a campaign may count. It may not if the voter has applied entries
// that this log lacks: the longer log of an abandoned history would otherwise displace newer records.
func (c *logCheck) countsVote(m Message) bool {
	if m.point.index == 0 || c.node.BasicStatus().Lead != raft.None {
		return true
	}
	own, _ := c.pointAt(m.point.index) // a leader finds damage when a follower asks
	if own.index != 0 && own.contradicts(m.point) {
		c.rival = m.From
		return false
	}
	return true
}

// pointFor returns the point that a message from Raft must carry, if any.
func (c *logCheck) pointFor(m *pb.Message) logPoint {
	at := c.pointIndex(m)
	if at == 0 {
		return logPoint{}
	}
	point, err := c.pointAt(at)
	if err != nil {
		return logPoint{} // the follower asks
	}
	return point
}

// pointIndex returns the index of the point that a message from Raft must carry, or 0.
func (c *logCheck) pointIndex(m *pb.Message) (at id.Index) {
	switch m.GetType() {
	case pb.MsgApp:
		if m.GetLogTerm() < m.GetTerm() && c.unacknowledged(m.GetTo()) {
			at = id.Index(m.GetIndex())
		}
	case pb.MsgPreVoteResp, pb.MsgVoteResp:
		if !m.GetReject() {
			at = c.applied.index
		}
	}
	if at == 0 || !c.integrity() {
		return 0
	}
	return at
}

// unacknowledged reports whether a follower has acknowledged nothing to this leader.
func (c *logCheck) unacknowledged(follower uint64) (none bool) {
	c.node.WithProgress(func(peer uint64, _ raft.ProgressType, p tracker.Progress) {
		none = none || peer == follower && p.Match == 0
	})
	return none
}

// Rival returns the broker of a voter whose committed entries conflict with this replica's log, while the
// replica campaigns in vain. Otherwise it returns 0.
func (r *Replica) Rival() id.Node {
	if r.role != partitions.RoleCandidate || r.logCheck.rival == 0 {
		return 0
	}
	return r.nodeOf(r.logCheck.rival)
}
