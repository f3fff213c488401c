package console

import (
	"context"
	"maps"
	"sync"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// boundsLister is a broker that lists the bounds of all partitions without a request to any of
// them. actors.Router implements it.
type boundsLister interface {
	LeaderBounds(done func(map[id.Partition]partitions.Bounds))
}

// sampleCache keeps responses from one sample to the next, each with the bounds of the partition
// that it came from. It is valid while those are the same. Completions write it, on any goroutine.
type sampleCache struct {
	mu     sync.Mutex
	gaps   map[id.Partition]knownGaps
	groups map[groupQuery]groupResponse
}

type knownGaps struct {
	bounds partitions.Bounds
	gaps   id.Gaps
}

// groupQuery identifies the list of a coordinator's groups, or the description of one of them.
type groupQuery struct {
	coordinator id.Partition
	list        bool
	group       string
}

// groupResponse is a coordinator's response. A group's every change is a record in its
// coordinator's partition, and the catalog decides which of its topics exist.
type groupResponse struct {
	bounds  partitions.Bounds // read before the request was sent
	catalog id.Offset         // likewise, its version
	answer  groups.Answer
}

// brokerFor returns the broker to use for one sample, which asks only the partitions that have
// changed.
func (c *sampleCache) brokerFor(ctx context.Context, b exchange.Broker) exchange.Broker {
	lister, ok := b.(boundsLister)
	if !ok {
		return b
	}
	listed := make(chan map[id.Partition]partitions.Bounds, 1)
	lister.LeaderBounds(func(all map[id.Partition]partitions.Bounds) { listed <- all })
	select {
	case bounds := <-listed:
		c.dropOutdated(bounds)
		return &sampledBroker{Broker: b, cache: c, bounds: bounds}
	case <-ctx.Done():
		return b
	}
}

func (c *sampleCache) dropOutdated(bounds map[id.Partition]partitions.Bounds) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.gaps == nil {
		c.gaps, c.groups = map[id.Partition]knownGaps{}, map[groupQuery]groupResponse{}
	}
	maps.DeleteFunc(c.gaps, func(p id.Partition, k knownGaps) bool { return k.bounds != bounds[p] })
	maps.DeleteFunc(c.groups, func(q groupQuery, r groupResponse) bool { return r.bounds != bounds[q.coordinator] })
}

// sampledBroker responds to the requests of one sample from the bounds and the cache where it can.
// It passes on all requests for a partition without bounds.
type sampledBroker struct {
	exchange.Broker
	cache  *sampleCache
	bounds map[id.Partition]partitions.Bounds
}

// allOffsets returns the offsets of all partitions of the users' topics. It returns false if one
// has no bounds, or serves no reads.
func (b *sampledBroker) allOffsets() ([]protocol.ListedOffset, bool) {
	seen := exchange.CatalogView{State: b.Catalog()}
	all := make([]protocol.ListedOffset, 0, len(b.bounds))
	for t := range seen.Topics.Values() {
		if t.ID < catalog.FirstUserTopic {
			continue
		}
		for number := range int32(len(t.Partitions)) {
			bounds, found := b.bounds[id.Partition{Topic: t.ID, Number: number}]
			if !found || seen.ServesReads(t, number) != nil {
				return nil, false
			}
			all = append(all, protocol.ListedOffset{
				Topic: string(t.Name), TopicID: t.ID, Partition: number, LogStart: bounds.LogStart,
				HighWatermark: bounds.Withheld.ReadableEnd(bounds.HighWatermark), LogEnd: bounds.HighWatermark,
			})
		}
	}
	return all, true
}

// ListOffsets implements exchange.Broker.
func (b *sampledBroker) ListOffsets(p id.Partition, q partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	if bounds, found := b.bounds[p]; found && q.At == partitions.OffsetEarliest {
		done(bounds.OffsetAnswer(q.Request, bounds.LogStart, nil))
		return
	}
	b.Broker.ListOffsets(p, q, done)
}

// Describe implements exchange.Broker. The status of an unchanged partition has only what
// native.MeasureLag reads.
func (b *sampledBroker) Describe(p id.Partition, done func(partitions.Status)) {
	bounds, found := b.bounds[p]
	if !found {
		b.Broker.Describe(p, done)
		return
	}
	c := b.cache
	c.mu.Lock()
	known := c.gaps[p]
	c.mu.Unlock()
	if known.bounds == bounds {
		done(partitions.Status{
			Partition: p, Ready: true, Term: bounds.Term, LogStart: bounds.LogStart,
			HighWatermark: bounds.HighWatermark, Withheld: bounds.Withheld, Gaps: known.gaps,
		})
		return
	}
	b.Broker.Describe(p, func(s partitions.Status) {
		if s.Ready {
			described := partitions.Bounds{
				LogStart: s.LogStart, HighWatermark: s.HighWatermark, Withheld: s.Withheld, Term: s.Term,
			}
			c.mu.Lock()
			c.gaps[p] = knownGaps{described, s.Gaps}
			c.mu.Unlock()
		}
		done(s)
	})
}

// Coordinate implements exchange.Broker.
func (b *sampledBroker) Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	query := groupQuery{coordinator: q.At()}
	bounds, cacheable := b.bounds[query.coordinator]
	switch q := q.(type) {
	case *groups.List:
		query.list = true
	case *groups.Describe:
		query.group = q.Group
	default:
		cacheable = false
	}
	if !cacheable {
		return b.Broker.Coordinate(q, done)
	}
	c, version := b.cache, b.Catalog().Version
	c.mu.Lock()
	known := c.groups[query]
	c.mu.Unlock()
	if known.bounds == bounds && known.catalog == version {
		done(known.answer)
		return func() {}
	}
	return b.Broker.Coordinate(q, func(a groups.Answer) {
		if a.Refused() == nil {
			c.mu.Lock()
			c.groups[query] = groupResponse{bounds, version, a}
			c.mu.Unlock()
		}
		done(a)
	})
}
