package native

import (
	"slices"
	"sync"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/activity"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

var listClientsAPI = api{
	number: protocol.APIListClients, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationDescribe, Topic: catalog.OperationDescribe},
	run:   by((*Session).listClients),
}

// listClients queries all brokers. Between brokers, a query is the payload of a ListClients request,
// and a report is that of its response.
func (s *Session) listClients(c call, r *protocol.ListClientsRequest, seen exchange.CatalogView) {
	if r.Topic != "" {
		if err := seen.CheckTopic(r.Topic); err != nil {
			c.reject(s.clientError(subject(r.Topic), err))
			return
		}
	}
	list := &clientList{
		seen: seen, hold: c.hold, maxBytes: min(activity.MaxReportBytes, s.limits.FrameBytes/2), resp: activity.NewList(),
	}
	nodes := s.broker.Brokers().Nodes
	all := exchange.NewGather(len(nodes), func() {
		if list.noMemory {
			c.reject(s.throttled(exchange.ErrBytesInAll))
			return
		}
		slices.Sort(list.resp.Missing)
		c.reply(list.resp)
	})
	query := protocol.EncodeRequest(0, activity.ClipFilter(r)).Payload()
	for _, n := range nodes {
		done := func(report []byte, err error) {
			s.run(func() {
				list.add(n.Node, report, err)
				all.Done()
			})
		}
		if !n.Alive {
			done(nil, partitions.ErrNotReady)
		} else {
			s.broker.ClientReport(n.Node, query, done)
		}
	}
}

// clientList merges reports as they arrive. It reserves memory only then, because most are small.
type clientList struct {
	seen     exchange.CatalogView
	hold     *exchange.Hold
	maxBytes int

	mu       sync.Mutex
	resp     *protocol.ListClientsResponse
	reserved int // at most maxBytes
	noMemory bool
}

// add merges a broker's report, without the topics that the caller may not describe.
func (l *clientList) add(node id.Node, payload []byte, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	more := min(len(payload), l.maxBytes-l.reserved)
	if more > 0 && !l.hold.Try(more) {
		l.noMemory = true
		return
	}
	l.reserved += more
	var body protocol.Body
	if err == nil {
		_, body, err = protocol.ParseResponse(payload)
	}
	var report protocol.ListClientsResponse
	if err != nil || body.Decode(&report) != nil {
		l.resp.Missing = append(l.resp.Missing, node)
		return
	}
	hidden := func(t protocol.TopicTraffic) bool { return !l.seen.Lists(t.Topic) }
	for i := range report.Clients {
		c := &report.Clients[i]
		c.Writes, c.Reads = slices.DeleteFunc(c.Writes, hidden), slices.DeleteFunc(c.Reads, hidden)
		if c.LastError != nil && !l.seen.Lists(c.LastError.Topic) {
			c.LastError.Topic = ""
		}
	}
	activity.Merge(l.resp, &report, l.maxBytes)
}
