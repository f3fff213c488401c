package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
)

// Member is a simulated member of either kind of consumer group. It reads its assigned partitions
// and commits its offsets. Under load it occasionally leaves, pauses past its session timeout or
// disappears, and then rejoins as a new member.
type Member struct {
	world  *World
	client *Client // for its heartbeats and commits
	reader *Consumer
	random *rand.Rand
	group  string
	starts int
	// member is its member ID, or "" while it is away. Each instance has its own ID, so that a late
	// response is not mistaken for one to the next instance.
	member        string
	session       time.Duration
	epoch         int32         // 0 while not in the group
	lastHeartbeat time.Duration // when it sent the last heartbeat that was answered
	shares        []*share      // in the order of assignment
	commits       int           // commits in flight; at most one, so that the last one wins
	classic       *classic      // nil unless this instance uses the classic protocol
	// incremental is nil unless this instance uses group.protocol=consumer. It then sends its
	// heartbeats through kafka to coordinator, with an instance id if static is set.
	incremental *incremental
	kafka       *KafkaClient
	coordinator catalog.Listener
	static      bool
	// mixed is set in a classic group whose members may change their protocol when they rejoin.
	// They read only the topics that are never deleted, because classic assignments identify topics
	// by name.
	mixed bool
}

// share is a partition that a member reads.
type share struct {
	*position
	tenure    *oracle.Tenure
	committed id.Offset
}

const (
	// firstMember names the first member's reader, and so selects its random stream.
	firstMember = 12
	// firstMemberInHistory is its client number. The checkers require that no other client has it.
	firstMemberInHistory = 1000
)

const (
	// memberTimeout is the timeout of a request that the broker does not hold.
	memberTimeout = 2 * time.Second
	// heartbeatWait limits how long the broker holds a heartbeat, in milliseconds. Changes are
	// returned immediately, but a member that could not start its partitions must ask again soon.
	heartbeatWait = 1500
	// commitEvery is the mean time between two commits.
	commitEvery = 400 * time.Millisecond
	// disturbEvery is the mean time between two disturbances by a member. maxAbsence is longer than
	// any session timeout.
	disturbEvery = 8 * time.Second
	maxAbsence   = 12 * time.Second
)

// drawMembers draws the number of group members and of groups. Most runs have none, because the
// groups topic has as many partitions as all other topics together.
func drawMembers(r *rand.Rand) (members, groups int) {
	if !engine.Chance(r, 25) {
		return 0, 0
	}
	return engine.Between(r, 2, 5), engine.Between(r, 1, 2)
}

func newMember(w *World, number int) *Member {
	name := "member-" + string(rune('a'+number))
	m := &Member{
		world: w, client: w.newClient(name), reader: newConsumer(w, firstMember+number), random: w.streams.Named(name),
		group: "group-" + strconv.Itoa(number%w.options.Groups),
	}
	m.reader.number = firstMemberInHistory + number
	m.session = time.Duration(engine.Between(m.random, 6000, 9000)) * time.Millisecond
	m.kafka, m.static = w.newKafkaClient(name), engine.Chance(m.random, 30)
	m.kafka.instance = m.client.instance
	m.mixed = m.group == classicGroup && engine.Chance(w.streams.Named("group migration"), 60)
	return m
}

// memberPattern matches all topics of the workload.
const memberPattern = "(steady|brief)-.*"

// reads reports whether the member subscribes to a topic.
func (m *Member) reads(t *Topic) bool {
	return !t.Deleted && (!m.mixed || slices.Contains(m.world.topics[:m.world.options.Topics], t))
}

// topicNames returns the subscription of a member of a mixed group.
func (m *Member) topicNames() (names []string) {
	for _, t := range m.world.topics[:m.world.options.Topics] {
		names = append(names, t.Name)
	}
	return names
}

// classicGroup is the name of the group that uses the classic protocol, if the run has it.
const classicGroup = "group-1"

