package groups

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// counting reads topic t, and keeps its state in topic c.
func counting() *Topology {
	return &Topology{Subtopologies: []Subtopology{{ID: "0", Sources: []id.Topic{"t"}, Changelogs: []InternalTopic{{Name: "c"}}}}}
}

// streamsCatalog has the topics, and gives group g no initial delay and the settings, "name=value" each.
func streamsCatalog(topics string, settings ...string) *catalog.State {
	s, all := atNewestLevel(strings.Fields(topics)...), map[string]string{catalog.StreamsInitialDelay: "0"}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		all[name] = value
	}
	for topic := range s.Topics.Values() {
		topic.Level = catalog.NewestLevel // for the current defaults
	}
	s.GroupSettings = s.GroupSettings.With("g", all)
	return s
}

const oneStandby = catalog.StreamsStandbyReplicas + "=1"

func newStreamsHost(t testing.TB, topics string, settings ...string) *host {
	h := newHost(t, Limits{})
	h.c.Know(streamsCatalog(topics, settings...))
	return h
}

// thread is a client that sends what Kafka Streams does.
type thread struct {
	h    *host
	join StreamsBeat
	// epoch, tasks and endpoints are what it has been told. It runs tasks as soon as it learns of them.
	epoch, endpointEpoch int32
	tasks                NamedAssignment
	endpoints            *Endpoints
	acknowledged         bool
}

// thread returns a member of group g. Its process is the first letter of its id.
func (h *host) thread(member string) *thread {
	return &thread{h: h, join: StreamsBeat{Group: "g", Member: member, Process: member[:1], Rebalance: 20_000, Topology: counting()}}
}

func (t *thread) request() *StreamsBeat {
	if t.epoch == 0 {
		q := t.join
		q.Tasks = new(NamedAssignment)
		return &q
	}
	q := &StreamsBeat{Group: "g", Member: t.join.Member, Instance: t.join.Instance, Epoch: t.epoch, EndpointEpoch: t.endpointEpoch}
	if !t.acknowledged {
		q.Tasks, t.acknowledged = new(t.tasks), true
	}
	return q
}

func (t *thread) learn(a *StreamsBeaten) *StreamsBeaten {
	if a.Err != nil {
		if t.acknowledged = false; errors.Is(a.Err, ErrUnknownMember) || errors.Is(a.Err, ErrFencedMember) {
			t.epoch, t.tasks = 0, NamedAssignment{}
		}
		return a
	}
	t.epoch, t.endpointEpoch = a.Epoch, a.EndpointEpoch
	if a.Tasks != nil && !cmp.Equal(*a.Tasks, t.tasks) {
		t.tasks, t.acknowledged = *a.Tasks, false
	}
	if a.Endpoints != nil {
		t.endpoints = a.Endpoints
	}
	return a
}

func (t *thread) beat() *StreamsBeaten { return t.learn(ask[*StreamsBeaten](t.h, t.request())) }

// send sends a heartbeat after changing it.
func (t *thread) send(edit func(*StreamsBeat)) *StreamsBeaten {
	q := t.request()
	edit(q)
	return t.learn(ask[*StreamsBeaten](t.h, q))
}

func (t *thread) leave(epoch int32) {
	t.h.t.Helper()
	expect(t.h.t.(*testing.T), "leaving", t.send(func(q *StreamsBeat) { q.Epoch = epoch }).Err, nil)
}

func (t *thread) String() string {
	list := func(tasks []NamedTasks) (all []int32) {
		for _, s := range tasks {
			all = append(all, s.Partitions...)
		}
		return all
	}
	return fmt.Sprint(list(t.tasks.Active), list(t.tasks.Standby))
}

// runs sends a heartbeat, and expects active and standby tasks.
func (t *thread) runs(want string) *StreamsBeaten {
	t.h.t.Helper()
	a := t.beat()
	if a.Err != nil || t.String() != want {
		t.h.t.Fatalf("%s runs %v (%v), want %s", t.join.Member, t, a.Err, want)
	}
	return a
}

