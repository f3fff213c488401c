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
	"troupe/simulation/oracle"
)

// Member is a simulated member of a consumer group of either kind. It reads what its coordinator tells it to and commits how far it has come. Under load it
// leaves now and then, stands still for longer than its session lasts, or vanishes, and comes back as somebody new.
type Member struct {
	world  *World
	client *Client // for its heartbeats and commits
	reader *Consumer
	random *rand.Rand
	group  string
	lives  int
	// member is its id in the group; "" while it is away. Each life has its own, so an answer that comes later is not taken for the next one's.
	member  string
	session time.Duration
	epoch   int32         // 0: not in the group
	heard   time.Duration // when it asked what was answered last
	shares  []*share      // in the order in which they came
	commits int           // under way: one at a time, so that the last one counts
	classic *classic      // nil: the member does not use the classic protocol in this life
	// incremental is nil unless the member uses group.protocol=consumer in this life. It then sends
	// its heartbeats through kafka to coordinator, with an instance id if static is set.
	incremental *incremental
	kafka       *KafkaClient
	coordinator catalog.Listener
	static      bool
	// mixed is set in a classic group whose members change their protocol between lives. They read
	// only the topics that are never deleted, because classic assignments identify topics by name.
	mixed bool
}

// share is a partition that a member reads.
type share struct {
	*position
	tenure    *oracle.Tenure
	committed id.Offset
}

// Members are numbered behind the consumers whose histories stand beside theirs.
const firstMember = 12

const (
	// memberPatience is how long a member waits for an answer that need not wait for news.
	memberPatience = 2 * time.Second
	// heartbeatWait bounds how long an answer may wait for news: news comes at once, but a member that has begun nothing yet asks again soon.
	heartbeatWait = 1500
	// commitEvery is the mean time between two commits.
	commitEvery = 400 * time.Millisecond
	// disturbEvery is the mean time between two things that a member's group has to get over, and longestAway is longer than any session.
	disturbEvery = 8 * time.Second
	longestAway  = 12 * time.Second
)

// drawMembers draws how many members of consumer groups there are, and how many groups they are in. Most runs have none: the topic that
// groups live in has as many partitions as all others together.
func drawMembers(r *rand.Rand) (members, groups int) {
	if !chance(r, 25) {
		return 0, 0
	}
	return between(r, 2, 5), between(r, 1, 2)
}

