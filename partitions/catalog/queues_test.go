package catalog

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// withTopics returns a catalog at the given level with the topics a (16) and b (17).
func withTopics(t *testing.T, level id.Level) *story {
	s := booted(t)
	s.want(Raise{Level: level}, nil)
	s.want(CreateTopic{Name: "a", Partitions: 1, Placements: PlaceOn(1, 7)}, nil)
	s.want(CreateTopic{Name: "b", Partitions: 1, Placements: PlaceOn(1, 7)}, nil)
	return s
}

func open(name string, topics ...id.TopicID) OpenQueue { return OpenQueue{Name: name, Topics: topics} }

func setQueue(name, value string) AlterSettings {
	return AlterSettings{Scope: ScopeGroup, Name: "q", Set: settings{name: value}}
}

// wantQueues checks what QueueConfig returns for the IDs from 1 on, and that a snapshot keeps it.
func (s *story) wantQueues(want ...string) {
	s.t.Helper()
	var got []string
	for q := queues.ID(1); ; q++ {
		config, deleted := s.machine.State().QueueConfig(q)
		if deleted {
			got = append(got, "deleted")
		} else if config == nil {
			break
		} else if s.machine.State().QueueID(config.Name, config.Topic) == q {
			got = append(got, fmt.Sprintf("%s/%d", config.Name, config.Topic))
		}
	}
	if d := cmp.Diff(want, got); d != "" {
		s.t.Fatalf("queues (-want +got):\n%s", d)
	}
	s.golden(hex.EncodeToString(s.machine.Snapshot()))
}

func TestQueueIDsAreNeverReused(t *testing.T) {
	s := withTopics(t, Queues)
	s.want(open("q", 17, 16, 17), nil)
	s.want(open("p", 16), nil)
	s.want(open("q", 16), nil)
	s.wantQueues("q/16", "q/17", "p/16")
	before := s.machine.State()

	s.want(DeleteQueue{Name: "q", Topics: []id.TopicID{16, 99}}, nil)
	s.want(open("q", 16), nil)
	s.wantQueues("deleted", "q/17", "p/16", "q/16")
	s.want(DeleteTopic{Topic: 16}, nil)
	s.wantQueues("deleted", "q/17", "deleted", "deleted")
	s.want(DeleteQueue{Name: "q"}, nil)
	s.want(DeleteQueue{Name: "q"}, queues.ErrUnknown)
	s.want(open("q", 17), nil)
	s.wantQueues("deleted", "deleted", "deleted", "deleted", "q/17")
	if s.machine.State().Queue("p") == nil {
		t.Error("a queue was deleted with its last topic")
	}
	if d := cmp.Diff([]string{"p", "q"}, before.QueuesOf(16)); d != "" || before.QueueID("q", 16) != 1 {
		t.Errorf("an earlier state has changed: %s", d)
	}
}

func TestQueueIDsSkipThoseOfALostMajority(t *testing.T) {
	for _, level := range []id.Level{Queues - 1, Queues} {
		s := withTopics(t, level)
		s.want(Succeed{Epoch: 1<<32 | 7, Survivor: 1}, nil)
		s.apply(Raise{Level: Queues})
		s.want(open("q", 16), nil)
		if got := s.machine.State().QueueID("q", 16); got != InheritedIDs+1 {
			t.Errorf("recovered at level %d: ID %d", level, got)
		}
	}
}

