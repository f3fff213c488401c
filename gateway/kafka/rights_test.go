package kafka

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
	"troupe/simulation/testenv"
)

// requiredACLs lists, for each API, the alternative sets of permissions that allow it. A permission
// is an operation on a resource type.
var requiredACLs = map[string][]string{
	"Produce": {"write topic"}, "Fetch": {"read topic"}, "ListOffsets": {"describe topic"}, "Metadata": {"describe topic"},
	"OffsetCommit": {"read group, read topic"}, "OffsetFetch": {"describe group, describe topic"}, "FindCoordinator": {"describe group"},
	"JoinGroup": {"read group"}, "Heartbeat": {"read group"}, "LeaveGroup": {"read group"}, "SyncGroup": {"read group"},
	"DescribeGroups": {"describe group"}, "ListGroups": {"describe group", "describe cluster"}, "DeleteGroups": {"delete group"},
	"OffsetDelete": {"delete group, read topic"}, "ConsumerGroupHeartbeat": {"read group, describe topic"}, "ConsumerGroupDescribe": {"describe group"},
	"SaslHandshake": {""}, "SaslAuthenticate": {""}, "ApiVersions": {""}, "DescribeCluster": {""},
	"CreateTopics": {"create topic", "create cluster"}, "DeleteTopics": {"delete topic", "delete cluster"}, "DeleteRecords": {"delete topic"}, "CreatePartitions": {"alter topic"},
	"InitProducerId": {"write topic", "idempotent-write cluster"}, "DescribeConfigs": {"describe-configs topic"}, "AlterConfigs": {"alter-configs topic"},
	"IncrementalAlterConfigs": {"alter-configs topic"}, "DescribeLogDirs": {"describe cluster"},
	"AlterPartitionReassignments": {"alter cluster"}, "ListPartitionReassignments": {"describe cluster"},
	"DescribeAcls": {"describe cluster"}, "CreateAcls": {"alter cluster"}, "DeleteAcls": {"alter cluster"}, "DescribeClientQuotas": {"describe-configs cluster"},
	"AlterClientQuotas":    {"alter-configs cluster"},
	"OffsetForLeaderEpoch": {"describe topic", "cluster-action cluster"},
	"AlterReplicaLogDirs":  {"alter cluster"}, "ElectLeaders": {"alter cluster"}, "UpdateFeatures": {"alter cluster"},
	"DescribeQuorum": {"describe cluster"}, "ListConfigResources": {"describe-configs cluster"},
	"DescribeProducers": {"read topic"}, "DescribeTopicPartitions": {"describe topic"},
	"DescribeUserScramCredentials": {"describe cluster"}, "AlterUserScramCredentials": {"alter cluster"},
	"AddPartitionsToTxn": {"write transactional-id, write topic"}, "AddOffsetsToTxn": {"write transactional-id, read group"},
	"TxnOffsetCommit": {"write transactional-id, read group, read topic"}, "EndTxn": {"write transactional-id"},
	"WriteTxnMarkers": {"alter cluster", "cluster-action cluster"},
	"ShareFetch":      {"read group"}, "ShareAcknowledge": {"read group"}, // for topics, see TestShareFetchNeedsACLs
	"ShareGroupHeartbeat": {"read group, describe topic"}, "ShareGroupDescribe": {"describe group"},
	"StreamsGroupHeartbeat": {"read group, describe topic"}, "StreamsGroupDescribe": {"describe group"},
	// For their topics, see TestShareGroupsNeedTopicACLs in package troupetest.
	"DescribeShareGroupOffsets": {"describe group"}, "AlterShareGroupOffsets": {"read group"}, "DeleteShareGroupOffsets": {"delete group"},
	"DescribeTransactions": {"describe transactional-id"}, "ListTransactions": {"describe transactional-id"},
}

// implied maps an operation to the one that it implies.
var implied = map[string]string{"read": "describe", "write": "describe", "delete": "describe", "alter": "describe", "alter-configs": "describe-configs"}

// suffices reports whether permissions, each an operation and a resource type, satisfy one of the
// alternatives.
func suffices(alternatives []string, has []string) bool {
	return slices.ContainsFunc(alternatives, func(whole string) bool {
		for needed := range strings.SplitSeq(whole, ", ") {
			op, of, _ := strings.Cut(needed, " ")
			if needed != "" && !slices.ContainsFunc(has, func(right string) bool {
				had, at, _ := strings.Cut(right, " ")
				return at == of && (had == "all" || had == op || implied[had] == op)
			}) {
				return false
			}
		}
		return true
	})
}

