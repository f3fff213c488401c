package catalog

import (
	"fmt"
	"testing"

	"troupe/partitions/id"
)

func withSafeDefaults(t *testing.T) *story {
	s := withBucket(t)
	s.want(Raise{Level: SafeDefaults}, nil)
	return s
}

func TestHolders(t *testing.T) {
	s := withSafeDefaults(t)
	s.want(setCluster("deleted.topic.retention.ms=1d"), nil)
	jobs := s.want(kafkaTopic("jobs", ""), nil).Topic.ID
	dead := s.want(kafkaTopic("dead", DeadLettersEnable+"=true"), nil).Topic.ID
	expect := func(topic id.TopicID, want string) {
		t.Helper()
		if got := fmt.Sprint(s.machine.State().Holders(topic)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	letters := AlterSettings{Scope: ScopeGroup, Name: "mail", Set: settings{QueueDeadLetterTopic: "dead"}}
	s.want(letters, nil)
	expect(dead, "[]")
	s.want(open("mail", jobs), nil)
	expect(jobs, "[{mail 1}]")
	expect(dead, "[{__redrive.mail 0}]")
	s.want(open(RedrivePrefix+"mail", dead), nil)
	expect(dead, "[{__redrive.mail 2}]")
	s.hide(jobs)
	expect(jobs, "[{mail 1}]")
	s.want(DeleteQueue{Name: "mail"}, nil)
	expect(jobs, "[]")
	expect(dead, "[]")
}

func TestDeadLettersKeepTheSettingThatHoldsThem(t *testing.T) {
	s := withSafeDefaults(t)
	jobs := s.want(kafkaTopic("jobs", ""), nil).Topic.ID
	dead := s.want(kafkaTopic("dead", DeadLettersEnable+"=true"), nil).Topic.ID
	s.want(AlterSettings{Scope: ScopeGroup, Name: "mail", Set: settings{QueueDeadLetterTopic: "dead"}}, nil)
	s.want(open("mail", jobs), nil)
	unset := AlterTopic{Topic: dead, Unset: []string{DeadLettersEnable}}
	for _, value := range []string{"true", "false"} {
		s.want(AlterTopic{Topic: dead, Set: settings{DeadLettersEnable: value}}, nil)
		if !s.machine.State().Topic("dead").IsGuard(DeadLettersEnable) {
			t.Errorf("a request that omits the setting would reset %s", value)
		}
		s.want(unset, ErrInvalidSetting)
	}
	unset.Set = pairs("retention.ms=1d")
	s.want(unset, nil)
}

func TestProtectedTopicKeepsHoldingJobs(t *testing.T) {
	s := withSafeDefaults(t)
	topic := s.want(kafkaTopic("t", "deletion.protection=true"), nil).Topic.ID
	s.want(open("mail", topic), nil)
	s.want(AlterTopic{Topic: topic, Set: pairs("retention.ms=30d")}, ErrProtected)
	s.want(AlterTopic{Topic: topic, Set: pairs("retention.ms=-1")}, nil)
}

func TestRestoredTopicThatInheritsNothingGetsTheOriginalsRetention(t *testing.T) {
	s := withSafeDefaults(t)
	create := kafkaTopic("t", "")
	create.InheritsRetention = false
	create.Origin = &Origin{Backup: 1, Level: SafeDefaults, Inherited: settings{RetentionMillis: "1000"}}
	if got := s.want(create, nil).Topic.Settings[RetentionMillis]; got != "1000" {
		t.Errorf("it has retention.ms=%q", got)
	}
}

func TestRestoredTopicStillInheritsItsRetention(t *testing.T) {
	for original, inherits := range map[string]bool{"1d": true, "7d": true, "8d": true, "-1": false} {
		s := withSafeDefaults(t)
		create := kafkaTopic("t", "")
		create.Origin = &Origin{Backup: 1, Level: SafeDefaults, Inherited: settings{RetentionMillis: original}}
		if got := s.want(create, nil).Topic.resumed().Retention; got.Inherited != inherits {
			t.Errorf("the original inherited %s: %+v", original, got)
		}
	}
}

func TestUndeletedTopicInheritsAtLeastItsFormerRetention(t *testing.T) {
	s := withSafeDefaults(t)
	s.want(setCluster("deleted.topic.retention.ms=1d"), nil)
	s.want(setCluster("log.retention.ms=6000"), nil)
	topic := s.want(kafkaTopic("t", ""), nil).Topic.ID
	s.hide(topic)
	s.want(setCluster("log.retention.ms=5000"), nil)
	s.want(UndeleteTopic{Topic: topic}, nil)
	for _, step := range []struct{ cluster, want int64 }{{5000, 6000}, {7000, 7000}, {1000, 6000}} {
		s.want(setCluster(fmt.Sprint("log.retention.ms=", step.cluster)), nil)
		restored := NewStateMachine()
		if err := restored.Restore(s.machine.Snapshot()); err != nil {
			t.Fatal(err)
		}
		for _, state := range []*State{s.machine.State(), restored.State()} {
			if got := state.Topics.At(topic).Effective().Retention; !got.Inherited || got.Millis != step.want {
				t.Errorf("with a default of %d: %+v, want an inherited %d", step.cluster, got, step.want)
			}
		}
	}
}
