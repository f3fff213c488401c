package catalog

import (
	"testing"

	"troupe/partitions"

	"github.com/google/go-cmp/cmp"
)

func TestAlterTopic(t *testing.T) {
	s := booted(t)
	c := topic("orders", 1)
	c.Settings = map[string]string{"max.message.bytes": "2MiB", "replicas": "1"}
	first := s.want(c, nil).Topic
	before := s.machine.State()
	altered := s.want(AlterTopic{Topic: 16, Set: map[string]string{"max.message.bytes": "4MiB", "message.timestamp.type": "logappendtime"},
		Unset: []string{"replicas"}}, nil).Topic
	want := *first
	want.Settings = map[string]string{"max.message.bytes": "4194304", "message.timestamp.type": "LogAppendTime"}
	if d := cmp.Diff(&want, altered); d != "" {
		t.Fatalf("altered (-want +got):\n%s", d)
	}
	if now := s.machine.State().Topic("orders"); now != altered {
		t.Fatalf("the state holds %+v", now)
	}
	if before.Topic("orders") != first || first.Settings["max.message.bytes"] != "2097152" {
		t.Fatal("a state that was handed out changed")
	}
	if e := altered.Effective(); e.MaxBatchBytes != 4<<20 || !e.AppendTime {
		t.Fatalf("effective: %+v", e)
	}
	// A rejected command changes nothing.
	kept := s.machine.Snapshot()
	for _, rejected := range []struct {
		command AlterTopic
		err     error
	}{
		{AlterTopic{Topic: 17, Unset: []string{"replicas"}}, partitions.ErrUnknownTopic},
		{AlterTopic{Topic: TopicID, Unset: []string{"replicas"}}, ErrInvalidName},
		{AlterTopic{Topic: 16}, ErrInvalidSetting},
		{AlterTopic{Topic: 16, Set: map[string]string{"replicas": "1"}, Unset: []string{"replicas"}}, ErrInvalidSetting},
		{AlterTopic{Topic: 16, Set: map[string]string{"max.message.bytes": "1"}}, ErrInvalidSetting},
		{AlterTopic{Topic: 16, Unset: []string{"retention.ms"}}, ErrInvalidSetting},
		{AlterTopic{Topic: 16, Unset: []string{"colour"}}, ErrInvalidSetting},
	} {
		s.want(rejected.command, rejected.err)
		now := *s.machine.state
		now.Version = before.Version + 1
		if d := cmp.Diff(kept, now.encode()); d != "" {
			t.Fatalf("%+v changed the state", rejected.command)
		}
	}
	// Unsetting the last setting gives the same state as never setting one.
	s.want(AlterTopic{Topic: 16, Unset: []string{"max.message.bytes", "message.timestamp.type"}}, nil)
	if got := s.machine.State().Topic("orders"); got.Settings != nil {
		t.Fatalf("settings: %v", got.Settings)
	}
}
