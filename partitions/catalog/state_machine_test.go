package catalog

import (
	"errors"
	"maps"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/sorted"

	"github.com/google/go-cmp/cmp"
)

// plainMaps makes cmp compare the contents of a State's maps, and its totals.
var plainMaps = cmp.Options{
	cmp.AllowUnexported(State{}, totals{}, queueIndex{}, opening{}, awaitedTopic{}), plain[queues.ID, opening](),
	plain[string, *Queue](), plain[id.TopicID, queues.ID](), plain[queues.ID, *queues.Config](), plain[id.TopicID, []string](),
	plain[string, *Principal](), plain[id.TopicID, *DeletedTopic](), plain[queues.ID, suspendedQueue](),
	cmp.AllowUnexported(suspendedQueue{}, DeletedTopic{}),
	cmp.Transformer("topics", func(m sorted.Map[id.TopicID, *Topic]) map[id.TopicID]*Topic { return maps.Collect(m.All()) }),
	cmp.Transformer("users", func(m sorted.Map[string, *User]) map[string]*User { return maps.Collect(m.All()) }),
	cmp.Transformer("settings", func(m sorted.Map[string, settings]) map[string]settings { return maps.Collect(m.All()) }),
	cmp.Transformer("names", func(m sorted.Map[id.Topic, id.TopicID]) map[id.Topic]id.TopicID { return maps.Collect(m.All()) }),
}

func plain[K ~string | ~uint64, V any]() cmp.Option {
	return cmp.Transformer("plain", func(m sorted.Map[K, V]) map[K]V { return maps.Collect(m.All()) })
}

// story feeds commands to a state machine as its replica would: one per batch, at consecutive
// offsets.
type story struct {
	t       *testing.T
	machine *StateMachine
	next    id.Offset
}

func newStory(t *testing.T) *story { return &story{t: t, machine: NewStateMachine()} }

func (s *story) apply(c Command) Result {
	s.t.Helper()
	r, ok := s.machine.Apply(s.next, Batch(c, 1000)).(Result)
	if !ok {
		s.t.Fatalf("%T: no Result", c)
	}
	s.next++
	if r.Version != s.next || s.machine.State().Version != s.next {
		s.t.Fatalf("%T: version %d and %d, want %d", c, r.Version, s.machine.State().Version, s.next)
	}
	return r
}

func (s *story) want(c Command, err error) Result {
	s.t.Helper()
	r := s.apply(c)
	if !errors.Is(r.Err, err) {
		s.t.Fatalf("%#v: got %v, want %v", c, r.Err, err)
	}
	return r
}

func topic(name id.Topic, partitions int32) CreateTopic {
	return CreateTopic{Name: name, Partitions: partitions, Placements: inTurn(partitions), At: 1234}
}

// inTurn gives each partition one replica, on nodes 7 and 8 in turn.
func inTurn(partitions int32) [][]id.Node {
	placements := PlaceOn(partitions, 7, 8)
	for i := range placements {
		placements[i] = placements[i][:1]
	}
	return placements
}

func booted(t *testing.T) *story {
	s := newStory(t)
	s.want(Bootstrap{Cluster: 0xc1, Node: 7, At: 999}, nil)
	return s
}

func TestBootstrap(t *testing.T) {
	s := newStory(t)
	s.want(Bootstrap{Node: 7}, ErrInvalidCommand)
	s.want(Bootstrap{Cluster: 1}, ErrInvalidCommand)
	s.want(Bootstrap{Cluster: 0xc1, Node: 7, At: 999}, nil)
	s.want(Bootstrap{Cluster: 0xc2, Node: 8}, ErrBootstrapped)
	own := []partitions.Placed{{Replica: 1, Node: 7}}
	catalog := &Topic{ID: 1, Name: "__catalog", Created: 999, Partitions: []Assignment{{Founders: own, Replicas: own, Version: 2, Settled: 2}}}
	want := &State{
		Version: 4, Cluster: 0xc1, Level: FirstLevel,
		Topics:    sorted.Map[id.TopicID, *Topic]{}.With(1, catalog),
		ByName:    sorted.Map[id.Topic, id.TopicID]{}.With("__catalog", 1),
		Nodes:     map[id.Node]*Node{7: {State: Active}},
		NextTopic: 16, NextReplica: 2, NextProducer: 1, Security: &Security{},
		totals: totals{held: map[id.Node]Held{7: {Replicas: 1, Leaders: 1}}},
	}
	if d := cmp.Diff(want, s.machine.State(), plainMaps); d != "" {
		t.Fatalf("state (-want +got):\n%s", d)
	}
}

