package catalog

import (
	"encoding/hex"
	"errors"
	"maps"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

func TestRaise(t *testing.T) {
	s := newStory(t)
	s.want(Raise{Level: 2}, ErrInvalidCommand)
	s.want(Bootstrap{Cluster: 0xc1, Node: 7, At: 999}, nil)
	s.want(Enlist{Node: 8, Rack: "r"}, nil)
	s.want(Enlist{Node: 9}, nil)
	s.want(Dismiss{Node: 9}, nil)
	s.want(Enlist{Node: 10, Level: 2}, ErrLevel) // a level's commands are rejected until it is raised
	before := s.machine.State()
	s.want(Raise{Level: 1}, ErrLevel)
	s.want(Raise{Level: 2}, nil)
	s.want(Raise{Level: 2}, ErrLevel)
	want := map[id.Node]*Node{7: {State: Active, Level: 2}, 8: {State: Active, Rack: "r", Level: 2, Number: 1}, 9: {State: Gone, Number: 2}}
	if d := cmp.Diff(want, s.machine.State().Nodes); d != "" || s.machine.State().Level != 2 {
		t.Fatalf("at level %d, nodes (-want +got):\n%s", s.machine.State().Level, d)
	}
	if before.Level != 1 || before.Nodes[7].Level != 0 {
		t.Fatal("a state that was handed out changed")
	}

	s.want(Enlist{Node: 11}, ErrLevel) // an older release
	s.want(Enlist{Node: 8}, ErrLevel)
	s.want(Enlist{Node: 8, Level: 3}, nil)
	s.want(Drain{Node: 8, On: true}, nil)
	if d := cmp.Diff(&Node{State: Draining, Level: 3, Number: 1}, s.machine.State().Nodes[8]); d != "" {
		t.Fatalf("node 8 (-want +got):\n%s", d)
	}
}

// A cluster can begin at a level: both commands are applied, or none.
func TestBeginAtALevel(t *testing.T) {
	begin := Batch(Bootstrap{Cluster: 0xc1, Node: 7, At: 999}, 1000, Raise{Level: 2})
	machine := NewStateMachine()
	if r, ok := machine.Apply(0, begin).(Result); !ok || r.Err != nil || machine.State().Level != 2 || machine.State().Version != 2 {
		t.Fatalf("%+v, at level %d", r, machine.State().Level)
	}
	earlier := NewStateMachineAtLevel(FirstLevel)
	if err, _ := earlier.Apply(0, begin).(error); !errors.Is(err, partitions.ErrNewer) || earlier.State().Cluster != 0 {
		t.Fatalf("an earlier program: %v", err)
	}
}

// A release that does not support a level stops at the Raise, and at a snapshot of that level.
func TestEarlierProgramStops(t *testing.T) {
	for maxLevel, raised := range map[id.Level]id.Level{FirstLevel: 2, NewestLevel: NewestLevel + 1} {
		earlier := NewStateMachineAtLevel(maxLevel)
		earlier.Apply(0, Batch(Bootstrap{Cluster: 0xc1, Node: 7, At: 999}, 1000))
		before := earlier.State()
		err, _ := earlier.Apply(1, Batch(Raise{Level: raised}, 1000)).(error)
		if !errors.Is(err, partitions.ErrNewer) || earlier.State() != before {
			t.Errorf("level %d, known are those up to %d: %v", raised, maxLevel, err)
		}
		later := *before
		later.Level = raised
		if err := earlier.Restore(later.Snapshot()); !errors.Is(err, partitions.ErrNewer) || earlier.State() != before {
			t.Errorf("a snapshot of level %d, known are those up to %d: %v", raised, maxLevel, err)
		}
		if err := earlier.Restore(before.Snapshot()); err != nil {
			t.Errorf("a snapshot of the first level: %v", err)
		}
	}
}

// goldenSnapshotLevel is a catalog without user topics at feature level 2, with a broker that
// supports level 3.
const goldenSnapshotLevel = "0608c1000000000000000000000000000000" + // format, version 4, cluster, epoch
	"02" + "100202" + // level; next topic 16, replica 2, producer 1
	"01" + "01095f5f636174616c6f67" + "ce0f" + "00" + "00" + "01" + "01010700000000000000" + // __catalog, made at no level
	"01010700000000000000" + "00" + "00" + "00" + "00" + "00" + "00" + // on its founder; versions, no recovery, nothing fresh
	"00" + "02" + "0700000000000000" + "01" + "00" + "02" + "00" + "000000" + // none doomed; nodes: level, number, no listener
	"0800000000000000" + "01" + "0172" + "03" + "01" + "016b" + "8448" + "01" + // another, advertised at k:9220
	"02" // next number

func TestLevelSnapshotBytes(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: 2}, nil)
	s.want(Enlist{Node: 8, Rack: "r", Level: 3}, nil)
	s.want(Advertise{Node: 8, Kafka: Listener{Host: "k", Port: 9220, Advertised: true}}, nil)
	s.golden(goldenSnapshotLevel)
	const second = "0172" + "03" + "01" // rack, level and number of the second broker
	for what, wrong := range map[string]string{
		"a broker that knows less than the cluster's level": strings.Replace(goldenSnapshotLevel, second, "0172"+"01"+"01", 1),
		"two brokers of one number":                         strings.Replace(goldenSnapshotLevel, second, "0172"+"03"+"00", 1),
		"a number that is still to be given":                strings.Replace(goldenSnapshotLevel, second, "0172"+"03"+"02", 1),
	} {
		b, err := hex.DecodeString(wrong)
		if err != nil {
			t.Fatal(err)
		}
		if err := NewStateMachine().Restore(b); !errors.Is(err, ErrInvalidSnapshot) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// Every broker rejects a setting of a later level until the cluster has reached it, so the catalogs
// do not diverge.
func TestSettingWaitsForItsLevel(t *testing.T) {
	known := topicTable
	defer func() { topicTable = known }()
	topicTable = newTable(known, []Setting{{Name: "shade", Type: TypeString, words: []string{"dark", "light"}, since: 2}})
	s := booted(t)
	chosen := map[string]string{"shade": "Dark"}
	create := topic("orders", 1)
	create.Settings = chosen
	if err := create.Validate(); err != nil {
		t.Fatalf("some state takes it: %v", err)
	}
	if r := s.want(create, ErrInvalidSetting); !strings.Contains(r.Err.Error(), "needs feature level 2, but the cluster is at level 1") {
		t.Errorf("%v", r.Err)
	}
	s.want(topic("orders", 1), nil)
	s.want(AlterTopic{Topic: 16, Set: chosen}, ErrInvalidSetting)
	s.want(AlterTopic{Topic: 16, Unset: []string{"shade"}}, ErrInvalidSetting)
	s.want(Raise{Level: 2}, nil)
	altered := s.want(AlterTopic{Topic: 16, Set: chosen}, nil).Topic
	if !maps.Equal(altered.Settings, map[string]string{"shade": "dark"}) {
		t.Errorf("settings %v", altered.Settings)
	}
}

func TestEveryLevelIsDescribed(t *testing.T) {
	for l := MinLevel + 1; l <= NewestLevel; l++ {
		if Brings(l) == "" {
			t.Errorf("level %d", l)
		}
	}
	if Brings(0)+Brings(NewestLevel+1) != "" {
		t.Error("levels that are none are described")
	}
}
