package exchange

import (
	"time"

	"troupe/gateway/internal/activity"
	"troupe/partitions/id"
)

// ClientReporter is an optional interface of a Broker, through which gateways query each other's
// clients. Queries and reports are opaque to it. actors.Router implements it.
type ClientReporter interface {
	// ServeClientReports sets the function that responds to the queries for this broker.
	ServeClientReports(report func(query []byte) ([]byte, error))
	// ClientReport sends a query to a broker, which may be this one. done must not block.
	ClientReport(node id.Node, query []byte, done func(report []byte, err error))
}

// ClientReporterOf returns the broker's ClientReporter, or nil.
func ClientReporterOf(b Broker) ClientReporter { return optional[ClientReporter](b) }

// Track counts the result of a completed fetch as reads of a connection.
func (f *Fetch) Track(conn *activity.Conn, now time.Duration) {
	tally := conn.Reads(now)
	for i := range f.Parts {
		switch p := &f.Parts[i]; {
		case p.Err != nil && len(p.Batches) == 0:
		case len(p.Batches) == int(p.Next-p.Offset): // one record each, so no header has to be read
			tally.Add(p.Partition.Topic, len(p.Batches), bytesOf(p.Batches))
		default:
			tally.AddBatches(p.Partition.Topic, p.Batches...)
		}
	}
	tally.Flush()
}
