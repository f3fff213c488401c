package catalog

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

func TestSettingsAreCanonical(t *testing.T) {
	for in, want := range map[string]string{
		"1048576": "1048576", "1MiB": "1048576", " 1 mib ": "1048576", "4MiB": "4194304", "1KiB": "1024", "500kB": "500000",
		"2048B": "2048", "1MB": "1000000",
	} {
		got, err := canonical(map[string]string{"max.message.bytes": in}, NewestLevel)
		if err != nil || got["max.message.bytes"] != want {
			t.Errorf("%q: %q, %v, want %q", in, got["max.message.bytes"], err, want)
		}
	}
	for _, c := range [][3]string{ // as Kafka 4.4 reads them back
		{"cleanup.policy", "delete, compact", "delete,compact"}, {"cleanup.policy", "compact,compact", "compact"}, {"cleanup.policy", "", ""},
		{"retention.ms", " +007 ", "7"}, {"retention.bytes", "-5", "-5"}, {"preallocate", "TRUE", "true"},
		{"min.cleanable.dirty.ratio", ".50", "0.5"}, {"min.cleanable.dirty.ratio", "1", "1.0"}, {"min.cleanable.dirty.ratio", "1e-5", "1.0E-5"},
		{"leader.replication.throttled.replicas", "0:1, 0:1", "0:1,0:1"},
	} {
		if got, err := canonical(map[string]string{c[0]: c[1]}, NewestLevel); err != nil || got[c[0]] != c[2] {
			t.Errorf("%s=%q: %q, %v, want %q", c[0], c[1], got[c[0]], err, c[2])
		}
	}
	got, err := canonical(map[string]string{"message.timestamp.type": "logappendtime", "replicas": "1"}, NewestLevel)
	if d := cmp.Diff(map[string]string{"message.timestamp.type": "LogAppendTime", "replicas": "1"}, got); d != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, d)
	}
}

func TestSettingsAreRefusedWithASentence(t *testing.T) {
	for _, c := range []struct{ name, value, sentence string }{
		{"max.message.bytes", "2GiB", "must be 0 to 2147483647"},
		{"max.message.bytes", "1.5MiB", "a whole number of bytes"},
		{"max.message.bytes", "64K", "a whole number of bytes such as 65536 or 64KiB"},
		{"max.message.bytes", "-1", "0 to 2147483647"},
		{"max.message.bytes", "9223372036854775807TiB", "0 to 2147483647"},
		{"max.message.bytes", "", "0 to 2147483647"},
		{"message.timestamp.type", "Now", "CreateTime or LogAppendTime"},
		{"replicas", "2", "must be 1, 3 or 5"},
		{"replicas", "7", "must be 1, 3 or 5"},
		{"replicas", "1B", "must be 1, 3 or 5"},
		{"retention.ms", "-2", "or -1 for no limit"},
		{"retention.ms", "7 years", "or -1 for no limit"},
		{"segment.bytes", "1048575", "1MiB or more"},
		{"cleanup.policy", "compact,", `"delete", "compact", "compact,delete" or empty`},
		{"compression.gzip.level", "0", "1 to 9, or -1"},
		{"min.cleanable.dirty.ratio", "NaN", "0 to 1"},
		{"preallocate", "yes", "true or false"},
		{"leader.replication.throttled.replicas", "*,0:1", "PARTITION:BROKER"},
		{"leader.replication.throttled.replicas", strings.Repeat("0:1,", 9000), "at most 32767"},
		{"max.mesage.bytes", "1", "closest match: max.message.bytes"},
		{"retention.m", "1", "closest match: retention.ms"},
		{strings.Repeat("y", 1000), "1", "unknown setting"},
	} {
		_, err := canonical(map[string]string{c.name: c.value}, NewestLevel)
		if !errors.Is(err, ErrInvalidSetting) || !strings.Contains(err.Error(), c.sentence) {
			t.Errorf("%s=%s: %v, want ErrInvalidSetting with %q", c.name, c.value, err, c.sentence)
		}
	}
}

