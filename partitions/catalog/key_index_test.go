package catalog

import (
	"bytes"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
)

func TestAnIndexedTopicDeletesOnlyByItsOwnSettings(t *testing.T) {
	for _, c := range []struct{ cluster, own string }{
		{"log.retention.ms=1d", "retention.ms=-1"},
		{"log.retention.ms=-1 log.retention.bytes=1GiB", "retention.bytes=2GiB"},
		{"log.cleanup.policy=compact", "cleanup.policy=compact"},
		{"log.roll.ms=1h", "retention.ms=7d"},
	} {
		s := withSafeDefaults(t)
		s.want(setCluster(c.cluster), nil)
		topic := s.want(kafkaTopic("t", "key.index=sarama"), nil).Topic
		e := topic.Effective()
		if e.Retention != (partitions.Retention{}) || e.Compaction.Enabled || e.Keys != (batch.Placement{Partitioner: batch.Sarama, Partitions: 2}) {
			t.Errorf("%s: got %+v", c.cluster, e)
		}
		for _, v := range topic.Values() {
			if isRetention(v.Name) && (v.Inherited || v.Value != unlimited && v.Value != policyDelete) || topic.InheritedSettings()[RetentionMillis] != "" {
				t.Errorf("%s: the topic shows %+v", c.cluster, v)
			}
		}
		if !topic.IsGuard(KeyIndex) {
			t.Error("a request that omits the setting would reset it")
		}
		s.refuse(AlterTopic{Topic: topic.ID, Unset: []string{KeyIndex}}, "would inherit")
		s.refuse(AlterTopic{Topic: topic.ID, Set: pairs("key.index=none")}, "would inherit")
		s.want(AlterTopic{Topic: topic.ID, Set: pairs(c.own), Unset: []string{KeyIndex}}, nil)
	}
}

func TestAnIndexWakesNoRetention(t *testing.T) {
	s := withSafeDefaults(t)
	s.want(setCluster("log.cleanup.policy=compact"), nil)
	topic := s.want(kafkaTopic("t", "retention.ms=1d"), nil).Topic
	s.refuse(AlterTopic{Topic: topic.ID, Set: pairs("key.index=java")}, "set cleanup.policy on it too")
	s.want(AlterTopic{Topic: topic.ID, Set: pairs("key.index=java cleanup.policy=compact")}, nil)
}

func TestWhatAnIndexExcludes(t *testing.T) {
	s := withBucket(t)
	s.refuse(kafkaTopic("t", "key.index=java"), "feature level 31")
	s.want(Raise{Level: SafeDefaults}, nil)
	s.refuse(kafkaTopic("t", "key.index=true"), "none, java, librdkafka or sarama")
	s.refuse(tieredTopic("t", "key.index=java"), "tiered storage")
	topic := s.want(kafkaTopic("t", "key.index=java"), nil).Topic.ID
	s.refuse(AlterTopic{Topic: topic, Set: pairs(RemoteStorageEnable + "=true")}, "tiered storage")
	s.refuse(AlterTopic{Topic: topic, Set: pairs(DeadLettersEnable + "=true")}, "dead letters")
	s.want(AddPartitions{Topic: topic, Partitions: 3}, ErrInvalidPartitions)
	s.want(AddPartitions{Topic: topic, Partitions: 2}, nil)
}

func TestOnlyATopicThatWasAlwaysIndexedHasNoMisplacedKeys(t *testing.T) {
	s := withSafeDefaults(t)
	topic := s.want(kafkaTopic("t", "key.index=java"), nil).Topic
	if s.want(AlterTopic{Topic: topic.ID, Set: pairs("key.index=java retention.ms=1d")}, nil).Topic.MayMisplaceKeys() {
		t.Error("another setting counts as a change")
	}
	s.want(AlterTopic{Topic: topic.ID, Unset: []string{KeyIndex}}, nil)
	s.want(AlterTopic{Topic: topic.ID, Set: pairs("key.index=java")}, nil)
	restored := NewStateMachine()
	if err := restored.Restore(s.machine.Snapshot()); err != nil || !bytes.Equal(restored.Snapshot(), s.machine.Snapshot()) {
		t.Fatalf("the snapshot does not round-trip: %v", err)
	}
	if got := restored.State().Topic("t"); got.KeyIndexChanges != 2 || !got.MayMisplaceKeys() {
		t.Errorf("got %d changes", got.KeyIndexChanges)
	}
	copied := kafkaTopic("copy", "key.index=java")
	copied.Origin = &Origin{Backup: 1, Level: SafeDefaults, Inherited: pairs("retention.ms=1")}
	if got := s.want(copied, nil).Topic; !got.MayMisplaceKeys() || got.Settings[RetentionMillis] != "" {
		t.Errorf("a restored topic is %+v", got)
	}
}
