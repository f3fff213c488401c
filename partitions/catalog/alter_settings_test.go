package catalog

import (
	"bytes"
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/id"
)

type settings = map[string]string

// restored returns the state after a round trip through a snapshot.
func restored(t *testing.T, f *StateMachine) *State {
	t.Helper()
	again := NewStateMachine()
	if err := again.Restore(f.Snapshot()); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(again.Snapshot(), f.Snapshot()) {
		t.Fatal("the restored state has another snapshot")
	}
	return again.State()
}

func TestOnlyNewKafkaTopicsInheritRetention(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Access}, nil)
	s.want(topic("released", 1), nil)
	inheriting := topic("kafka", 1)
	inheriting.InheritsRetention = true
	defaults := AlterSettings{Scope: ScopeCluster, Set: settings{"log.retention.ms": "1h", "message.max.bytes": "5000"}}
	s.want(inheriting, ErrLevel)
	s.want(defaults, ErrLevel)
	s.want(Raise{Level: KafkaParity}, nil)
	s.want(topic("native", 1), nil)
	s.want(inheriting, nil)
	check := func(name id.Topic, millis int64, batchBytes int) {
		t.Helper()
		for _, state := range []*State{s.machine.State(), restored(t, s.machine)} {
			got := state.Topic(name).Effective()
			inherited := millis > 0 && state.Topic(name).Settings[RetentionMillis] == ""
			if want := (partitions.Retention{ByAge: millis > 0, Millis: millis, Inherited: inherited}); got.Retention != want || got.MaxBatchBytes != batchBytes {
				t.Errorf("%s: %+v, want %+v and batches of %d bytes", name, got, want, batchBytes)
			}
		}
	}
	check("released", 0, 1048576)
	check("native", 0, 1048588)
	check("kafka", 604_800_000, 1048588)

	s.want(defaults, nil)
	inheriting.Name = "later"
	s.want(inheriting, nil)
	check("released", 0, 5000)
	check("native", 0, 5000)
	check("kafka", 3_600_000, 5000)
	check("later", 3_600_000, 5000)
	check(Name, 0, 1048576)

	s.want(AlterTopic{Topic: s.machine.State().Topic("later").ID, Set: settings{RetentionMillis: "-1"}}, nil)
	s.want(AlterSettings{Scope: ScopeCluster, Unset: []string{"log.retention.ms", "message.max.bytes"}}, nil)
	check("kafka", 604_800_000, 1048588)
	check("later", 0, 1048588)
}

func TestUpgradeKeepsTheSentinel(t *testing.T) {
	for _, c := range []struct {
		about  string
		alter  AlterTopic
		stored settings
		shown  settings
	}{
		{"another setting", AlterTopic{Set: settings{"flush.ms": "1"}},
			settings{RetentionBytes: sentinel, "flush.ms": "1"}, settings{CleanupPolicy: "compact", "flush.ms": "1"}},
		{"a retention time", AlterTopic{Set: settings{RetentionMillis: "5"}},
			settings{RetentionBytes: sentinel, RetentionMillis: "5"}, settings{CleanupPolicy: "compact,delete", RetentionMillis: "5"}},
		{"the policy", AlterTopic{Set: settings{CleanupPolicy: "compact"}}, settings{CleanupPolicy: "compact"}, nil},
		{"the default policy", AlterTopic{Unset: []string{CleanupPolicy}}, nil, nil},
		{"the policy and the number", AlterTopic{Set: settings{CleanupPolicy: "delete", RetentionBytes: sentinel}},
			settings{CleanupPolicy: "delete", RetentionBytes: sentinel}, nil},
		{"a size", AlterTopic{Set: settings{RetentionBytes: "5"}}, settings{RetentionBytes: "5"}, nil},
	} {
		s := booted(t)
		s.want(Raise{Level: Access}, nil)
		create := topic("old", 1)
		create.Settings = settings{RetentionBytes: sentinel}
		c.alter.Topic = s.want(create, nil).Topic.ID
		if !restored(t, s.machine).Topic("old").LegacyPolicy {
			t.Fatal("a released snapshot loses the policy")
		}
		s.want(Raise{Level: KafkaParity}, nil)
		create.Name = "new"
		if got := s.want(create, nil).Topic.KafkaSettings(); !maps.Equal(got, create.Settings) {
			t.Fatalf("a new topic with that number is shown as %v", got)
		}
		s.want(c.alter, nil)
		got := restored(t, s.machine).Topic("old")
		if c.shown == nil {
			c.shown = c.stored
		}
		if !maps.Equal(got.Settings, c.stored) || !maps.Equal(got.KafkaSettings(), c.shown) {
			t.Errorf("setting %s: stored %v, shown %v; want %v, %v", c.about, got.Settings, got.KafkaSettings(), c.stored, c.shown)
		}
	}
}