func TestTopicsLiveAndDie(t *testing.T) {
	s := booted(t)
	c := topic("orders", 3)
	c.Settings = map[string]string{"max.message.bytes": "2MiB"}
	first := s.want(c, nil).Topic
	want := &Topic{
		ID: 16, Name: "orders", Created: 1234, Settings: map[string]string{"max.message.bytes": "2097152"},
		Partitions: []Assignment{
			{Founders: []partitions.Placed{{Replica: 2, Node: 7}}, Replicas: []partitions.Placed{{Replica: 2, Node: 7}}, Version: 1, Settled: 1},
			{Founders: []partitions.Placed{{Replica: 3, Node: 8}}, Replicas: []partitions.Placed{{Replica: 3, Node: 8}}, Version: 1, Settled: 1},
			{Founders: []partitions.Placed{{Replica: 4, Node: 7}}, Replicas: []partitions.Placed{{Replica: 4, Node: 7}}, Version: 1, Settled: 1},
		},
	}
	if d := cmp.Diff(want, first); d != "" {
		t.Fatalf("topic (-want +got):\n%s", d)
	}
	before := s.machine.State()
	if got := s.want(topic("orders", 1), ErrTopicExists).Topic; got != first {
		t.Fatalf("a second create found %+v, want the topic that exists", got)
	}
	s.want(DeleteTopic{Topic: 99}, partitions.ErrUnknownTopic)
	s.want(DeleteTopic{Topic: TopicID}, ErrInvalidName)
	if got := s.want(DeleteTopic{Topic: 16}, nil).Topic; got != first {
		t.Fatalf("delete answered %+v", got)
	}
	if before.Topic("orders") != first {
		t.Fatal("a state that was handed out changed")
	}
	s.want(DeleteTopic{Topic: 16}, partitions.ErrUnknownTopic)
	again := s.want(topic("orders", 1), nil).Topic
	if again.ID != 17 || again.Partitions[0].Founders[0].Replica != 5 {
		t.Fatalf("a name created again got used ids: %+v", again)
	}
}

func TestDoomedReplicasAreForgottenByName(t *testing.T) {
	s := booted(t)
	s.want(topic("a", 2), nil) // replicas 2, 3
	s.want(topic("b", 1), nil) // replica 4
	s.want(DeleteTopic{Topic: 17}, nil)
	s.want(DeleteTopic{Topic: 16}, nil)
	want := []Doomed{
		{id.Partition{Topic: 16}, partitions.Placed{Replica: 2, Node: 7}}, {id.Partition{Topic: 16, Number: 1}, partitions.Placed{Replica: 3, Node: 8}},
		{id.Partition{Topic: 17}, partitions.Placed{Replica: 4, Node: 7}},
	}
	if d := cmp.Diff(want, s.machine.State().Doomed); d != "" {
		t.Fatalf("doomed (-want +got):\n%s", d)
	}
	s.want(Forget{Replicas: []id.Replica{4, 2, 77}}, nil)
	if d := cmp.Diff(want[1:2], s.machine.State().Doomed); d != "" {
		t.Fatalf("doomed (-want +got):\n%s", d)
	}
}

func TestProducerBlocksNeverOverlap(t *testing.T) {
	s := booted(t)
	s.want(ReserveProducers{Count: 0}, ErrInvalidCommand)
	s.want(ReserveProducers{Count: MaxReserveAtOnce + 1}, ErrInvalidCommand)
	a, b := s.want(ReserveProducers{Count: 10}, nil), s.want(ReserveProducers{Count: 5}, nil)
	if a.First != 1 || a.Count != 10 || b.First != 11 || b.Count != 5 || s.machine.State().NextProducer != 16 {
		t.Fatalf("blocks %+v and %+v, next %d", a, b, s.machine.State().NextProducer)
	}
}