func (t *thread) commit(epoch, partition int32) error {
	offsets := []Commit{{Partition: id.Partition{Topic: 16, Number: partition}, Offset: 5}}
	return ask[*Committed](t.h, &CommitOffsets{Group: "g", Member: t.join.Member, Epoch: epoch, Offsets: offsets}).Err
}

func settle(threads ...*thread) {
	for range 5 {
		for _, t := range threads {
			t.beat()
		}
	}
}

func (h *host) wantState(want State, codes ...StatusCode) {
	h.t.Helper()
	d := ask[*Described](h, &Describe{Group: "g"})
	if d.State != want || !slices.Equal(statusCodes(d.Application.Statuses), codes) {
		h.t.Fatalf("the group is %v with %v, want %v with %v", d.State, d.Application.Statuses, want, codes)
	}
}

func statusCodes(all []Status) (codes []StatusCode) {
	for _, s := range all {
		codes = append(codes, s.Code)
	}
	return codes
}

func TestTaskMovesAfterItsRelease(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a, b := h.thread("a"), h.thread("b")
	a.runs("[0 1] []")
	a.runs("[0 1] []")
	if every := b.runs("[] []").Every; every != 500 {
		t.Errorf("a member that waits for a task beats every %d ms", every)
	}
	a.runs("[0] []")
	h.failOver()
	h.c.Know(streamsCatalog("t:2 c:2"))
	b.runs("[] []")
	h.wantState(Assigning)
	a.runs("[0] []")
	if every := b.runs("[1] []").Every; every != 5000 {
		t.Errorf("a member with all its tasks beats every %d ms", every)
	}
	h.wantState(Stable) // Kafka's pull request 20600: a stable group was shown as not ready
}

func TestSlowThreadIsRemoved(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a, b := h.thread("a"), h.thread("b")
	settle(a)
	b.beat()
	h.pass(21 * time.Second)
	b.runs("[0 1] []")
	expect(t, "the removed member's commit", a.commit(a.epoch, 0), ErrUnknownMember)
}

// Kafka's pull request 22981: a standby was closed before its promotion, and lost its store.
func TestRolesChangeInPlace(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2", oneStandby)
	a, b := h.thread("a"), h.thread("b")
	settle(a)
	b.runs("[] [0]")
	a.runs("[0] [1]")
	settle(a, b)
	b.runs("[1] [0]")

	promoted := Thread{Active: Holding[Task]{Target: []Task{{Partition: 1}}}}
	promoted.Standby = promoted.Standby.owning([]Task{{Partition: 0}, {Partition: 1}}, 1)
	if _, standby := promoted.Tasks(); !slices.Equal(standby, promoted.Active.Target) {
		t.Errorf("while it waits for task 1, a member keeps the standbys %v", standby)
	}
}

func TestProcessGetsNoTaskTwice(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2", oneStandby)
	a, b1, b2 := h.thread("a"), h.thread("b1"), h.thread("b2")
	settle(a, b1)
	b2.runs("[] []")
	b2.runs("[] []")
	settle(b1, b2, a)
	if got := fmt.Sprint(a, b1, b2); got != "[0] [1] [1] [] [] [0]" {
		t.Errorf("the members run %s", got)
	}
}

func TestStandbySettingAppliesToARunningGroup(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a, b := h.thread("a"), h.thread("b")
	settle(a, b)
	h.c.Know(streamsCatalog("t:2 c:2", oneStandby))
	settle(a, b)
	a.runs("[0] [1]")
}