// Start joins the group, reads and commits, until the run is over.
func (m *Member) Start() {
	m.join()
	m.read()
	m.commitPeriodically()
	m.disturb()
}

func (m *Member) later(mean time.Duration, f func()) {
	m.world.scheduler.At(m.client.instance, time.Duration(m.random.Int64N(int64(2*mean))), f)
}

// join starts a new instance of the member.
func (m *Member) join() {
	m.starts++
	m.member, m.epoch, m.lastHeartbeat, m.shares = fmt.Sprintf("%s-%d", m.client.name, m.starts), 0, m.world.scheduler.Now(), nil
	m.classic, m.incremental = nil, nil
	switch {
	case (m.mixed || m.group != classicGroup) && m.world.operator.catalog() != nil && engine.Chance(m.random, 60):
		m.incremental = &incremental{full: true}
	case m.group == classicGroup:
		m.classic = &classic{}
	}
	m.beat()
}

// disturb periodically makes the member leave, disappear or pause.
func (m *Member) disturb() {
	m.later(disturbEvery, func() {
		if !m.world.load {
			return
		}
		if m.world.plan.Turn(m.client.name) && m.member != "" {
			away := time.Duration(m.random.Int64N(int64(maxAbsence)))
			switch draw := m.random.IntN(100); {
			case draw < 30: // within one heartbeat of the others
				m.leave()
				m.comeBack(away / 40)
			case draw < 50:
				m.leave()
				m.comeBack(away / 4)
			case draw < 75:
				m.world.trace.Event(m.client.name, "disappeared", "without leaving group %s", m.group)
				m.recordRevoked(nil)
				m.member = ""
				m.comeBack(away)
			default:
				m.pause(away)
			}
		}
		m.disturb()
	})
}

func (m *Member) comeBack(after time.Duration) {
	m.world.scheduler.At(m.client.instance, after, m.join)
}

// pause suspends the member's process, which is unaware of that when it resumes.
func (m *Member) pause(lasts time.Duration) {
	w := m.world
	w.trace.Event(m.client.name, "paused", "for %v", lasts.Round(time.Millisecond))
	w.scheduler.Pause(m.client.instance)
	w.scheduler.Pause(m.reader.client.instance)
	w.scheduler.At(w.cluster.scope, lasts, func() {
		w.trace.Record(timeline.Event{Kind: timeline.KindResume, Source: m.client.name, What: "resumed"})
		w.scheduler.Resume(m.client.instance)
		w.scheduler.Resume(m.reader.client.instance)
	})
}

// leave leaves the group without waiting for the response.
func (m *Member) leave() {
	m.world.trace.Event(m.client.name, "leaves", "group %s", m.group)
	m.recordRevoked(nil)
	request := &protocol.LeaveGroupRequest{Group: m.group, Members: []protocol.LeavingMember{{Member: m.member}}}
	m.member = ""
	m.client.Call(request, memberTimeout, func(protocol.Message, error) {})
}

// beat sends a heartbeat with the partitions that the member holds, applies the response, and
// repeats.
func (m *Member) beat() {
	if m.classic != nil {
		m.beatClassic()
		return
	}
	if m.incremental != nil {
		m.beatIncremental()
		return
	}
	member, held, invoked := m.member, slices.Clone(m.shares), m.world.scheduler.Now()
	request := &protocol.GroupHeartbeatRequest{
		Group: m.group, Member: member, Epoch: m.epoch, SessionMillis: int32(m.session.Milliseconds()), RebalanceMillis: 10_000,
		Pattern: memberPattern, WaitMillis: m.random.Int32N(heartbeatWait),
	}
	for _, s := range held {
		request.Reads = append(request.Reads, protocol.GroupPartitions{Topic: s.topic.Name, TopicID: s.topic.ID, Partitions: []int32{s.number}})
	}
	timeout := memberTimeout + time.Duration(request.WaitMillis)*time.Millisecond
	m.client.Call(request, timeout, func(a protocol.Message, err error) {
		if m.member != member {
			return
		}
		if err != nil {
			m.failed(err)
			return
		}
		resp := a.(*protocol.GroupHeartbeatResponse)
		var assigned []id.Partition
		for _, t := range resp.Partitions {
			for _, n := range t.Partitions {
				assigned = append(assigned, id.Partition{Topic: t.TopicID, Number: n})
			}
		}
		m.world.checkAssignment(m, request.Epoch, resp.Epoch, assigned)
		m.epoch, m.lastHeartbeat = resp.Epoch, invoked
		m.follow(held, assigned)
	})
}