// single is a request of an API about one topic and one group, both called "ab".
func single(a *api) kmsg.Request {
	r := kmsg.RequestForKey(a.key)
	fill(reflect.ValueOf(r).Elem())
	shorten(reflect.ValueOf(r).Elem())
	r.SetVersion(a.maxVersion)
	switch r := r.(type) {
	case *kmsg.InitProducerIDRequest:
		r.TransactionalID = nil
	case *kmsg.FindCoordinatorRequest:
		r.CoordinatorType = groupCoordinator
	case *kmsg.DescribeConfigsRequest:
		r.Resources[0].ResourceType = kmsg.ConfigResourceTypeTopic
	case *kmsg.AlterConfigsRequest:
		r.Resources[0].ResourceType = kmsg.ConfigResourceTypeTopic
	case *kmsg.IncrementalAlterConfigsRequest:
		r.Resources[0].ResourceType = kmsg.ConfigResourceTypeTopic
	case *kmsg.OffsetCommitRequest, *kmsg.OffsetFetchRequest:
		r.SetVersion(offsetsTopicIDVersion - 1) // see TestOffsetsByTopicIDNeedACLs
	case *kmsg.TxnOffsetCommitRequest:
		r.Version = commitTopicIDVersion - 1
	case *kmsg.ListTransactionsRequest:
		*r = kmsg.NewListTransactionsRequest()
	case *kmsg.ConsumerGroupHeartbeatRequest:
		r.ServerAssignor = nil
	case *kmsg.StreamsGroupHeartbeatRequest:
		r.Topology.Subtopologies[0].SourceTopicRegex, r.Topology.Subtopologies[0].CopartitionGroups = nil, nil
	case *kmsg.ListGroupsRequest:
		r.StatesFilter, r.TypesFilter = nil, nil
	case *kmsg.FetchRequest:
		r.SessionID, r.SessionEpoch, r.Version = noSession, finalEpoch, topicIDsFrom-1 // see TestTopicIDs
	case *kmsg.ShareFetchRequest:
		r.IsRenewAck = false
	case *kmsg.ProduceRequest:
		r.Version = topicIDsFrom - 1
	}
	return r
}

// shorten cuts each list to one element, because naming a topic twice is an error.
func shorten(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			shorten(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				shorten(v.Field(i))
			}
		}
	case reflect.Slice:
		if v.Len() > 1 {
			v.Set(v.Slice(0, 1))
		}
		for i := range v.Len() {
			shorten(v.Index(i))
		}
	}
}

// codesIn lists all error codes in a response.
func codesIn(v reflect.Value) (codes []int16) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			return codesIn(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.Name == "ErrorCode" {
				codes = append(codes, int16(v.Field(i).Int()))
			} else if f.IsExported() && f.Name != "UnknownTags" {
				codes = append(codes, codesIn(v.Field(i))...)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			codes = append(codes, codesIn(v.Index(i))...)
		}
	}
	return codes
}

// aclBroker is a broker with ACLs and the group "ab".
type aclBroker struct{ stubBroker }

func (b aclBroker) Coordinate(q groups.Request, done func(groups.Answer)) func() {
	a := q.Refuse(nil)
	if l, ok := a.(*groups.Listed); ok {
		l.Groups = []groups.Summary{{Name: "ab"}}
	}
	done(a)
	return func() {}
}

func (b aclBroker) Transact(q transactions.Request, done func(transactions.Answer)) {
	a := q.Refuse(nil)
	if l, ok := a.(*transactions.Listed); ok {
		l.Transactions = []transactions.Transaction{{ID: "ab"}}
	}
	done(a)
}

func (b aclBroker) ListOffsets(_ id.Partition, _ partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	done(partitions.OffsetAnswer{})
}

func newACLBroker(t testing.TB, rules ...catalog.Rule) aclBroker {
	b := newStubBroker(t, partitions.ErrNotReady)
	state := *b.state
	state.Topics = state.Topics.With(groups.TopicID, &catalog.Topic{ID: groups.TopicID, Name: "__groups", Partitions: make([]catalog.Assignment, 1)})
	state.Topics = state.Topics.With(transactions.TopicID, &catalog.Topic{ID: transactions.TopicID, Name: transactions.TopicName})
	state.Security = &catalog.Security{Rules: rules}
	b.state = &state
	return aclBroker{b}
}

