package native

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
	"troupe/simulation/testenv"
)

// permission is a permission that an ACL grants: an operation on the topic, the group or the cluster of
// these tests.
type permission struct {
	op catalog.Operation
	of catalog.ResourceType
}

var rightNames = map[catalog.ResourceType]string{catalog.ResourceTopic: "orders", catalog.ResourceGroup: "team", catalog.ResourceCluster: catalog.ClusterName,
	catalog.ResourceTransactionalID: "copier"}

func (r permission) rule() catalog.Rule {
	return catalog.Rule{Resource: r.of, Pattern: catalog.PatternLiteral, Name: rightNames[r.of], Principal: "User:ann", Host: "*", Operation: r.op, Permission: catalog.PermissionAllow}
}

func (r permission) String() string { return fmt.Sprintf("%v %v", r.op, r.of) }

// gives reports whether an ACL for one operation implies another, according to Kafka's
// documentation.
func (r permission) gives(other permission) bool {
	implies := map[catalog.Operation][]catalog.Operation{
		catalog.OperationDescribe:        {catalog.OperationRead, catalog.OperationWrite, catalog.OperationDelete, catalog.OperationAlter},
		catalog.OperationDescribeConfigs: {catalog.OperationAlterConfigs},
	}
	return r.of == other.of && (r.op == other.op || r.op == catalog.OperationAll || slices.Contains(implies[other.op], r.op))
}

// everyPermission lists all permissions that ACLs can grant here.
func everyPermission() (all []permission) {
	for op := catalog.OperationAll; op <= catalog.OperationIdempotentWrite; op++ {
		for of := range rightNames {
			all = append(all, permission{op, of})
		}
	}
	slices.SortFunc(all, func(a, b permission) int { return strings.Compare(a.String(), b.String()) })
	return all
}

// aclCase is a request and the alternative sets of permissions that allow it.
type aclCase struct {
	request protocol.Message
	takes   [][]permission
}