// KAFKA-19779: commits were fenced for tasks that the member kept.
func TestCommitsFollowTasks(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a, b := h.thread("a"), h.thread("b")
	settle(a)
	old := a.epoch
	b.beat()
	expect(t, "a task that is being revoked", a.commit(old, 1), nil)
	expect(t, "a task that is not granted yet", b.commit(b.epoch, 1), ErrStaleEpoch)
	waiting := b.epoch
	settle(a, b)
	h.failOver()
	expect(t, "a kept task", a.commit(old, 0), nil)
	expect(t, "a released task", a.commit(old, 1), ErrStaleEpoch)
	expect(t, "a released task at the newest epoch", a.commit(a.epoch, 1), ErrStaleEpoch)
	expect(t, "a task before it was granted", b.commit(waiting, 1), ErrStaleEpoch)
	expect(t, "a granted task", b.commit(b.epoch, 1), nil)
	for partition, want := range []error{nil, ErrStaleEpoch} {
		q := inTransaction(id.Producer(partition), id.Partition{Topic: 16, Number: int32(partition)}, 9)
		q.Group, q.Member, q.Epoch = "g", "a", old
		expect(t, fmt.Sprint("in a transaction, partition ", partition), h.pend(q, 1), want)
	}
}

// KAFKA-19233: a fenced member could not rejoin at epoch 0.
func TestFencedThreadRejoins(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a := h.thread("a")
	settle(a)
	expect(t, "a higher epoch", a.send(func(q *StreamsBeat) { q.Epoch++ }).Err, ErrFencedMember)
	a.runs("[0 1] []")
}

// KAFKA-19926: the initial delay applied only in the first epoch.
func TestInitialDelayAppliesWheneverTheGroupIsEmpty(t *testing.T) {
	h := newHost(t, Limits{})
	h.c.Know(atNewestLevel("t:2", "c:2"))
	for range 2 {
		a, b := h.thread("a"), h.thread("b")
		b.join.Offsets = &[]NamedOffset{{"0", 0, 7}}
		a.runs("[] []")
		h.pass(2 * time.Second)
		if resp := b.runs("[] []"); resp.Every > 1100 || !hasStatus(resp.Statuses, StatusDelayed) {
			t.Errorf("during the delay: %+v", resp)
		}
		h.wantState(Joining, StatusDelayed)
		h.pass(time.Second)
		b.runs("[0] []") // KAFKA-20719: it has that task's state
		a.runs("[1] []")
		a.leave(EpochLeaves)
		b.leave(EpochLeaves)
	}
}

func TestStatusesFollowTopics(t *testing.T) {
	h := newStreamsHost(t, "")
	a, b := h.thread("a"), h.thread("b")
	if resp := a.runs("[] []"); resp.Every != 5000 || resp.Create != nil { // clients give up after two intervals
		t.Errorf("without the source: %+v", resp)
	}
	h.wantState(NotReady, StatusMissingSources)
	h.c.Know(streamsCatalog("t:2"))
	if resp := a.beat(); !cmp.Equal(resp.Create, []InternalTopic{{Name: "c", Partitions: 2}}) {
		t.Errorf("without the changelog: %+v", resp)
	}
	// Kafka's pull request 20663: every heartbeat tried to create the topics again.
	a.send(func(q *StreamsBeat) { q.CreationError = "not authorized" })
	h.pass(9 * time.Second)
	if resp := b.beat(); resp.Create != nil || resp.Every != 5000 || !strings.HasSuffix(resp.Statuses[0].Detail, "c; not authorized") {
		t.Errorf("after a failed attempt: %+v", resp)
	}
	h.pass(time.Second)
	if resp := b.beat(); len(resp.Create) != 1 {
		t.Errorf("after the backoff: %+v", resp)
	}
	h.c.Know(streamsCatalog("t:2 c:2"))
	if resp := a.runs("[0] []"); len(resp.Statuses) > 0 {
		t.Errorf("with all topics: %+v", resp)
	}
	h.c.Know(streamsCatalog("t:3 c:2"))
	a.runs("[] []")
	h.wantState(NotReady, StatusWrongPartitions)
}

func TestStaleCatalogRevokesNoTask(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a := h.thread("a")
	settle(a)
	for _, stale := range []string{"", "t:2", "t:2 c:1"} {
		h.failOver()
		h.c.Know(streamsCatalog(stale))
		if resp := a.runs("[0 1] []"); resp.Statuses != nil || resp.Create != nil {
			t.Errorf("with the topics %q: %+v", stale, resp)
		}
	}
}

