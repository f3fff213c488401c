package native

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// api is the row of one API: everything that the session needs to know about its requests, except
// versions and layout, which are in package protocol. Each row is declared beside its handler and
// listed in apis.
type api struct {
	number protocol.API
	// ordering is one of the values in ordering.go. It is not used if beforeLogin is set.
	ordering exchange.Ordering
	// listsAll, if set, reports whether a request lists all topics, and so waits for earlier creations.
	listsAll func(protocol.Message) bool
	// beforeLogin is set if clients may send the request before they log in. Such a request never waits.
	beforeLogin bool
	// needs lists the ACLs that a request requires.
	needs access.Needs
	// restores, if set, reports whether a request is a step of a restore, and needs an administrator instead.
	restores func(protocol.Message) bool
	// run executes a request.
	run func(*Session, call, protocol.Message, exchange.CatalogView)
	// knows reports whether the catalog has everything that a request names, and allows the client
	// to use it. It is nil if requests name nothing.
	knows func(exchange.CatalogView, protocol.Message) bool
	// size returns an upper bound on the bytes of a response. It is nil if responses are always
	// small.
	size func(*Session, protocol.Message, *catalog.State) int
	// errors returns the error codes of a response's parts. It is nil if parts have no errors.
	errors func(protocol.Message) []protocol.Code
}

// needsOf returns the ACLs that a request requires.
func (a *api) needsOf(request protocol.Message) access.Needs {
	if a.restores != nil && a.restores(request) {
		return administrator
	}
	return a.needs
}

// apis holds the rows, indexed by API number. Handlers reach it through Session.apis, because
// naming it would be an initialization cycle.
var apis = newTable(
	helloAPI, pingAPI, authenticateAPI, metadataAPI, describeClusterAPI, drainNodeAPI, dismissNodeAPI, planMovesAPI, clusterSettingsAPI,
	createTopicAPI, deleteTopicAPI, describeTopicAPI, alterTopicAPI, addPartitionsAPI, assignReplicasAPI, recoverPartitionAPI, compareReplicasAPI,
	listDeletedTopicsAPI, undeleteTopicAPI, purgeDeletedTopicAPI,
	initProducerAPI, produceAPI, fetchAPI, listOffsetsAPI, deleteRecordsAPI, compactAPI,
	readKeyAPI, appendKeyAPI, describeKeyIndexAPI,
	groupHeartbeatAPI, leaveGroupAPI, commitOffsetsAPI, groupOffsetsAPI, describeGroupAPI, listGroupsAPI, deleteGroupAPI, deleteGroupOffsetsAPI,
	groupLagAPI,
	initTransactionsAPI, endTransactionAPI, listTransactionsAPI, describeTransactionAPI, abortTransactionAPI,
	abortPartitionTransactionAPI,
	acquireAPI, acknowledgeAPI, createQueueAPI, alterQueueAPI, listQueuesAPI, describeQueueAPI, resetQueueAPI,
	redriveQueueAPI, deleteQueueAPI, listDeadLettersAPI, redriveLettersAPI,
	listUsersAPI, putUserAPI, deleteUserAPI, listRulesAPI, putRulesAPI, deleteRulesAPI,
	listRevocationsAPI, revokeCertificatesAPI, unrevokeCertificatesAPI,
	listQuotasAPI, alterQuotasAPI, listClientsAPI,
	exportMetadataAPI, restoreUserAPI, restoreGroupAPI, restoreTopicAPI, restoreRecordsAPI, advanceRestoreAPI,
	checkRestoreAPI, copyOffsetsAPI,
	registryAPI,
	takeOverBucketAPI, repairTierAPI, abandonPurgesAPI,
	demoteNodeAPI,
)

func newTable(rows ...api) []*api {
	var all []*api
	for i := range rows {
		for int(rows[i].number) >= len(all) {
			all = append(all, nil)
		}
		all[rows[i].number] = &rows[i]
	}
	return all
}

// row returns the row of an API, or nil.
func (s *Session) row(number protocol.API) *api {
	if int(number) >= len(s.apis) {
		return nil
	}
	return s.apis[number]
}

// These wrappers adapt functions of one message type to the fields of a row.

func by[R protocol.Message](run func(*Session, call, R, exchange.CatalogView)) func(*Session, call, protocol.Message, exchange.CatalogView) {
	return func(s *Session, c call, m protocol.Message, seen exchange.CatalogView) { run(s, c, m.(R), seen) }
}

func knowing[R protocol.Message](knows func(exchange.CatalogView, R) bool) func(exchange.CatalogView, protocol.Message) bool {
	return func(seen exchange.CatalogView, m protocol.Message) bool { return knows(seen, m.(R)) }
}

func sized[R protocol.Message](size func(*Session, R, *catalog.State) int) func(*Session, protocol.Message, *catalog.State) int {
	return func(s *Session, m protocol.Message, state *catalog.State) int { return size(s, m.(R), state) }
}

// parts returns a row's errors function for a response A whose parts each have their own error.
func parts[A protocol.Message, P any](of func(A) []P, err func(*P) *protocol.Error) func(protocol.Message) []protocol.Code {
	return func(m protocol.Message) (codes []protocol.Code) {
		all := of(m.(A))
		for i := range all {
			if e := err(&all[i]); e != nil {
				codes = append(codes, e.Code)
			}
		}
		return codes
	}
}
