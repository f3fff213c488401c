package catalog

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"troupe/partitions/queues"
)

// marks lists the copies as name:source.
func (s *story) marks() string {
	var all []string
	for _, m := range s.machine.State().Security.CopiedRules {
		all = append(all, fmt.Sprint(m.Name, ":", m.Source))
	}
	for _, m := range s.machine.State().Security.CopiedUsers {
		all = append(all, fmt.Sprint(m.Name, ":", m.Source))
	}
	return strings.Join(all, " ")
}

func (s *story) wantMarks(want string) {
	s.t.Helper()
	if got := s.marks(); got != want {
		s.t.Fatalf("copies are %q, want %q", got, want)
	}
}

func salted(salt string) []Credential {
	c := credential(ScramSHA256, "k")
	c.Salt = []byte(strings.Repeat(salt, 16))
	return []Credential{c}
}

func annReads(topics ...string) (all []Rule) {
	for _, topic := range topics {
		all = append(all, allowRead("ann", topic).Rules...)
	}
	return all
}

func TestCopiesAreMarkedAndOwnEntriesStay(t *testing.T) {
	s := withTopics(t, SafeDefaults-1)
	s.want(PutRules{annReads("own")}, nil)
	s.want(PutCredentials{"ops", salted("o")}, nil)
	s.want(CopyRules{7, annReads("a")}, ErrLevel)
	s.want(Raise{SafeDefaults}, nil)
	s.want(CopyRules{7, annReads("a", "b", "b", "c", "own")}, nil)
	s.want(CopyRules{8, annReads("a")}, nil)
	s.want(CopyUser{7, "ops", salted("x")}, nil)
	s.want(CopyUser{7, "ann", append(salted("1"), credential(ScramSHA512, "k"))}, nil)
	s.want(CopyUser{7, "ann", salted("2")}, nil)
	s.want(CopyUser{8, "ann", salted("3")}, nil)
	s.wantMarks("a:7 b:7 c:7 ann:7")
	users := s.machine.State().Security.Users
	if ann, ops := users.At("ann").Credentials, users.At("ops").Credentials; len(ann) != 1 || ann[0].Salt[0] != '2' || ops[0].Salt[0] != 'o' {
		t.Errorf("ann has %v, and ops %v", ann, ops)
	}
	s.want(PutRules{annReads("a")}, nil)
	s.want(DeleteRules{annReads("c")}, nil)
	snapshot := hex.EncodeToString(s.machine.Snapshot())
	if want := "01" + "01" + "0700000000000000" + "01" + "03616e6e" + "0700000000000000" + "00"; !strings.HasPrefix(snapshot, "14") ||
		!strings.HasSuffix(snapshot, want) {
		t.Errorf("snapshot %s, want format 20 with the last two sections %s", snapshot, want)
	}
	s.golden(snapshot)
	s.want(PutCredentials{"ann", salted("4")}, nil)
	s.wantMarks("b:7")
}

func TestUpgradedStandbyLearnsWhatItCopied(t *testing.T) {
	s := withTopics(t, SafeDefaults-1)
	mirror := topic("mirror", 1)
	mirror.Origin = &Origin{Backup: 1, Mirror: true}
	s.want(mirror, nil)
	s.want(PutRules{annReads("a", "b")}, nil)
	s.want(RestoreUser{"ann", salted("1")}, nil)
	s.want(RestoreUser{"ben", salted("1")}, nil)
	s.want(Raise{SafeDefaults}, nil)
	s.wantMarks("a:0 b:0 ann:0 ben:0")
	s.want(CopyRules{7, annReads("a")}, nil)
	s.want(CopyUser{7, "ann", salted("1")}, nil)
	s.want(CopyUser{7, "ben", salted("2")}, nil)
	s.wantMarks("a:7 b:0 ann:7 ben:0")
}

func TestQueueWithoutDeadLetterUserTakesOnlyRestoredTopics(t *testing.T) {
	s := withTopics(t, SafeDefaults-1)
	s.want(allowRead("ann", "b"), nil)
	s.want(setQueue(QueueDeadLetterTopic, "dead"), nil)
	s.want(open("q", 16), nil)
	copied := chooseDeadLetters("dead", "ann")
	copied.ChosenBy.Copied = true
	s.want(copied, ErrLevel)
	s.want(Raise{SafeDefaults}, nil)
	s.want(open("q", 16), nil)
	s.want(open("q", 17), queues.ErrInvalid)
	restored := topic("restored", 1)
	restored.Origin = &Origin{Backup: 1}
	s.want(restored, nil)
	s.want(open("q", s.machine.State().Topic("restored").ID), nil)

	s.want(copied, nil) // although ann may not read the queue's topics
	s.golden(hex.EncodeToString(s.machine.Snapshot()))
	if got := hex.EncodeToString(Encode(copied)); !strings.HasSuffix(got, "03616e6e"+"0168"+"81") {
		t.Errorf("a copied principal is encoded as %s", got)
	}
	s.want(open("q", 17), nil)
}
