package catalog

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// keeping returns a catalog that keeps deleted topics, with the topics a (16) and b (17).
func keeping(t *testing.T) *story {
	s := withTopics(t, Undo)
	s.want(KeepDeletedTopics{}, nil)
	return s
}

func (s *story) hide(topic id.TopicID) *DeletedTopic {
	s.t.Helper()
	s.want(HideTopic{Topic: topic, At: 5}, nil)
	return s.machine.State().Deleted.At(topic)
}

func TestOnlyNewClustersKeepDeletedTopicsByDefault(t *testing.T) {
	s := withTopics(t, Undo-1)
	s.want(HideTopic{Topic: 16}, ErrLevel)
	s.want(setCluster(DeletedTopicRetention+"=1"), ErrInvalidSetting)
	s.want(Raise{Level: Undo}, nil)
	if s.hide(16) != nil || len(s.machine.State().Doomed) != 1 {
		t.Error("an upgraded cluster has kept the topic")
	}
	unset := AlterSettings{Scope: ScopeCluster, Unset: []string{DeletedTopicRetention}}
	for _, step := range []struct {
		command Command
		want    time.Duration
	}{
		{setCluster(DeletedTopicRetention + "=1h"), time.Hour}, {unset, 0}, {KeepDeletedTopics{}, 24 * time.Hour},
		{setCluster(DeletedTopicRetention + "=0"), 0}, {unset, 24 * time.Hour},
	} {
		s.want(step.command, nil)
		state := restored(t, s.machine)
		shown := valueOf(state.ScopedValues(ScopeCluster, ""), DeletedTopicRetention).Value
		if got := state.DeletedRetention(); got != step.want || shown != fmt.Sprint(got.Milliseconds()) {
			t.Errorf("after %#v: %v, shown as %s, want %v", step.command, got, shown, step.want)
		}
	}
}

const goldenSnapshotDeleted = "" +
	"121ec1000000000000000000000000000000181407020401095f5f636174616c6f67ce0f180000000001010107000000000000000101" +
	"070000000000000000000000000000100161001800000000010102070000000000000001020700000000000000000004040000001101" +
	"6200180000000001010307000000000000000103070000000000000000000606000000130163a4131800000000010106070000000000" +
	"00000106070000000000000000001c1c000000000107000000000000000100180000000001000003126c6f672e636c65616e75702e70" +
	"6f6c69637907636f6d70616374106c6f672e726574656e74696f6e2e6d7301311272656d6f74652e73746f726167652e75726c137333" +
	"3a2f2f7265636f7264732f74726f7570650000010000000201017100000000000000000000000000000000000000010001120163a413" +
	"18010000011572656d6f74652e73746f726167652e656e61626c65047472756502010407000000000000000104070000000000000000" +
	"000c0c000000010508000000000000000105080000000000000000000c0c00000001010c726574656e74696f6e2e6d7304313030300a" +
	"120101017112000400" +
	"0000000000"

func TestUndeletedTopicHasItsSettingsAndQueues(t *testing.T) {
	s := keeping(t)
	s.want(setCluster("log.retention.ms=1000 remote.storage.url="+testBucket), nil)
	was := s.want(tieredTopic("c", ""), nil).Topic
	s.want(open("q", was.ID), nil)
	s.want(open("r", was.ID), nil)
	first := s.hide(was.ID)
	state := s.machine.State()
	if config, deleted := state.QueueConfig(1); config != nil || deleted || state.Topic("c") != nil ||
		state.Queue("q").Topics.Len()+len(state.Doomed)+len(state.Purging) > 0 {
		t.Fatalf("the topic is visible or erased: %+v", state)
	}
	s.want(HideTopic{Topic: was.ID}, partitions.ErrUnknownTopic)
	s.want(DeleteQueue{Name: "r"}, nil)
	s.want(setCluster("log.retention.ms=1 log.cleanup.policy=compact"), nil)
	s.refuse(AlterSettings{Scope: ScopeCluster, Unset: []string{RemoteStorageURL}}, "purge it first")
	s.want(topic("c", 1), nil)
	s.golden(goldenSnapshotDeleted)
	if err := NewStateMachineAtLevel(Undo - 1).Restore(s.machine.Snapshot()); !errors.Is(err, partitions.ErrNewer) {
		t.Errorf("an older release: %v", err)
	}

	s.want(UndeleteTopic{Topic: was.ID}, ErrTopicExists)
	s.want(UndeleteTopic{Topic: was.ID, Name: "__groups"}, ErrInvalidName)
	want := was.Effective()
	want.Retention.Inherited = false // the former default is now the topic's own
	if back := s.want(UndeleteTopic{Topic: was.ID, Name: "d"}, nil).Topic; back.Effective() != want {
		t.Errorf("settings %+v, want %+v", back.Effective(), want)
	}
	s.wantQueues("q/18", "deleted")

	s.want(first.Purge(), partitions.ErrUnknownTopic)
	second := s.hide(was.ID)
	s.want(first.Purge(), partitions.ErrUnknownTopic)
	s.want(second.Purge(), nil)
	s.want(UndeleteTopic{Topic: was.ID}, partitions.ErrUnknownTopic)
	s.wantQueues("deleted", "deleted")
	if state := s.machine.State(); len(state.Doomed) != 2 || len(state.Purging) != 1 {
		t.Errorf("doomed %v, purging %v", state.Doomed, state.Purging)
	}
}

