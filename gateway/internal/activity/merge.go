package activity

import (
	"cmp"
	"slices"
	"strings"

	"troupe/gateway/protocol"
)

// MaxReportBytes bounds the size of a list of clients.
const MaxReportBytes = 4 << 20

// Upper bounds for the encoded size of a client with its error, and of one topic, without names.
const (
	clientBytes  = 256
	trafficBytes = 96
)

// Merge adds another broker's report to a list, which it then cuts to maxBytes. It takes ownership
// of the report.
func Merge(list, report *protocol.ListClientsResponse, maxBytes int) {
	list.Clients = append(list.Clients, report.Clients...)
	list.Truncated = list.Truncated || report.Truncated
	list.HistoryMillis = min(list.HistoryMillis, report.HistoryMillis)
	normalize(list, maxBytes)
}

// NewList returns an empty list for Merge.
func NewList() *protocol.ListClientsResponse {
	return &protocol.ListClientsResponse{HistoryMillis: history.Milliseconds()}
}

// normalize sorts a list, combines the rows of each client and topic, and cuts it to maxBytes.
func normalize(list *protocol.ListClientsResponse, maxBytes int) {
	list.Clients = combine(list.Clients, compareClients, addClient)
	for i := range list.Clients {
		c := &list.Clients[i]
		c.Writes, c.Reads = combine(c.Writes, compareTopics, addTraffic), combine(c.Reads, compareTopics, addTraffic)
		if maxBytes -= sizeOf(c); maxBytes < 0 {
			list.Clients, list.Truncated = slices.Delete(list.Clients, i, len(list.Clients)), true
			return
		}
	}
}

// combine sorts rows in place, and replaces equal ones with their sum.
func combine[T any](rows []T, compare func(a, b T) int, add func(sum *T, row T)) []T {
	slices.SortFunc(rows, compare)
	sums := rows[:0]
	for _, row := range rows {
		if n := len(sums); n > 0 && compare(sums[n-1], row) == 0 {
			add(&sums[n-1], row)
		} else {
			sums = append(sums, row)
		}
	}
	return sums
}

func compareClients(a, b protocol.ListedClient) int {
	return slices.Compare(
		[]string{a.User, a.ClientID, a.Address, a.Protocol, a.Software, a.Version},
		[]string{b.User, b.ClientID, b.Address, b.Protocol, b.Software, b.Version})
}

func addClient(sum *protocol.ListedClient, c protocol.ListedClient) {
	sum.Connections += c.Connections
	sum.ClosedMillis = min(sum.ClosedMillis, c.ClosedMillis)
	sum.Writes, sum.Reads = append(sum.Writes, c.Writes...), append(sum.Reads, c.Reads...)
	sum.LastError = cmp.Or(sum.LastError, c.LastError)
	if c.LastError != nil && c.LastError.AgeMillis < sum.LastError.AgeMillis {
		sum.LastError = c.LastError
	}
}

func compareTopics(a, b protocol.TopicTraffic) int { return strings.Compare(a.Topic, b.Topic) }

func addTraffic(sum *protocol.TopicTraffic, t protocol.TopicTraffic) {
	sum.IdleMillis = min(sum.IdleMillis, t.IdleMillis)
	sum.Records += t.Records
	sum.RecordRate += t.RecordRate
	sum.ByteRate += t.ByteRate
}

func sizeOf(c *protocol.ListedClient) int {
	n := clientBytes + len(c.User) + len(c.ClientID) + len(c.Address) + len(c.Software) + len(c.Version)
	if c.LastError != nil {
		n += len(c.LastError.API) + len(c.LastError.Topic)
	}
	for _, topics := range [][]protocol.TopicTraffic{c.Writes, c.Reads} {
		for i := range topics {
			n += trafficBytes + len(topics[i].Topic)
		}
	}
	return n
}
