package catalog

import (
	"errors"
	"strings"
	"testing"

	"troupe/partitions/id"
)

func denyRead(user, topic string) PutRules {
	c := allowRead(user, topic)
	c.Rules[0].Permission = PermissionDeny
	return c
}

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
	for _, later := range []struct {
		acl  PutRules
		want error
	}{{allowRead("eve", "dead"), nil}, {allowRead("analyst", "*"), nil}, {denyRead("analyst", "a"), ErrNewReaders}} {
		s.want(later.acl, nil)
		if err := s.machine.State().CheckDeadLetters("q", s.machine.State().Topic("a")); !errors.Is(err, later.want) {
			t.Errorf("after %v: got %v, want %v", later.acl, err, later.want)
		}
	}
	s.want(alter(QueueOrder+"=key"), nil) // a later ACL blocks no other change
	s.want(KeepDeletedTopics{}, nil)
	s.hide(16)
	s.want(UndeleteTopic{Topic: 16}, ErrNewReaders)
	s.want(UndeleteTopic{Topic: 16, AllowNewReaders: true}, nil)

	s.want(alter(QueueCopyRecords+"=false"), nil)
	s.want(alter(QueueDeadLetterTopic+"=public"), nil)
	s.want(alter(QueueCopyRecords+"=true "+QueueCopyProtection+"=true"), ErrInvalidSetting)
	s.want(alter(QueueCopyRecords+"=true"), nil)
	s.want(open("q", 17), nil)
}

func TestUpgradeCopiesJobsThatWouldExpire(t *testing.T) {
	s := withTopics(t, SafeDefaults-1)
	jobs := s.want(kafkaTopic("jobs", ""), nil).Topic.ID
	want := map[string]bool{"dead": true, "public": false, "chosen": false, "unlimited": false, "shared": true}
	for name := range want {
		set, topic := QueueDeadLetterTopic+"="+name, jobs
		if name == "chosen" {
			set += " " + QueueCopyRecords + "=false"
		} else if name == "shared" {
			set += " " + QueueCopyRecords + "=true"
		} else if name == "unlimited" {
			topic = 16
		}
		s.want(AlterSettings{Scope: ScopeGroup, Name: name, Set: pairs(set)}, nil)
		s.want(open(name, topic), nil)
	}
	s.want(allowRead("bob", "*"), nil)
	s.want(denyRead("bob", "jobs"), nil)
	s.want(denyRead("bob", "dead"), nil)
	s.want(Raise{Level: SafeDefaults}, nil)
	if err := s.machine.State().CheckDeadLetters("shared", s.machine.State().Topic("jobs")); err != nil {
		t.Errorf("the upgrade has stopped dead letters: %v", err)
	}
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
	if err := check(scheduled, true, 17); err != nil {
		t.Error(err)
	}
	s.want(setQueue(QueueDelay, "5s"), nil)
	if check("", true, 16) == nil || s.machine.State().CheckWorkerOpen("q", 16) == nil {
		t.Error("a scheduled queue can add the topic")
	}
	s.want(setQueue(QueueDelay, "0"), nil)
	s.want(open("q", 16), nil)
	if check(scheduled, true) == nil {
		t.Error("an existing queue can be scheduled")
	}
	s.want(AlterSettings{Scope: ScopeGroup, Name: "typo", Set: pairs(QueueSchedule + "=none")}, nil)
	if err := check(scheduled, true); err != nil {
		t.Error(err)
	}
}