func TestEffectiveSettings(t *testing.T) {
	none, chosen := &Topic{}, &Topic{Partitions: []Assignment{{Replicas: make([]partitions.Placed, 3)}}, Settings: map[string]string{
		"max.message.bytes": "2048", "message.timestamp.type": "LogAppendTime"}}
	if d := cmp.Diff(partitions.Settings{MaxBatchBytes: 1 << 20}, none.Effective()); d != "" {
		t.Errorf("defaults (-want +got):\n%s", d)
	}
	if d := cmp.Diff(partitions.Settings{MaxBatchBytes: 2048, AppendTime: true}, chosen.Effective()); d != "" {
		t.Errorf("chosen (-want +got):\n%s", d)
	}
	for name, want := range map[string]Value{
		"max.message.bytes": {Value: "2048", Chosen: true}, "message.timestamp.after.max.ms": {Value: "-1"}, "replicas": {Value: "3"},
		"retention.ms": {Value: "-1"}, "segment.bytes": {Value: "1073741824"}, "min.insync.replicas": {Value: "2"},
	} {
		if got := valueOf(chosen.Values(), name); got.Value != want.Value || got.Chosen != want.Chosen {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

func valueOf(all []Value, name string) Value {
	return all[slices.IndexFunc(all, func(v Value) bool { return v.Name == name })]
}

// Released brokers apply the same commands below KafkaParity, and reject these values.
func TestWiderRangesWaitForTheirLevel(t *testing.T) {
	for _, c := range [][2]string{
		{"max.message.bytes", "1023"}, {"max.message.bytes", "4194305"}, {"message.timestamp.after.max.ms", "0"},
		{"retention.ms", "0"}, {"retention.ms", "-01"}, {"retention.bytes", "0"}, {"retention.bytes", "-2"}, {"segment.bytes", "1MiB"},
		{"segment.ms", "59999"}, {"cleanup.policy", "delete"}, {"message.timestamp.type", " CreateTime"},
	} {
		given := map[string]string{c[0]: c[1]}
		if _, err := canonical(given, Access); !errors.Is(err, ErrInvalidSetting) {
			t.Errorf("%v at level %d: %v", given, Access, err)
		}
		if _, err := canonical(given, KafkaParity); err != nil {
			t.Errorf("%v: %v", given, err)
		}
	}
}

// Topics created before far-future timestamps were rejected still accept them, unless configured
// otherwise.
func TestMostAheadFollowsWhenTheTopicWasMade(t *testing.T) {
	s := booted(t)
	s.want(topic("old", 1), nil)
	s.want(Raise{Level: 2}, nil)
	s.want(topic("new", 1), nil)
	for _, c := range []struct {
		name, value, shown string
		want               int64
		unset              bool
	}{
		{name: "old", shown: "-1"},
		{name: "new", shown: "3600000", want: 3_600_000},
		{name: "old", value: "1d", shown: "86400000", want: 86_400_000},
		{name: "new", value: "-1", shown: "-1"},
		{name: "old", unset: true, shown: "-1"},
		{name: "new", unset: true, shown: "3600000", want: 3_600_000},
	} {
		state := s.machine.State()
		change := AlterTopic{Topic: state.Topic(id.Topic(c.name)).ID}
		if c.value != "" {
			change.Set = map[string]string{maxAheadSetting: c.value}
		}
		if c.unset {
			change.Unset = []string{maxAheadSetting}
		}
		if c.unset || c.value != "" {
			s.want(change, nil)
		}
		restored := NewStateMachine()
		if err := restored.Restore(s.machine.Snapshot()); err != nil {
			t.Fatal(err)
		}
		got := restored.State().Topic(id.Topic(c.name))
		if e := got.Effective(); e.MostAhead != c.want || valueOf(got.Values(), maxAheadSetting).Value != c.shown {
			t.Errorf("%+v: %d, shown as %s", c, e.MostAhead, valueOf(got.Values(), maxAheadSetting).Value)
		}
	}
	s.want(AlterTopic{Topic: s.machine.State().Topic("new").ID, Set: map[string]string{timestampType: appendTime}}, nil)
	if e := s.machine.State().Topic("new").Effective(); e.MostAhead != 0 {
		t.Errorf("with the leader's own times: %d", e.MostAhead)
	}
}

func TestRetentionSettings(t *testing.T) {
	type kept = partitions.Retention
	for _, c := range []struct {
		policy, age, bytes string
		want               kept
	}{
		{"delete", "7d", "1GiB", kept{ByAge: true, Millis: 604_800_000, BySize: true, Bytes: 1 << 30}},
		{"delete", " 36 H ", "500", kept{ByAge: true, Millis: 129_600_000, BySize: true, Bytes: 500}},
		{"delete", "1500ms", "-1", kept{ByAge: true, Millis: 1500}},
		{"delete", "-1", "1MiB", kept{BySize: true, Bytes: 1 << 20}},
		{"delete", "0", "0", kept{ByAge: true, BySize: true}},
		{"delete", "9223372036854775807", "-2", kept{ByAge: true, Millis: math.MaxInt64}}, // how Kafka's tools express no limit
		{"compact,delete", "-1", "-1", kept{}},
		{"compact,delete", "1", "2", kept{ByAge: true, Millis: 1, BySize: true, Bytes: 2}},
		{"compact", "1", "2", kept{}},
		{"", "1", "2", kept{}},
	} {
		chosen, err := canonical(map[string]string{CleanupPolicy: c.policy, RetentionMillis: c.age, RetentionBytes: c.bytes}, NewestLevel)
		if got := (&Topic{Settings: chosen}).Effective().Retention; got != c.want || err != nil {
			t.Errorf("%+v: %+v, %v", c, got, err)
		}
	}
}

func TestEveryDefaultIsAllowed(t *testing.T) {
	for _, table := range []settingTable{topicTable, clusterTable, groupTable} {
		last := ""
		for _, s := range table {
			if got, err := s.Canonical(s.Default); s.Default != "" && (err != nil || got != s.Default) {
				t.Errorf("%s: default %q becomes %q, %v", s.Name, s.Default, got, err)
			}
			if s.Name <= last {
				t.Errorf("%s comes after %s", s.Name, last)
			}
			last = s.Name
		}
		if len(table) > maxSettingsPerCommand {
			t.Errorf("a snapshot cannot hold all %d settings", len(table))
		}
	}
	if got := len(topicTable) - 1 - len(schemaSettings) - len(protectionSettings) - len(keyIndexSettings); got != 37 {
		t.Errorf("%d topic settings besides replicas, Kafka 4.4 has 37", got)
	}
}
