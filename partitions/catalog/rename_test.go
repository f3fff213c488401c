package catalog

import (
	"errors"
	"fmt"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

func keepingAt(t *testing.T, level id.Level) *story {
	s := keeping(t)
	s.want(Raise{Level: level}, nil)
	return s
}

const goldenSnapshotNames = "" +
	"132ec10000000000000000000000000000001a1305020301095f5f636174616c6f67ce0f180000000001010107000000000000000101" +
	"070000000000000000000000000000100161001800000000010102070000000000000001020700000000000000000004040000001201" +
	"63a41319000000011364656c6574696f6e2e70726f74656374696f6e0566616c73650101040700000000000000010407000000000000" +
	"00000010100000000001070000000000000001001a000000000100010203046f70656e08557365723a657665012a0303000000010000" +
	"000201017102100100020012020002000000000000000000000000000000000000000101011101620018000000000101030700000000" +
	"00000001030700000000000000000006060000000000002c00000012000103616e6e1301010e557365723a414e4f4e594d4f5553012a" +
	"00120000120012acc2b9f00e0000"

func TestReplaceMovesBothNamesInOneStep(t *testing.T) {
	s := keepingAt(t, Renames)
	s.want(open("q", 16), nil)
	s.hide(16)
	s.want(topic("a", 1), nil)
	s.want(open("q", 18), nil)
	replace := UndeleteTopic{Topic: 16, Replace: 18, KeepAs: "c", At: 9}
	s.want(replace, ErrLevel)
	s.want(Raise{Level: SafeDeletion}, nil)
	s.want(UndeleteTopic{Topic: 16, Replace: 17, KeepAs: "c"}, partitions.ErrNotReady)
	s.want(allowRead("eve", "open"), nil)
	for name, want := range map[id.Topic]error{
		"a": ErrTopicExists, "b": ErrTopicExists, "": ErrInvalidName, "open": ErrNewReaders,
	} {
		s.want(UndeleteTopic{Topic: 16, Replace: 18, KeepAs: name}, want)
	}
	s.want(AlterTopic{Topic: 18, Set: map[string]string{DeletionProtection: "true"}}, nil)
	s.want(replace, ErrProtected)
	s.want(AlterTopic{Topic: 18, Set: map[string]string{DeletionProtection: "false"}}, nil)
	s.want(replace, nil)

	state := restored(t, s.machine)
	if a := state.Topic("a"); a.ID != 16 || a.NameTag != 0 || a.Renamed != 0 || a.Reused != 9 {
		t.Errorf("the undeleted topic: %+v", a)
	}
	if c := state.Topic("c"); c.ID != 18 || c.NameTag == 0 || c.Renamed != 9 {
		t.Errorf("the replaced topic: %+v", c)
	}
	s.wantQueues("q/16", "q/18")
	s.want(HideTopic{Topic: 17, By: "ann"}, nil)
	s.golden(goldenSnapshotNames)
	if err := NewStateMachineAtLevel(Renames).Restore(s.machine.Snapshot()); !errors.Is(err, partitions.ErrNewer) {
		t.Errorf("an older release: %v", err)
	}
}

func TestNameTagChangesOnlyWithANewRename(t *testing.T) {
	s := keepingAt(t, Renames)
	tag := func(name id.Topic) uint32 {
		s.hide(16)
		return s.want(UndeleteTopic{Topic: 16, Name: name}, nil).Topic.NameTag
	}
	before := tag("c")
	s.want(Raise{Level: SafeDeletion}, nil)
	if c, d, e, again := tag("c"), tag("d"), tag("e"), tag("d"); before != 0 || c != 0 || d == 0 || e == d || again != d {
		t.Errorf("tags %d, %d, %d, %d, %d", before, c, d, e, again)
	}
}

func TestReuseOfANameOutlastsThePurge(t *testing.T) {
	s := keepingAt(t, Renames)
	a := s.hide(16)
	s.want(Raise{Level: SafeDeletion}, nil)
	b := s.hide(17)
	s.want(DeleteTopic{Topic: s.want(topic("b", 1), nil).Topic.ID}, nil)
	state := restored(t, s.machine)
	if state.NameReused(a, "a") || state.NameReused(a, "c") || !state.NameReused(b, "b") || !state.NameReused(b, "a") {
		t.Errorf("vacated names: %v", state.vacated)
	}
	if s.want(UndeleteTopic{Topic: 16}, nil).Topic.Reused != 0 || s.want(UndeleteTopic{Topic: 17}, nil).Topic.Reused == 0 {
		t.Error("only b should count as reused")
	}
}

func TestUndeleteStopsIfTheNameHasPassedToOthers(t *testing.T) {
	for level, want := range map[id.Level]error{Renames: nil, SafeDeletion: ErrNewReaders} {
		s := keepingAt(t, level)
		s.want(allowRead("blue", "a"), nil)
		s.hide(16)
		s.want(UndeleteTopic{Topic: 16}, nil)
		s.hide(16)
		s.want(allowRead("red", "a"), nil)
		if err := (UndeleteTopic{Topic: 16}).Check(restored(t, s.machine)); !errors.Is(err, want) {
			t.Errorf("level %d: got %v, want %v", level, err, want)
		}
		s.want(UndeleteTopic{Topic: 16, AllowNewReaders: true}, nil)
	}
}

func TestStoredReadersAreBoundedAndKeepDenials(t *testing.T) {
	rules := readRules{ruleSubjects{}, ruleSubjects{{"User:zoe", "*"}: true}}
	for n := range 1000 {
		rules.allowed[ruleSubject{fmt.Sprint("User:", n), "*"}] = true
	}
	encoded := rules.encode()
	if got := decodeReadRules(encoded); len(encoded) > maxReadRulesBytes+2 || len(got.denied) != 1 || len(got.allowed) < 300 {
		t.Errorf("%d bytes with %d denials and %d permissions", len(encoded), len(got.denied), len(got.allowed))
	}
}

func TestQueueFollowsItsDeadLetterTopic(t *testing.T) {
	accept := map[string]string{DeadLettersEnable: "true"}
	for _, test := range []struct {
		level     id.Level
		successor map[string]string
		want      id.Topic
	}{{Renames, nil, "b"}, {SafeDeletion, nil, "c"}, {SafeDeletion, accept, "b"}} {
		s := keepingAt(t, test.level)
		s.want(AlterTopic{Topic: 17, Set: accept}, nil)
		s.want(open("q", 16), nil)
		s.want(chooseDeadLetters("b", ""), nil)
		s.hide(17)
		successor := topic("b", 1)
		successor.Settings = test.successor
		s.want(successor, nil)
		s.want(UndeleteTopic{Topic: 17, Name: "c"}, nil)
		if config, _ := s.machine.State().QueueConfig(1); config.DeadLetterTopic != test.want {
			t.Errorf("%+v: dead letters go to %q", test, config.DeadLetterTopic)
		}
	}
}
