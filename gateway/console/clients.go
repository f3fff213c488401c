package console

import (
	"troupe/gateway/protocol"
	"troupe/gateway/tools/clienttext"
	"troupe/gateway/tools/loss"
	"troupe/partitions/catalog"
)

// maxClientRows is how many clients a topic's page shows.
const maxClientRows = 50

// clientsSection lists the clients of a topic.
type clientsSection struct {
	Rows    []clienttext.Row
	More    int
	History string // empty if the clients could not be listed
	Caveats []string
	Uses    []string // a summary, for forms that delete records
}

// clientsOf returns nil if the user may not list clients.
func (v *visit) clientsOf(topic string) *clientsSection {
	if !v.identity.MayCluster(v.broker.Catalog().Security, catalog.OperationDescribe) {
		return nil
	}
	list := new(protocol.ListClientsResponse)
	if err := v.request(v.r.Context(), &protocol.ListClientsRequest{Topic: topic}, list); err != nil {
		return &clientsSection{Caveats: []string{err.Error()}, Uses: loss.Uses(nil, err)}
	}
	rows := clienttext.Rows(list, topic)
	shown := min(len(rows), maxClientRows)
	return &clientsSection{
		rows[:shown], len(rows) - shown, clienttext.History(list), clienttext.Caveats(list), loss.Uses(list, nil),
	}
}
