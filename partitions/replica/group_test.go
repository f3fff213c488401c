package replica_test

import (
	crypto "crypto/rand"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// group is several replicas of one partition. The test controls their messages, disks and time.
// Replica n is on node 100 + n.
type group struct {
	t              *testing.T
	random         *rand.Rand
	members        map[id.Replica]*member
	order          []id.Replica // of members
	network        []sent
	now            id.Timestamp
	limits         replica.Limits
	quota          replica.CatchUpQuota
	plain          bool             // replicas start without a state machine
	serial         bool             // replicas start with SerialWrites
	full           map[id.Node]bool // brokers whose disks are full
	demoted        map[id.Node]partitions.DemotionCause
	want           replica.Assignment
	cut            func(from, to id.Replica) bool // messages that are lost
	currentMessage []byte                         // the message that cut is deciding on
	requests       partitions.Request
	// acknowledged holds, by offset, the value of every record that was acknowledged as durable.
	acknowledged map[id.Offset]string
	pending      map[partitions.Request]string // values of pending produces
	unknown      int
	// applied holds the bytes that any replica first applied at each index.
	applied map[id.Index]string
	leaders map[id.Term]id.Replica
	// congested and roundTrip are what replicas learn about every link.
	congested bool
	roundTrip time.Duration
	writeTime time.Duration // of every broker
	// extended reports that the cluster is at feature level 10.
	extended bool
	// beforeIntegrity reports that the cluster is below feature level 20.
	beforeIntegrity bool
	// extendMessages reports that the cluster is at feature level 27.
	extendMessages bool
	// readmitted makes replicas start with Options.Readmitted.
	readmitted    bool
	afterTermSkip func() []byte
	// followerReads makes followers ask for read leases.
	followerReads bool
	// sums holds, by offset, the state machine's sum on the first replica that reached it.
	sums map[id.Offset]uint64
	// configure, if set, changes the options with which replicas start.
	configure func(*replica.Options)
	// observe, if set, sees every Outbox first, and removes the responses to its own requests.
	observe func(id.Replica, *replica.Outbox)
	parse   func([]byte) (replica.Message, error) // of the messages that arrive
	// workload, if set, runs before each step of injectFaults.
	workload func()
	// onFailure, if set, gets the error of a replica that has failed, which is then down.
	onFailure func(id.Replica, error)
}

type member struct {
	replica *replica.Replica // nil while it is down
	log     *memoryLog
	unsaved []partitions.Write
	saving  *partitions.Checkpoint
	trim    *replica.Trim
	voters  int // at the last check
}

type sent struct {
	from, to id.Replica
	bytes    []byte
}

func nodeOf(r id.Replica) id.Node { return id.Node(100 + r) }

func placed(replicas ...id.Replica) []partitions.Placed {
	var all []partitions.Placed
	for _, r := range replicas {
		all = append(all, partitions.Placed{Replica: r, Node: nodeOf(r)})
	}
	return all
}

// newGroup creates a group whose founders are 1 to n.
func newGroup(t *testing.T, seed uint64, n int) *group {
	source := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)})
	raftRandomness(t, source)
	g := &group{
		t: t, random: rand.New(source), members: map[id.Replica]*member{}, acknowledged: map[id.Offset]string{},
		pending: map[partitions.Request]string{}, applied: map[id.Index]string{}, leaders: map[id.Term]id.Replica{}, sums: map[id.Offset]uint64{},
		cut: func(id.Replica, id.Replica) bool { return false }, parse: replica.ParseMessage,
	}
	var all []id.Replica
	for r := id.Replica(1); r <= id.Replica(n); r++ {
		all = append(all, r)
	}
	for _, r := range all {
		g.add(r, founder(r, placed(all...)))
	}
	return g
}

func (g *group) add(r id.Replica, log *memoryLog) {
	g.members[r] = &member{log: log}
	g.order = append(g.order, r)
	g.start(r)
}

func (g *group) start(r id.Replica) {
	m := g.members[r]
	stateMachine := func() partitions.StateMachine { return new(summing) }
	if g.plain {
		stateMachine = nil
	}
	options := replica.Options{
		Partition: id.Partition{Topic: 16}, Replica: r, Node: nodeOf(r), Log: m.log,
		Settings: partitions.Settings{MaxBatchBytes: 1 << 20}, Limits: g.limits, CatchUp: g.quota, Full: func(n id.Node) bool { return g.full[n] },
		FullNow: func(n id.Node) bool { return g.full[n] },
		Demoted: func(n id.Node) partitions.DemotionCause { return g.demoted[n] },
		Fold:    stateMachine, SerialWrites: g.serial, Congested: func(id.Node) bool { return g.congested },
		RoundTrip:  func(id.Node) time.Duration { return g.roundTrip },
		WriteTime:  func(id.Node) time.Duration { return g.writeTime },
		Readmitted: g.readmitted, AfterTermSkip: g.afterTermSkip,
		ExtendMessages:    func() bool { return g.extendMessages },
		Integrity:         func() bool { return !g.beforeIntegrity },
		ExtendCheckpoints: func() bool { return g.extended }, FollowerReads: func() bool { return g.followerReads },
	}
	if g.configure != nil {
		g.configure(&options)
	}
	replica, err := replica.New(options, moment(g.now))
	if err != nil {
		g.t.Fatalf("replica %d: %v", r, err)
	}
	m.replica = replica
	replica.Assign(g.want)
	g.collect(r)
}

