package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// api is a kind of request that is carried out. Versions tells clients of each, and Session.Take finds its handler here.
type api struct {
	key         int16
	name        string
	told        string  // what requests are called among those of all languages: see named
	least, most int16   // the versions that are carried out
	flexible    int16   // the first version with compact lengths and tagged fields
	shape       []field // of the request's body; see walk
	needs       access.Needs
	// serve decodes a body that walk has gone over, and carries the request out.
	serve func(*Session, *call, []byte) error

	// These follow from the name. They are set by named, so that requests need not compare names.
	ordering        exchange.Ordering
	needsController bool
}

// apis is the one table of APIs, in the order of their keys.
var apis = named([]api{
	{key: 0, name: "Produce", least: 0, most: 13, flexible: 9, serve: by((*Session).produce), needs: access.Needs{Topic: catalog.OperationWrite, Transaction: catalog.OperationWrite}, shape: []field{
		text.from(3), fixed(6), list(text.until(12), fixed(16).from(13), list(fixed(4), blob)),
	}},
	{key: 1, name: "Fetch", least: 4, most: 18, flexible: 12, serve: by((*Session).fetch), needs: access.Needs{Topic: catalog.OperationRead}, shape: []field{
		fixed(4).until(14), fixed(13), fixed(8).from(7),
		list(text.until(12), fixed(16).from(13), list(fixed(4), fixed(4).from(9), fixed(8), fixed(4).from(12), fixed(8).from(5), fixed(4))),
		list(text.until(12), fixed(16).from(13), values(fixed(4))).from(7), text.from(11), tagged(1, fixed(12)),
	}},
	{key: 2, name: "ListOffsets", least: 1, most: 11, flexible: 6, serve: by((*Session).listOffsets), needs: access.Needs{Topic: catalog.OperationDescribe}, shape: []field{
		fixed(4), fixed(1).from(2), list(text, list(fixed(4), fixed(4).from(4), fixed(8))), fixed(4).from(10),
	}},
	{key: 3, name: "Metadata", least: 0, most: 13, flexible: 9, serve: by((*Session).metadata), needs: access.Needs{Topic: catalog.OperationDescribe}, shape: []field{
		list(fixed(16).from(10), text), fixed(1).from(4), fixed(1).from(8).until(10), fixed(1).from(8),
	}},
	{key: 8, name: "OffsetCommit", least: 2, most: 10, flexible: 8, serve: by((*Session).offsetCommit), needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead}, shape: []field{
		text, fixed(4), text, text.from(7), fixed(8).until(4), list(text.until(9), fixed(16).from(10), list(fixed(12), fixed(4).from(6), text)),
	}},
	{key: 9, name: "OffsetFetch", least: 1, most: 10, flexible: 6, serve: by((*Session).offsetFetch), needs: access.Needs{Group: catalog.OperationDescribe, Topic: catalog.OperationDescribe}, shape: []field{
		text.until(7), list(text, values(fixed(4))).until(7),
		list(text, text.from(9), fixed(4).from(9), list(text.until(9), fixed(16).from(10), values(fixed(4)))).from(8), fixed(1).from(7),
	}},
	{key: 10, name: "FindCoordinator", least: 0, most: 6, flexible: 3, serve: by((*Session).findCoordinator), needs: access.Needs{Group: catalog.OperationDescribe, Transaction: catalog.OperationDescribe}, shape: []field{
		text.until(3), fixed(1).from(1), values(text).from(4),
	}},
	{key: 11, name: "JoinGroup", least: 0, most: 9, flexible: 6, serve: by((*Session).joinGroup), needs: access.Needs{Group: catalog.OperationRead}, shape: []field{
		text, fixed(4), fixed(4).from(1), text, text.from(5), text, list(text, blob), text.from(8),
	}},
	{key: 12, name: "Heartbeat", least: 0, most: 4, flexible: 4, serve: by((*Session).heartbeat), needs: access.Needs{Group: catalog.OperationRead}, shape: []field{
		text, fixed(4), text, text.from(3),
	}},
	{key: 13, name: "LeaveGroup", least: 0, most: 5, flexible: 4, serve: by((*Session).leaveGroup), needs: access.Needs{Group: catalog.OperationRead}, shape: []field{
		text, text.until(2), list(text, text, text.from(5)).from(3),
	}},
	{key: 14, name: "SyncGroup", least: 0, most: 5, flexible: 4, serve: by((*Session).syncGroup), needs: access.Needs{Group: catalog.OperationRead}, shape: []field{
		text, fixed(4), text, text.from(3), text.from(5), text.from(5), list(text, blob),
	}},
	{key: 15, name: "DescribeGroups", least: 0, most: 6, flexible: 5, serve: by((*Session).describeGroups), needs: access.Needs{Group: catalog.OperationDescribe}, shape: []field{
		values(text), fixed(1).from(3),
	}},
	{key: 16, name: "ListGroups", least: 0, most: 5, flexible: 3, serve: by((*Session).listGroups), needs: access.Needs{Group: catalog.OperationDescribe, OrCluster: true}, shape: []field{
		values(text).from(4), values(text).from(5),
	}},
	{key: keySaslHandshake, name: "SaslHandshake", least: 0, most: 1, flexible: 2, serve: by((*Session).saslHandshake), needs: access.Needs{Anyone: true}, shape: []field{
		text,
	}},
	{key: keyApiVersions, name: "ApiVersions", least: 0, most: 5, flexible: 3, serve: by((*Session).apiVersions), needs: access.Needs{Anyone: true}, shape: []field{
		text.from(3), text.from(3), text.from(5), fixed(4).from(5),
	}},
	{key: 19, name: "CreateTopics", least: 0, most: 7, flexible: 5, serve: by((*Session).createTopics), needs: access.Needs{Topic: catalog.OperationCreate, OrCluster: true}, shape: []field{
		list(text, fixed(6), list(fixed(4), values(fixed(4))), list(text, text)), fixed(4), fixed(1).from(1),
	}},
	{key: 20, name: "DeleteTopics", least: 0, most: 6, flexible: 4, serve: by((*Session).deleteTopics), needs: access.Needs{Topic: catalog.OperationDelete, OrCluster: true}, shape: []field{
		values(text).until(5), list(text, fixed(16)).from(6), fixed(4),
	}},
	{key: 21, name: "DeleteRecords", least: 0, most: 2, flexible: 2, serve: by((*Session).deleteRecords), needs: access.Needs{Topic: catalog.OperationDelete}, shape: []field{
		list(text, list(fixed(12))), fixed(4),
	}},
	{key: 22, name: "InitProducerId", least: 0, most: 5, flexible: 2, serve: by((*Session).initProducerID), needs: access.Needs{Cluster: catalog.OperationIdempotentWrite, OrSomeTopic: catalog.OperationWrite, Transaction: catalog.OperationWrite}, shape: []field{
		text, fixed(4), fixed(10).from(3),
	}},
	{key: 23, name: "OffsetForLeaderEpoch", least: 0, most: 4, flexible: 4, serve: by((*Session).offsetForLeaderEpoch), needs: access.Needs{Topic: catalog.OperationDescribe}, shape: []field{
		fixed(4).from(3), list(text, list(fixed(4), fixed(4).from(2), fixed(4))),
	}},
	// Versions 4 and 5 are only for requests between Kafka's brokers.
	{key: 24, name: "AddPartitionsToTxn", least: 0, most: 3, flexible: 3, serve: by((*Session).addPartitionsToTxn), needs: access.Needs{Transaction: catalog.OperationWrite, Topic: catalog.OperationWrite}, shape: []field{
		text, fixed(10), list(text, values(fixed(4))),
	}},
	{key: 25, name: "AddOffsetsToTxn", least: 0, most: 4, flexible: 3, serve: by((*Session).addOffsetsToTxn), needs: access.Needs{Transaction: catalog.OperationWrite, Group: catalog.OperationRead}, shape: []field{
		text, fixed(10), text,
	}},
	{key: 26, name: "EndTxn", least: 0, most: 5, flexible: 3, serve: by((*Session).endTxn), needs: access.Needs{Transaction: catalog.OperationWrite}, shape: []field{
		text, fixed(11),
	}},
	{key: 27, name: "WriteTxnMarkers", least: 1, most: 2, flexible: 1, serve: by((*Session).writeTxnMarkers), needs: access.Needs{Cluster: catalog.OperationAlter}, shape: []field{
		list(fixed(11), list(text, values(fixed(4))), fixed(4), fixed(1).from(2)),
	}},
	{key: 28, name: "TxnOffsetCommit", least: 0, most: 6, flexible: 3, serve: by((*Session).txnOffsetCommit), needs: access.Needs{Transaction: catalog.OperationWrite, Group: catalog.OperationRead, Topic: catalog.OperationRead}, shape: []field{
		text, text, fixed(10), fixed(4).from(3), text.from(3), text.from(3),
		list(text.until(5), fixed(16).from(6), list(fixed(12), fixed(4).from(2), text)),
	}},
	{key: 29, name: "DescribeAcls", least: 1, most: 3, flexible: 2, serve: by((*Session).describeACLs), needs: access.Needs{Cluster: catalog.OperationDescribe}, shape: []field{
		fixed(1), text, fixed(1), text, text, fixed(2),
	}},
	{key: 30, name: "CreateAcls", least: 1, most: 3, flexible: 2, serve: by((*Session).createACLs), needs: access.Needs{Cluster: catalog.OperationAlter}, shape: []field{
		list(fixed(1), text, fixed(1), text, text, fixed(2)),
	}},
	{key: 31, name: "DeleteAcls", least: 1, most: 3, flexible: 2, serve: by((*Session).deleteACLs), needs: access.Needs{Cluster: catalog.OperationAlter}, shape: []field{
		list(fixed(1), text, fixed(1), text, text, fixed(2)),
	}},
	{key: 32, name: "DescribeConfigs", least: 0, most: 4, flexible: 4, serve: by((*Session).describeConfigs), needs: access.Needs{Topic: catalog.OperationDescribeConfigs}, shape: []field{
		list(fixed(1), text, values(text)), fixed(1).from(1), fixed(1).from(3),
	}},
	{key: 33, name: "AlterConfigs", least: 0, most: 2, flexible: 2, serve: by((*Session).alterConfigs), needs: access.Needs{Topic: catalog.OperationAlterConfigs}, shape: []field{
		list(fixed(1), text, list(text, text)), fixed(1),
	}},
	{key: 34, name: "AlterReplicaLogDirs", least: 0, most: 2, flexible: 2, serve: by((*Session).alterReplicaLogDirs), needs: access.Needs{Cluster: catalog.OperationAlter}, shape: []field{
		list(text, list(text, values(fixed(4)))),
	}},
	{key: 35, name: "DescribeLogDirs", least: 0, most: 5, flexible: 2, serve: by((*Session).describeLogDirs), needs: access.Needs{Cluster: catalog.OperationDescribe}, shape: []field{
		list(text, values(fixed(4))),
	}},
	{key: keySaslAuthenticate, name: "SaslAuthenticate", least: 0, most: 2, flexible: 2, serve: by((*Session).saslAuthenticate), needs: access.Needs{Anyone: true}, shape: []field{
		blob,
	}},
	{key: 37, name: "CreatePartitions", least: 0, most: 3, flexible: 2, serve: by((*Session).createPartitions), needs: access.Needs{Topic: catalog.OperationAlter}, shape: []field{
		list(text, fixed(4), list(values(fixed(4)))), fixed(5),
	}},
	{key: 42, name: "DeleteGroups", least: 0, most: 3, flexible: 2, serve: by((*Session).deleteGroups), needs: access.Needs{Group: catalog.OperationDelete}, shape: []field{
		values(text),
	}},
	{key: 43, name: "ElectLeaders", least: 0, most: 2, flexible: 2, serve: by((*Session).electLeaders), needs: access.Needs{Cluster: catalog.OperationAlter}, shape: []field{
		fixed(1).from(1), list(text, values(fixed(4))), fixed(4),
	}},
	{key: 44, name: "IncrementalAlterConfigs", least: 0, most: 1, flexible: 1, serve: by((*Session).incrementalAlterConfigs), needs: access.Needs{Topic: catalog.OperationAlterConfigs}, shape: []field{
		list(fixed(1), text, list(text, fixed(1), text)), fixed(1),
	}},
	{key: 45, name: "AlterPartitionReassignments", least: 0, most: 1, flexible: 0, serve: by((*Session).reassign), needs: access.Needs{Cluster: catalog.OperationAlter}, shape: []field{
		fixed(4), fixed(1).from(1), list(text, list(fixed(4), values(fixed(4)))),
	}},
	{key: 46, name: "ListPartitionReassignments", least: 0, most: 0, flexible: 0, serve: by((*Session).listReassignments), needs: access.Needs{Cluster: catalog.OperationDescribe}, shape: []field{
		fixed(4), list(text, values(fixed(4))),
	}},
	{key: 47, name: "OffsetDelete", least: 0, most: 0, flexible: 1, serve: by((*Session).offsetDelete), needs: access.Needs{Group: catalog.OperationDelete, Topic: catalog.OperationRead}, shape: []field{
		text, list(text, list(fixed(4))),
	}},
	{key: 48, name: "DescribeClientQuotas", least: 0, most: 1, flexible: 1, serve: by((*Session).describeClientQuotas), needs: access.Needs{Cluster: catalog.OperationDescribeConfigs}, shape: []field{
		list(text, fixed(1), text), fixed(1),
	}},
	{key: 50, name: "DescribeUserScramCredentials", least: 0, most: 0, flexible: 0, serve: by((*Session).describeUsers), needs: access.Needs{Cluster: catalog.OperationDescribe}, shape: []field{
		list(text),
	}},
	{key: 51, name: "AlterUserScramCredentials", least: 0, most: 0, flexible: 0, serve: by((*Session).alterUsers), needs: access.Needs{Cluster: catalog.OperationAlter}, shape: []field{
		list(text, fixed(1)), list(text, fixed(5), blob, blob),
	}},
	{key: 55, name: "DescribeQuorum", least: 0, most: 2, flexible: 0, serve: by((*Session).describeQuorum), needs: access.Needs{Cluster: catalog.OperationDescribe}, shape: []field{
		list(text, list(fixed(4))),
	}},
	{key: 57, name: "UpdateFeatures", least: 0, most: 2, flexible: 0, serve: by((*Session).updateFeatures), needs: access.Needs{Cluster: catalog.OperationAlter}, shape: []field{
		fixed(4), list(text, fixed(3)), fixed(1).from(1),
	}},
	{key: 60, name: "DescribeCluster", least: 0, most: 2, flexible: 0, serve: by((*Session).describeCluster), needs: access.Needs{Anyone: true}, shape: []field{
		fixed(1), fixed(1).from(1), fixed(1).from(2),
	}},
	{key: 61, name: "DescribeProducers", least: 0, most: 0, flexible: 0, serve: by((*Session).describeProducers), needs: access.Needs{Topic: catalog.OperationRead}, shape: []field{
		list(text, values(fixed(4))),
	}},
	{key: 65, name: "DescribeTransactions", least: 0, most: 0, flexible: 0, serve: by((*Session).describeTransactions), needs: access.Needs{Transaction: catalog.OperationDescribe, Topic: catalog.OperationDescribe}, shape: []field{
		values(text),
	}},
	{key: 66, name: "ListTransactions", least: 0, most: 2, flexible: 0, serve: by((*Session).listTransactions), needs: access.Needs{Transaction: catalog.OperationDescribe}, shape: []field{
		values(text), values(fixed(8)), fixed(8).from(1), text.from(2),
	}},
	{key: 68, name: "ConsumerGroupHeartbeat", least: 0, most: 1, flexible: 0, serve: by((*Session).consumerGroupHeartbeat), needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationDescribe}, shape: []field{
		text, text, fixed(4), text, text, fixed(4), values(text), text.from(1), text, list(fixed(16), values(fixed(4))),
	}},
	{key: 69, name: "ConsumerGroupDescribe", least: 0, most: 1, flexible: 0, serve: by((*Session).consumerGroupDescribe), needs: access.Needs{Group: catalog.OperationDescribe}, shape: []field{
		values(text), fixed(1),
	}},
	{key: 74, name: "ListConfigResources", least: 0, most: 1, flexible: 0, serve: by((*Session).listConfigResources), needs: access.Needs{Cluster: catalog.OperationDescribeConfigs}, shape: []field{
		values(fixed(1)).from(1),
	}},
	{key: 75, name: "DescribeTopicPartitions", least: 0, most: 0, flexible: 0, serve: by((*Session).describeTopicPartitions), needs: access.Needs{Topic: catalog.OperationDescribe}, shape: []field{
		list(text), fixed(4), optional(text, fixed(4)),
	}},
	{key: 76, name: "ShareGroupHeartbeat", least: 1, most: 1, flexible: 0, serve: by((*Session).shareGroupHeartbeat), needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationDescribe}, shape: []field{
		text, text, fixed(4), text, values(text),
	}},
	{key: 77, name: "ShareGroupDescribe", least: 1, most: 1, flexible: 0, serve: by((*Session).shareGroupDescribe), needs: access.Needs{Group: catalog.OperationDescribe}, shape: []field{
		values(text), fixed(1),
	}},
	{key: 78, name: "ShareFetch", least: 1, most: 2, flexible: 0, serve: by((*Session).shareFetch), needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead}, shape: []field{
		text, text, fixed(24), fixed(2).from(2),
		list(fixed(16), list(fixed(4), list(fixed(16), values(fixed(1))))), list(fixed(16), values(fixed(4))),
	}},
	{key: 79, name: "ShareAcknowledge", least: 1, most: 2, flexible: 0, serve: by((*Session).shareAcknowledge), needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead}, shape: []field{
		text, text, fixed(4), fixed(1).from(2), list(fixed(16), list(fixed(4), list(fixed(16), values(fixed(1))))),
	}},
	{key: 90, name: "DescribeShareGroupOffsets", least: 0, most: 1, flexible: 0, serve: by((*Session).describeShareOffsets), needs: access.Needs{Group: catalog.OperationDescribe, Topic: catalog.OperationDescribe}, shape: []field{
		list(text, list(text, values(fixed(4)))),
	}},
	{key: 91, name: "AlterShareGroupOffsets", least: 0, most: 0, flexible: 0, serve: by((*Session).alterShareOffsets), needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead}, shape: []field{
		text, list(text, list(fixed(12))),
	}},
	{key: 92, name: "DeleteShareGroupOffsets", least: 0, most: 0, flexible: 0, serve: by((*Session).deleteShareOffsets), needs: access.Needs{Group: catalog.OperationDelete, Topic: catalog.OperationRead}, shape: []field{
		text, list(text),
	}},
})

