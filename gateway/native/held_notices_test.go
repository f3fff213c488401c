package native

import (
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestNoticesNameEveryQueueThatHoldsExpiredRecords(t *testing.T) {
	state := catalog.NewStateMachine().State()
	state.Topics = state.Topics.With(16, &catalog.Topic{ID: 16, Name: "jobs"})
	hold := func(topic id.TopicID, queue string, used, limit int64) partitions.LimitUsage {
		return partitions.LimitUsage{
			Limit: partitions.LimitHeldBytes, Partition: id.Partition{Topic: topic, Number: -1}, Group: queue, Used: used, Max: limit,
		}
	}
	view := partitions.ClusterView{Nodes: []partitions.NodeView{
		{NearLimits: []partitions.LimitUsage{hold(16, catalog.RedrivePrefix+"sms", 0, 1<<30), hold(16, "mail", 1<<20, 1<<20)}},
		{NearLimits: []partitions.LimitUsage{hold(16, "mail", 2<<20, 1<<30), hold(17, "of a deleted topic", 1, 1)}},
	}}
	got := limitNotices(state, view, 100, 100)
	want := []string{
		`topic jobs keeps expired records (about 3.0 MiB) for the unfinished jobs of queue "mail", and its writes are refused now`,
		`topic jobs keeps expired records for the dead letters of queue "sms", and its writes are refused before`,
	}
	if len(got) != 2 || !strings.HasPrefix(got[0], want[0]) || !strings.HasPrefix(got[1], want[1]) {
		t.Errorf("got %q, want %q", got, want)
	}
}
