package actors

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// The replicas of a deleted topic run until the catalog purges it. They replicate, repair, move and apply
// transaction markers like any others, but serve no records and report no problems.

var errTopicDeleted = fmt.Errorf("%w: the topic was deleted", partitions.ErrUnknownTopic)

// errMoved is for a removed replica of a topic that is not deleted.
var errMoved = fmt.Errorf("%w: the replica has moved to another broker", partitions.ErrUnavailable)

// deletionChanged signals that address.deleted has changed.
type deletionChanged struct{ unlogged }

// needsLiveTopic reports whether a request reads or changes records for a client.
func needsLiveTopic(q request) bool {
	switch q.(type) {
	case *produceRequest, *fetchRequest, *queueRequest, *deleteRequest, *compactRequest, *keyRequest:
		return true
	}
	return false
}

// knowsDeleted reports whether this broker knows that a topic is deleted or purged. A target that is another
// broker may not know yet, and still announce that it leads.
func (r *Router) knowsDeleted(topic id.TopicID, target id.Node) bool {
	s := r.Catalog()
	if s.Deleted.At(topic) != nil {
		return true
	}
	return target != r.shared.node && topic >= catalog.FirstUserTopic && topic < s.NextTopic && s.Topics.At(topic) == nil
}

// deletionChanged ends the waits of a deleted topic's consumers.
func (p *partition) deletionChanged() {
	p.publishBounds()
	if !p.deleted.Load() || p.phase != phaseServing {
		return
	}
	p.carryOutReplica() // some responses may be ready
	for _, n := range p.numbers() {
		switch q := p.waiting[n].(type) {
		case *fetchRequest:
			if !q.reading {
				p.current.replica.Reads().Cancel(n)
				p.finish(n).reject(errTopicDeleted)
			}
		case *queueRequest:
			p.endQueueWait(q)
		}
	}
}
