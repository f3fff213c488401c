package catalog

import (
	"errors"
	"strings"
	"testing"

	"troupe/partitions/id"
)

func TestDeadLettersGainNoReadersByDefault(t *testing.T) {
	s := withTopics(t, SafeDefaults)
	alter := func(set string) AlterSettings {
		c := AlterSettings{Scope: ScopeGroup, Name: "q", Set: pairs(set), ChosenBy: &Principal{User: Operator}}
		return c.WithCopies(s.machine.State())
	}
	for _, topic := range []string{"a", "dead"} {
		s.want(allowRead("ann", topic), nil)
	}
	s.want(allowRead("bob", "public"), nil)
	s.want(alter(QueueDeadLetterTopic+"=dead"), nil)
	s.want(open("q", 16), nil)
	s.want(open("q", 17), ErrInvalidSetting)
	s.want(alter(QueueDeadLetterTopic+"=public"), ErrInvalidSetting)
	s.want(allowRead("eve", "dead"), nil)
	s.want(alter(QueueOrder+"=key"), nil) // a later ACL blocks no other change

	s.want(alter(QueueCopyRecords+"=false"), nil)
	s.want(alter(QueueDeadLetterTopic+"=public"), nil)
	s.want(alter(QueueCopyRecords+"=true "+QueueCopyProtection+"=true"), ErrInvalidSetting)
	s.want(alter(QueueCopyRecords+"=true"), nil)
	s.want(open("q", 17), nil)
}

func TestUpgradeCopiesJobsThatWouldExpire(t *testing.T) {
	s := withTopics(t, SafeDefaults-1)
	jobs := s.want(kafkaTopic("jobs", ""), nil).Topic.ID
	want := map[string]bool{"dead": true, "public": false, "chosen": false, "unlimited": false}
	for name := range want {
		set, topic := QueueDeadLetterTopic+"="+name, jobs
		if name == "chosen" {
			set += " " + QueueCopyRecords + "=false"
		} else if name == "unlimited" {
			topic = 16
		}
		s.want(AlterSettings{Scope: ScopeGroup, Name: name, Set: pairs(set)}, nil)
		s.want(open(name, topic), nil)
	}
	s.want(allowRead("bob", "public"), nil)
	s.want(Raise{Level: SafeDefaults}, nil)
	for name, copies := range want {
		if got := s.machine.State().QueueSettings(name).CopyRecords; got != copies {
			t.Errorf("queue %s copies its jobs: %v", name, got)
		}
	}
}

func TestFirstScheduledQueueNeedsTheOthersToHaveChosen(t *testing.T) {
	s := withTopics(t, SafeDefaults)
	s.want(open("typo", 16), nil)
	check := func(set string, visible bool, added ...id.TopicID) error {
		c := AlterSettings{Scope: ScopeGroup, Name: "q", Set: pairs(set)}
		return c.CheckUnscheduledQueues(s.machine.State(), added, func(string) bool { return visible })
	}
	const scheduled = QueueSchedule + "=" + ScheduleByTimestamp
	for _, visible := range []bool{false, true} {
		if err := check(scheduled, visible, 16); !errors.Is(err, ErrInvalidSetting) || strings.Contains(err.Error(), "typo") != visible {
			t.Errorf("visible %v: %v", visible, err)
		}
	}
	if err := errors.Join(check(scheduled, true, 17), check(QueueDelay+"=5s", true, 16)); err != nil {
		t.Error(err)
	}
	s.want(open("q", 16), nil)
	if check(scheduled, true) == nil {
		t.Error("an existing queue can be scheduled")
	}
	s.want(AlterSettings{Scope: ScopeGroup, Name: "typo", Set: pairs(QueueSchedule + "=none")}, nil)
	if err := check(scheduled, true); err != nil {
		t.Error(err)
	}
}
