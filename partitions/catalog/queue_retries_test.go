package catalog

import (
	"fmt"
	"testing"

	"troupe/partitions/id"
)

func TestNewQueuesGetRetries(t *testing.T) {
	command := OpenQueue{Name: "q", Topics: []id.TopicID{16}, Retries: true}
	clusterLimit := AlterSettings{Scope: ScopeCluster, Set: settings{GroupDefaultPrefix + QueueDeliveryLimit: "3"}}
	for _, c := range []struct {
		before Command
		want   string
	}{
		{open("other", 16), "1s 12"},
		{open("q", 17), "0s 5"},
		{setQueue(QueueBackoff, "0"), "0s 12"},
		{setQueue(QueueMaxBackoff, "200"), "200ms 12"},
		{setQueue(QueueDeliveryLimit, "5"), "1s 5"},
		{clusterLimit, "1s 3"},
	} {
		s := withTopics(t, SafeDefaults)
		s.want(c.before, nil)
		s.want(command, nil)
		state := s.machine.State()
		config, _ := state.QueueConfig(state.QueueID("q", 16))
		if got := fmt.Sprint(config.Backoff, config.DeliveryLimit); got != c.want {
			t.Errorf("after %v, the back-off and the limit are %s, want %s", c.before, got, c.want)
		}
	}
	withTopics(t, SafeDefaults-1).want(command, ErrLevel)
}

func TestExistingQueuesKeepExhaustedRecordsAfterAnUpgrade(t *testing.T) {
	s := withTopics(t, SafeDefaults-1)
	s.want(open("q", 16), nil)
	before, _ := s.machine.State().QueueConfig(1)
	s.want(Raise{Level: SafeDefaults}, nil)
	after, _ := s.machine.State().QueueConfig(1)
	if before.KeepExhausted || !after.KeepExhausted || after.Backoff != 0 || after.DeliveryLimit != 5 {
		t.Errorf("the upgrade has changed %+v to %+v", before, after)
	}
}
