package catalog

import (
	"testing"
	"time"

	"troupe/partitions/queues"
)

func scheduledQueue(t *testing.T) *story {
	s := withTopics(t, Scheduling)
	s.want(AlterSettings{Scope: ScopeGroup, Name: "q", Set: settings{QueueSchedule: "timestamp", QueueDelay: "1h"}}, nil)
	s.want(open("q", 16), nil)
	return s
}

func TestSchedulingNeedsItsLevel(t *testing.T) {
	s := withTopics(t, Scheduling-1)
	for name, value := range map[string]string{QueueSchedule: "timestamp", QueueDelay: "5", QueueScheduleProtection: "false"} {
		if r := s.apply(setQueue(name, value)); r.Err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func TestScheduledQueueStartsAtTheEarliestRecord(t *testing.T) {
	state := scheduledQueue(t).machine.State()
	c, _ := state.QueueConfig(1)
	if start := state.QueueDefaultStart("q", 16); !c.Scheduled || c.Delay != time.Hour || start != queues.StartEarliest {
		t.Errorf("config %+v, default start %v", c, start)
	}
}

func TestSettingsThatEndangerScheduledRecords(t *testing.T) {
	for name, command := range map[string]Command{
		"compaction":          AlterTopic{Topic: 16, Set: settings{CleanupPolicy: "compact,delete"}},
		"a size limit":        AlterTopic{Topic: 16, Set: settings{RetentionBytes: "1GiB"}},
		"a short retention":   AlterTopic{Topic: 16, Set: settings{RetentionMillis: "1h"}},
		"append times":        AlterTopic{Topic: 16, Set: settings{timestampType: appendTime}},
		"a cluster's default": AlterSettings{Scope: ScopeCluster, Set: settings{"log." + timestampType: appendTime}},
		"a lower delay":       setQueue(QueueDelay, "59m"),
		"no scheduling":       AlterSettings{Scope: ScopeGroup, Name: "q", Unset: []string{QueueSchedule, QueueDelay}},
	} {
		t.Run(name, func(t *testing.T) {
			s := scheduledQueue(t)
			s.want(command, ErrInvalidSetting)
			s.want(setQueue(QueueScheduleProtection, "false"), nil)
			s.want(command, nil)
		})
	}
}

func TestScheduledQueueChecksItsTopics(t *testing.T) {
	s := scheduledQueue(t)
	s.want(AlterTopic{Topic: 16, Set: settings{RetentionMillis: "2h"}}, nil)
	s.want(setQueue(QueueDelay, "2h"), ErrInvalidSetting)
	s.want(setQueue(QueueOrder, "key"), ErrInvalidSetting)

	s.want(AlterTopic{Topic: 17, Set: settings{CleanupPolicy: "compact"}}, nil)
	s.want(open("q", 17), ErrInvalidSetting)
	s.want(open("plain", 17), nil)
	s.want(AlterSettings{Scope: ScopeGroup, Name: "plain", Set: settings{QueueSchedule: "timestamp"}}, ErrInvalidSetting)

	s.want(setQueue(QueueScheduleProtection, "false"), nil)
	s.want(setQueue(QueueOrder, "key"), ErrInvalidSetting)
	s.want(open("q", 17), nil)
	s.want(setQueue(QueueScheduleProtection, "true"), ErrInvalidSetting)
}