// keyApiVersions is the API whose answers have a header of the oldest form in every version: a client may not know yet what it speaks to.
const keyApiVersions = 18

// The APIs by which clients log in.
const (
	keySaslHandshake    = 17
	keySaslAuthenticate = 36
)

// beforeLogin tells whether an API is served to clients that have not logged in.
func (a *api) beforeLogin() bool {
	return a.key == keyApiVersions || a.key == keySaslHandshake || a.key == keySaslAuthenticate
}

// lookUp returns the API of a key, or nil.
func (s *Session) lookUp(key int16) *api {
	for i := range s.apis {
		if s.apis[i].key == key {
			return &s.apis[i]
		}
	}
	return nil
}

// APINames lists what requests are called in exchange.Reply.
func APINames() []string {
	names := make([]string, len(apis))
	for i := range apis {
		names[i] = apis[i].told
	}
	return names
}

// named fills in the fields that follow from each API's name.
func named(all []api) []api {
	for i := range all {
		a := &all[i]
		a.told, a.ordering, a.needsController = "Kafka"+a.name, a.orderingByName(), a.changesCatalog()
	}
	return all
}

// request is a request of kmsg's, by the type that it points to.
type request[T any] interface {
	*T
	kmsg.Request
}

// by makes a handler of typed requests one of bodies.
func by[T any, R request[T]](handle func(*Session, *call, R)) func(*Session, *call, []byte) error {
	return func(s *Session, c *call, body []byte) error {
		r := R(new(T))
		r.SetVersion(c.version)
		if err := r.ReadFrom(body); err != nil {
			return fmt.Errorf("%w: %s version %d: %w", errMalformed, c.api.name, c.version, err)
		}
		c.request = r
		s.noteOnRead(c, r)
		if s.mustWait(c, r) {
			s.wait(c, r, func() { handle(s, c, r) })
		} else {
			handle(s, c, r)
		}
		return nil
	}
}