// failed handles a heartbeat error as client.Group does.
func (m *Member) failed(err error) {
	w := m.world
	silent := m.epoch != 0 && w.scheduler.Now()-m.lastHeartbeat > m.session
	switch {
	case errors.Is(err, protocol.CodeUnknownMember) || silent:
		m.restart(err)
		return
	case errors.Is(err, protocol.CodeStaleMember):
		m.epoch = 0
	case errors.Is(err, protocol.CodeInternal), errors.Is(err, protocol.CodeMalformed), errors.Is(err, protocol.CodeInvalidRequest),
		errors.Is(err, protocol.CodeInvalidSession), errors.Is(err, protocol.CodeOtherGroupKind), errors.Is(err, protocol.CodeGroupFull):
		w.violate(oracle.NewViolation("refused", "a valid heartbeat from %s to %s failed: %v", m.member, m.group, err))
	}
	m.client.moveOn()
	m.again(m.beat)
}

// restart rejoins as a new member after the member was removed from the group.
func (m *Member) restart(err error) {
	m.world.trace.Event(m.client.name, "removed", "from group %s: %v", m.group, err)
	m.recordRevoked(nil)
	m.world.marks.count(MarkMemberOut)
	m.member = ""
	m.later(m.world.options.Pace, m.join)
}

// again calls f a little later, unless the member's instance has ended by then.
func (m *Member) again(f func()) { m.laterIfAlive(m.world.options.Pace, f) }

// laterIfAlive is like later, but does not call f if the member's instance has ended.
func (m *Member) laterIfAlive(mean time.Duration, f func()) {
	member := m.member
	m.later(mean, func() {
		if m.member == member {
			f()
		}
	})
}

// follow gives up the partitions that are no longer assigned, and then starts reading the new ones.
func (m *Member) follow(held []*share, assigned []id.Partition) {
	var fresh []id.Partition
	named := map[id.Partition]bool{}
	for _, p := range assigned {
		named[p] = true
		if i := slices.IndexFunc(held, func(s *share) bool { return s.partition() == p }); i >= 0 {
			held[i].tenure.Until = m.lastHeartbeat
			continue
		}
		fresh = append(fresh, p)
	}
	begin := func() { m.begin(fresh) }
	if !slices.ContainsFunc(held, func(s *share) bool { return !named[s.partition()] }) {
		begin()
		return
	}
	member := m.member
	m.commit(func() {
		if m.member == member {
			revoked := func(s *share) bool { return !named[s.partition()] }
			m.recordRevoked(revoked)
			m.shares = slices.DeleteFunc(m.shares, revoked)
			begin()
		}
	})
}