func TestReplacedSourceRestartsItsTasks(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a := h.thread("a")
	settle(a)
	h.c.Know(streamsCatalog("t:0 c:2 t:2"))
	a.runs("[] []")
	old := &CommitOffsets{Group: "g", Member: "a", Epoch: a.epoch, Offsets: []Commit{{Partition: id.Partition{Topic: 18}, Offset: 100}}}
	expect(t, "the old position in the new topic", ask[*Committed](h, old).Err, ErrStaleEpoch)
	a.runs("[0 1] []")
	if task, read := h.machine.Group("g").Application.reader(id.Partition{Topic: 18, Number: 1}); !read || task.Partition != 1 {
		t.Errorf("the new topic is read by %v (%t)", task, read)
	}
}

// KAFKA-20885: endpoints listed partitions that do not exist.
func TestEndpoints(t *testing.T) {
	h := newStreamsHost(t, "t:4 c:4 short:1", oneStandby)
	a1, a2, b := h.thread("a1"), h.thread("a2"), h.thread("b")
	for _, m := range []*thread{a1, a2, b} {
		m.join.Endpoint = Endpoint{Host: m.join.Process, Port: 80}
		m.join.Topology.Subtopologies[0].Sources = []id.Topic{"short", "t"}
	}
	settle(a1, a2, b)
	short := id.Partition{Topic: 18}
	want := &Endpoints{Names: map[id.TopicID]id.Topic{16: "t", 18: "short"}, Servers: []Server{
		{Endpoint{"a", 80}, append(parts(0, 1, 2), short), parts(3)}, {Endpoint{"b", 80}, parts(3), append(parts(0, 1, 2), short)},
	}}
	if diff := cmp.Diff(want, b.endpoints); diff != "" || a1.endpoints != b.endpoints {
		t.Errorf("the members share one map: %t; (-want +got):\n%s", a1.endpoints == b.endpoints, diff)
	}
	h.failOver()
	h.c.Know(streamsCatalog("t:4 c:4 short:1", oneStandby))
	if resp := b.beat(); resp.Endpoints != nil {
		t.Errorf("unchanged endpoints are sent again: %+v", resp)
	}
	b.leave(EpochLeaves)
	if a1.beat(); len(a1.endpoints.Servers) != 1 {
		t.Errorf("after a member has left: %+v", a1.endpoints)
	}
}

func TestShutdownLastsUntilTheGroupIsEmpty(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	a, b := h.thread("a"), h.thread("b")
	settle(a, b)
	a.send(func(q *StreamsBeat) { q.Epoch, q.Shutdown = EpochLeaves, true })
	h.failOver()
	h.c.Know(streamsCatalog("t:2 c:2"))
	if resp := b.beat(); !hasStatus(resp.Statuses, StatusShutdown) {
		t.Errorf("the other member got %+v", resp)
	}
	b.leave(EpochLeaves)
	h.wantState(Empty)
	if resp := h.thread("a").runs("[0 1] []"); resp.Statuses != nil {
		t.Errorf("after a restart: %+v", resp)
	}
}

// KAFKA-20747: a stale instance id remained.
func TestStaticThreads(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	static := func(member string) *thread {
		m := h.thread(member)
		m.join.Instance = "i"
		return m
	}
	a, b, next := static("a1"), h.thread("b"), static("a2")
	settle(a, b)
	expect(t, "a second client with the instance id", next.beat().Err, ErrInstanceInUse)
	epoch, other := a.epoch, b.epoch
	a.leave(EpochAway)
	next.runs("[0] []")
	if b.runs("[1] []"); b.epoch != other {
		t.Errorf("the other member went from epoch %d to %d", other, b.epoch)
	}
	a.epoch = epoch
	expect(t, "the predecessor", a.beat().Err, ErrFencedInstance)
	next.leave(EpochLeaves)
	expect(t, "the instance id of a member that has left", static("c").beat().Err, nil)
}