// crash loses what was not synced.
func (g *group) crash(r id.Replica) {
	m := g.members[r]
	m.replica, m.unsaved, m.saving, m.trim = nil, nil, nil, nil
	m.log.crash()
}

func (g *group) assign(version id.Offset, replicas ...id.Replica) {
	g.want = replica.Assignment{Version: version, Replicas: placed(replicas...)}
	for _, r := range g.order {
		if m := g.members[r]; m.replica != nil {
			m.replica.Assign(g.want)
			g.collect(r)
		}
	}
}

// collect takes a replica's Outbox, and checks it.
func (g *group) collect(r id.Replica) {
	m := g.members[r]
	m.replica.Check()
	o := m.replica.Outbox()
	if o.Failed != nil && g.onFailure != nil {
		g.onFailure(r, o.Failed)
		g.crash(r)
		return
	}
	if o.Failed != nil {
		g.t.Fatalf("replica %d failed: %v", r, o.Failed)
	}
	m.unsaved = append(m.unsaved, o.Writes...)
	if g.observe != nil {
		g.observe(r, &o)
	}
	for _, s := range o.Messages {
		if s.Node != nodeOf(s.To) {
			g.t.Fatalf("%v is addressed to node %v", s, s.Node)
		}
		g.network = append(g.network, sent{from: r, to: s.To, bytes: s.AppendTo(nil)})
	}
	if o.Checkpoint != nil {
		m.saving = o.Checkpoint
	}
	if o.Trim != nil {
		m.trim = o.Trim
	}
	for _, a := range o.Produced {
		g.respond(r, a)
	}
	s := m.replica.Status()
	if stateMachine, is := m.replica.StateMachine().(*summing); is {
		if sum, known := g.sums[stateMachine.next]; known && sum != stateMachine.sum {
			g.t.Fatalf("at offset %d the fold of replica %d is %x, that of another %x", stateMachine.next, r, stateMachine.sum, sum)
		}
		g.sums[stateMachine.next] = stateMachine.sum
	}
	m.voters = len(s.Voters)
	if s.Role == partitions.RoleLeader {
		if was, ok := g.leaders[s.Term]; ok && was != r {
			g.t.Fatalf("replicas %d and %d both lead term %d", was, r, s.Term)
		}
		g.leaders[s.Term] = r
	}
}

func (g *group) respond(leader id.Replica, a partitions.ProduceAnswer) {
	value := g.pending[a.Request]
	delete(g.pending, a.Request)
	if a.Err != nil {
		g.unknown++
		return
	}
	if was, ok := g.acknowledged[a.Base]; ok && was != value {
		g.t.Fatalf("replica %d acknowledges %q at offset %d, where %q is", leader, value, a.Base, was)
	}
	g.acknowledged[a.Base] = value
	holders := 0
	for _, r := range g.order {
		if g.members[r].log.holdsDurably(a.Base, value) {
			holders++
		}
	}
	// A batch before a configuration change needs a quorum of the old members.
	m := g.members[leader]
	s := m.replica.Status()
	if voters := min(m.voters, len(s.Voters)); holders <= voters/2 && !s.Joint {
		g.t.Fatalf("offset %d is acknowledged with %d of %d durable copies", a.Base, holders, voters)
	}
}

// holdsDurably reports whether the log has a synced batch with this one record at an offset.
func (l *memoryLog) holdsDurably(at id.Offset, value string) bool {
	return slices.ContainsFunc(l.entries[:l.synced], func(e partitions.Entry) bool {
		return e.Type == partitions.EntryBatch && valueAt(e.Payload, at) == value
	})
}

func valueAt(b []byte, at id.Offset) string {
	if h, err := batch.ParseHeader(b); err != nil || h.BaseOffset != at {
		return ""
	}
	records, err := batch.Decode(nil, b, 1<<20)
	if err != nil || len(records) != 1 {
		return ""
	}
	return string(records[0].Value)
}

// persist syncs a replica's submitted writes, and then does its other pending work.
func (g *group) persist(r id.Replica) {
	m := g.members[r]
	if m.replica == nil {
		return
	}
	if n := len(m.unsaved); n > 0 {
		through := m.unsaved[n-1].Sequence
		_ = m.log.Append(m.unsaved)
		_ = m.log.Sync()
		m.unsaved = nil
		m.replica.Persisted(through)
		g.collect(r)
		if s := m.replica.Status(); m.log.durable.Commit > s.Applied {
			g.t.Fatalf("the disk of replica %d calls entry %d committed, and %d are: %s", r, m.log.durable.Commit, s.Applied, g.describe())
		}
		return
	}
	if c := m.saving; c != nil {
		m.saving = nil
		if c.Index >= m.log.first()-1 {
			_ = m.log.SaveCheckpoint(c)
		}
		m.replica.CheckpointSaved(c.Index)
		g.collect(r)
		return
	}
	if m.trim != nil {
		base, err := m.trim.Run(m.log)
		if err != nil {
			g.t.Fatal(err)
		}
		m.trim = nil
		m.replica.Trimmed(base)
		g.collect(r)
	}
}

