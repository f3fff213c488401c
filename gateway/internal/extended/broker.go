package extended

import "troupe/partitions/id"

// Broker has the requests that exchange.Broker lacks, under the same rules. actors.Router implements it.
//
// Add each new request here, and not to an optional interface. The result of exchange.Audited implements
// every method itself, so the build fails until that has decided what the audit log gets. Handlers find the
// interface with a type assertion on their session's broker.
type Broker interface {
	// DeleteTopicAs is DeleteTopic with a user for the catalog to record.
	DeleteTopicAs(user string, topic id.TopicID, done func(error))
}