func TestStaticThreadJoinsAnotherProcess(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2", oneStandby)
	a, b, moved := h.thread("a"), h.thread("b1"), h.thread("b2")
	a.join.Instance, moved.join.Instance = "i", "i"
	settle(a, b)
	a.leave(EpochAway)
	moved.runs("[] []") // b1 has both tasks
	settle(b, moved)
	moved.runs("[0] []")
}

func TestTopologyChangesOnlyInAnEmptyGroup(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2 u:3")
	a, next, stale := h.thread("a"), h.thread("b"), h.thread("c")
	a.join.Topology.Epoch = 1
	next.join.Topology = &Topology{Epoch: 1, Subtopologies: []Subtopology{{ID: "0", Sources: []id.Topic{"u"}}}}
	settle(a)
	before := h.machine.Snapshot()
	expect(t, "another topology", next.beat().Err, ErrInvalidRequest)
	invalid := h.thread("d")
	invalid.join.Topology.Subtopologies[0].Sources = nil
	expect(t, "an invalid topology", invalid.beat().Err, ErrInvalidRequest)
	unknown := &NamedAssignment{Active: []NamedTasks{{"9", []int32{0}}}}
	expect(t, "an unknown subtopology", a.send(func(q *StreamsBeat) { q.Tasks = unknown }).Err, ErrInvalidRequest)
	if !slices.Equal(before, h.machine.Snapshot()) {
		t.Error("a rejected heartbeat has changed the group")
	}
	if resp := stale.beat(); !hasStatus(resp.Statuses, StatusStaleTopology) {
		t.Errorf("an older topology: %+v", resp)
	}
	stale.leave(EpochLeaves)
	a.leave(EpochLeaves)
	next.runs("[0 1 2] []")
}

// KAFKA-20254: the log could not be replayed if offsets came first.
func TestEmptyGroupChangesItsKindAndKeepsItsOffsets(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	ask[*Committed](h, committing("g", Commit{Partition: parts(0)[0], Offset: 5}))
	consumer := ask[*Beaten](h, joinBeat("x"))
	a := h.thread("a")
	expect(t, "a thread among consumers", a.beat().Err, ErrOtherProtocol)
	h.leave(consumer.Member)
	a.runs("[0 1] []")
	h.failOver()
	h.c.Know(streamsCatalog("t:2 c:2"))
	h.refusesWith(joinBeat("x"), ErrOtherProtocol)
	h.refusesWith(joinRequest("", "range"), ErrOtherProtocol)
	h.refusesWith(shareJoin("x"), ErrOtherProtocol)
	h.refusesWith(&Delete{Group: "g"}, ErrGroupInUse)
	deleted := ask[*Committed](h, &DeleteOffsets{Group: "g", Partitions: parts(0)})
	expect(t, "deleting the offset of an input", deleted.Errors[0], ErrSubscribed)
	a.leave(EpochLeaves)
	expect(t, "a consumer", ask[*Beaten](h, joinBeat("x")).Err, nil)
	if g := h.machine.Group("g"); g.Application != nil || len(g.Commits) != 1 {
		t.Errorf("after both changes: %+v", g)
	}
}

// KAFKA-19372: the offsets of an empty streams group never expired.
func TestEmptyStreamsGroupExpires(t *testing.T) {
	h := newHost(t, Limits{Kept: time.Minute, IdleGroups: 1})
	h.logStart = 9
	h.c.Know(streamsCatalog("t:2 c:2"))
	a := h.thread("a")
	a.beat()
	expect(t, "the commit", a.commit(a.epoch, 0), nil)
	h.pass(3 * time.Minute)
	if g := h.machine.Group("g"); g != nil || h.c.numTaskOffsets != 0 {
		t.Errorf("the group is still there: %+v", g)
	}
}

