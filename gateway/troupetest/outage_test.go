package troupetest_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// Every administrative request of the native protocol works while one of three brokers is down, or
// fails for a reason that it names. gateway/kafka/answers has the same test for Kafka's protocol.
func TestAdministrationInAnOutage(t *testing.T) {
	testenv.Long(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cluster := troupetest.StartCluster(t, 3, troupetest.WithStore(new(troupetest.Store)))
	o := &outage{T: t, ctx: ctx, down: cluster.Broker(2).Inside().Cluster().Self}
	o.c = cluster.Client(t, client.WithDialer(o.dial), client.WithTransactionalID("tx"))
	o.ok(o.c.CreateTopic(ctx, "old", 1, nil))
	o.awaitReplicated("__catalog")
	cluster.Kill(t, 2)
	o.awaitReplicated("__catalog")
	o.awaitReplicated("old")

	o.topics()
	o.brokers()
	o.groups()
	o.transactions()
	o.queues()
	o.security()
	o.restore()
	o.tiering(cluster.Broker(0).Client(t, client.WithDialer(o.dial), cluster.Broker(0).AsOperator()))
	o.schemas()

	for topic := range cluster.Broker(0).Inside().Catalog().Topics.Values() { // including the internal ones
		for n, a := range topic.Partitions {
			if len(a.Replicas) != 3 {
				t.Errorf("%s/%d has %d replicas", topic.Name, n, len(a.Replicas))
			}
		}
	}
	others := []protocol.API{protocol.APIPing, protocol.APIAuthenticate, protocol.APIFetch, protocol.APIGroupHeartbeat,
		protocol.APIAcquire, protocol.APIAcknowledge, protocol.APIReadKey, protocol.APIAppendKey, protocol.APIDescribeKeyIndex}
	for _, v := range protocol.Versions() {
		if _, sent := o.sent.Load(v.API); !sent && !slices.Contains(others, v.API) {
			t.Errorf("%s was not sent: add it to this test", v.Name)
		}
	}
}

// outage is an administrator of a cluster in which one broker is down.
type outage struct {
	*testing.T
	ctx  context.Context
	c    *client.Client
	down id.Node
	sent sync.Map // has the protocol.API of every request
}

// ok fails the test if the last of a call's results is an error.
func (o *outage) ok(results ...any) {
	o.Helper()
	if err := results[len(results)-1]; err != nil {
		o.Fatal(err)
	}
}

func (o *outage) rejected(err error, want protocol.Code) {
	o.Helper()
	if !errors.Is(err, want) {
		o.Errorf("got %v, want %v", err, want)
	}
}

// awaitReplicated waits until a topic's first partition has three voters and a leader, and returns it.
func (o *outage) awaitReplicated(name string) protocol.DescribedPartition {
	for {
		o.ok(o.ctx.Err())
		if t, err := o.c.DescribeTopic(o.ctx, name); err == nil {
			if p := t.Partitions[0]; p.Ready && p.Settled && len(p.Replicas) == 3 {
				return p
			}
		}
	}
}

func (o *outage) topics() {
	c, ctx := o.c, o.ctx
	o.ok(c.CreateTopic(ctx, "new", 1, nil))
	o.ok(c.CreateTopic(ctx, "table", 1, map[string]string{"replicas": "3", "cleanup.policy": "compact"}))
	_, err := c.CreateTopic(ctx, "old", 1, map[string]string{"replicas": "5"})
	o.rejected(err, protocol.CodeTopicExists)
	_, err = c.CreateTopic(ctx, "five", 1, map[string]string{"replicas": "5"})
	o.rejected(err, protocol.CodeTooFewBrokers)
	o.ok(c.AddPartitions(ctx, "old", 2))
	o.ok(c.AlterTopic(ctx, "old", map[string]string{"replicas": "3"}, nil))
	o.ok(c.ProduceSync(ctx, &client.Record{Topic: "new"}, &client.Record{Topic: "table", Key: []byte("k")}))
	o.ok(c.CompareReplicas(ctx, "new", 0, 0, 0))
	o.ok(c.CompactAndWait(ctx, "table", func([]client.CompactionProgress) {}))
	o.ok(c.DeleteRecords(ctx, "new", map[int32]id.Offset{0: 1}))
	o.ok(c.ListOffsets(ctx, "new", client.FromStart()))
	o.ok(c.ClusterSettings(ctx, map[string]string{catalog.DeletedTopicRetention: "1d"}, nil))
	o.ok(c.DeleteTopic(ctx, "table"))
	o.ok(c.ListDeletedTopics(ctx, ""))
	o.ok(c.UndeleteTopic(ctx, client.UndeleteTopicRequest{Topic: "table"}))
	o.ok(c.DeleteTopic(ctx, "table"))
	o.ok(c.PurgeDeletedTopic(ctx, "table", 0))
	o.ok(c.ClusterSettings(ctx, nil, []string{catalog.DeletedTopicRetention}))
}

func (o *outage) brokers() {
	c, ctx := o.c, o.ctx
	o.ok(c.DescribeCluster(ctx))
	o.ok(c.PlanMoves(ctx))
	o.ok(c.ClusterSettings(ctx, map[string]string{catalog.DefaultReplicationFactor: "3"}, nil))
	p := o.awaitReplicated("new")
	o.ok(c.AssignReplicas(ctx, &client.AssignReplicasRequest{Topic: "new", Nodes: p.Replicas, If: p.Assigned}))
	o.rejected(c.DrainNode(ctx, p.Leader, true), protocol.CodeBrokerInUse)
	o.rejected(c.DrainNode(ctx, o.down, true), protocol.CodeBrokerInUse)
	o.ok(c.DemoteNode(ctx, o.down, true))
	o.ok(c.DemoteNode(ctx, o.down, false))
	o.rejected(c.DismissNode(ctx, o.down), protocol.CodeBrokerInUse)
	_, err := c.RecoverPartition(ctx, &client.RecoverPartitionRequest{Topic: "new", AcceptLoss: true})
	o.rejected(err, protocol.CodeNotRecoverable) // it still has a majority
}

func (o *outage) groups() {
	c, ctx := o.c, o.ctx
	o.ok(c.SetGroupOffsets(ctx, "g", map[string]map[int32]id.Offset{"new": {0: 1}, "old": {0: 0}}))
	o.ok(c.GroupOffsets(ctx, "g", nil))
	o.ok(c.ListGroups(ctx))
	o.ok(c.DescribeGroup(ctx, "g"))
	o.ok(c.GroupLag(ctx, client.GroupLagRequest{}))
	_, err := c.RemoveGroupMembers(ctx, "g", client.LeavingMember{Member: "nobody"})
	o.rejected(err, protocol.CodeUnknownMember)
	o.ok(c.DeleteGroupOffsets(ctx, "g", map[string][]int32{"old": {0}}))
	o.ok(c.DeleteGroup(ctx, "g"))
}

func (o *outage) transactions() {
	c, ctx := o.c, o.ctx
	o.ok(c.Transact(ctx, func(tx *client.Tx) error { return tx.Produce(ctx, &client.Record{Topic: "new"}) }))
	o.ok(c.ListTransactions(ctx))
	for _, abort := range []func(number int64){
		func(number int64) { o.ok(c.AbortTransaction(ctx, "tx", number)) },
		func(number int64) { o.ok(c.AbortPartitionTransaction(ctx, "new", 0, number)) },
	} {
		err := c.Transact(ctx, func(tx *client.Tx) error {
			o.ok(tx.Produce(ctx, &client.Record{Topic: "new"}))
			o.ok(tx.Flush(ctx))
			open, err := c.DescribeTransaction(ctx, "tx")
			o.ok(err)
			abort(open.Number)
			return nil
		})
		if err == nil {
			o.Error("an aborted transaction was committed")
		}
	}
}

func (o *outage) queues() {
	c, ctx := o.c, o.ctx
	o.ok(c.CreateQueue(ctx, "q", []string{"new"}, map[string]string{catalog.QueueDeadLetterTopic: "dlq.q"}))
	o.ok(c.AlterQueue(ctx, client.AlterQueueRequest{Queue: "q", AddTopics: []string{"old"}}))
	o.ok(c.ListQueues(ctx))
	o.ok(c.DescribeQueue(ctx, "q"))
	o.ok(c.ResetQueue(ctx, client.ResetQueueRequest{Queue: "q", To: protocol.ResetEarliest}))
	o.ok(c.ProduceSync(ctx, &client.Record{Topic: "dlq.q"}))
	for _, err := range c.DeadLetters(ctx, "q", client.DeadLetterOptions{}) {
		o.ok(err)
	}
	o.ok(c.DiscardLetters(ctx, "q", []client.DeadLetter{{}}))
	o.ok(c.RedriveQueue(ctx, "q", protocol.MissingKeep))
	o.ok(c.DeleteQueue(ctx, client.DeleteQueueRequest{Queue: "q"}))
}

func (o *outage) security() {
	c, ctx := o.c, o.ctx
	credentials, err := client.PasswordCredentials("a long password", 4096)
	o.ok(err)
	o.ok(c.PutUser(ctx, "ann", credentials))
	o.ok(c.ListUsers(ctx))
	rules := []client.Rule{{User: "ann", Host: "*", Operation: "read", Resource: "topic", Name: "new"}}
	o.ok(c.PutRules(ctx, rules))
	o.ok(c.ListRules(ctx))
	o.ok(c.DeleteRules(ctx, rules))
	revocations := []client.Revocation{{Serial: "0A"}}
	o.ok(c.RevokeCertificates(ctx, revocations))
	o.ok(c.ListRevocations(ctx))
	o.ok(c.UnrevokeCertificates(ctx, revocations))
	o.ok(c.AlterQuotas(ctx, client.QuotaChange{
		Entity: client.QuotaEntity{User: "ann"}, Set: map[string]float64{"producer_byte_rate": 1000},
	}))
	o.ok(c.ListQuotas(ctx))
	o.ok(c.ListClients(ctx, client.ClientFilter{}))
}

func (o *outage) restore() {
	c, ctx := o.c, o.ctx
	o.ok(c.ExportMetadata(ctx, false))
	o.ok(c.DeleteUser(ctx, "ann"))
	key := make([]byte, 32)
	o.ok(c.RestoreUser(ctx, client.ExportedUser{User: "ann", Credentials: []protocol.StoredCredential{
		{Mechanism: "SCRAM-SHA-256", Iterations: 4096, Salt: key, StoredKey: key, ServerKey: key},
	}}))
	o.ok(c.RestoreGroup(ctx, client.ExportedGroup{Group: "h", Settings: map[string]string{catalog.QueueRenew: "false"}}))
	for _, topic := range []client.ExportedTopic{
		{Topic: "restored", Partitions: 1, Backup: 1, Settings: map[string]string{"replicas": "3"}},
		{Topic: "mirrored", Partitions: 1, Backup: 2, Mirror: true},
	} {
		o.ok(c.CheckRestore(ctx, &client.CheckRestoreRequest{Topics: []client.ExportedTopic{topic}}))
		made, err := c.RestoreTopic(ctx, topic)
		o.ok(err)
		o.ok(c.RestoreRecords(ctx, &client.RestoreRecordsRequest{Topic: topic.Topic, TopicID: made.TopicID, Next: 5}))
		o.ok(c.AdvanceRestore(ctx, topic.Topic, made.TopicID, protocol.RestoreLoaded))
	}
	o.ok(c.CopyOffsets(ctx, client.CopyOffsetsRequest{Group: "h", Offsets: []client.OffsetCommit{{Topic: "mirrored"}}}))
}

func (o *outage) schemas() {
	status, body, err := o.c.CallRegistry(o.ctx, http.MethodPost, "/subjects/s/versions", []byte(`{"schema":"\"int\""}`))
	if err != nil || status != http.StatusOK {
		o.Fatalf("the first schema: %d %s, %v", status, body, err)
	}
}

func (o *outage) tiering(operator *client.Client) {
	o.ok(o.c.CreateTopic(o.ctx, "tiered", 1, map[string]string{catalog.RemoteStorageEnable: "true"}))
	o.ok(operator.TakeOverBucket(o.ctx, "", false))
	if resp, err := operator.RepairTier(o.ctx, "tiered", 0, protocol.TierAdopt); err != nil || resp.Problem != "" {
		o.Errorf("repair: %+v, %v", resp, err)
	}
	o.ok(operator.AbandonPurges(o.ctx))
}

func (o *outage) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &apiRecorder{Conn: conn, sent: &o.sent}, nil
}

// apiRecorder is a connection that records the APIs of the requests written to it.
type apiRecorder struct {
	net.Conn
	sent    *sync.Map
	pending []byte // the start of a frame
}

func (c *apiRecorder) Write(b []byte) (int, error) {
	for c.pending = append(c.pending, b...); ; {
		rest := bytes.NewBuffer(c.pending)
		payload, err := protocol.ReadFrame(rest, 1<<20)
		if err != nil {
			return c.Conn.Write(b)
		}
		if header, _, err := protocol.ParseRequest(payload); err == nil {
			c.sent.Store(header.API, true)
		}
		c.pending = rest.Bytes()
	}
}
