package client

import (
	"slices"
	"time"

	"troupe/gateway/protocol"
)

// WithRack makes consumers fetch from a replica in the given rack or availability zone, like Kafka's
// client.rack. The name must match the brokers' --rack. If a partition has no replica there, or that
// replica is down, demoted or lagging, they fetch from the leader.
//
// A follower returns only committed records, but the bounds in a [Fetched] may then be up to two
// seconds old. Tables, queues and [Client.ListOffsets] always use the leader.
func WithRack(rack string) Option { return func(s *settings) { s.rack = rack } }

// nearbyReplicas are a partition's replicas in the client's rack.
type nearbyReplicas struct {
	addresses []string // of those on live brokers
	missing   bool     // all of them are down, so the metadata is refreshed sooner
}

// updateNearby applies the racks and replicas in a metadata response.
func (t *topic) updateNearby(partitions []protocol.MetadataPartition, nodes []protocol.MetadataNode, rack string) {
	if rack == "" {
		return
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n protocol.MetadataNode) bool { return n.Rack != rack })
	for _, p := range partitions {
		var nearby nearbyReplicas
		for _, n := range nodes {
			if !slices.Contains(p.Replicas, n.Node) {
				continue
			}
			if n.Alive && n.Gateway != "" {
				nearby.addresses = append(nearby.addresses, n.Gateway)
			}
			nearby.missing = len(nearby.addresses) == 0
		}
		for version := t; version != nil; version = version.former {
			version.mu.Lock()
			if p.Partition >= 0 && int(p.Partition) < len(version.leaders) {
				version.leaders[p.Partition].nearby = nearby
			}
			version.mu.Unlock()
		}
	}
}

// follower returns the address of a follower in the client's rack. It returns "" if there is none, or
// if the leader is in that rack too.
func (t *topic) follower(partition int32) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if int(partition) >= len(t.leaders) {
		return ""
	}
	l := &t.leaders[partition]
	if n := len(l.nearby.addresses); n > 0 && !slices.Contains(l.nearby.addresses, l.address) {
		return l.nearby.addresses[int(partition)%n]
	}
	return ""
}

// routeOf returns where to send a partition's next fetch. The caller holds mu.
func (r *reader) routeOf(x *partitionReader, now time.Time) route {
	lane := x.number % fetchLanes
	if r.rack != "" && !now.Before(x.fallback.until) {
		if address := x.topic.follower(x.number); address != "" && r.client.cluster.usable(address) {
			return route{address: address, lane: lane, rack: r.rack}
		}
	}
	return route{address: x.topic.leader(x.number), lane: lane}
}

// minFallback and maxFallback bound how long a partition is fetched from its leader after its follower
// has failed. The period doubles with each further failure.
const (
	minFallback = 250 * time.Millisecond
	maxFallback = 8 * time.Second
)

// noteFollower records the outcome of a fetch, if it went to a follower.
func (r *partitionReader) noteFollower(to route, failed bool, now time.Time) {
	switch {
	case to.rack == "":
	case failed:
		period := min(max(minFallback, 2*r.fallback.period), maxFallback)
		r.fallback = penalty{period: period, until: now.Add(period)}
	default:
		r.fallback = penalty{}
	}
}