func TestOldestDeletedTopicsMakeRoom(t *testing.T) {
	s := keeping(t)
	churn := func(partitions int32) { s.hide(s.want(topic("c", partitions), nil).Topic.ID) }
	want := func(count int, oldest id.TopicID) {
		t.Helper()
		if all := s.machine.State().DeletedTopics(); len(all) != count || all[0].Topic.ID != oldest {
			t.Fatalf("%d deleted topics from %d on, want %d from %d on", len(all), all[0].Topic.ID, count, oldest)
		}
	}
	s.hide(17)
	s.hide(16)
	for range MaxDeletedTopics - 2 {
		churn(1)
	}
	large := s.machine.State().NextTopic
	churn(MaxPartitions)
	want(MaxDeletedTopics, 16)
	churn(MaxDeletedPartitions)
	want(2, large)
	for n := range MaxPartitionsInAll/MaxPartitions - 1 {
		s.want(topic(id.Topic(fmt.Sprint(n)), MaxPartitions), nil)
	}
	want(1, large+1)
}

func TestDeletedTopicsMoveAndDoNotKeepABroker(t *testing.T) {
	s := keeping(t)
	s.want(Enlist{Node: 8, Level: Undo}, nil)
	moves, stays := s.hide(s.want(topic("c", 2), nil).Topic.ID), s.hide(s.want(topic("c", 2), nil).Topic.ID)
	s.want(Drain{Node: 8, On: true}, nil)
	p := id.Partition{Topic: moves.Topic.ID, Number: 1}
	s.want(s.want(Assign{Partition: p, Nodes: []id.Node{7}, If: AnyVersion}, nil).Topic.Partitions[1].Moved(p), nil)
	s.want(Dismiss{Node: 8}, nil)
	s.golden(hex.EncodeToString(s.machine.Snapshot()))
	s.want(UndeleteTopic{Topic: stays.Topic.ID}, partitions.ErrUnknownTopic)
	s.want(UndeleteTopic{Topic: moves.Topic.ID}, nil)
}

func TestUndeleteStopsForNewReaders(t *testing.T) {
	// A rule is a sign, a principal, a topic or prefix, and a host.
	for rules, want := range map[string]error{
		"+ User:ann a *":                                 nil,
		"+ User:ann * *":                                 nil,
		"+ User:* a *, + Group:dev new *":                nil,
		"+ User:ann new *, - User:ann n- *":              nil,
		"- User:bob a *, + User:ann * *":                 nil,
		"+ User:ann n- *":                                ErrNewReaders,
		"+ User:ann a 10.0.0.1, + User:ann new *":        ErrNewReaders,
		"- User:ANONYMOUS a *":                           ErrNewReaders,
		"- User:bob a *, + Group:dev * *":                ErrNewReaders,
		"- User:* a *, - User:ann new *, + User:bob * *": ErrNewReaders,
		"- User:ann a 10.0.0.1, + User:ann * 10.0.0.0/8": ErrNewReaders,
	} {
		t.Run(rules, func(t *testing.T) {
			s := keeping(t)
			s.want(Raise{Level: Renames}, nil)
			for text := range strings.SplitSeq(rules, ",") {
				f := strings.Fields(text)
				put := allowRead("", strings.TrimSuffix(f[2], "-"))
				r := &put.Rules[0]
				if r.Principal, r.Host = f[1], f[3]; r.Name != f[2] {
					r.Pattern = PatternPrefixed
				}
				if f[0] == "-" {
					r.Permission = PermissionDeny
				}
				s.want(put, nil)
			}
			s.hide(16)
			for _, c := range []UndeleteTopic{{Topic: 16}, {Topic: 16, Name: "new", AllowNewReaders: true}} {
				if err := c.Check(s.machine.State()); err != nil {
					t.Errorf("%+v: %v", c, err)
				}
			}
			s.want(UndeleteTopic{Topic: 16, Name: "new"}, want)
		})
	}
}

func TestDeadLettersDoNotLeakAnUndeletedTopic(t *testing.T) {
	s := keeping(t)
	s.want(open("q", 16), nil)
	s.hide(16)
	s.want(chooseDeadLetters("letters", "eve"), nil)
	s.want(UndeleteTopic{Topic: 16, Name: "letters"}, ErrInvalidName)
	s.want(UndeleteTopic{Topic: 16}, ErrNewReaders)
	s.want(allowRead("eve", "a"), nil)
	s.want(UndeleteTopic{Topic: 16}, nil)
}

func TestRenamesRiseWhateverTheClockSays(t *testing.T) {
	s := keeping(t)
	s.hide(16)
	if err := (UndeleteTopic{Topic: 16, Name: "c"}).Check(s.machine.State()); !errors.Is(err, ErrLevel) {
		t.Errorf("below the level: %v", err)
	}
	s.want(Raise{Level: Renames}, nil)
	for _, step := range []struct {
		name     id.Topic
		at, want id.Timestamp
	}{{"a", 9, 0}, {"c", 100, 100}, {"d", 7, 101}, {"d", 200, 101}} {
		back := s.want(UndeleteTopic{Topic: 16, Name: step.name, At: step.at}, nil).Topic
		if got := s.machine.State().Renamed(back); got != step.want {
			t.Errorf("%+v: got %d", step, got)
		}
		s.hide(16)
	}
}
