package catalog

import (
	"math"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
)

// wantCompaction checks a topic's compaction settings, in the current state and after a snapshot.
func wantCompaction(t *testing.T, f *StateMachine, name id.Topic, want partitions.CompactionSettings) {
	t.Helper()
	for _, state := range []*State{f.State(), restored(t, f)} {
		if got := state.Topic(name).Effective().Compaction; got != want {
			t.Errorf("topic %s at level %d: got %+v, want %+v", name, state.Level, got, want)
		}
	}
}

var (
	noCompaction      partitions.CompactionSettings
	defaultCompaction = partitions.CompactionSettings{
		Enabled: true, DeleteRetention: day, MaxLag: math.MaxInt64, DirtyRatio: 0.5,
		SegmentBytes: 1 << 30, SegmentMillis: 7 * day,
	}
)

func topicWith(name id.Topic, s settings) CreateTopic {
	c := topic(name, 1)
	c.Settings = s
	return c
}

func TestUpgradeCompactsOnlyExplicitPolicies(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Access}, nil)
	legacy := s.want(topicWith("legacy", settings{RetentionBytes: sentinel}), nil).Topic
	s.want(Raise{Level: Operations}, nil)
	s.want(topicWith("explicit", settings{CleanupPolicy: "delete,compact"}), nil)
	s.want(topicWith("unlimited", settings{RetentionBytes: sentinel}), nil)
	before := s.machine.State()
	wantCompaction(t, s.machine, "explicit", noCompaction)

	s.want(Raise{Level: Compaction}, nil)
	wantCompaction(t, s.machine, "explicit", defaultCompaction)
	wantCompaction(t, s.machine, "legacy", noCompaction)
	wantCompaction(t, s.machine, "unlimited", noCompaction)
	if before.Topic("explicit").Compacted() {
		t.Error("raising the level changed an earlier state")
	}

	s.want(AlterTopic{Topic: legacy.ID, Set: settings{dirtyRatio: "0.5"}}, nil)
	wantCompaction(t, s.machine, "legacy", noCompaction)
	s.want(AlterTopic{Topic: legacy.ID, Set: settings{CleanupPolicy: "compact"}}, nil)
	wantCompaction(t, s.machine, "legacy", defaultCompaction)
	s.want(AlterTopic{Topic: legacy.ID, Set: settings{CleanupPolicy: "delete"}}, nil)
	wantCompaction(t, s.machine, "legacy", noCompaction)
}

func TestCompactionFollowsClusterDefaults(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Compaction}, nil)
	kafka := topicWith("kafka", settings{segmentMillis: "100"})
	kafka.InheritsRetention = true
	s.want(kafka, nil)
	s.want(topic("native", 1), nil)
	s.want(AlterSettings{Scope: ScopeCluster, Set: settings{
		"log.cleanup.policy": "compact", "log.cleaner.delete.retention.ms": "1", "log.cleaner.min.compaction.lag.ms": "2",
		"log.cleaner.max.compaction.lag.ms": "3", "log.cleaner.min.cleanable.ratio": "0.00001", "log.roll.ms": "4",
		"log.segment.bytes": "5MiB",
	}}, nil)
	wantCompaction(t, s.machine, "kafka", partitions.CompactionSettings{
		Enabled: true, DeleteRetention: 1, MinLag: 2, MaxLag: 3, DirtyRatio: 0.00001,
		SegmentBytes: 5 << 20, SegmentMillis: 100,
	})
	wantCompaction(t, s.machine, "native", noCompaction)
	wantCompaction(t, s.machine, Name, noCompaction)
}

func TestRestoreSuspendsCompaction(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Compaction}, nil)
	create := topicWith("t", settings{CleanupPolicy: "compact"})
	create.Origin = &Origin{Backup: 7, Level: Compaction}
	restoring := s.want(create, nil).Topic.ID
	for _, phase := range []RestorePhase{RestoreLoaded, RestoreConfirmed} {
		wantCompaction(t, s.machine, "t", noCompaction)
		s.want(AdvanceRestore{Topic: restoring, To: phase}, nil)
	}
	wantCompaction(t, s.machine, "t", defaultCompaction)
}