func TestSettingsOfBrokersAndGroups(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: KafkaParity}, nil)
	for _, c := range []AlterSettings{
		{Scope: ScopeCluster, Set: settings{LeaderThrottledRate: "1000"}},
		{Scope: ScopeBroker, Name: "2", Set: settings{LeaderThrottledRate: "2kB"}},
		{Scope: ScopeGroup, Name: "g", Set: settings{GroupSessionTimeout: "50s"}},
		{Scope: ScopeGroup, Name: "gone", Set: settings{GroupSessionTimeout: "50s"}},
		{Scope: ScopeGroup, Name: "gone", Unset: []string{GroupSessionTimeout}},
	} {
		s.want(c, nil)
	}
	for _, c := range []AlterSettings{
		{Scope: 9, Set: settings{LeaderThrottledRate: "1"}},
		{Scope: ScopeBroker, Name: "02", Set: settings{LeaderThrottledRate: "1"}},
		{Scope: ScopeBroker, Name: "2", Set: settings{"log.retention.ms": "1"}},
		{Scope: ScopeCluster, Set: settings{MinInsyncReplicas: "3"}},
		{Scope: ScopeCluster, Set: settings{"log.cleaner.min.compaction.lag.ms": "2", "log.cleaner.max.compaction.lag.ms": "1"}},
		{Scope: ScopeGroup, Name: "g", Set: settings{GroupHeartbeatInterval: "50000"}},
		{Scope: ScopeGroup, Name: "", Set: settings{GroupSessionTimeout: "50000"}},
		{Scope: ScopeGroup, Name: "g"},
	} {
		s.want(c, ErrInvalidSetting)
	}
	state := restored(t, s.machine)
	one, _ := state.BrokerNumber(1, LeaderThrottledRate)
	two, _ := state.BrokerNumber(2, LeaderThrottledRate)
	session, _ := state.GroupNumber("g", GroupSessionTimeout)
	if d := cmp.Diff([]int64{1000, 2000, 50_000, 1}, []int64{one, two, session, int64(state.GroupSettings.Len())}); d != "" {
		t.Errorf("rates, session timeout, groups with settings (-want +got):\n%s", d)
	}
}

func TestMinInsyncReplicasNeedsNoMoreThanAMajority(t *testing.T) {
	for _, c := range []struct {
		wanted   int64
		replicas int
		ok       bool
	}{{1, 1, true}, {2, 1, true}, {2, 3, true}, {3, 3, false}, {7, 3, false}, {3, 5, true}, {4, 5, false}} {
		if err := checkMinInsync(c.wanted, c.replicas); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

const goldenSnapshotParity = "080cc100000000000000000000000000000004110302" + // format, version 6, cluster, epoch, level, next ids
	"0201095f5f636174616c6f67ce0f0000000001010107000000000000000101070000000000000000000000000000" + // __catalog
	"100161a41304010000" + // a: created, level 4, inherits retention, no legacy policy, no settings
	"01010207000000000000000102070000000000000000000404000000" + // its partition
	"0001070000000000000001000400000000010000" + // no doomed, one node, next number, no security
	"010e6e756d2e706172746974696f6e730132" + // cluster settings
	"010130010e6e756d2e696f2e746872656164730133" + // broker 0
	"010167011573747265616d732e61737369676e6f722e6e616d6506737469636b79" + // group g
	"0100" // Kafka addresses: per broker, no setups

func TestSnapshotWithSettingsIsGolden(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: KafkaParity}, nil)
	create := topic("a", 1)
	create.InheritsRetention = true
	s.want(create, nil)
	s.want(AlterSettings{Scope: ScopeCluster, Set: settings{NumPartitions: "2"}}, nil)
	s.want(AlterSettings{Scope: ScopeBroker, Name: "0", Set: settings{"num.io.threads": "3"}}, nil)
	s.want(AlterSettings{Scope: ScopeGroup, Name: "g", Set: settings{"streams.assignor.name": "sticky"}}, nil)
	s.golden(goldenSnapshotParity)
}

func TestStreamsSettingsOfSafeDefaults(t *testing.T) {
	set := func(name, value string) AlterSettings {
		return AlterSettings{Scope: ScopeGroup, Name: "g", Set: settings{name: value}}
	}
	interval, warmups := set("streams.task.offset.interval.ms", "15000"), set("streams.num.warmup.replicas", "20")
	emptyTag := set("streams.rack.aware.assignment.tags", "zone, ,rack")
	s := withTopics(t, SafeDefaults-1)
	s.want(interval, ErrInvalidSetting)
	s.want(warmups, ErrInvalidSetting)
	s.want(emptyTag, nil)
	s.want(Raise{Level: SafeDefaults}, nil)
	s.want(interval, nil)
	s.want(warmups, nil)
	s.want(emptyTag, ErrInvalidSetting)
	s.want(set("streams.rack.aware.assignment.tags", ""), nil)
}
