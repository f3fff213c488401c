package native

import (
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestNoticeOfQueueStateNamesTheQueues(t *testing.T) {
	fold, jobs := catalog.NewStateMachine(), id.Partition{Topic: catalog.FirstUserTopic}
	for i, c := range []catalog.Command{
		catalog.Bootstrap{Cluster: 1, Node: 1},
		catalog.Raise{Level: catalog.SafeDefaults},
		catalog.CreateTopic{Name: "jobs", Partitions: 1, Placements: catalog.PlaceOn(1, 1)},
		catalog.OpenQueue{Name: "mail", Topics: []id.TopicID{jobs.Topic}},
	} {
		if r := fold.Apply(id.Offset(i), catalog.Batch(c, 1)).(catalog.Result); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	near := []partitions.LimitUsage{{Limit: partitions.LimitQueueStateBytes, Partition: jobs, Used: 8, Max: 10}}
	got := limitNotices(fold.State(), partitions.ClusterView{Nodes: []partitions.NodeView{{NearLimits: near}}}, 100, 100)
	if len(got) != 1 || !strings.HasPrefix(got[0], "partition jobs/0 has 8 bytes") || !strings.HasSuffix(got[0], `queues ["mail"]`) {
		t.Errorf("got %q", got)
	}
}
