package native

import (
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// This file has the checks that all requests about a queue share.

// knowsQueue reports whether the catalog has a queue and its topics, and allows the request for them.
func knowsQueue(seen exchange.CatalogView, name string, topics ...string) bool {
	if seen.Queue(name) == nil || seen.Identity.CheckGroup(seen.Security, seen.Needs, name) != nil {
		return false
	}
	return !slices.ContainsFunc(topics, func(topic string) bool {
		return !seen.Knows(topic, 0, 0) || seen.QueueID(name, seen.Topic(id.Topic(topic)).ID) == 0
	})
}

// neverKnown makes a request wait until the catalog is current. It is for administration, which
// depends on settings and partition counts too.
func neverKnown(exchange.CatalogView, protocol.Message) bool { return false }

// checkQueue checks the client's permission on the queue, and the name. Only clients that may export
// the cluster's metadata can name the brokers' own queues, and only if internal is set.
func checkQueue(seen exchange.CatalogView, name string, internal bool) error {
	if err := seen.Identity.CheckGroup(seen.Security, seen.Needs, name); err != nil {
		return err
	}
	if internal && seen.Identity.MayCluster(seen.Security, catalog.OperationAlter) {
		name = strings.TrimPrefix(name, catalog.RedrivePrefix)
	}
	return exchange.ValidateQueueName(name)
}

// unlessStale returns err, which reports that the catalog lacks something. If the catalog may be
// stale, it returns a retriable error instead.
func unlessStale(seen exchange.CatalogView, err error) error {
	if seen.Doubt != nil {
		return fmt.Errorf("this broker's metadata may be stale (%v): %w", seen.Doubt, partitions.ErrNotReady)
	}
	return err
}

// queueTopics returns the named topics of an existing queue, without duplicates. Without names, it
// returns all of the queue's topics on which the client has the request's permission. Both are sorted
// by name.
func queueTopics(seen exchange.CatalogView, name string, names []string) ([]*catalog.Topic, error) {
	topics, err := resolveTopics(seen, names)
	if err != nil {
		return nil, err
	}
	q := seen.Queue(name)
	if q == nil {
		return nil, unlessStale(seen, fmt.Errorf("the queue does not exist: %w", queues.ErrUnknown))
	}
	for _, t := range topics {
		if q.Topics.At(t.ID) == 0 {
			return nil, unlessStale(seen, fmt.Errorf("the queue does not read topic %q: %w", t.Name, queues.ErrUnknown))
		}
	}
	if len(names) > 0 {
		return topics, nil
	}
	for topic := range q.Topics.Keys() {
		if t := seen.Topics.At(topic); t != nil && seen.Lists(string(t.Name)) {
			topics = append(topics, t)
		}
	}
	slices.SortFunc(topics, compareNames)
	return topics, nil
}

// resolveTopics returns the named topics, sorted by name and without duplicates.
func resolveTopics(seen exchange.CatalogView, names []string) ([]*catalog.Topic, error) {
	topics := make([]*catalog.Topic, len(names))
	for i, name := range names {
		var err error
		if topics[i], err = seen.Resolve(name, 0); err != nil {
			return nil, fmt.Errorf("%s: %w", subject(name), err)
		}
	}
	slices.SortFunc(topics, compareNames)
	return slices.Compact(topics), nil
}

// checkServing returns an error if one of the topics is being restored or mirrored.
func checkServing(seen exchange.CatalogView, topics []*catalog.Topic) error {
	for _, t := range topics {
		if err := seen.Serves(t, 0); err != nil {
			return fmt.Errorf("%s: %w", subject(string(t.Name)), err)
		}
	}
	return nil
}

func compareNames(a, b *catalog.Topic) int { return strings.Compare(string(a.Name), string(b.Name)) }

func topicIDs(topics []*catalog.Topic) []id.TopicID {
	ids := make([]id.TopicID, len(topics))
	for i, t := range topics {
		ids[i] = t.ID
	}
	return ids
}

// queuePartitions counts the partitions of a queue's topics, and those of further ones.
func queuePartitions(state *catalog.State, name string, more ...string) (n int) {
	q := state.Queue(name)
	for _, name := range more {
		if t := state.Topic(id.Topic(name)); t != nil && (q == nil || q.Topics.At(t.ID) == 0) {
			n += len(t.Partitions)
		}
	}
	if q != nil {
		for topic := range q.Topics.Keys() {
			if t := state.Topics.At(topic); t != nil {
				n += len(t.Partitions)
			}
		}
	}
	return min(n, catalog.MaxPartitionsInAll)
}

// queueError is clientError for a request about a queue.
func (s *Session) queueError(name string, err error) *protocol.Error {
	return s.clientError("queue "+exchange.Quote(name), err)
}