func everyRequest(t testing.TB) map[protocol.API]aclCase {
	topic := func(op catalog.Operation) permission { return permission{op, catalog.ResourceTopic} }
	group := func(op catalog.Operation) permission { return permission{op, catalog.ResourceGroup} }
	cluster := func(op catalog.Operation) permission { return permission{op, catalog.ResourceCluster} }
	transaction := func(op catalog.Operation) permission { return permission{op, catalog.ResourceTransactionalID} }
	one := func(all ...permission) [][]permission { return [][]permission{all} }
	const read, write, describe, alter, remove = catalog.OperationRead, catalog.OperationWrite, catalog.OperationDescribe, catalog.OperationAlter, catalog.OperationDelete
	offset := []protocol.GroupPartitions{{Topic: "orders", Partitions: []int32{0}}}
	orders, worker := []string{"orders"}, one(group(read), topic(read))
	ack := protocol.Ack{Topic: "orders", QueueID: 1, Lock: 1, Count: 1}
	return map[protocol.API]aclCase{
		protocol.APIHello:                {&protocol.HelloRequest{}, one()},
		protocol.APIPing:                 {&protocol.PingRequest{}, one()},
		protocol.APIAuthenticate:         {&protocol.AuthenticateRequest{Mechanism: "SCRAM-SHA-256", Data: []byte("n,,n=ann,r=x")}, one()},
		protocol.APIMetadata:             {&protocol.MetadataRequest{Topics: []string{"orders"}}, one(topic(describe))},
		protocol.APIDescribeCluster:      {&protocol.DescribeClusterRequest{}, one(cluster(describe))},
		protocol.APIDemoteNode:           {&protocol.DemoteNodeRequest{Node: testNode}, one(cluster(alter))},
		protocol.APIDrainNode:            {&protocol.DrainNodeRequest{Node: testNode}, one(cluster(alter))},
		protocol.APIDismissNode:          {&protocol.DismissNodeRequest{Node: testNode}, one(cluster(alter))},
		protocol.APIPlanMoves:            {&protocol.PlanMovesRequest{}, one(cluster(describe))},
		protocol.APIClusterSettings:      {&protocol.ClusterSettingsRequest{}, one(cluster(catalog.OperationDescribeConfigs))},
		protocol.APICreateTopic:          {&protocol.CreateTopicRequest{Topic: "orders", Partitions: 1}, [][]permission{{topic(catalog.OperationCreate)}, {cluster(catalog.OperationCreate)}}},
		protocol.APIDeleteTopic:          {&protocol.DeleteTopicRequest{Topic: "orders"}, one(topic(remove))},
		protocol.APIDescribeTopic:        {&protocol.DescribeTopicRequest{Topic: "orders"}, one(topic(describe))},
		protocol.APIAlterTopic:           {&protocol.AlterTopicRequest{Topic: "orders"}, one(topic(catalog.OperationAlterConfigs))},
		protocol.APIAddPartitions:        {&protocol.AddPartitionsRequest{Topic: "orders", Partitions: 2}, one(topic(alter))},
		protocol.APICompact:              {&protocol.CompactRequest{Topic: "orders"}, one(topic(alter))},
		protocol.APIAssignReplicas:       {&protocol.AssignReplicasRequest{Topic: "orders", Nodes: []id.Node{testNode}, If: -1}, one(cluster(alter))},
		protocol.APIRecoverPartition:     {&protocol.RecoverPartitionRequest{Topic: "orders", AcceptLoss: true}, one(cluster(alter))},
		protocol.APICompareReplicas:      {&protocol.CompareReplicasRequest{Topic: "orders"}, one(cluster(describe))},
		protocol.APIInitProducer:         {&protocol.InitProducerRequest{}, [][]permission{{topic(write)}, {cluster(catalog.OperationIdempotentWrite)}}},
		protocol.APIProduce:              {produceTo("orders", 0, batchOf(t, "v", 1, testStart)), one(topic(write))},
		protocol.APIFetch:                {fetchOf("orders", 0, 0), one(topic(read))},
		protocol.APIListOffsets:          {&protocol.ListOffsetsRequest{Partitions: []protocol.OffsetPartition{{Topic: "orders"}}}, one(topic(describe))},
		protocol.APIDeleteRecords:        {&protocol.DeleteRecordsRequest{Partitions: []protocol.DeletePartition{{Topic: "orders"}}}, one(topic(remove))},
		protocol.APIReadKey:              {&protocol.ReadKeyRequest{Topic: "orders", Key: []byte("k")}, one(topic(read))},
		protocol.APIAppendKey:            {&protocol.AppendKeyRequest{Topic: "orders", Batch: []byte("b")}, one(topic(write))},
		protocol.APIDescribeKeyIndex:     {&protocol.DescribeKeyIndexRequest{Topic: "orders"}, one(topic(describe))},
		protocol.APIGroupHeartbeat:       {&protocol.GroupHeartbeatRequest{Group: "team", Member: "m", Topics: []string{"orders"}}, one(group(read))},
		protocol.APILeaveGroup:           {&protocol.LeaveGroupRequest{Group: "team"}, one(group(read))},
		protocol.APICommitOffsets:        {&protocol.CommitOffsetsRequest{Group: "team", Offsets: []protocol.OffsetCommit{{Topic: "orders"}}}, one(group(read), topic(read))},
		protocol.APICopyOffsets:          {&protocol.CopyOffsetsRequest{Group: "team", Offsets: []protocol.OffsetCommit{{Topic: "orders"}}}, one(group(read), topic(read))},
		protocol.APIGroupOffsets:         {&protocol.GroupOffsetsRequest{Group: "team", Partitions: offset}, one(group(describe), topic(describe))},
		protocol.APIDescribeGroup:        {&protocol.DescribeGroupRequest{Group: "team"}, one(group(describe))},
		protocol.APIListGroups:           {&protocol.ListGroupsRequest{}, [][]permission{{group(describe)}, {cluster(describe)}}},
		protocol.APIGroupLag:             {&protocol.GroupLagRequest{}, one(group(describe))},
		protocol.APIDeleteGroup:          {&protocol.DeleteGroupRequest{Group: "team"}, one(group(remove))},
		protocol.APIDeleteGroupOffsets:   {&protocol.DeleteGroupOffsetsRequest{Group: "team", Partitions: offset}, one(group(remove), topic(read))},
		protocol.APIListUsers:            {&protocol.ListUsersRequest{}, one(cluster(describe))},
		protocol.APIPutUser:              {&protocol.PutUserRequest{User: "bob"}, one(cluster(alter))},
		protocol.APIDeleteUser:           {&protocol.DeleteUserRequest{User: "bob"}, one(cluster(alter))},
		protocol.APIListRules:            {&protocol.ListRulesRequest{}, one(cluster(describe))},
		protocol.APIPutRules:             {&protocol.PutRulesRequest{}, one(cluster(alter))},
		protocol.APIListClients:          {&protocol.ListClientsRequest{}, one(cluster(catalog.OperationDescribe))},
		protocol.APIListQuotas:           {&protocol.ListQuotasRequest{}, one(cluster(catalog.OperationDescribeConfigs))},
		protocol.APIAlterQuotas:          {&protocol.AlterQuotasRequest{}, one(cluster(catalog.OperationAlterConfigs))},
		protocol.APIListRevocations:      {&protocol.ListRevocationsRequest{}, one(cluster(describe))},
		protocol.APIRevokeCertificates:   {&protocol.RevokeCertificatesRequest{}, one(cluster(alter))},
		protocol.APIUnrevokeCertificates: {&protocol.UnrevokeCertificatesRequest{}, one(cluster(alter))},
		protocol.APIDeleteRules:          {&protocol.DeleteRulesRequest{}, one(cluster(alter))},
		protocol.APIExportMetadata:       {&protocol.ExportMetadataRequest{}, one(cluster(alter))},
		protocol.APITakeOverBucket:       {&protocol.TakeOverBucketRequest{}, one(cluster(alter))},
		protocol.APIRepairTier:           {&protocol.RepairTierRequest{Topic: "orders"}, one(cluster(alter))},
		protocol.APIAbandonPurges:        {&protocol.AbandonPurgesRequest{}, one(cluster(alter))},
		protocol.APICheckRestore:         {&protocol.CheckRestoreRequest{}, one(cluster(alter))},
		protocol.APIRegistry:             {&protocol.RegistryRequest{Method: "GET", Path: "/"}, one()},
		protocol.APIRestoreUser:          {&protocol.RestoreUserRequest{}, one(cluster(alter))},
		protocol.APIRestoreGroup:         {&protocol.RestoreGroupRequest{}, one(cluster(alter))},
		protocol.APIRestoreTopic:         {&protocol.RestoreTopicRequest{}, one(cluster(alter))},
		protocol.APIRestoreRecords:       {&protocol.RestoreRecordsRequest{Topic: "orders"}, one(cluster(alter))},
		protocol.APIAdvanceRestore:       {&protocol.AdvanceRestoreRequest{Topic: "orders"}, one(cluster(alter))},

		protocol.APIListDeletedTopics: {&protocol.ListDeletedTopicsRequest{Topic: "orders"}, one(topic(describe))},
		protocol.APIUndeleteTopic:     {&protocol.UndeleteTopicRequest{Topic: "orders"}, one(cluster(alter))},
		protocol.APIPurgeDeletedTopic: {&protocol.PurgeDeletedTopicRequest{Topic: "orders"}, one(topic(remove))},

		protocol.APIInitTransactions:          {&protocol.InitTransactionsRequest{TransactionalID: "copier"}, one(transaction(write))},
		protocol.APIEndTransaction:            {&protocol.EndTransactionRequest{TransactionalID: "copier"}, one(transaction(write))},
		protocol.APIListTransactions:          {&protocol.ListTransactionsRequest{}, one(transaction(describe))},
		protocol.APIDescribeTransaction:       {&protocol.DescribeTransactionRequest{TransactionalID: "copier"}, one(transaction(describe))},
		protocol.APIAbortTransaction:          {&protocol.AbortTransactionRequest{TransactionalID: "copier"}, one(transaction(write))},
		protocol.APIAbortPartitionTransaction: {&protocol.AbortPartitionTransactionRequest{Topic: "orders"}, one(cluster(alter))},

		protocol.APIAcquire:       {&protocol.AcquireRequest{Queue: "team", Topics: orders, MaxRecords: 1}, worker},
		protocol.APIAcknowledge:   {&protocol.AcknowledgeRequest{Queue: "team", Acks: []protocol.Ack{ack}}, worker},
		protocol.APICreateQueue:   {&protocol.CreateQueueRequest{Queue: "team", Topics: orders}, worker},
		protocol.APIAlterQueue:    {&protocol.AlterQueueRequest{Queue: "team", AddTopics: orders}, one(group(catalog.OperationAlterConfigs), topic(read))},
		protocol.APIListQueues:    {&protocol.ListQueuesRequest{}, [][]permission{{group(describe)}, {cluster(describe)}}},
		protocol.APIDescribeQueue: {&protocol.DescribeQueueRequest{Queue: "team"}, one(group(describe))},
		protocol.APIResetQueue:    {&protocol.ResetQueueRequest{Queue: "team", Topic: "orders"}, worker},
		protocol.APIRedriveQueue:  {&protocol.RedriveQueueRequest{Queue: "team"}, one(group(read))},
		protocol.APIDeleteQueue:   {&protocol.DeleteQueueRequest{Queue: "team", Topics: orders}, one(group(remove), topic(read))},

		protocol.APIListDeadLetters: {&protocol.ListDeadLettersRequest{Queue: "team"}, one(group(describe))},
		protocol.APIRedriveLetters:  {&protocol.RedriveLettersRequest{Queue: "team"}, one(group(read))},
	}
}

