package troupetest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// A client that reaches only one end of a broken link can do everything, except with a partition whose
// only replica is on the other end.
func TestAdministrationAcrossABrokenLink(t *testing.T) {
	testenv.Long(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cluster := troupetest.StartCluster(t, 3)
	node := func(i int) id.Node { return cluster.Broker(i).Inside().Cluster().Self }
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != cluster.Addrs()[1] {
			return nil, errors.New("no route to host")
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	c := cluster.Broker(1).Client(t, client.WithDialer(dial), client.WithTransactionalID("tx"))
	o := &outage{T: t, ctx: ctx, c: c}
	o.awaitReplicated("__catalog")
	o.ok(c.CreateTopic(ctx, "old", 1, nil))
	o.ok(c.CreateTopic(ctx, "single", 3, map[string]string{"replicas": "1"}))
	o.awaitReplicated("old")

	troupetest.CutLink(cluster, node(0), node(1))
	var view *protocol.DescribeClusterResponse
	for range time.Tick(50 * time.Millisecond) {
		var err error
		view, err = c.DescribeCluster(ctx)
		o.ok(err)
		demoted := strings.Count(fmt.Sprint(view.Notices), "has been demoted since")
		if demoted >= 2 && view.CatalogLeader == node(2) && cluster.Leader("old", 0) == 2 && view.CutOff == 1 {
			break
		}
	}
	if view.Leaderless != 0 || len(view.BrokenLinks) != 1 || view.BrokenLinks[0].Via != node(2) {
		t.Errorf("%+v", view)
	}
	o.behindLink("single", node(0))
	compared, err := cluster.Broker(1).Client(t).CompareReplicas(ctx, "old", 0, 0, 0) // it reaches the third broker
	if err != nil || strings.Count(fmt.Sprint(compared.Replicas), "equal") != 3 {
		t.Errorf("%+v, %v", compared, err)
	}
	// The deadline detects a hang. One for all parts would limit their total CPU time instead.
	for _, part := range []func(){o.topics, o.groups, o.transactions, o.queues, o.security, o.restore, o.schemas} {
		o.ctx, cancel = context.WithTimeout(t.Context(), time.Minute)
		part()
		cancel()
	}
}

// behindLink checks that a topic's partitions on the far end of a broken link name it.
func (o *outage) behindLink(name string, far id.Node) {
	const link = "the link between brokers"
	topic, err := o.c.DescribeTopic(o.ctx, name)
	o.ok(err)
	for _, p := range topic.Partitions {
		want := p.Replicas[0] == far
		if p.CutOff != want || strings.Contains(p.Problem, link) != want {
			o.Errorf("%+v", p)
		}
		_, dry := o.c.PlanRecovery(o.ctx, name, p.Partition, 0)
		req := &client.RecoverPartitionRequest{Topic: name, Partition: p.Partition, AcceptLoss: true}
		_, err := o.c.RecoverPartition(o.ctx, req)
		if strings.Contains(fmt.Sprint(dry), link) != want || strings.Contains(fmt.Sprint(err), link) != want {
			o.Errorf("partition %d: dry run: %v; recovery: %v", p.Partition, dry, err)
		}
	}
}
