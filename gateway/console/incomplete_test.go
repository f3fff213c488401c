package console

import (
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// spreadTopic creates the topic orders, with one partition and no other replica on each of three brokers.
// It returns the partition of the last broker.
func spreadTopic(t *testing.T, cluster *troupetest.Cluster) (last int32) {
	t.Helper()
	c := cluster.Broker(0).Client(t)
	_, err := c.CreateTopic(t.Context(), "orders", 3, map[string]string{"replicas": "1"})
	must(t, err)
	last = -1
	for n := range int32(3) {
		produceTo(t, c, "orders", n, 10)
		if cluster.Leader("orders", n) == 2 {
			last = n
		}
	}
	if last < 0 {
		t.Fatal("the last broker has no partition")
	}
	return last
}

func TestOfflinePartitionsAreNotCountedAsEmpty(t *testing.T) {
	t.Parallel()
	cluster := troupetest.StartCluster(t, 3)
	spreadTopic(t, cluster)
	s := serveConsole(t, cluster.Broker(0))
	expectPage(t, s.URL+"/topics/orders", nil, 200, "<dd>30</dd>", "!<small>at least")
	cluster.Kill(t, 2)
	awaitPage(t, s.URL+"/topics/orders", nil, ">offline<")
	expectPage(t, s.URL+"/topics/orders", nil, 200, "<dd><small>at least</small> 20</dd>", `!<td class="n">0</td><td class="bars">`)
	expectPage(t, s.URL+"/topics", nil, 200, "<small>at least</small> 20<")
}

func TestQueueWithAnAddedPartitionIsNotDrained(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, s := b.Client(t), serveConsole(t, b)
	rejectAll(t, c, 1)
	expectPost(t, s.URL+"/topics/jobs/partitions", "partitions=2", nil, 303)
	awaitPage(t, s.URL+"/queues", nil, ">drained<")
	produceTo(t, b.Client(t), "jobs", 1, 40)
	expectPage(t, s.URL+"/queues", nil, 200, "!>drained<", "<small>at least</small> 0")
	expectPage(t, s.URL+queuePath("mail"), nil, 200, "<small>at least</small> 0", "up to 40 records")
}

func TestLagNamesOpenTransactions(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	c, s := b.Client(t), serveConsole(t, b)
	_, err := c.SetGroupOffsets(t.Context(), "billing", map[string]map[int32]id.Offset{"orders": {0: 0}})
	must(t, err)
	must(t, b.Client(t, client.WithTransactionalID("tx")).Transact(t.Context(), func(tx *client.Tx) error {
		must(t, tx.Produce(t.Context(), &client.Record{Topic: "orders"}))
		must(t, tx.Flush(t.Context()))
		produceTo(t, c, "orders", 0, 10)
		expectPage(t, s.URL+groupPath("billing"), nil, 200, "<small>at least</small> 0", "omits 11 offsets", "/topics/orders#held")
		expectPage(t, s.URL+"/groups", nil, 200, "<small>at least</small> 0")
		return nil
	}))
	awaitPage(t, s.URL+groupPath("billing"), nil, "<dd>11</dd>")
}

func TestUndeletedRecordsAreNoThroughput(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	c := b.Client(t)
	console, s := serveWith(t, b, Options{Local: true})
	_, err := c.ClusterSettings(t.Context(), map[string]string{catalog.DeletedTopicRetention: "1d"}, nil)
	must(t, err)
	produceTo(t, c, "pets", 0, 100)
	sampler, now := &sampler{Console: console}, time.Now().Unix()+1
	sampleAt(t, sampler, now)
	must(t, c.DeleteTopic(t.Context(), "pets"))
	sampleAt(t, sampler, now+10)
	expectPost(t, s+"/deleted-topics", "topic=pets&topic-id=16&name=pets", nil, 303)
	awaitPage(t, s+"/topics/pets", nil, "<dd>100</dd>")
	sampleAt(t, sampler, now+20)
	sampleAt(t, sampler, now+30)
	points, _ := console.throughput.sum(everySeries)
	for _, p := range points {
		if p.value > 0 {
			t.Errorf("the chart shows %v records/s", p.value)
		}
	}
}
