package catalog

import (
	"strings"
	"testing"
)

func withProtection(t *testing.T) *story {
	s := withBucket(t)
	s.want(Raise{Level: Undo}, nil)
	return s
}

func TestProtectedTopicRejectsSettingsThatDeleteMore(t *testing.T) {
	const compact, tiered = "cleanup.policy=compact ", "remote.storage.enable=true "
	for _, c := range []struct {
		has, set, unset string
		want            error
	}{
		{"", "retention.ms=7", "", ErrProtected},
		{"", "retention.ms=8d max.message.bytes=1000", "", nil},
		{"", "retention.ms=-1", "", nil},
		{"retention.ms=-1", "retention.ms=999d", "", ErrProtected},
		{"retention.ms=8d", "", "retention.ms", ErrProtected},
		{"retention.ms=6d", "", "retention.ms", nil},
		{"", "retention.bytes=1TiB", "", ErrProtected},
		{"retention.bytes=2", "retention.bytes=1", "", ErrProtected},
		{"retention.bytes=2", "retention.bytes=3", "", nil},
		{"", compact, "", ErrProtected},
		{"", "cleanup.policy=", "", nil},
		{compact, "", "cleanup.policy", ErrProtected},
		{compact, "cleanup.policy=compact,delete", "", ErrProtected},
		{compact, "delete.retention.ms=1", "", ErrProtected},
		{compact + "min.compaction.lag.ms=1d", "", "min.compaction.lag.ms", ErrProtected},
		{compact, "retention.ms=7 min.cleanable.dirty.ratio=0.1", "", nil},
		{tiered, "local.retention.ms=1", "", nil},
		{tiered, "remote.storage.enable=false remote.log.delete.on.disable=true", "", ErrProtected},
		{tiered + "remote.log.delete.on.disable=true", "", "remote.storage.enable", ErrProtected},
		{"", "", DeletionProtection, ErrProtected},
		{"", "deletion.protection=false retention.ms=7", "", ErrProtected},
		{"", "deletion.protection=false max.message.bytes=1000", "", ErrProtected},
		{"retention.ms=1d", "deletion.protection=false retention.ms=1d", "", nil},
	} {
		s := withProtection(t)
		topic := s.want(kafkaTopic("t", c.has+" deletion.protection=true"), nil).Topic
		change := AlterTopic{Topic: topic.ID, Set: pairs(c.set), Unset: strings.Fields(c.unset)}
		s.want(change, c.want)
		s.want(AlterTopic{Topic: topic.ID, Set: pairs("deletion.protection=false")}, nil)
		s.want(change, nil)
	}
}

func TestProtectionCoversInheritedSettings(t *testing.T) {
	s := withProtection(t)
	s.want(setCluster("log.retention.ms=30d"), nil)
	topic := s.want(kafkaTopic("t", "deletion.protection=true"), nil).Topic
	if !topic.Effective().Retention.ByAge {
		t.Error("protection suspends the present retention")
	}
	for _, change := range []string{"log.retention.ms=29d", "log.retention.bytes=1", "log.cleanup.policy=compact"} {
		s.want(setCluster(change), ErrProtected)
	}
	s.want(AlterSettings{Scope: ScopeCluster, Unset: []string{"log.retention.ms"}}, ErrProtected)
	s.want(AlterTopic{Topic: topic.ID, Set: pairs("retention.ms=30d")}, nil)
	s.want(setCluster("log.retention.ms=1"), nil)
}

func TestProtectedCopyFollowsItsSourceUntilItIsLoaded(t *testing.T) {
	s := withProtection(t)
	create := kafkaTopic("t", "deletion.protection=true")
	create.Origin = &Origin{Backup: 1, Level: Undo, Mirror: true}
	topic := s.want(create, nil).Topic.ID
	s.want(DeleteTopic{Topic: topic}, ErrProtected)
	s.want(AlterTopic{Topic: topic, Set: pairs("retention.ms=2d")}, nil)
	s.want(AdvanceRestore{Topic: topic, To: RestoreLoaded}, nil)
	s.want(AlterTopic{Topic: topic, Set: pairs("retention.ms=1d")}, ErrProtected)
}

func TestGuardsRejectTopicDeletion(t *testing.T) {
	s := withBucket(t)
	s.refuse(kafkaTopic("t", "deletion.protection=true"), "feature level")
	s.refuse(setCluster("delete.topic.enable=false"), "feature level")
	s.want(Raise{Level: Undo}, nil)
	topic := s.want(kafkaTopic("t", "deletion.protection=true"), nil).Topic.ID
	s.want(setCluster("deleted.topic.retention.ms=1d"), nil)
	s.want(HideTopic{Topic: topic}, ErrProtected)
	s.want(DeleteTopic{Topic: topic}, ErrProtected)
	s.want(AlterTopic{Topic: topic, Set: pairs("deletion.protection=false")}, nil)
	s.want(setCluster("delete.topic.enable=false"), nil)
	s.want(HideTopic{Topic: topic}, ErrDeletionDisabled)
	s.want(DeleteTopic{Topic: topic}, ErrDeletionDisabled)
	s.want(setCluster("delete.topic.enable=true"), nil)
	s.want(DeleteTopic{Topic: topic}, nil)
}
