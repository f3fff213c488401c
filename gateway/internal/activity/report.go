package activity

import (
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// ClipFilter returns a filter with its names in the form in which trackers keep them.
func ClipFilter(f *protocol.ListClientsRequest) *protocol.ListClientsRequest {
	return &protocol.ListClientsRequest{Topic: clip(f.Topic), User: clip(f.User), ClientID: clip(f.ClientID)}
}

// Report lists the clients that match a filter. It omits traffic of topics that are not in state.
func (t *Tracker) Report(filter *protocol.ListClientsRequest, state *catalog.State) *protocol.ListClientsResponse {
	now := t.now()
	report := &protocol.ListClientsResponse{
		Truncated: int64(now) < t.truncatedUntil.Load(), HistoryMillis: min(now-t.started, history).Milliseconds(),
	}
	for _, s := range t.selectClients(filter, now) {
		row := s.client.report(filter.Topic, state, now)
		row.Connections = s.connections
		if s.connections == 0 {
			row.ClosedMillis = millisSince(s.closedAt, now)
		}
		failed := row.LastError != nil && row.LastError.Topic == filter.Topic
		if filter.Topic == "" || len(row.Writes)+len(row.Reads) > 0 || failed {
			report.Clients = append(report.Clients, row)
		}
	}
	normalize(report, MaxReportBytes)
	return report
}

// selected is a client with a copy of the fields that the tracker's lock guards.
type selected struct {
	client      *client
	connections int32
	closedAt    time.Duration
}

func (t *Tracker) selectClients(filter *protocol.ListClientsRequest, now time.Duration) (all []selected) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.clients {
		if (filter.User == "" || filter.User == c.user) && (filter.ClientID == "" || filter.ClientID == c.clientID) &&
			(c.connections > 0 || now-c.closedAt < history) {
			all = append(all, selected{c, c.connections, c.closedAt})
		}
	}
	return all
}

// report describes the client. If topic is not empty, it omits other topics.
func (c *client) report(topic string, state *catalog.State, now time.Duration) protocol.ListedClient {
	row := protocol.ListedClient{
		User: c.user, ClientID: c.clientID, Address: c.address,
		Protocol: c.protocol, Software: c.software, Version: c.version,
	}
	add := func(k meterKey) {
		m := c.meters[k]
		if m == nil || now-m.last >= history {
			return
		}
		if t := state.Topics.At(k.topic); t != nil && k.direction == writing {
			row.Writes = append(row.Writes, m.report(string(t.Name), now))
		} else if t != nil {
			row.Reads = append(row.Reads, m.report(string(t.Name), now))
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if topic == "" {
		for k := range c.meters {
			add(k)
		}
	} else if t := state.Topic(id.Topic(topic)); t != nil {
		add(meterKey{t.ID, writing})
		add(meterKey{t.ID, reading})
	}
	if c.lastError != nil && now-c.failedAt < history {
		row.LastError = new(*c.lastError)
		row.LastError.AgeMillis = millisSince(c.failedAt, now)
	}
	return row
}