// deliver encodes, decodes and delivers message i, unless it is lost.
func (g *group) deliver(i int) {
	s := g.network[i]
	g.currentMessage = s.bytes
	g.network = slices.Delete(g.network, i, i+1)
	to := g.members[s.to]
	if to == nil || to.replica == nil || g.cut(s.from, s.to) {
		return
	}
	m, err := g.parse(s.bytes)
	if err != nil {
		g.t.Fatal(err)
	}
	to.replica.Step(nodeOf(s.from), m)
	g.collect(s.to)
}

// settle runs all pending work to completion.
func (g *group) settle() {
	for busy := true; busy; {
		busy = false
		for len(g.network) > 0 {
			g.deliver(0)
			busy = true
		}
		for _, r := range g.order {
			if m := g.members[r]; m.replica != nil && (len(m.unsaved) > 0 || m.saving != nil || m.trim != nil) {
				g.persist(r)
				busy = true
			}
		}
	}
}

// moment returns a Moment in which both clocks show t.
func moment(t id.Timestamp) partitions.Moment {
	return partitions.Moment{Time: t, Elapsed: time.Duration(t) * time.Millisecond}
}

// tick ticks all replicas n times, and settles after each tick.
func (g *group) tick(n int) {
	for range n {
		g.now += partitions.TickMillis
		for _, r := range g.order {
			if m := g.members[r]; m.replica != nil {
				m.replica.Tick(moment(g.now).Elapsed)
				g.collect(r)
			}
		}
		g.settle()
	}
}

// lead ticks until a leader is ready.
func (g *group) lead() id.Replica {
	for range 200 {
		if l := g.leader(); l != 0 {
			return l
		}
		g.tick(1)
	}
	g.t.Fatalf("nobody leads after 10 s: %s", g.describe())
	return 0
}

// leader is the ready leader of the highest term, 0 when there is none.
func (g *group) leader() (leader id.Replica) {
	var term id.Term
	for _, r := range g.order {
		if m := g.members[r]; m.replica != nil {
			if s := m.replica.Status(); s.Ready && s.Term > term {
				leader, term = r, s.Term
			}
		}
	}
	return leader
}

func (g *group) produce(to id.Replica) {
	g.requests++
	value := fmt.Sprintf("value %d", g.requests)
	b := batch.NewBuilder(batch.None)
	b.Append(g.now, nil, []byte(value), nil)
	data, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		g.t.Fatal(err)
	}
	g.pending[g.requests] = value
	g.members[to].replica.Produce(partitions.Produce{
		Request: g.requests, Batch: slices.Clone(data), Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation,
	}, moment(g.now))
	g.collect(to)
}

// compare checks that all live members have the same log, up to what each has applied, with every
// acknowledged record.
func (g *group) compare() {
	g.t.Helper()
	for _, r := range g.order {
		m := g.members[r]
		if m.replica == nil {
			continue
		}
		applied := m.replica.Status().Applied
		for _, e := range m.log.entries {
			if e.Index > applied {
				break
			}
			text := fmt.Sprintf("term %d type %d %x", e.Term, e.Type, e.Payload)
			if was, ok := g.applied[e.Index]; ok && was != text {
				g.t.Fatalf("entry %d of replica %d (-first +now):\n%s", e.Index, r, cmp.Diff(was, text))
			}
			g.applied[e.Index] = text
		}
	}
	leader := g.members[g.lead()]
	for at, value := range g.acknowledged {
		if at >= leader.replica.Status().LogStart && !leader.log.holdsDurably(at, value) {
			g.t.Fatalf("offset %d, acknowledged as %q, is not in the leader's log: %s", at, value, g.describe())
		}
	}
}

func (g *group) describe() (all string) {
	for _, r := range g.order {
		if m := g.members[r]; m.replica == nil {
			all += fmt.Sprintf("\n%d: down", r)
		} else {
			s := m.replica.Status()
			all += fmt.Sprintf("\n%d: %v term %d ready %v log %d to %d, high watermark %d, voters %v learners %v settled %v",
				r, s.Role, s.Term, s.Ready, m.log.first(), s.Last, s.HighWatermark, s.Voters, s.Learners, s.Settled)
		}
	}
	return all
}

// raftRandomness replaces raft's source of randomness for a test.
func raftRandomness(t *testing.T, source io.Reader) {
	system := crypto.Reader
	crypto.Reader = source
	t.Cleanup(func() { crypto.Reader = system })
}
