package kafka

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// coordinatorBroker coordinates one partition's groups, on a log that accepts every proposal.
type coordinatorBroker struct {
	scripted
	machine *groups.StateMachine
	c       *groups.Coordinator
	now     partitions.Moment
	next    id.Offset
	request partitions.Request
	done    map[partitions.Request]func(groups.Answer)
}

func newCoordinated(t testing.TB) *coordinatorBroker {
	b := &coordinatorBroker{scripted: scripted{stubBroker: newStubBroker(t, nil)}, machine: groups.NewStateMachine(), now: partitions.Moment{Time: 1}, done: map[partitions.Request]func(groups.Answer){}}
	b.change(t, catalog.CreateInternal{Topic: groups.TopicID, Name: groups.TopicName, Partitions: 1, Placements: catalog.PlaceOn(1, 1)})
	b.c = groups.NewCoordinator(b.machine, groups.Limits{})
	b.c.Lead(1, b.now)
	b.c.Know(b.state)
	return b
}

func (b *coordinatorBroker) Coordinate(q groups.Request, done func(groups.Answer)) func() {
	b.request++
	n := b.request
	b.done[n] = done
	b.c.Ask(n, q, b.now)
	b.run()
	return func() {
		b.c.GiveUp(n)
		b.run()
	}
}

// run applies proposals and delivers responses until there are no more.
func (b *coordinatorBroker) run() {
	for out := b.c.Outbox(); len(out.Proposals)+len(out.Answers) > 0; out = b.c.Outbox() {
		for _, p := range out.Proposals {
			results := b.machine.Apply(b.next, p.Batch)
			b.next += id.Offset(len(results.([]error)))
			b.c.Concluded(p.Number, partitions.ProduceAnswer{Result: results}, b.now)
		}
		for _, a := range out.Answers {
			done := b.done[a.Request]
			delete(b.done, a.Request)
			done(a.Answer)
		}
	}
}

// pass advances the clock.
func (b *coordinatorBroker) pass(d time.Duration) {
	for ; d > 0; d -= partitions.TickMillis * time.Millisecond {
		b.now.Elapsed += partitions.TickMillis * time.Millisecond
		b.now.Time += partitions.TickMillis
		b.c.Tick(b.now)
		b.run()
	}
}

// client is the connection of a member or a tool. Its requests use either the newest or the oldest
// supported versions.
type client struct {
	t      testing.TB
	s      *Session
	shared *exchange.Shared
	frames *[]protocol.Frame
	oldest bool
	member string
	epoch  int32
	leads  bool
	sent   []kmsg.Request
}

func (b *coordinatorBroker) connect(t testing.TB, oldest bool) *client {
	c := &client{t: t, oldest: oldest}
	c.s, c.shared, c.frames = newTestSession(b)
	return c
}

func (c *client) send(r kmsg.Request) {
	c.t.Helper()
	for _, a := range apis {
		if a.key == r.Key() {
			r.SetVersion(a.maxVersion)
			if c.oldest {
				r.SetVersion(a.minVersion)
			}
		}
	}
	c.sent = append(c.sent, r)
	submit(c.t, c.s, c.shared, r)
}

// receive returns the next response, which must have arrived.
func receive[A kmsg.Response](c *client) A {
	c.t.Helper()
	if len(*c.frames) == 0 {
		c.t.Fatalf("%T has no answer", c.sent[0])
	}
	a := read[A](c.t, c.sent[0], (*c.frames)[0])
	*c.frames, c.sent = (*c.frames)[1:], c.sent[1:]
	return a
}

// join sends JoinGroup for group "g", and again if that requires a member ID. joined reads the
// response.
func (c *client) join() {
	r := joinRequest(0, 0)
	r.MemberID = c.member
	topics := kmsg.ConsumerMemberMetadata{Topics: []string{"ab"}}
	r.Protocols[0].Metadata = topics.AppendTo(nil)
	c.send(r)
	if len(*c.frames) == 1 && !c.oldest && c.member == "" {
		a := receive[*kmsg.JoinGroupResponse](c)
		if a.ErrorCode != codeMemberIDRequired || a.MemberID == "" {
			c.t.Fatalf("a first join is told %+v", a)
		}
		c.member = a.MemberID
		c.join()
	}
}

func (c *client) joined() {
	c.t.Helper()
	a := receive[*kmsg.JoinGroupResponse](c)
	if a.ErrorCode != codeNone {
		c.t.Fatalf("a join is told %+v", a)
	}
	c.member, c.epoch, c.leads = a.MemberID, a.Generation, a.LeaderID == a.MemberID
	if (len(a.Members) > 0) != c.leads {
		c.t.Errorf("the leader is %s, and %s is told of %d members", a.LeaderID, a.MemberID, len(a.Members))
	}
}

// sync sends SyncGroup. If the client is the leader, it assigns one partition to each of members.
func (c *client) sync(members ...*client) {
	r := kmsg.NewPtrSyncGroupRequest()
	r.Group, r.MemberID, r.Generation = "g", c.member, c.epoch
	for i := range members {
		if c.leads {
			r.GroupAssignment = append(r.GroupAssignment, kmsg.SyncGroupRequestGroupAssignment{MemberID: members[i].member, MemberAssignment: fmt.Append(nil, i)})
		}
	}
	c.send(r)
}