func TestOpenQueueRefuses(t *testing.T) {
	s := withTopics(t, Queues-1)
	s.want(open("q", 16), ErrLevel)
	s.want(Raise{Level: Queues}, nil)
	s.want(open("", 16), queues.ErrInvalid)
	s.want(open(strings.Repeat("q", MaxQueueNameBytes+1), 16), queues.ErrInvalid)
	s.want(open("q", 16, 99), partitions.ErrUnknownTopic)
	s.want(open("q", TopicID), queues.ErrInvalid)
	s.want(setQueue(QueueDeadLetterTopic, "b"), nil)
	s.want(open("q", 16, 17), queues.ErrInvalid)
	s.wantQueues()
	s.want(open("q", 16), nil)
	s.want(setQueue(QueueDeadLetterTopic, "a"), ErrInvalidSetting)

	for i := 1; i < queues.MaxPerTopic; i++ {
		s.want(open(fmt.Sprint(i), 16), nil)
	}
	s.want(open("more", 16), queues.ErrLimit)
	s.want(open("q", 16), nil)
	full := *s.machine.State()
	for i := 0; full.Queues.Len() < MaxQueues; i++ {
		full.Queues = full.Queues.With(fmt.Sprint(i), &Queue{})
	}
	if err := open("more", 17).Check(&full); !errors.Is(err, queues.ErrLimit) {
		t.Errorf("above MaxQueues: %v", err)
	}
}

func TestQueueConfigFollowsSettings(t *testing.T) {
	s := withTopics(t, Queues)
	s.want(open("q", 16), nil)
	config := func() *queues.Config {
		c, _ := s.machine.State().QueueConfig(s.machine.State().QueueID("q", 16))
		return c
	}
	defaults := &queues.Config{
		Name: "q", Topic: 16, LockDuration: 30 * time.Second, DeliveryLimit: 5, MaxLocks: 2000, Renew: true,
		MaxBackoff: 15 * time.Minute,
	}
	if d := cmp.Diff(defaults, config()); d != "" {
		t.Fatalf("defaults (-want +got):\n%s", d)
	}
	s.want(AlterSettings{Scope: ScopeGroup, Name: "q", Set: settings{
		QueueOffsetReset: "by_duration:P1DT2H3M4.5S", QueueIsolationLevel: "read_committed", QueueDeliveryLimit: "1",
		QueueMaxLocks: "1", QueueLockDuration: "12h", QueueRenew: "false", QueueBackoff: "1h", QueueOrder: "key",
		QueueDeadLetterTopic: "dead", QueueCopyRecords: "true",
	}}, nil)
	altered := &queues.Config{
		Name: "q", Topic: 16, Start: queues.StartByAge, StartAge: 26*time.Hour + 3*time.Minute + 4500*time.Millisecond,
		LockDuration: 12 * time.Hour, DeliveryLimit: 1, MaxLocks: 1, ReadCommitted: true, KeyOrder: true,
		Backoff: time.Hour, MaxBackoff: time.Hour, DeadLetterTopic: "dead", CopyRecords: true,
	}
	s.wantQueues("q/16")
	s.want(setQueue(QueueMaxBackoff, "59m"), ErrInvalidSetting)
	s.want(DeleteQueue{Name: "q"}, nil)
	s.want(open("q", 16), nil)
	if d := cmp.Diff(altered, config()); d != "" {
		t.Fatalf("altered (-want +got):\n%s", d)
	}
	s.want(DeleteQueue{Name: "q", DropSettings: true}, nil)
	s.want(open("q", 16), nil)
	if d := cmp.Diff(defaults, config()); d != "" {
		t.Fatalf("after DropSettings (-want +got):\n%s", d)
	}
}