// sendAsAnn sends a request as the user ann and returns its response, or nil if the connection was
// closed instead.
func sendAsAnn(t testing.TB, b exchange.Broker, r kmsg.Request) kmsg.Response {
	s, shared, frames := newTestSession(b)
	s.cfg.Identity = (&access.Policy{}).Begin(access.Peer{Certificate: "ann"})
	payload := kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, r, 7)[4:]
	if _, err := s.Take(payload, shared.Bytes.Hold(), time.Time{}); err != nil && len((*frames)[0]) == 0 {
		return nil
	}
	resp := kmsg.ResponseForKey(r.Key())
	resp.SetVersion(r.GetVersion())
	whole := (*frames)[0].Payload()[4:]
	if resp.IsFlexible() && r.Key() != keyApiVersions {
		whole = whole[1:]
	}
	if err := resp.ReadFrom(whole); err != nil {
		t.Fatal(err)
	}
	return resp
}

// TestEveryRequestTakesItsRights sends every API with no ACL, with each ACL, and with each pair of
// them. Pairs for a group and a topic are also tried with write permission on a transactional id.
func TestEveryRequestTakesItsRights(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	names := map[catalog.ResourceType]string{catalog.ResourceTopic: "ab", catalog.ResourceGroup: "ab", catalog.ResourceCluster: catalog.ClusterName, catalog.ResourceTransactionalID: "ab"}
	var all []catalog.Rule
	for op := catalog.OperationAll; op <= catalog.OperationIdempotentWrite; op++ {
		for of := catalog.ResourceTopic; of <= catalog.ResourceTransactionalID; of++ {
			all = append(all, catalog.Rule{Resource: of, Pattern: catalog.PatternLiteral, Name: names[of], Principal: "User:ann", Host: "*", Operation: op, Permission: catalog.PermissionAllow})
		}
	}
	sets := [][]catalog.Rule{nil}
	for i, a := range all {
		sets = append(sets, []catalog.Rule{a})
		for _, b := range all[:i] {
			if a.Resource != b.Resource {
				sets = append(sets, []catalog.Rule{a, b})
			}
			if min(a.Resource, b.Resource) == catalog.ResourceTopic && max(a.Resource, b.Resource) == catalog.ResourceGroup {
				write := a
				write.Resource, write.Operation = catalog.ResourceTransactionalID, catalog.OperationWrite
				sets = append(sets, []catalog.Rule{a, b, write})
			}
		}
	}
	for i := range apis {
		a := &apis[i]
		alternatives, known := requiredACLs[a.name]
		if !known {
			t.Errorf("%s: this test does not know which rights it takes", a.name)
		}
		r := single(a)
		for _, rules := range sets {
			var has []string
			for _, rule := range rules {
				has = append(has, fmt.Sprintf("%v %v", rule.Operation, rule.Resource))
			}
			resp := sendAsAnn(t, newACLBroker(t, rules...), r)
			codes := codesIn(reflect.ValueOf(resp))
			got := resp != nil && !slices.ContainsFunc(codes, func(code int16) bool { return code == 29 || code == 30 || code == 31 || code == 53 })
			if l, ok := resp.(*kmsg.ListGroupsResponse); ok {
				got = len(l.Groups) > 0
			}
			if l, ok := resp.(*kmsg.ListTransactionsResponse); ok {
				got = len(l.TransactionStates) > 0
			}
			if want := suffices(alternatives, has); got != want {
				t.Errorf("%s with the rights %v: allowed %v, want %v (%v)", a.name, has, got, want, codes)
			}
		}
	}
}

// A client without permission gets the same response whether or not the topic exists.
func TestForbiddenLooksUnknown(t *testing.T) {
	for i := range apis {
		r := single(&apis[i])
		there := sendAsAnn(t, newACLBroker(t), r)
		gone := newACLBroker(t)
		state := *gone.state
		state.Topics, state.ByName = state.Topics.Without(state.Topic("ab").ID), state.ByName.Without("ab")
		gone.state = &state
		if missing := sendAsAnn(t, gone, r); !reflect.DeepEqual(there, missing) {
			t.Errorf("%s: %+v where the topic is, %+v where not", apis[i].name, there, missing)
		}
	}
}

func TestDeletingAMissingTopicNeedsOnlyDescribe(t *testing.T) {
	b := newACLBroker(t, catalog.Rule{
		Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: "missing", Principal: "User:ann",
		Host: "*", Operation: catalog.OperationDescribe, Permission: catalog.PermissionAllow,
	})
	for name, want := range map[string]int16{"missing": 3, "hidden": deniedCodes[catalog.ResourceTopic]} {
		resp := sendAsAnn(t, currentACLBroker{b}, &kmsg.DeleteTopicsRequest{Version: 4, TopicNames: []string{name}})
		if got := resp.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode; got != want {
			t.Errorf("%s: error code %d, want %d", name, got, want)
		}
	}
}

// currentACLBroker knows that its catalog is up to date.
type currentACLBroker struct{ aclBroker }

func (currentACLBroker) Refresh(done func(error)) { done(nil) }
