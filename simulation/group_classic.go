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

// classic is what a member of a classic group knows besides: who divides the partitions there is one of the members.
type classic struct {
	named    bool           // the coordinator has given the member its id
	assigned []id.Partition // in the present epoch
	divided  []id.Partition // by this member, for all; nil: another leads
}

const (
	// joinPatience is longer than members take to join when one of them is gone.
	joinPatience = 12 * time.Second
	// classicRebalance is how long the others wait for a member that is to join anew, in milliseconds.
	classicRebalance = 5000
	// classicBeat is the mean time between two heartbeats of a classic group.
	classicBeat = 500 * time.Millisecond
)

// coordinate asks the coordinator of the member's group by way of some broker. Done is called once, with a refusal if nobody answers in time.
func (m *Member) coordinate(q groups.Request, patience time.Duration, done func(groups.Answer)) {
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
	life := b.life
	giveUp := b.node.Router().Coordinate(q, func(a groups.Answer) {
		w.scheduler.Ready(m.client.life, func() { once(a) })
	})
	w.scheduler.At(m.client.life, patience, func() {
		if !over && !life.over {
			giveUp()
		}
		once(q.Refuse(partitions.ErrOutcomeUnknown))
	})
}

// enter joins the next epoch of a classic group.
func (m *Member) enter() {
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
	m.coordinate(q, joinPatience, func(a groups.Answer) {
		switch j := a.(*groups.ClassicJoined); {
		case errors.Is(j.Err, groups.ErrMemberNamed):
			m.member, m.classic.named = j.Member, true
			m.enter()
		case j.Err != nil:
			m.refused(j.Err, m.enter)
		default:
			m.sync(j)
		}
	})
}

// sync divides the partitions, if the member leads, and learns which are its own.
func (m *Member) sync(j *groups.ClassicJoined) {
	q := &groups.ClassicSync{Group: m.group, Member: m.member, Epoch: j.Epoch, Type: j.Type, Protocol: j.Protocol}
	if m.classic.divided = nil; j.Leader == m.member {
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
	m.coordinate(q, joinPatience, func(a groups.Answer) {
		s := a.(*groups.ClassicSynced)
		if s.Err != nil {
			m.refused(s.Err, m.enter)
			return
		}
		m.classic.assigned = m.decodeAssignment(s.Assignment)
		m.world.told(m, m.epoch, j.Epoch, m.classic.assigned)
		m.epoch, m.heard = j.Epoch, invoked
		m.begin(m.classic.assigned)
	})
}

// attend tells a classic group's coordinator that the member lives, and begins what it could not before. Who leads has everybody join anew when
// there are other partitions.
func (m *Member) attend() {
	if m.epoch == 0 {
		m.enter()
		return
	}
	if m.classic.divided != nil && !slices.Equal(m.classic.divided, m.readable()) {
		m.rejoin()
		return
	}
	held, invoked := slices.Clone(m.shares), m.world.scheduler.Now()
	m.coordinate(&groups.ClassicBeat{Group: m.group, Member: m.member, Epoch: m.epoch}, memberPatience, func(a groups.Answer) {
		if err := a.Refused(); err != nil {
			m.refused(err, m.attend)
			return
		}
		m.heard = invoked
		for _, s := range held {
			s.tenure.Until = invoked
		}
		m.living(classicBeat, func() {
			m.begin(slices.DeleteFunc(slices.Clone(m.classic.assigned), func(p id.Partition) bool {
				return slices.ContainsFunc(m.shares, func(s *share) bool { return s.partition() == p })
			}))
		})
	})
}

// rejoin gives up everything, as classic members do, and joins the next epoch.
func (m *Member) rejoin() {
	member := m.member
	m.commit(func() {
		if m.member == member {
			m.shares = nil
			m.enter()
		}
	})
}

// refused does what an error of a classic group asks for; otherwise the same is tried again.
func (m *Member) refused(err error, again func()) {
	switch {
	case errors.Is(err, groups.ErrUnknownMember):
		m.out(err)
	case errors.Is(err, groups.ErrRebalancing), errors.Is(err, groups.ErrStaleEpoch):
		m.again(m.rejoin)
	case errors.Is(err, groups.ErrOtherProtocol) && m.mixed: // the coordinator may not know the feature level yet
		m.again(again)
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
		demand(err)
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
		demand(json.Unmarshal(b, &partitions))
		return partitions
	}
	var a kmsg.ConsumerMemberAssignment
	demand(a.ReadFrom(b))
	for _, assigned := range a.Topics {
		t := m.world.topics[slices.Index(m.topicNames(), assigned.Topic)]
		for _, n := range assigned.Partitions {
			partitions = append(partitions, id.Partition{Topic: t.ID, Number: n})
		}
	}
	return partitions
}

// readable lists the partitions that clients know of and nobody has begun to delete.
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
