package catalog

import (
	"errors"
	"testing"
)

func TestDeadLetterTopicGetsCopiesUnlessChosenOtherwise(t *testing.T) {
	state := withSafeDefaults(t).machine.State()
	for set, want := range map[string]string{
		QueueDeadLetterTopic + "=dead":                                "true",
		QueueDeadLetterTopic + "=dead " + QueueCopyRecords + "=false": "false",
		QueueOrder + "=key":                                           "",
	} {
		c := AlterSettings{Scope: ScopeGroup, Name: "mail", Set: pairs(set)}
		if got := c.WithCopies(state).Set[QueueCopyRecords]; got != want {
			t.Errorf("%s: copying is %q, want %q", set, got, want)
		}
	}
}

func TestQueueDoesNotLeaveItsLettersToInheritedRetention(t *testing.T) {
	s := withSafeDefaults(t)
	jobs := s.want(kafkaTopic("jobs", ""), nil).Topic.ID
	dead := s.want(kafkaTopic("dead", DeadLettersEnable+"=true"), nil).Topic.ID
	to := func(topic string) AlterSettings {
		return AlterSettings{Scope: ScopeGroup, Name: "mail", Set: settings{QueueDeadLetterTopic: topic}}
	}
	s.want(to("dead"), nil)
	s.want(open("mail", jobs), nil)
	expect := func(c AlterSettings, want error) {
		t.Helper()
		if err := c.CheckHeldLetters(s.machine.State()); !errors.Is(err, want) {
			t.Errorf("%+v: got %v, want %v", c, err, want)
		}
	}
	expect(to("dead"), nil)
	expect(to("other"), ErrInvalidSetting)
	expect(AlterSettings{Scope: ScopeGroup, Name: "mail", Unset: []string{QueueDeadLetterTopic}}, ErrInvalidSetting)
	s.want(AlterTopic{Topic: dead, Set: pairs("retention.ms=30d")}, nil)
	expect(to("other"), nil)
}