func TestQueueSettingsByLevel(t *testing.T) {
	for _, c := range []struct {
		name, value   string
		before, after bool
	}{
		{QueueDeliveryLimit, "1", false, true}, {QueueDeliveryLimit, "1001", true, false},
		{QueueMaxLocks, "99", false, true}, {QueueMaxLocks, "10001", true, false},
		{QueueLockDuration, "999", false, false}, {QueueLockDuration, "13h", true, false},
		{QueueOffsetReset, "by_duration:P1W", true, false}, {QueueOffsetReset, "by_duration:PT", true, false},
		{QueueOffsetReset, "by_duration:pt1h", false, true}, {QueueOffsetReset, "earliest", true, true},
		{QueueOffsetReset, "by_duration:", false, false}, {QueueOffsetReset, "P1D", false, false},
		{QueueDeadLetterTopic, "a b", true, false}, {QueueDeadLetterTopic, "__groups", true, false},
		{QueueDeadLetterTopic, "", true, true}, {QueueHeartbeatInterval, "45s", true, false},
		{QueueBackoff, "1s", false, true}, {QueueMaxBackoff, "1s", false, true}, {QueueOrder, "key", false, true},
	} {
		before := withTopics(t, Queues-1).apply(setQueue(c.name, c.value)).Err
		after := withTopics(t, Queues).apply(setQueue(c.name, c.value)).Err
		if (before == nil) != c.before || (after == nil) != c.after {
			t.Errorf("%s=%s: below Queues: %v; at Queues: %v", c.name, c.value, before, after)
		}
	}
}

func TestEarlierQueueSettingsAreClamped(t *testing.T) {
	stored := settings{
		QueueDeliveryLimit: "5000", QueueMaxLocks: "50000", QueueLockDuration: "86400000",
		QueueOffsetReset: "by_duration:P1W", QueueHeartbeatInterval: "60000",
	}
	upgraded, restored := withTopics(t, Queues-1), withTopics(t, MinLevel)
	upgraded.want(AlterSettings{Scope: ScopeGroup, Name: "q", Set: stored}, nil)
	upgraded.want(Raise{Level: MinLevel}, nil)
	own := UpgradeGroupSettings(stored)
	restored.machine.State().ClampSessionTimeouts(own)
	restored.want(AlterSettings{Scope: ScopeGroup, Name: "q", Set: own}, nil)
	for _, s := range []*story{upgraded, restored} {
		s.want(setQueue(QueueRenew, "false"), nil)
		want := queues.Config{
			Name: "q", Start: queues.StartEarliest, LockDuration: queues.MaxDelay, DeliveryLimit: queues.MaxDeliveries,
			MaxLocks: queues.MaxLocks, MaxBackoff: 15 * time.Minute, StoreKeys: true, IsolateSuspects: true,
		}
		if d := cmp.Diff(want, s.machine.State().QueueSettings("q")); d != "" {
			t.Errorf("(-want +got):\n%s", d)
		}
	}
}

const goldenSnapshotQueues = "0a0ec1000000000000000000000000000000091204020201095f5f636174616c6f67ce0f0000000000" +
	"01010107000000000000000101070000000000000000000000000000100161000900000000010102070000000000000001020700" +
	"000000000000000004040000000111000307000000000000000107000000000000000100090000000001000000000001000000" +
	"01" + "02" + "0170" + "00" + "0171" + "01" + "10010a0201" // last ID; p without topics; q with topic 16

func TestQueuesSnapshotBytes(t *testing.T) {
	s := withTopics(t, Queues)
	s.want(DeleteTopic{Topic: 17}, nil)
	s.want(open("p"), nil)
	s.want(OpenQueue{Name: "q", Topics: []id.TopicID{16}, Time: 5, Earliest: true}, nil)
	s.golden(goldenSnapshotQueues)
	if at, partitions := s.machine.State().QueueOpened("q", 16); at != 5 || partitions != 1 {
		t.Errorf("opened at %d with %d partitions", at, partitions)
	}
	b := s.machine.Snapshot()
	if err := NewStateMachineAtLevel(Queues - 1).Restore(b); !errors.Is(err, partitions.ErrNewer) {
		t.Errorf("an older broker: %v", err)
	}
	for what, pair := range map[string][]byte{"ID 0": {16, 0}, "an unassigned ID": {16, 2}, "an unknown topic": {17, 1}} {
		if err := NewStateMachine().Restore(append(bytes.Clone(b[:len(b)-5]), pair[0], pair[1], 10, 2, 1)); !errors.Is(err, ErrInvalidSnapshot) {
			t.Errorf("%s: %v", what, err)
		}
	}
}
