package gateway

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// api describes one kind of request. Its row stands beside its handler.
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
	// run carries out a request.
	run func(*Session, call, protocol.Message, exchange.CatalogView)
	// knows tells whether the catalog has everything that the request names and the client may use it; nil: the request names nothing.
	knows func(exchange.CatalogView, protocol.Message) bool
	// size returns the most bytes that an answer with many parts can take; nil: the answer has few parts.
	size func(*Session, protocol.Message, *catalog.State) int
	// errors returns the errors of single parts of an answer; nil: its parts have none.
	errors func(protocol.Message) []protocol.Code
}

// apis are the rows, indexed by number. Sessions have this table in a field, because handlers cannot name a variable that names them.
var apis = arrange(
	helloAPI, pingAPI, authenticateAPI, metadataAPI, describeClusterAPI, drainNodeAPI, dismissNodeAPI, planMovesAPI, clusterSettingsAPI,
	createTopicAPI, deleteTopicAPI, describeTopicAPI, alterTopicAPI, addPartitionsAPI, assignReplicasAPI, recoverPartitionAPI, compareReplicasAPI,
	initProducerAPI, produceAPI, fetchAPI, listOffsetsAPI, deleteRecordsAPI, compactAPI,
	groupHeartbeatAPI, leaveGroupAPI, commitOffsetsAPI, groupOffsetsAPI, describeGroupAPI, listGroupsAPI, deleteGroupAPI, deleteGroupOffsetsAPI,
	groupLagAPI,
	initTransactionsAPI, endTransactionAPI, listTransactionsAPI, describeTransactionAPI, abortTransactionAPI,
	abortPartitionTransactionAPI,
	acquireAPI, acknowledgeAPI, createQueueAPI, alterQueueAPI, listQueuesAPI, describeQueueAPI, resetQueueAPI,
	redriveQueueAPI, deleteQueueAPI,
	listUsersAPI, putUserAPI, deleteUserAPI, listRulesAPI, putRulesAPI, deleteRulesAPI,
	listRevocationsAPI, revokeCertificatesAPI, unrevokeCertificatesAPI,
	exportMetadataAPI, restoreUserAPI, restoreGroupAPI, restoreTopicAPI, restoreRecordsAPI, advanceRestoreAPI,
	checkRestoreAPI,
)

func arrange(rows ...api) []*api {
	var all []*api
	for i := range rows {
		for int(rows[i].number) >= len(all) {
			all = append(all, nil)
		}
		all[rows[i].number] = &rows[i]
	}
	return all
}

// row returns the row of an API; nil if there is none.
func (s *Session) row(number protocol.API) *api {
	if int(number) >= len(s.apis) {
		return nil
	}
	return s.apis[number]
}

// The functions of a row take the messages of their own API. These wrappers make them take any message.

func by[R protocol.Message](run func(*Session, call, R, exchange.CatalogView)) func(*Session, call, protocol.Message, exchange.CatalogView) {
	return func(s *Session, c call, m protocol.Message, seen exchange.CatalogView) { run(s, c, m.(R), seen) }
}

func knowing[R protocol.Message](knows func(exchange.CatalogView, R) bool) func(exchange.CatalogView, protocol.Message) bool {
	return func(seen exchange.CatalogView, m protocol.Message) bool { return knows(seen, m.(R)) }
}

func sized[R protocol.Message](size func(*Session, R, *catalog.State) int) func(*Session, protocol.Message, *catalog.State) int {
	return func(s *Session, m protocol.Message, state *catalog.State) int { return size(s, m.(R), state) }
}

// parts makes the errors function of a row whose answer A has a list of parts, each with an error of its own.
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
