package catalog

import (
	"errors"
	"slices"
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
		acl   PutRules
		waits bool
	}{{allowRead("eve", "dead"), false}, {allowRead("analyst", "*"), false}, {denyRead("analyst", "a"), true}} {
		s.want(later.acl, nil)
		if _, err := s.machine.State().CopiesLetters("q", s.machine.State().Topic("a")); (err != nil) != later.waits {
			t.Errorf("after %v: got %v", later.acl, err)
		}
	}
	if got := UnchosenReaders(slices.Concat(allowRead("eve", "dead").Rules, denyRead("eve", "a").Rules), "a", "dead"); len(got) != 1 {
		t.Errorf("a denied user counts as chosen: %v", got)
	}
	s.want(alter(QueueOrder+"=key"), nil) // a later ACL blocks no other change
	s.want(KeepDeletedTopics{}, nil)
	s.hide(16)
	s.want(UndeleteTopic{Topic: 16}, ErrNewReaders)
	s.want(UndeleteTopic{Topic: 16, AllowNewReaders: true}, nil)
	if copies, err := s.machine.State().CopiesLetters("q", s.machine.State().Topic("a")); !copies || err != nil {
		t.Errorf("after the readers were accepted: %v, %v", copies, err)
	}
	s.want(open("q", 17), ErrInvalidSetting) // they were accepted for one topic
	s.want(alter(QueueDeadLetterTopic+"=public"), ErrInvalidSetting)
	s.want(alter(QueueSharedTopics+"=*"), nil)
	s.want(open("q", 17), nil)

	s.want(alter(QueueCopyRecords+"=false "+QueueSharedTopics+"=other"), nil)
	s.want(alter(QueueCopyRecords+"=true"), ErrInvalidSetting)
}

func TestEarlierQueuesCopyJobsThatWouldExpire(t *testing.T) {
	s := withTopics(t, SafeDefaults-1)
	jobs := s.want(kafkaTopic("jobs", ""), nil).Topic
	want := map[string]bool{"dead": true, "public": false, "chosen": false, "unlimited": false, "shared": true}
	topicOf := func(queue string) *Topic {
		if queue == "unlimited" {
			return s.machine.State().Topic("a")
		}
		return jobs
	}
	for name := range want {
		set := QueueDeadLetterTopic + "=" + name + map[string]string{
			"chosen": " " + QueueCopyRecords + "=false", "shared": " " + QueueCopyRecords + "=true",
		}[name]
		s.want(AlterSettings{Scope: ScopeGroup, Name: name, Set: pairs(set)}, nil)
		s.want(open(name, topicOf(name).ID), nil)
	}
	s.want(allowRead("bob", "*"), nil)
	s.want(denyRead("bob", "jobs"), nil)
	s.want(denyRead("bob", "dead"), nil)
	s.want(Raise{Level: SafeDefaults}, nil)
	for name, copies := range want {
		if got, err := s.machine.State().CopiesLetters(name, topicOf(name)); got != copies || err != nil {
			t.Errorf("queue %s copies its jobs: %v, %v", name, got, err)
		}
	}
	shared := func() string { return s.machine.State().GroupSettings.At("shared")[QueueSharedTopics] }
	if shared() != sharedWith("jobs", "User:bob") {
		t.Errorf("readers are accepted for %q", shared())
	}
	s.want(allowRead("eve", "*"), nil)
	s.want(denyRead("eve", "jobs"), nil)
	if _, err := s.machine.State().CopiesLetters("shared", jobs); err == nil {
		t.Error("a later reader gets the copies")
	}
	if s.want(AlterSettings{Scope: ScopeGroup, Name: "shared", Unset: []string{QueueDeadLetterTopic}}, nil); shared() != "" {
		t.Errorf("without their dead-letter topic, readers are accepted for %q", shared())
	}
}

func TestDeadLettersAreNotCompacted(t *testing.T) {
	s := withTopics(t, SafeDefaults)
	s.want(AlterTopic{Topic: 17, Set: pairs(DeadLettersEnable + "=true")}, nil)
	s.want(AlterSettings{Scope: ScopeGroup, Name: "q", Set: pairs(QueueDeadLetterTopic + "=b"), ChosenBy: &Principal{User: Operator}}, nil)
	s.want(open("q", 16), nil)
	s.want(AlterTopic{Topic: 17, Set: pairs(CleanupPolicy + "=compact")}, ErrInvalidSetting)
	s.want(AlterTopic{Topic: 17, Set: pairs(CleanupPolicy + "=compact " + DeadLettersEnable + "=false")}, nil)
	s.want(AlterTopic{Topic: 17, Set: pairs(DeadLettersEnable + "=true")}, ErrInvalidSetting)
	choose := AlterSettings{Scope: ScopeGroup, Name: "other", Set: pairs(QueueDeadLetterTopic + "=b")}
	if err := choose.CheckLettersCompacted(s.machine.State()); !errors.Is(err, ErrInvalidSetting) {
		t.Errorf("choosing a compacted topic: %v", err)
	}

	s.want(kafkaTopic("inherits", DeadLettersEnable+"=true"), nil)
	s.want(AlterSettings{Scope: ScopeGroup, Name: "q", Set: pairs(QueueDeadLetterTopic + "=inherits"), ChosenBy: &Principal{User: Operator}}, nil)
	s.want(AlterSettings{Scope: ScopeCluster, Set: pairs("log.cleanup.policy=compact")}, ErrInvalidSetting)
}

func TestOnlyAdministratorsGainNothing(t *testing.T) {
	alter := func(principal string, p Permission) Rule {
		return Rule{Principal: principal, Host: "*", Resource: ResourceCluster, Operation: OperationAlter, Permission: p}
	}
	for want, cluster := range [][]Rule{
		{alter("User:ann", PermissionAllow), alter("User:bob", PermissionDeny)},
		{alter("User:ann", PermissionAllow), alter("User:ann", PermissionDeny)},
	} {
		rules := slices.Concat(allowRead("ann", "public").Rules, cluster)
		if got := GainedReaders(rules, "private", rules, "public"); len(got) != want {
			t.Errorf("with %v: got %v", cluster, got)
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
	s.want(KeepDeletedTopics{}, nil)
	s.hide(16)
	if check(scheduled, true) == nil {
		t.Error("a queue can be scheduled while its topic is deleted")
	}
	s.want(topic("a", 1), nil)
	s.want(AwaitTopics{Name: "typo", Topics: []id.Topic{"a"}, Stop: true}, nil)
	if names := s.machine.State().QueueTopicNames("typo"); len(names) != 1 {
		t.Errorf("the queue still depends on %v", names)
	}
	s.want(AlterSettings{Scope: ScopeGroup, Name: "typo", Set: pairs(QueueSchedule + "=none")}, nil)
	if err := check(scheduled, true); err != nil {
		t.Error(err)
	}
}