// begin starts reading partitions at the group's committed offsets. It skips topics whose creation
// no client has seen yet; a later heartbeat assigns them again.
func (m *Member) begin(fresh []id.Partition) {
	request := &protocol.GroupOffsetsRequest{Group: m.group}
	var begun []*share
	for _, p := range fresh {
		i := slices.IndexFunc(m.world.topics, func(t *Topic) bool { return t.ID == p.Topic })
		if i < 0 {
			continue
		}
		t := m.world.topics[i]
		begun = append(begun, &share{position: m.reader.position(t, p.Number), tenure: m.world.tenure(m, p)})
		request.Partitions = append(request.Partitions, protocol.GroupPartitions{Topic: t.Name, TopicID: t.ID, Partitions: []int32{p.Number}})
	}
	if len(begun) == 0 {
		m.again(m.beat)
		return
	}
	member, invoked := m.member, m.world.scheduler.Now()
	m.client.Call(request, memberTimeout, func(a protocol.Message, err error) {
		if m.member != member {
			return
		}
		if err != nil {
			m.failed(err)
			return
		}
		for i, o := range a.(*protocol.GroupOffsetsResponse).Offsets {
			if o.Err != nil {
				continue // the topic is deleted or not yet known there; the next heartbeat resolves that
			}
			m.world.recordGroupOffset(m, begun[i].partition(), invoked, o.Offset)
			begun[i].next, begun[i].committed = max(o.Offset, 0), max(o.Offset, 0)
			m.shares = append(m.shares, begun[i])
		}
		m.again(m.beat)
	})
}

// read repeatedly fetches from one of the member's partitions.
func (m *Member) read() {
	on := func() { m.later(m.world.options.Pace, m.read) }
	if m.member == "" || len(m.shares) == 0 {
		on()
		return
	}
	s := m.shares[m.random.IntN(len(m.shares))]
	m.reader.fetch([]*position{s.position}, int32(m.random.IntN(100)), on)
}

func (m *Member) commitPeriodically() {
	m.later(commitEvery, func() { m.commit(m.commitPeriodically) })
}

// commit commits the member's offsets, and calls then whether or not that succeeds.
func (m *Member) commit(then func()) {
	request := &protocol.CommitOffsetsRequest{Group: m.group, Member: m.member, Epoch: m.epoch}
	due := slices.DeleteFunc(slices.Clone(m.shares), func(s *share) bool { return s.next <= s.committed })
	if m.member == "" || m.epoch == 0 || len(due) == 0 || m.commits > 0 {
		then()
		return
	}
	noted := make([]*oracle.GroupCommit, len(due))
	for i, s := range due {
		noted[i] = m.world.recordCommit(m, s.partition(), s.next)
		request.Offsets = append(request.Offsets, protocol.OffsetCommit{Topic: s.topic.Name, TopicID: s.topic.ID, Partition: s.number, Offset: s.next})
	}
	m.commits++
	m.client.Call(request, memberTimeout, func(a protocol.Message, err error) {
		m.commits--
		if err == nil {
			for i, o := range a.(*protocol.CommitOffsetsResponse).Offsets {
				if o.Err == nil {
					noted[i].Completed = m.world.scheduler.Now()
					due[i].committed = max(due[i].committed, noted[i].Offset)
					m.world.recordPartition(noted[i].Partition, timeline.Event{
						Kind: timeline.KindCommit, Source: m.client.name, Group: m.group, Offset: int64(noted[i].Offset),
					})
				}
			}
		}
		then()
	})
}

// groupsSettled reports whether every partition has exactly one owner in each group, and is read
// and committed to its end.
func (w *World) groupsSettled(ends *Consumer) bool {
	if s := w.operator.catalog(); len(w.members) == 0 || s == nil {
		return s != nil
	}
	known := len(ends.positions)
	for g := range w.options.Groups {
		owners := map[id.Partition]int{}
		behind, reads := false, func(t *Topic) bool { return !t.Deleted }
		for _, m := range w.members {
			if m.group != "group-"+strconv.Itoa(g) {
				continue
			}
			reads = m.reads
			for _, s := range m.shares {
				owners[s.partition()]++
				end := ends.position(s.topic, s.number)
				behind = behind || m.member == "" || !end.damaged && !s.topic.Deleted && s.committed < end.end
			}
		}
		for _, p := range ends.positions {
			if reads(p.topic) && owners[p.partition()] != 1 {
				return false
			}
		}
		if behind {
			return false
		}
	}
	return len(ends.positions) == known // else a member has a new partition, which earlier groups may lack
}
