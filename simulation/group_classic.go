package simulation

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// classic is the additional state of a member of a classic group, in which one of the members
// assigns the partitions.
type classic struct {
	named    bool           // the coordinator has assigned a member ID
	assigned []id.Partition // in the current epoch
	divided  []id.Partition // the partitions that this member assigned as the group's leader; nil if it is not the leader
}

const (
	// joinTimeout is longer than a rebalance takes when a member is gone.
	joinTimeout = 12 * time.Second
	// classicRebalance is the rebalance timeout in milliseconds.
	classicRebalance = 5000
	// classicBeat is the mean time between two heartbeats of a classic group.
	classicBeat = 500 * time.Millisecond
)

// coordinate sends a request to the group's coordinator through a random broker. It calls done
// once, with an error if no response arrives in time.
func (m *Member) coordinate(q groups.Request, timeout time.Duration, done func(groups.Answer)) {
	w, member, over := m.world, m.member, false
	once := func(a groups.Answer) {
		if !over && m.member == member {
			over = true
			done(a)
		}
	}
	b := w.cluster.brokers[m.random.IntN(len(w.cluster.brokers))]
	if !b.Up() {
		m.later(w.options.Pace, func() { once(q.Refuse(partitions.ErrNotReady)) })
		return
	}
	instance := b.instance
	giveUp := b.node.Router().Coordinate(q, func(a groups.Answer) {
		w.scheduler.Ready(m.client.instance, func() { once(a) })
	})
	w.scheduler.At(m.client.instance, timeout, func() {
		if !over && !instance.Over() {
			giveUp()
		}
		once(q.Refuse(partitions.ErrOutcomeUnknown))
	})
}

// joinClassic joins the next epoch of a classic group.
func (m *Member) joinClassic() {
	q := &groups.ClassicJoin{
		Group: m.group, Client: m.client.name, Host: "simulated", Session: int32(m.session.Milliseconds()), Rebalance: classicRebalance,
		Type: "consumer", Protocols: []groups.Protocol{{Name: "one-by-one"}}, Named: true,
	}
	if m.mixed {
		q.Protocols[0].Metadata = (&kmsg.ConsumerMemberMetadata{Topics: m.topicNames()}).AppendTo(nil)
	}
	if m.classic.named {
		q.Member = m.member
	}
	m.coordinate(q, joinTimeout, func(a groups.Answer) {
		switch j := a.(*groups.ClassicJoined); {
		case errors.Is(j.Err, groups.ErrMemberNamed):
			m.member, m.classic.named = j.Member, true
			m.joinClassic()
		case j.Err != nil:
			m.handleClassicError(j.Err, m.joinClassic)
		default:
			m.sync(j)
		}
	})
}

// sync assigns the partitions if the member is the leader, and receives the member's own
// assignment.
func (m *Member) sync(j *groups.ClassicJoined) {
	q := &groups.ClassicSync{Group: m.group, Member: m.member, Epoch: j.Epoch, Type: j.Type, Protocol: j.Protocol}
	m.classic.divided = nil
	if j.Leader == m.member {
		m.classic.divided = m.readable()
		shares := make([][]id.Partition, len(j.Members))
		for i, p := range m.classic.divided {
			shares[i%len(shares)] = append(shares[i%len(shares)], p)
		}
		for i, other := range j.Members {
			q.Assignments = append(q.Assignments, groups.Assigned{Member: other.Member, Assignment: m.encodeAssignment(shares[i])})
		}
	}
	invoked := m.world.scheduler.Now()
	m.coordinate(q, joinTimeout, func(a groups.Answer) {
		s := a.(*groups.ClassicSynced)
		if s.Err != nil {
			m.handleClassicError(s.Err, m.joinClassic)
			return
		}
		m.classic.assigned = m.decodeAssignment(s.Assignment)
		m.world.checkAssignment(m, m.epoch, j.Epoch, m.classic.assigned)
		m.epoch, m.lastHeartbeat = j.Epoch, invoked
		m.begin(m.classic.assigned)
	})
}

// beatClassic sends a classic heartbeat, and starts reading the assigned partitions that it could
// not start before. The group's leader triggers a rebalance if the set of partitions has changed.
func (m *Member) beatClassic() {
	if m.epoch == 0 {
		m.joinClassic()
		return
	}
	if m.classic.divided != nil && !slices.Equal(m.classic.divided, m.readable()) {
		m.rejoin()
		return
	}
	held, invoked := slices.Clone(m.shares), m.world.scheduler.Now()
	m.coordinate(&groups.ClassicBeat{Group: m.group, Member: m.member, Epoch: m.epoch}, memberTimeout, func(a groups.Answer) {
		if err := a.Refused(); err != nil {
			m.handleClassicError(err, m.beatClassic)
			return
		}
		m.lastHeartbeat = invoked
		for _, s := range held {
			s.tenure.Until = invoked
		}
		m.laterIfAlive(classicBeat, func() {
			m.begin(slices.DeleteFunc(slices.Clone(m.classic.assigned), func(p id.Partition) bool {
				return slices.ContainsFunc(m.shares, func(s *share) bool { return s.partition() == p })
			}))
		})
	})
}

// rejoin commits, gives up all partitions as classic members do, and joins the next epoch.
func (m *Member) rejoin() {
	member := m.member
	m.commit(func() {
		if m.member == member {
			m.recordRevoked(nil)
			m.shares = nil
			m.joinClassic()
		}
	})
}

// handleClassicError handles an error from a classic group's coordinator. By default it retries
// with again.
func (m *Member) handleClassicError(err error, again func()) {
	switch {
	case errors.Is(err, groups.ErrUnknownMember):
		m.restart(err)
	case errors.Is(err, groups.ErrRebalancing), errors.Is(err, groups.ErrStaleEpoch):
		m.again(m.rejoin)
	case errors.Is(err, groups.ErrInvalidRequest), errors.Is(err, groups.ErrOtherProtocol), errors.Is(err, groups.ErrInvalidSession):
		m.world.violate(oracle.NewViolation("refused", "a valid request from %s to %s failed: %v",
			m.member, m.group, err))
	default:
		m.again(again)
	}
}

// encodeAssignment uses Kafka's consumer protocol in a mixed group, and topic ids in others.
func (m *Member) encodeAssignment(partitions []id.Partition) []byte {
	if !m.mixed {
		b, err := json.Marshal(partitions)
		panicOnError(err)
		return b
	}
	var a kmsg.ConsumerMemberAssignment
	for _, p := range partitions {
		t := m.world.topics[slices.IndexFunc(m.world.topics, func(t *Topic) bool { return t.ID == p.Topic })]
		a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: t.Name, Partitions: []int32{p.Number}})
	}
	return a.AppendTo(nil)
}

func (m *Member) decodeAssignment(b []byte) (partitions []id.Partition) {
	if !m.mixed {
		panicOnError(json.Unmarshal(b, &partitions))
		return partitions
	}
	var a kmsg.ConsumerMemberAssignment
	panicOnError(a.ReadFrom(b))
	for _, assigned := range a.Topics {
		t := m.world.topics[slices.Index(m.topicNames(), assigned.Topic)]
		for _, n := range assigned.Partitions {
			partitions = append(partitions, id.Partition{Topic: t.ID, Number: n})
		}
	}
	return partitions
}

// readable lists the subscribed partitions that clients know of and that are not being deleted.
func (m *Member) readable() []id.Partition {
	var all []id.Partition
	for _, t := range m.world.topics {
		for n := range t.Partitions {
			if m.reads(t) {
				all = append(all, id.Partition{Topic: t.ID, Number: n})
			}
		}
	}
	return all
}