func TestRefusedCommandsChangeNothingButVersion(t *testing.T) {
	s := booted(t)
	s.want(topic("orders", 1), nil)
	long := id.Topic(strings.Repeat("x", 250))
	rejected := []struct {
		c   Command
		err error
	}{
		{topic("", 1), ErrInvalidName}, {topic(".", 1), ErrInvalidName}, {topic("..", 1), ErrInvalidName},
		{topic("__mine", 1), ErrInvalidName}, {topic("a b", 1), ErrInvalidName}, {topic("a/b", 1), ErrInvalidName},
		{topic("ä", 1), ErrInvalidName}, {topic(long, 1), ErrInvalidName},
		{topic("a", 0), ErrInvalidPartitions}, {topic("a", MaxPartitions+1), ErrInvalidPartitions},
		{CreateTopic{Name: "a", Partitions: 1}, ErrInvalidCommand},
		{CreateTopic{Name: "a", Partitions: 1, Placements: PlaceOn(1, 1), Settings: map[string]string{"x": "1"}}, ErrInvalidSetting},
		{DeleteTopic{Topic: 3}, partitions.ErrUnknownTopic},
		{Bootstrap{Cluster: 5, Node: 5}, ErrBootstrapped},
	}
	for _, r := range rejected {
		want := *s.machine.State()
		s.want(r.c, r.err)
		want.Version++
		if d := cmp.Diff(&want, s.machine.State(), plainMaps); d != "" {
			t.Fatalf("%#v changed the state (-want +got):\n%s", r.c, d)
		}
	}
	s.want(topic(long[1:], 1), nil)
	s.want(topic("a-b_c.9", MaxPartitions), nil)
}

func TestUnreadableBatchesOnlyMoveTheVersion(t *testing.T) {
	s := booted(t)
	flipped := Batch(topic("a", 1), 1)
	flipped[len(flipped)-2] ^= 1
	for _, b := range [][]byte{flipped, raw([]byte("\x00 no command")), raw(nil), raw([]byte{commandVersion, byte(kindForget)})} {
		r := s.machine.Apply(s.next, b).(Result)
		s.next++
		if !errors.Is(r.Err, ErrInvalidCommand) || s.machine.State().Version != s.next || s.machine.State().Topics.Len() != 1 {
			t.Fatalf("answer %v, state %+v", r.Err, s.machine.State())
		}
	}
	if r := s.machine.Apply(s.next, []byte("no batch")).(Result); !errors.Is(r.Err, ErrInvalidCommand) {
		t.Fatalf("no batch: %v", r.Err)
	}
}

// A replica that skipped a newer command would diverge from the others permanently.
func TestNewerCommandsAreNotPassedOver(t *testing.T) {
	s := booted(t)
	before := s.machine.State()
	known := Encode(topic("a", 1))
	for _, newer := range [][]byte{{commandVersion, byte(newestKind) + 1, 7}, {commandVersion, 255}, {commandVersion + 1, 1}, {255, 0}} {
		b := batch.NewBuilder(batch.None)
		b.Append(1, nil, known, nil) // nothing of the batch is applied
		b.Append(1, nil, newer, nil)
		bytes, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		if err != nil {
			t.Fatal(err)
		}
		if err, failed := s.machine.Apply(s.next, bytes).(error); !failed || !errors.Is(err, partitions.ErrNewer) {
			t.Errorf("command %v: %v", newer, err)
		}
		if s.machine.State() != before {
			t.Fatalf("command %v changed the state", newer)
		}
	}
}

func TestRestoreContinuesWhereTheSnapshotStood(t *testing.T) {
	s := booted(t)
	c := topic("orders", 3)
	c.Settings = map[string]string{"message.timestamp.type": "logappendtime"}
	s.want(c, nil)
	s.want(topic("gone", 2), nil)
	s.want(DeleteTopic{Topic: 17}, nil)
	s.want(ReserveProducers{Count: 3}, nil)
	restored := NewStateMachine()
	if err := restored.Restore(s.machine.Snapshot()); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(s.machine.State(), restored.State(), plainMaps); d != "" {
		t.Fatalf("restored (-want +got):\n%s", d)
	}
	more := Batch(topic("more", 2), 5)
	s.machine.Apply(s.next, more)
	restored.Apply(s.next, more)
	if d := cmp.Diff(s.machine.Snapshot(), restored.Snapshot()); d != "" {
		t.Fatalf("the folds part (-want +got):\n%s", d)
	}
}