// groupBroker is a broker that has the group "team".
type groupBroker struct{ *fakeBroker }

func (b groupBroker) Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	a := q.Refuse(nil)
	if l, ok := a.(*groups.Listed); ok && q.(*groups.List).Number == 0 {
		l.Groups = []groups.Summary{{Name: "team"}}
	}
	done(a)
	return func() {}
}

// Transact knows the transactional id "copier".
func (b groupBroker) Transact(q transactions.Request, done func(transactions.Answer)) {
	a := q.Refuse(nil)
	switch a := a.(type) {
	case *transactions.Initialized:
		a.Writer = transactions.Writer{}
	case *transactions.Ended:
		a.Writer = transactions.Writer{}
	case *transactions.Listed:
		if q.At() == transactions.PartitionOf("copier") {
			a.Transactions = []transactions.Transaction{{ID: "copier"}}
		}
	}
	done(a)
}

// newClientWith returns a session of the user ann, with exactly these permissions.
func newClientWith(t testing.TB, b *fakeBroker, rights ...permission) *sessionClient {
	var rules []catalog.Rule
	for _, r := range rights {
		rules = append(rules, r.rule())
	}
	if len(rules) > 0 {
		if r := b.apply(catalog.PutRules{Rules: rules}); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	c := newClientWithoutHello(t, groupBroker{b}, exchange.Limits{})
	c.session.identity = (&access.Policy{}).Begin(access.Peer{Certificate: "ann"})
	c.roundTrip(&protocol.HelloRequest{})
	return c
}

// TestEveryRequestTakesItsRights sends every API with no ACL, with each ACL, and with each pair of
// them.
func TestEveryRequestTakesItsRights(t *testing.T) {
	testenv.Long(t)
	requests, all := everyRequest(t), everyPermission()
	sets := [][]permission{nil}
	for i, a := range all {
		sets = append(sets, []permission{a})
		for _, b := range all[:i] {
			// Two ACLs for one resource type test nothing new. TestTransactionalWritesNeedTheID has
			// the requests that need a transactional id and something else.
			if a.of != b.of && a.of != catalog.ResourceTransactionalID && b.of != catalog.ResourceTransactionalID {
				sets = append(sets, []permission{a, b})
			}
		}
	}
	for _, has := range sets {
		for _, v := range protocol.Versions() {
			tc, known := requests[v.API]
			if !known {
				t.Fatalf("%s: this test does not know which rights it takes", v.Name)
			}
			want := slices.ContainsFunc(tc.takes, func(needed []permission) bool {
				return !slices.ContainsFunc(needed, func(n permission) bool {
					return !slices.ContainsFunc(has, func(h permission) bool { return h.gives(n) })
				})
			})
			b := newFakeBroker(t, topic("orders", 1))
			b.apply(catalog.Raise{Level: catalog.NewestLevel})
			b.apply(catalog.OpenQueue{Name: "team"})
			c := newClientWith(t, b, has...)
			a := c.roundTrip(tc.request)
			codes := []protocol.Code{}
			if a.err != nil {
				codes = append(codes, a.err.Code)
			} else if row := c.session.row(v.API); row.errors != nil {
				codes = row.errors(a.message)
			}
			got := !slices.Contains(codes, protocol.CodeNotAuthorized)
			if v.API == protocol.APITakeOverBucket { // the ACL admits it to a second check, which only the operator passes
				got = strings.Contains(a.err.Message, "requires the cluster secret")
			}
			if l, ok := a.message.(*protocol.ListGroupsResponse); ok {
				got = len(l.Groups) > 0
			}
			if l, ok := a.message.(*protocol.ListQueuesResponse); ok {
				got = len(l.Queues) > 0
			}
			if l, ok := a.message.(*protocol.GroupLagResponse); ok {
				got = len(l.Groups) > 0
			}
			if l, ok := a.message.(*protocol.ListTransactionsResponse); ok {
				got = len(l.Transactions) > 0
			}
			if got != want {
				t.Errorf("%s with the rights %v: allowed %v, want %v (%v)", v.Name, has, got, want, a.err)
			}
		}
	}
}

// A client without permission gets the same error whether or not the topic exists.
func TestForbiddenLooksUnknown(t *testing.T) {
	for _, m := range requestsNaming(t, "orders") {
		b, none := newFakeBroker(t, topic("orders", 1)), newFakeBroker(t)
		there, missing := errorIn(newClientWith(t, b).roundTrip(m)), errorIn(newClientWith(t, none).roundTrip(m))
		if codeOf(there) != protocol.CodeNotAuthorized || missing == nil || *there != *missing || b.refreshes != none.refreshes {
			t.Errorf("%v: %v where the topic is, %v where not, after %d and %d refreshes", m.API(), there, missing, b.refreshes, none.refreshes)
		}
	}
	b := newFakeBroker(t, topic("orders", 1), topic("secret", 1))
	b.apply(catalog.Raise{Level: catalog.NewestLevel})
	all := as[*protocol.MetadataResponse](t, newClientWith(t, b, permission{catalog.OperationRead, catalog.ResourceTopic}).roundTrip(&protocol.MetadataRequest{}))
	if len(all.Topics) != 1 || all.Topics[0].Topic != "orders" {
		t.Errorf("all topics are %v", all.Topics)
	}
}

// needed describes the permissions that a request requires.
func needed(n access.Needs) string {
	var all []string
	for _, one := range []permission{{n.Topic, catalog.ResourceTopic}, {n.Group, catalog.ResourceGroup}, {n.Cluster, catalog.ResourceCluster},
		{n.Transaction, catalog.ResourceTransactionalID}} {
		if one.op != 0 {
			all = append(all, one.String())
		}
	}
	words := strings.Join(all, " and ")
	if n.OrCluster {
		words += " or cluster"
	}
	if n.OrSomeTopic != 0 {
		words += fmt.Sprintf(", or %v any topic", n.OrSomeTopic)
	}
	return words
}

// The table of permissions in PROTOCOL.md must match the rows.
func TestPageTellsRights(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/PROTOCOL.md")
	if err != nil {
		t.Fatal(err)
	}
	by := map[string][]string{}
	for _, v := range protocol.Versions() {
		words := needed(apis[v.API].needs)
		by[words] = append(by[words], v.Name)
	}
	var want strings.Builder
	for _, words := range slices.Sorted(maps.Keys(by)) {
		if words != "" {
			fmt.Fprintf(&want, "| %s | %s |\n", words, strings.Join(by[words], ", "))
		}
	}
	if !strings.Contains(string(page), "| permission | required by |\n|---|---|\n"+want.String()+"\n") {
		t.Errorf("the table of rights should be\n%s", want.String())
	}
}

// An ACL that was just created through another broker applies here too.
func TestRightsUnheardOf(t *testing.T) {
	var given catalog.PutRules
	for _, r := range everyPermission() {
		given.Rules = append(given.Rules, r.rule())
	}
	for _, m := range append(requestsNaming(t, "orders"), &protocol.DescribeGroupRequest{Group: "team"}) {
		b := newFakeBroker(t, topic("orders", 1))
		b.apply(catalog.Raise{Level: catalog.NewestLevel})
		c := newClientWith(t, b)
		b.unapplied = []catalog.Command{given}
		if e := errorIn(c.roundTrip(m)); codeOf(e) == protocol.CodeNotAuthorized || b.refreshes != 1 {
			t.Errorf("%v: %v after %d refreshes", m.API(), e, b.refreshes)
		}
	}
}
