package kafka

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/kafka/internal/shape"
)

// api is the row of one API: everything that the session needs to know about its requests. Each row
// is declared beside its handler and listed in apis.
type api struct {
	key                    int16
	name                   string
	minVersion, maxVersion int16
	flexible               int16   // the first version with compact lengths and tagged fields
	shape                  []field // layout of the request's body; see walk

	// needs lists the ACLs that a request requires. The handler enforces them.
	needs access.Needs
	// beforeLogin is set if clients may send the request before they log in. Such a request never waits.
	beforeLogin bool
	// allowed reports whether a catalog has the ACLs and topics that a request needs. If not, the
	// request waits for a catalog refresh before its handler runs. Nil means meetsNeeds, which is
	// enough for a handler that refreshes the catalog itself (see withCatalog) and with needsController.
	allowed func(*call, exchange.CatalogView, kmsg.Request) bool

	// ordering is one of the values in ordering.go. Use exclusive if in doubt.
	ordering exchange.Ordering
	// needsController is set for admin requests that change the catalog. They wait until it has a
	// leader, and report NOT_CONTROLLER if it gets none in time.
	needsController bool

	// onRead, if set, is called as soon as a request is decoded, before it waits.
	onRead func(*call, kmsg.Request)
	// serve decodes a body that walk has checked, and executes the request.
	serve func(*Session, *call, []byte) error
	// describe, if set, adds to the description of a request in the slow request log.
	describe func(*exchange.Description, kmsg.Request)

	label string // the name in metrics and logs; set by newTable
}

// apis lists the supported APIs in the order of their keys. ApiVersions advertises exactly these.
var apis = newTable(
	produceAPI,
	fetchAPI,
	listOffsetsAPI,
	metadataAPI,
	offsetCommitAPI,
	offsetFetchAPI,
	findCoordinatorAPI,
	joinGroupAPI,
	heartbeatAPI,
	leaveGroupAPI,
	syncGroupAPI,
	describeGroupsAPI,
	listGroupsAPI,
	saslHandshakeAPI,
	apiVersionsAPI,
	createTopicsAPI,
	deleteTopicsAPI,
	deleteRecordsAPI,
	initProducerIDAPI,
	offsetForLeaderEpochAPI,
	addPartitionsToTxnAPI,
	addOffsetsToTxnAPI,
	endTxnAPI,
	writeTxnMarkersAPI,
	txnOffsetCommitAPI,
	describeACLsAPI,
	createACLsAPI,
	deleteACLsAPI,
	describeConfigsAPI,
	alterConfigsAPI,
	alterReplicaLogDirsAPI,
	describeLogDirsAPI,
	saslAuthenticateAPI,
	createPartitionsAPI,
	deleteGroupsAPI,
	electLeadersAPI,
	incrementalAlterConfigsAPI,
	alterPartitionReassignmentsAPI,
	listPartitionReassignmentsAPI,
	offsetDeleteAPI,
	describeClientQuotasAPI,
	alterClientQuotasAPI,
	describeUserScramCredentialsAPI,
	alterUserScramCredentialsAPI,
	describeQuorumAPI,
	updateFeaturesAPI,
	describeClusterAPI,
	describeProducersAPI,
	describeTransactionsAPI,
	listTransactionsAPI,
	consumerGroupHeartbeatAPI,
	consumerGroupDescribeAPI,
	listConfigResourcesAPI,
	describeTopicPartitionsAPI,
	shareGroupHeartbeatAPI,
	shareGroupDescribeAPI,
	shareFetchAPI,
	shareAcknowledgeAPI,
	streamsGroupHeartbeatAPI,
	streamsGroupDescribeAPI,
	describeShareGroupOffsetsAPI,
	alterShareGroupOffsetsAPI,
	deleteShareGroupOffsetsAPI,
)

func newTable(rows ...api) []api {
	for i := range rows {
		rows[i].label = "Kafka" + rows[i].name
	}
	return rows
}

// keyApiVersions is the key of ApiVersions. Its responses have the oldest form of header in every
// version, because the client does not know yet what the broker supports.
const keyApiVersions = 18

// Keys of the APIs with which clients log in.
const (
	keySaslHandshake    = 17
	keySaslAuthenticate = 36
)

// lookUp returns the API with the given key, or nil.
func (s *Session) lookUp(key int16) *api {
	for i := range s.apis {
		if s.apis[i].key == key {
			return &s.apis[i]
		}
	}
	return nil
}

// APINames returns the names that Kafka requests have in exchange.Reply.
func APINames() []string {
	names := make([]string, len(apis))
	for i := range apis {
		names[i] = apis[i].label
	}
	return names
}

// request constrains a type parameter to the pointer type of a kmsg request.
type request[T any] interface {
	*T
	kmsg.Request
}

// by turns a handler of one request type into a row's serve function.
func by[T any, R request[T]](handle func(*Session, *call, R)) func(*Session, *call, []byte) error {
	return func(s *Session, c *call, body []byte) error {
		r := R(new(T))
		r.SetVersion(c.version)
		if err := r.ReadFrom(body); err != nil {
			return fmt.Errorf("%w: %s version %d: %w", errMalformed, c.api.name, c.version, err)
		}
		c.request = r
		if c.api.onRead != nil {
			c.api.onRead(c, r)
		}
		if s.mustWait(c, r) {
			s.wait(c, r, func() { handle(s, c, r) })
		} else {
			handle(s, c, r)
		}
		return nil
	}
}

// checking returns a row's allowed function, which requires both meetsNeeds and check.
func checking[R kmsg.Request](check func(*call, exchange.CatalogView, R) bool) func(*call, exchange.CatalogView, kmsg.Request) bool {
	return func(c *call, seen exchange.CatalogView, r kmsg.Request) bool {
		return meetsNeeds(seen) && check(c, seen, r.(R))
	}
}

// describing turns a function of one request type into a row's describe function.
func describing[R kmsg.Request](describe func(*exchange.Description, R)) func(*exchange.Description, kmsg.Request) {
	return func(d *exchange.Description, r kmsg.Request) { describe(d, r.(R)) }
}

// field describes one field of a request.
type field = shape.Field

// Short names for the shapes in the table's rows.
var (
	text, blob, fixed = shape.Text, shape.Blob, shape.Fixed
	list, values      = shape.List, shape.Values
	optional, tagged  = shape.Optional, shape.Tagged
)