func (c *client) beat() int16 {
	c.t.Helper()
	r := kmsg.NewPtrHeartbeatRequest()
	r.Group, r.MemberID, r.Generation = "g", c.member, c.epoch
	c.send(r)
	return receive[*kmsg.HeartbeatResponse](c).ErrorCode
}

func (c *client) commit(offset int64) int16 {
	c.t.Helper()
	r := kmsg.NewPtrOffsetCommitRequest()
	r.Group, r.MemberID, r.Generation = "g", c.member, c.epoch
	r.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "ab", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 1, Offset: offset}}}}
	state := c.s.cfg.Broker.Catalog()
	r.Topics[0].TopicID = uuidOf(state.Cluster, state.Topic("ab").ID)
	c.send(r)
	return receive[*kmsg.OffsetCommitResponse](c).Topics[0].Partitions[0].ErrorCode
}

func (c *client) leave() int16 {
	c.t.Helper()
	r := kmsg.NewPtrLeaveGroupRequest()
	r.Group, r.MemberID, r.Members = "g", c.member, []kmsg.LeaveGroupRequestMember{{MemberID: c.member}}
	c.send(r)
	a := receive[*kmsg.LeaveGroupResponse](c)
	for _, m := range a.Members {
		a.ErrorCode += m.ErrorCode
	}
	return a.ErrorCode
}

// state returns the group's reported state and its members' assignments.
func (c *client) state() string {
	c.t.Helper()
	list := kmsg.NewPtrListGroupsRequest()
	c.send(list)
	listed := receive[*kmsg.ListGroupsResponse](c)
	describe := kmsg.NewPtrDescribeGroupsRequest()
	describe.Groups = []string{"g"}
	c.send(describe)
	g := receive[*kmsg.DescribeGroupsResponse](c).Groups[0]
	state := g.State
	for _, m := range g.Members {
		state += " " + string(m.MemberAssignment)
	}
	if there := len(listed.Groups) == 1; there != (g.State != unknownGroupState) {
		c.t.Errorf("%d groups are listed, and the state is %s", len(listed.Groups), g.State)
	}
	return state
}

// end deletes the group's offset, and then the group.
func (c *client) end() []int16 {
	c.t.Helper()
	offset := kmsg.NewPtrOffsetDeleteRequest()
	offset.Group = "g"
	offset.Topics = []kmsg.OffsetDeleteRequestTopic{{Topic: "ab", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 1}}}}
	c.send(offset)
	codes := []int16{receive[*kmsg.OffsetDeleteResponse](c).Topics[0].Partitions[0].ErrorCode}
	group := kmsg.NewPtrDeleteGroupsRequest()
	group.Groups = []string{"g"}
	c.send(group)
	return append(codes, receive[*kmsg.DeleteGroupsResponse](c).Groups[0].ErrorCode)
}

// Two members share a topic until one leaves, with the oldest and with the newest versions of all
// requests.
func TestGroupStory(t *testing.T) {
	for _, oldest := range []bool{true, false} {
		t.Run(fmt.Sprint("oldest=", oldest), func(t *testing.T) {
			b := newCoordinated(t)
			one, other, tool := b.connect(t, oldest), b.connect(t, oldest), b.connect(t, oldest)
			is := func(what string, want, got any) {
				t.Helper()
				if d := cmp.Diff(want, got); d != "" {
					t.Errorf("%s (-want +got):\n%s", what, d)
				}
			}
			is("at first", "Dead", tool.state())
			one.join()
			other.join()
			b.pass(time.Second)
			one.joined()
			other.joined()
			is("joined", "CompletingRebalance  ", tool.state())
			is("a commit before there is an assignment", codeRebalancing, one.commit(3))
			one.sync(one, other)
			other.sync(one, other)
			is("one's part", "0", string(receive[*kmsg.SyncGroupResponse](one).MemberAssignment))
			is("the other's part", "1", string(receive[*kmsg.SyncGroupResponse](other).MemberAssignment))
			is("with two", "Stable 0 1", tool.state())
			is("a heartbeat", codeNone, other.beat())
			is("a commit", codeNone, other.commit(5))
			is("a tool's commit", codeUnknownMember, (&client{t: t, s: tool.s, shared: tool.shared, frames: tool.frames, oldest: oldest, epoch: -1}).commit(1))
			is("the end of a group that has members", []int16{codeSubscribed, codeGroupInUse}, tool.end())

			is("the other leaves", codeNone, other.leave())
			is("and again", codeUnknownMember, other.leave())
			is("its heartbeat", codeUnknownMember, other.beat())
			is("one's heartbeat", codeRebalancing, one.beat())
			one.join()
			one.joined()
			is("a heartbeat of the epoch before", codeIllegalGeneration, func() int16 { one.epoch--; defer func() { one.epoch++ }(); return one.beat() }())
			one.sync(one)
			receive[*kmsg.SyncGroupResponse](one)
			is("with one", "Stable 0", tool.state())
			b.pass(time.Minute)
			is("after a minute of silence", "Empty", tool.state())
			is("its heartbeat", codeUnknownMember, one.beat())
			is("the end", []int16{codeNone, codeNone}, tool.end())
			is("after the end", "Dead", tool.state())
		})
	}
}