func TestStreamsGroupsWaitForTheCatalog(t *testing.T) {
	h := newHost(t, Limits{})
	expect(t, "a join", h.thread("a").beat().Err, partitions.ErrNotReady)
}

func TestTaskOffsetsAreBounded(t *testing.T) {
	h := newStreamsHost(t, "t:2 c:2")
	many := make([]NamedOffset, maxGroupTaskOffsets/2)
	for i := range many {
		many[i] = NamedOffset{"0", int32(i), 1}
	}
	a, b := h.thread("a"), h.thread("b")
	a.join.Offsets, a.join.EndOffsets, b.join.Offsets = &many, &many, &many
	settle(a, b)
	if h.c.numTaskOffsets != maxGroupTaskOffsets {
		t.Errorf("%d offsets are kept", h.c.numTaskOffsets)
	}
	if a.leave(EpochLeaves); h.c.numTaskOffsets != 0 {
		t.Errorf("%d offsets are kept after their member has left", h.c.numTaskOffsets)
	}
}

// withStreamsGroup returns a group in which tasks are moving.
func withStreamsGroup(t testing.TB) *host {
	h := newStreamsHost(t, "t:2 c:2", oneStandby)
	a := h.thread("a")
	a.join.Rack, a.join.Endpoint, a.join.Offsets = "r", Endpoint{"h", 80}, &[]NamedOffset{{"0", 1, 7}}
	a.beat()
	h.thread("b").beat()
	a.send(func(q *StreamsBeat) { q.Shutdown = true })
	return h
}

func TestStreamsBytes(t *testing.T) {
	h := withStreamsGroup(t)
	clear(h.machine.horizons) // as at feature level 30
	restored, snapshot := NewStateMachine(), h.machine.Snapshot()
	if err := restored.Restore(snapshot); err != nil || !cmp.Equal(h.machine.groups, restored.groups) {
		t.Errorf("restoring: %v\n%s", err, cmp.Diff(h.machine.groups, restored.groups))
	}
	for n := range snapshot {
		expect(t, "a truncated snapshot", restored.Restore(snapshot[:n]), partitions.ErrMalformed)
	}
	described := ask[*Described](h, &Describe{Group: "g"})
	if got, err := DecodeAnswer(new(Describe), EncodeAnswer(described), nil); !cmp.Equal(got, Answer(described)) {
		t.Errorf("decoding: %v\n%s", err, cmp.Diff(described, got))
	}
	join := h.thread("c").request()
	pinned(t, "streams.txt", fmt.Sprintf("snapshot %x\ndescribed %x\nbeat %x\nbeaten %x\n",
		snapshot, EncodeAnswer(described), EncodeRequest(join), EncodeAnswer(ask[*StreamsBeaten](h, join))))
}

// Kafka Streams copies the timestamps of its input, which may be due times, to its internal topics.
func TestInternalTopicsAcceptTheTimestampsOfTheSources(t *testing.T) {
	ahead := func(millis string) []TopicSetting {
		return []TopicSetting{{Name: catalog.MaxTimestampAhead, Value: millis}}
	}
	for _, c := range []struct {
		source    string
		own, want []TopicSetting
	}{
		{"1000", nil, nil},
		{"86400000", nil, ahead("86400000")},
		{"-1", nil, ahead("9223372036854775807")},
		{"86400000", ahead("5"), ahead("5")},
	} {
		h, s := newHost(t, Limits{}), streamsCatalog("t:2")
		s.Topic("t").Settings = map[string]string{catalog.MaxTimestampAhead: c.source}
		h.c.Know(s)
		a := h.thread("a")
		a.join.Topology.Subtopologies[0].Changelogs[0].Settings = c.own
		if got := a.beat().Create; !cmp.Equal(got, []InternalTopic{{Name: "c", Partitions: 2, Settings: c.want}}) {
			t.Errorf("the source accepts %s ms, and the application wants %v: got %+v", c.source, c.own, got)
		}
	}
}
