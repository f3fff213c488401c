package catalog

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// recreate creates topic a again, and returns its queues.
func (s *story) recreate(c CreateTopic) (id.TopicID, string) {
	s.t.Helper()
	t := s.want(c, nil).Topic
	s.golden(hex.EncodeToString(s.machine.Snapshot()))
	return t.ID, strings.Join(s.machine.State().QueuesOf(t.ID), " ")
}

func TestQueueReadsItsRecreatedTopic(t *testing.T) {
	for name, remove := range map[string]func(*story){
		"deleted": func(s *story) { s.hide(16) },
		"purged":  func(s *story) { s.want(PurgeDeleted{Topic: 16, Version: s.hide(16).Version}, nil) },
		"erased":  func(s *story) { s.want(DeleteTopic{Topic: 16}, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			s := keeping(t)
			s.want(Raise{Level: SafeDefaults}, nil)
			s.want(setQueue(QueueSchedule, "timestamp"), nil)
			for _, queue := range []string{"q", "gone", RedrivePrefix + "r"} {
				s.want(open(queue, 16), nil)
			}
			remove(s)
			s.want(DeleteQueue{Name: "gone"}, nil)
			snapshot := hex.EncodeToString(s.machine.Snapshot())
			if want := "01" + "0171" + "0161"; !strings.HasPrefix(snapshot, "14") || !strings.HasSuffix(snapshot, want) {
				t.Errorf("snapshot %s, want format 20 with the last section %s", snapshot, want)
			}
			s.golden(snapshot)

			created, readers := s.recreate(topic("a", 2))
			state := s.machine.State()
			if readers != "q" || len(state.Holders(created)) != 1 || state.CheckWorkerOpen("typo", created) == nil {
				t.Errorf("queues %q, holders %v: want q to hold and guard the new topic", readers, state.Holders(created))
			}
			if _, count := state.QueueOpened("q", created); count != 0 || state.QueueDefaultStart("q", created) != queues.StartEarliest {
				t.Errorf("%d partitions are not read from their start", count)
			}
		})
	}
}

func TestQueueDoesNotRejoin(t *testing.T) {
	restored, compacted := topic("a", 1), topic("a", 1)
	restored.Origin, compacted.Settings = &Origin{Backup: 1}, map[string]string{"cleanup.policy": "compact"}
	for name, c := range map[string]struct {
		level  id.Level
		create CreateTopic
	}{
		"below the level": {StreamsGroups, topic("a", 1)}, "restored": {SafeDefaults, restored}, "refused": {SafeDefaults, compacted},
	} {
		t.Run(name, func(t *testing.T) {
			s := withTopics(t, c.level)
			s.want(setQueue(QueueSchedule, "timestamp"), nil)
			s.want(open("q", 16), nil)
			s.want(DeleteTopic{Topic: 16}, nil)
			created, readers := s.recreate(c.create)
			if err := s.machine.State().CheckWorkerOpen("typo", created); readers != "" || (err != nil) != (c.level == SafeDefaults) {
				t.Errorf("queues %q; a mistyped worker gets %v", readers, err)
			}
			if holders := s.machine.State().Holders(created); (len(holders) == 1) != (c.level == SafeDefaults) {
				t.Errorf("holders %v", holders)
			}
			s.want(setQueue(QueueScheduleProtection, "false"), nil)
			s.want(open("q", created), nil)
			if _, skipped := s.machine.State().QueueOpened("q", created); (skipped == 0) != (c.level == SafeDefaults) {
				t.Errorf("once it is added, %d partitions follow the start policy", skipped)
			}
		})
	}
}

func TestScheduledQueueRejoinsNoUnscheduledOne(t *testing.T) {
	s := withTopics(t, SafeDefaults)
	s.want(setQueue(QueueSchedule, "timestamp"), nil)
	s.want(open("q", 16), nil)
	s.want(DeleteTopic{Topic: 16}, nil)
	restored := topic("a", 1)
	restored.Origin = &Origin{Backup: 1}
	created, _ := s.recreate(restored)
	s.want(open("plain", created), nil)
	s.want(AdvanceRestore{Topic: created, To: RestoreLoaded}, nil)
	if s.machine.State().CheckWorkerOpen("q", created) == nil {
		t.Error("the topic would accept due times")
	}
}

func TestUndeletionEndsTheWaitForATopic(t *testing.T) {
	s := keeping(t)
	s.want(Raise{Level: SafeDefaults}, nil)
	s.want(open("q", 16), nil)
	s.hide(16)
	s.want(UndeleteTopic{Topic: 16}, nil)
	s.want(DeleteQueue{Name: "q", Topics: []id.TopicID{16}}, nil)
	s.hide(16)
	if _, readers := s.recreate(topic("a", 1)); readers != "" {
		t.Errorf("queues %q read a topic that was taken from them", readers)
	}
}

func TestAwaitedTopicsAreBounded(t *testing.T) {
	s := withTopics(t, SafeDefaults)
	for i := range maxAwaited + 1 {
		created := s.want(topic(id.Topic(fmt.Sprint("t", i)), 1), nil).Topic.ID
		s.want(open("q", created), nil)
		s.want(DeleteTopic{Topic: created}, nil)
	}
	if all := s.machine.State().queueIndex.awaited; len(all) != maxAwaited || all[0].topic != "t1" {
		t.Errorf("%d awaited topics from %v on", len(all), all[0])
	}
}

func TestQueueAwaitsNoReplacedName(t *testing.T) {
	s := keeping(t)
	s.want(Raise{Level: SafeDefaults}, nil)
	s.want(open("q", 16), nil)
	s.hide(16)
	created, _ := s.recreate(topic("a", 1))
	s.want(UndeleteTopic{Topic: 16, Replace: created, KeepAs: id.Topic(ReplacedName("a", created.String()))}, nil)
	s.hide(created)
	if got := s.machine.State().Awaited("q"); got != nil {
		t.Errorf("the queue awaits %q", got)
	}
}
