package handover

import (
	"fmt"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/activity"
	"troupe/gateway/internal/fanout"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Brokers send these queries through exchange.ClientReports. Like the query for all clients,
// they are payloads of the native protocol:
//
//	UndeleteTopic {topic, topic_id}  ──►  ListClients: the readers of another topic under that name
//	ListDeletedTopics {topic}        ──►  ListGroups: those that have asked for its offsets in vain
//	Metadata {}                      ──►  Metadata {catalog}

const (
	// queryTimeout limits each step of a search for consumers.
	queryTimeout = 2 * time.Second
	// confirmTimeout limits AwaitBrokers, and confirmInterval is the pause between its queries.
	confirmTimeout  = 5 * time.Second
	confirmInterval = 20 * time.Millisecond
)

// Respond returns the report for one of this package's queries, or nil for any other.
func Respond(api protocol.API, body protocol.Body, clients *activity.Tracker, state *catalog.State) ([]byte, error) {
	switch api {
	case protocol.APIUndeleteTopic:
		var q protocol.UndeleteTopicRequest
		if err := body.Decode(&q); err != nil {
			return nil, err
		}
		return protocol.EncodeResponse(0, clients.ReadersOfOther(id.Topic(q.Topic), q.TopicID)).Payload(), nil
	case protocol.APIListDeletedTopics:
		var q protocol.ListDeletedTopicsRequest
		if err := body.Decode(&q); err != nil {
			return nil, err
		}
		return protocol.EncodeResponse(0, clients.GroupsThatMissed(q.Topic, state.DeletedRetention())).Payload(), nil
	case protocol.APIMetadata:
		return protocol.EncodeResponse(0, &protocol.MetadataResponse{Catalog: state.Version}).Payload(), nil
	}
	return nil, nil
}

// running returns a lane for each running broker.
func running(b exchange.Broker) (lanes [][]id.Node) {
	for _, n := range b.Brokers().Nodes {
		if n.Alive {
			lanes = append(lanes, []id.Node{n.Node})
		}
	}
	return lanes
}

const restartReaders = "stop all consumers of the name that are not members of a group, reset their groups " +
	"(to the start, unless a reset is listed), and start them again"

// CheckBrokers returns an error if a broker is down. Its readers may be running, but cannot be found.
func CheckBrokers(b exchange.Broker) error {
	for _, n := range b.Brokers().Nodes {
		if !n.Alive {
			return fmt.Errorf("broker %v is down, so its readers are unknown; %s", n.Node, restartReaders)
		}
	}
	return nil
}

// readerTimeout is how long a reader can wait for a silent broker before it fetches from another. It
// exceeds librdkafka's socket timeout, which is the longest default.
const readerTimeout = 90 * time.Second

// CheckRecentFailures returns an error if a broker has gone down since a deletion, and so recently that
// no other broker may have seen its readers yet.
func CheckRecentFailures(b exchange.Broker, deleted id.Timestamp) error {
	for _, n := range b.Brokers().Nodes {
		left := readerTimeout - time.Duration(n.AgeMillis)*time.Millisecond
		if !n.Alive && n.AgeMillis >= 0 && left > 0 && n.AgeMillis < int64(b.Now().Time-deleted) {
			return unknownReaders(n.Node, "gone down", left)
		}
	}
	return nil
}

func unknownReaders(node id.Node, event string, left time.Duration) error {
	return fmt.Errorf("broker %v has just %s, so its consumers are unknown and could skip records; "+
		"try again in %v, when they can be named", node, event, left.Truncate(time.Second)+time.Second)
}

// query sends a query to a broker, and decodes its report into resp. A broker without a gateway leaves
// resp unchanged.
func query(b exchange.Broker, node id.Node, q, resp protocol.Message, done func(error)) {
	b.ClientReport(node, protocol.EncodeRequest(0, q).Payload(), func(report []byte, err error) {
		if err != nil || len(report) == 0 {
			done(err)
			return
		}
		_, body, err := protocol.ParseResponse(report)
		if err == nil {
			err = body.Decode(resp)
		}
		done(err)
	})
}

// AwaitBrokers waits until each running broker has a version of the catalog. It calls done with the
// number of those that have not confirmed it in time.
func AwaitBrokers(b exchange.Broker, version id.Offset, done func(unconfirmed int)) {
	lanes, deadline := running(b), b.Now().Elapsed+confirmTimeout
	unconfirmed := len(lanes)
	f := &fanout.Batch[id.Node, struct{}]{Window: 1, Collect: func(id.Node, struct{}) { unconfirmed-- }}
	f.Send = func(node id.Node, confirm func(struct{})) {
		resp := &protocol.MetadataResponse{Catalog: version}
		query(b, node, new(protocol.MetadataRequest), resp, func(err error) {
			if err == nil && resp.Catalog >= version {
				confirm(struct{}{})
			} else if b.Now().Elapsed < deadline {
				b.After(confirmInterval, func() { f.Send(node, confirm) })
			}
		})
	}
	f.Run(b, lanes, confirmTimeout, func(bool) { done(unconfirmed) })
}
