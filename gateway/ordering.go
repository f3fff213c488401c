package gateway

import (
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// orderingOf returns how a request is ordered on its connection. known reports whether the catalog
// has everything that the request names.
//
// Clients share a connection among unrelated callers, so a request waits only for earlier ones that
// could change its outcome. Creating a topic takes long: only requests that name something unknown,
// or list everything, wait for it.
func orderingOf(request protocol.Message, known bool) exchange.Ordering {
	o := exchange.Ordering{After: exchange.Changes}
	switch request.API() {
	case protocol.APICreateTopic, protocol.APIAddPartitions, protocol.APICreateQueue:
		o.Is = exchange.Creates
	case protocol.APIDeleteTopic, protocol.APIAlterTopic, protocol.APIAssignReplicas, protocol.APIDrainNode,
		protocol.APIDismissNode, protocol.APIPutUser, protocol.APIDeleteUser, protocol.APIPutRules,
		protocol.APIDeleteRules, protocol.APIDeleteRecords, protocol.APILeaveGroup, protocol.APIDeleteGroup,
		protocol.APIRevokeCertificates, protocol.APIUnrevokeCertificates,
		protocol.APIDeleteGroupOffsets, protocol.APIClusterSettings:
		o = exchange.Ordering{Is: exchange.Changes, After: exchange.AllEffects &^ exchange.Creates}
	case protocol.APIProduce:
		o.Is = exchange.Appends
	case protocol.APIListOffsets, protocol.APICompact:
		o.After |= exchange.Appends
	case protocol.APICommitOffsets:
		o = exchange.Ordering{Is: exchange.Commits, After: exchange.Changes | exchange.Reads}
	case protocol.APIGroupOffsets:
		o = exchange.Ordering{Is: exchange.Reads, After: exchange.Changes | exchange.Commits}
	}
	if r, ok := request.(*protocol.MetadataRequest); !known || ok && len(r.Topics) == 0 {
		o.After |= exchange.Creates
	}
	return o
}
