package clienttext

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/gateway/protocol"
)

// Row is a client as the cells of a table. An empty cell is "-".
type Row struct {
	User, ClientID, Address, Software, Connections, Writes, Reads, LastError string
}

// Rows formats a list: the busiest clients first, then those with topics, then the connected ones.
// topic is the list's filter, which the cells do not repeat, or "".
func Rows(list *protocol.ListClientsResponse, topic string) (rows []Row) {
	type ranked struct {
		*protocol.ListedClient
		rate   float64
		topics int
	}
	var all []ranked
	for i := range list.Clients {
		c := &list.Clients[i]
		all = append(all, ranked{c, sum(c.Writes).ByteRate + sum(c.Reads).ByteRate, len(c.Writes) + len(c.Reads)})
	}
	slices.SortStableFunc(all, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(b.rate, a.rate), cmp.Compare(min(b.topics, 1), min(a.topics, 1)),
			cmp.Compare(a.ClosedMillis, b.ClosedMillis))
	})
	for _, c := range all {
		row := Row{
			User: printable(c.User), ClientID: printable(c.ClientID), Address: printable(c.Address),
			Software:    printable(cmp.Or(strings.TrimSpace(c.Software+" "+c.Version), "unknown ("+c.Protocol+")")),
			Connections: strconv.Itoa(int(c.Connections)),
			Writes:      trafficText(c.Writes, topic), Reads: trafficText(c.Reads, topic),
			LastError: errorText(c.LastError, topic),
		}
		if c.Connections == 0 {
			row.Connections = "closed " + ago(c.ClosedMillis)
		}
		rows = append(rows, row)
	}
	return rows
}

func sum(topics []protocol.TopicTraffic) (total protocol.TopicTraffic) {
	for i, t := range topics {
		if i == 0 || t.IdleMillis < total.IdleMillis {
			total.IdleMillis = t.IdleMillis
		}
		total.RecordRate += t.RecordRate
		total.ByteRate += t.ByteRate
	}
	return total
}

// shownTopics is how many topics a cell names.
const shownTopics = 2

// trafficText gives the busiest topics and the rate of all, or else the time of their last use.
func trafficText(topics []protocol.TopicTraffic, filter string) string {
	if len(topics) == 0 {
		return "-"
	}
	total := sum(topics)
	text := ago(total.IdleMillis)
	if total.ByteRate > 0 {
		records := strconv.FormatFloat(total.RecordRate, 'f', 1, 64)
		if total.RecordRate >= 10 {
			records = humanize.Comma(int64(total.RecordRate + 0.5))
		}
		text = fmt.Sprintf("%s rec/s, %s/s", records, humanize.IBytes(uint64(total.ByteRate)))
	}
	if filter != "" {
		return text
	}
	topics = slices.Clone(topics)
	slices.SortStableFunc(topics, func(a, b protocol.TopicTraffic) int { return cmp.Compare(b.ByteRate, a.ByteRate) })
	var names []string
	for _, t := range topics[:min(len(topics), shownTopics)] {
		names = append(names, printable(t.Topic))
	}
	if more := len(topics) - shownTopics; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ") + " (" + text + ")"
}

// ErrorName returns the name that an error has in its protocol.
func ErrorName(e *protocol.ClientError) string {
	if e.KafkaCode == 0 {
		return e.Code.Error()
	}
	if known := kerr.TypedErrorForCode(e.KafkaCode); known.Code == e.KafkaCode {
		return known.Message
	}
	return fmt.Sprintf("Kafka error %d", e.KafkaCode)
}

func errorText(e *protocol.ClientError, filter string) string {
	if e == nil {
		return "-"
	}
	var details []string
	if e.API != "" {
		details = append(details, printable(e.API))
	}
	if e.Topic != "" && e.Topic != filter {
		details = append(details, printable(e.Topic))
	}
	return ErrorName(e) + " (" + strings.Join(append(details, ago(e.AgeMillis)), ", ") + ")"
}

// Uses describes the writes and reads in a list for one topic, newest first:
// "written 3s ago by billing (user alice, 10.0.0.7)".
func Uses(list *protocol.ListClientsResponse) (lines []string) {
	type use struct {
		verb, who  string
		idleMillis int64
	}
	var uses []use
	for _, c := range list.Clients {
		from := printable(c.Address)
		if c.User != "" {
			from = "user " + printable(c.User) + ", " + from
		}
		who := printable(cmp.Or(c.ClientID, "a client without an ID")) + " (" + from + ")"
		if len(c.Writes) > 0 {
			uses = append(uses, use{"written", who, sum(c.Writes).IdleMillis})
		}
		if len(c.Reads) > 0 {
			uses = append(uses, use{"read", who, sum(c.Reads).IdleMillis})
		}
	}
	slices.SortStableFunc(uses, func(a, b use) int { return cmp.Compare(a.idleMillis, b.idleMillis) })
	for _, u := range uses {
		lines = append(lines, u.verb+" "+ago(u.idleMillis)+" by "+u.who)
	}
	return lines
}

// Caveats returns the reasons why a list may lack clients.
func Caveats(list *protocol.ListClientsResponse) (lines []string) {
	var missing []string
	for _, n := range list.Missing {
		missing = append(missing, n.String())
	}
	if len(missing) > 0 {
		noun := "broker"
		if len(missing) > 1 {
			noun = "brokers"
		}
		lines = append(lines, fmt.Sprintf("the clients of %s %s are unknown: no response, or an upgrade is not finished",
			noun, strings.Join(missing, ", ")))
	}
	if list.Truncated {
		lines = append(lines, "some clients or topics are omitted because there are too many")
	}
	return lines
}

// History returns the period that a list covers, such as "15m".
func History(list *protocol.ListClientsResponse) string { return span(list.HistoryMillis) }

func ago(millis int64) string { return span(millis) + " ago" }

func span(millis int64) string {
	d := time.Duration(millis) * time.Millisecond
	if d < 2*time.Minute {
		return fmt.Sprintf("%ds", d/time.Second)
	}
	return fmt.Sprintf("%dm", d/time.Minute)
}

func printable(text string) string {
	if quoted := strconv.Quote(text); quoted[1:len(quoted)-1] != text {
		return quoted
	}
	return cmp.Or(text, "-")
}
