package catalog

import (
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

func chooseDeadLetters(topic, user string) AlterSettings {
	c := setQueue(QueueDeadLetterTopic, topic)
	c.ChosenBy = &Principal{User: user, Host: "h", Certified: true}
	return c
}

func allowRead(user, topic string) PutRules {
	return PutRules{Rules: []Rule{{
		Resource: ResourceTopic, Pattern: PatternLiteral, Name: topic, Principal: UserPrincipal + user, Host: "*",
		Operation: OperationRead, Permission: PermissionAllow,
	}}}
}

func TestTopicJoinsOnlyIfTheDeadLetterUserMayReadIt(t *testing.T) {
	s := withTopics(t, QueueKeys)
	s.want(allowRead("ann", "a"), nil)
	s.want(chooseDeadLetters("dead", "ann"), nil)
	s.want(open("q", 16, 17), queues.ErrInvalid)
	s.want(open("q", 16), nil)
	s.want(chooseDeadLetters("other", "bob"), queues.ErrInvalid)
	snapshot := hex.EncodeToString(s.machine.Snapshot())
	if want := "01" + "0171" + "03616e6e" + "0168" + "01"; !strings.HasPrefix(snapshot, "0b") ||
		!strings.HasSuffix(snapshot, want) {
		t.Errorf("snapshot %s, want format 11 with the last section %s", snapshot, want)
	}
	s.golden(snapshot)

	// Other changes keep the user, and so does the deletion of a share group, which leaves its settings.
	s.want(setQueue(QueueOrder, "key"), nil)
	s.want(setQueue(QueueDeadLetterTopic, "dead"), nil)
	s.want(DeleteQueue{Name: "q"}, nil)
	s.want(open("q", 17), queues.ErrInvalid)
	s.want(allowRead("ann", "b"), nil)
	s.want(open("q", 17), nil)

	// A topic that has joined stays.
	s.want(DeleteRules(allowRead("ann", "b")), nil)
	s.want(open("q", 17), nil)

	for _, forget := range []Command{
		AlterSettings{Scope: ScopeGroup, Name: "q", Unset: []string{QueueDeadLetterTopic}},
		setQueue(QueueDeadLetterTopic, ""), DeleteQueue{Name: "q", DropSettings: true},
	} {
		s.want(chooseDeadLetters("dead", Operator), nil)
		s.want(forget, nil)
		if s.machine.State().DeadLetterUsers.Len() != 0 {
			t.Errorf("%v keeps the user", forget)
		}
	}
}

func TestQueuesFromBeforeQueueKeys(t *testing.T) {
	s := withTopics(t, Queues)
	s.want(chooseDeadLetters("dead", "ann"), ErrLevel)
	s.want(OpenQueue{Name: "q", ReadCommitted: true}, ErrLevel)
	s.want(setQueue(QueueDeadLetterTopic, "dead"), nil)
	s.want(open("q", 16), nil)
	if config, _ := s.machine.State().QueueConfig(1); config.StoreKeys {
		t.Error("keys are stored below their feature level")
	}
	s.want(Raise{Level: QueueKeys}, nil)
	s.want(OpenQueue{Name: "q", Topics: []id.TopicID{17}, ReadCommitted: true}, nil)
	for q := range queues.ID(2) {
		if config, _ := s.machine.State().QueueConfig(q + 1); !config.StoreKeys || config.ReadCommitted {
			t.Errorf("got %+v", config)
		}
	}
}

// Kafka's tools can give a queue its settings before it exists, and `troupe queue alter` refuses such a queue.
func TestUnknownDeadLetterUserOfAQueueWithoutTopics(t *testing.T) {
	s := withTopics(t, Queues)
	s.want(setQueue(QueueDeadLetterTopic, "dead"), nil)
	s.want(Raise{Level: SafeDefaults}, nil)
	s.want(allowRead("ann", "a"), nil)
	if err := s.want(open("q", 16), queues.ErrInvalid).Err; !strings.Contains(err.Error(), "troupe queue create --dead-letters") {
		t.Errorf("got %v", err)
	}
}

func TestQueueKeysCommandFormats(t *testing.T) {
	for want, c := range map[string]Command{
		"0124" + "0171" + "0110" + "02" + "01": OpenQueue{
			Name: "q", Topics: []id.TopicID{16}, Time: 1, Earliest: true, ReadCommitted: true,
		},
		"0125" + "03" + "0171" + "0101610162" + "010163" + "03616e6e" + "0168" + "01": AlterSettings{
			Scope: ScopeGroup, Name: "q", Set: settings{"a": "b"}, Unset: []string{"c"},
			ChosenBy: &Principal{User: "ann", Host: "h", Certified: true},
		},
	} {
		b := Encode(c)
		if got, err := Decode(b); hex.EncodeToString(b) != want || !reflect.DeepEqual(got, c) {
			t.Errorf("%v is %x, want %s; decoded as %v, %v", c, b, want, got, err)
		}
		if _, err := decode(b, Queues); !errors.Is(err, partitions.ErrNewer) {
			t.Errorf("%v at the previous level: %v", c, err)
		}
	}
}