func newMember(w *World, number int) *Member {
	name := "member-" + string(rune('a'+number))
	m := &Member{
		world: w, client: w.newClient(name), reader: newConsumer(w, firstMember+number), random: w.streams.Named(name),
		group: "group-" + strconv.Itoa(number%w.options.Groups),
	}
	m.session = time.Duration(between(m.random, 6000, 9000)) * time.Millisecond
	m.kafka, m.static = w.newKafkaClient(name), chance(m.random, 30)
	m.kafka.life = m.client.life
	m.mixed = m.group == classicGroup && chance(w.streams.Named("group migration"), 60)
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

// classicGroup is the group, if there is one of that name, whose members divide partitions themselves.
const classicGroup = "group-1"

// Start joins the group, reads and commits, until the run is over.
func (m *Member) Start() {
	m.join()
	m.read()
	m.commitOn()
	m.disturb()
}

func (m *Member) later(mean time.Duration, f func()) {
	m.world.scheduler.At(m.client.life, time.Duration(m.random.Int64N(int64(2*mean))), f)
}

// join begins a life.
func (m *Member) join() {
	m.lives++
	m.member, m.epoch, m.heard, m.shares = fmt.Sprintf("%s-%d", m.client.name, m.lives), 0, m.world.scheduler.Now(), nil
	m.classic, m.incremental = nil, nil
	switch s := m.world.operator.catalog(); {
	case (m.mixed || m.group != classicGroup) && s != nil && s.Level >= catalog.KafkaParity && chance(m.random, 60):
		m.incremental = &incremental{full: true}
	case m.group == classicGroup:
		m.classic = &classic{}
	}
	m.beat()
}

// disturb does something now and then that the group has to get over.
func (m *Member) disturb() {
	m.later(disturbEvery, func() {
		if !m.world.load {
			return
		}
		if m.world.plan.turn(m.client.name) && m.member != "" {
			away := time.Duration(m.random.Int64N(int64(longestAway)))
			switch draw := m.random.IntN(100); {
			case draw < 30: // within one heartbeat of the others
				m.leave()
				m.comeBack(away / 40)
			case draw < 50:
				m.leave()
				m.comeBack(away / 4)
			case draw < 75:
				m.world.trace.event(m.client.name, "disappeared", "without leaving group %s", m.group)
				m.member = ""
				m.comeBack(away)
			default:
				m.pause(away)
			}
		}
		m.disturb()
	})
}

func (m *Member) comeBack(after time.Duration) { m.world.scheduler.At(m.client.life, after, m.join) }

// pause has the member's process stand still: when it goes on, it knows nothing of that.
func (m *Member) pause(lasts time.Duration) {
	w := m.world
	w.trace.event(m.client.name, "paused", "for %v", lasts.Round(time.Millisecond))
	w.scheduler.Pause(m.client.life)
	w.scheduler.Pause(m.reader.client.life)
	w.scheduler.At(w.cluster.own, lasts, func() {
		w.scheduler.Resume(m.client.life)
		w.scheduler.Resume(m.reader.client.life)
	})
}

// leave takes the member out of the group; whether anybody hears of that does not matter to it.
func (m *Member) leave() {
	m.world.trace.event(m.client.name, "leaves", "group %s", m.group)
	request := &protocol.LeaveGroupRequest{Group: m.group, Members: []protocol.LeavingMember{{Member: m.member}}}
	m.member = ""
	m.client.Call(request, memberPatience, func(protocol.Message, error) {})
}

// beat tells the coordinator that the member lives and what it reads, and does what the answer says; then again.
func (m *Member) beat() {
	if m.classic != nil {
		m.attend()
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
	patience := memberPatience + time.Duration(request.WaitMillis)*time.Millisecond
	m.client.Call(request, patience, func(a protocol.Message, err error) {
		if m.member != member {
			return
		}
		if err != nil {
			m.failed(err)
			return
		}
		answer := a.(*protocol.GroupHeartbeatResponse)
		var told []id.Partition
		for _, t := range answer.Partitions {
			for _, n := range t.Partitions {
				told = append(told, id.Partition{Topic: t.TopicID, Number: n})
			}
		}
		m.world.told(m, request.Epoch, answer.Epoch, told)
		m.epoch, m.heard = answer.Epoch, invoked
		m.follow(held, told)
	})
}

// failed does what an error of a heartbeat asks for, as client.Group does.
func (m *Member) failed(err error) {
	w := m.world
	silent := m.epoch != 0 && w.scheduler.Now()-m.heard > m.session
	switch {
	case errors.Is(err, protocol.CodeUnknownMember) || silent:
		m.out(err)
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

// out has the member join as somebody new.
func (m *Member) out(err error) {
	m.world.trace.event(m.client.name, "removed", "from group %s: %v", m.group, err)
	m.world.marks.count(MarkMemberOut)
	m.member = ""
	m.later(m.world.options.Pace, m.join)
}

// again goes on a little later, unless the member's life is over by then.
func (m *Member) again(f func()) { m.living(m.world.options.Pace, f) }

// living is later for what only this life of the member is to do.
func (m *Member) living(mean time.Duration, f func()) {
	member := m.member
	m.later(mean, func() {
		if m.member == member {
			f()
		}
	})
}

// follow gives up what an answer no longer names, and then begins to read what is new in it.
func (m *Member) follow(held []*share, told []id.Partition) {
	var fresh []id.Partition
	named := map[id.Partition]bool{}
	for _, p := range told {
		named[p] = true
		if i := slices.IndexFunc(held, func(s *share) bool { return s.partition() == p }); i >= 0 {
			held[i].tenure.Until = m.heard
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
			m.shares = slices.DeleteFunc(m.shares, func(s *share) bool { return !named[s.partition()] })
			begin()
		}
	})
}

// begin reads partitions from where the group has come to. Those of topics whose creation nobody was told of yet are named again.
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
	m.client.Call(request, memberPatience, func(a protocol.Message, err error) {
		if m.member != member {
			return
		}
		if err != nil {
			m.failed(err)
			return
		}
		for i, o := range a.(*protocol.GroupOffsetsResponse).Offsets {
			if o.Err != nil {
				continue // its topic is gone, or not known there yet: the next answer says so
			}
			m.world.reached(m, begun[i].partition(), invoked, o.Offset)
			begun[i].next, begun[i].committed = max(o.Offset, 0), max(o.Offset, 0)
			m.shares = append(m.shares, begun[i])
		}
		m.again(m.beat)
	})
}

// read reads on in one of the member's partitions, again and again.
func (m *Member) read() {
	on := func() { m.later(m.world.options.Pace, m.read) }
	if m.member == "" || len(m.shares) == 0 {
		on()
		return
	}
	s := m.shares[m.random.IntN(len(m.shares))]
	m.reader.fetch([]*position{s.position}, int32(m.random.IntN(100)), on)
}

func (m *Member) commitOn() {
	m.later(commitEvery, func() { m.commit(m.commitOn) })
}

// commit has the group remember how far the member has come, and goes on when that is answered, or not.
func (m *Member) commit(then func()) {
	request := &protocol.CommitOffsetsRequest{Group: m.group, Member: m.member, Epoch: m.epoch}
	due := slices.DeleteFunc(slices.Clone(m.shares), func(s *share) bool { return s.next <= s.committed })
	if m.member == "" || m.epoch == 0 || len(due) == 0 || m.commits > 0 {
		then()
		return
	}
	noted := make([]*oracle.GroupCommit, len(due))
	for i, s := range due {
		noted[i] = m.world.commits(m, s.partition(), s.next)
		request.Offsets = append(request.Offsets, protocol.OffsetCommit{Topic: s.topic.Name, TopicID: s.topic.ID, Partition: s.number, Offset: s.next})
	}
	m.commits++
	m.client.Call(request, memberPatience, func(a protocol.Message, err error) {
		m.commits--
		if err == nil {
			for i, o := range a.(*protocol.CommitOffsetsResponse).Offsets {
				if o.Err == nil {
					noted[i].Completed = m.world.scheduler.Now()
					due[i].committed = max(due[i].committed, noted[i].Offset)
				}
			}
		}
		then()
	})
}

// grouped tells whether every group has settled: each partition is read by one member, to its end, and all of that is committed.
func (w *World) grouped(ends *Consumer) bool {
	if s := w.operator.catalog(); len(w.members) == 0 || s == nil || s.Level < catalog.Groups {
		return s != nil
	}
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
	return true
}
