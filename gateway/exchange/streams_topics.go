package exchange

import (
	"errors"
	"slices"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// streamsProtocol is the name of the assignor of Kafka Streams in a classic group. The group keeps
// it after its last member has left, as a streams group keeps its topology.
const streamsProtocol = "stream"

// IsStreamsInternal reports whether a group is a Kafka Streams application that has a changelog
// or a repartition topic of the name.
func IsStreamsInternal(g *groups.Group, name id.Topic) bool {
	use := StreamsUse(g, name)
	return use == protocol.StreamsChangelog || use == protocol.StreamsRepartition
}

// streamsOwners returns the groups for which Kafka Streams would give an internal topic this name.
func streamsOwners(name id.Topic) (names []string) {
	for i := 1; i < len(name) && len(name) <= catalog.MaxNameBytes; i++ {
		if group := string(name[:i]); name[i] == '-' && IsStreamsInternal(&groups.Group{Name: group, Protocol: streamsProtocol}, name) {
			names = append(names, group)
		}
	}
	return names
}

// OwnedByStreams completes with true if a streams group has an internal topic of this name, or its coordinator cannot
// say. Nothing may create such a topic automatically: the group's next heartbeat does, with the partitions and
// settings that the topology needs.
func OwnedByStreams(b Broker, name id.Topic, done func(bool)) {
	ownedByAny(b, name, streamsOwners(name), done)
}

func ownedByAny(b Broker, name id.Topic, candidates []string, done func(bool)) {
	if len(candidates) == 0 {
		done(false)
		return
	}
	b.Coordinate(&groups.Describe{Group: candidates[0]}, func(answer groups.Answer) {
		a := answer.(*groups.Described)
		if a.Err != nil && !errors.Is(a.Err, groups.ErrUnknownGroup) || a.Group.Kind == groups.Streams && IsStreamsInternal(&a.Group, name) {
			done(true)
			return
		}
		ownedByAny(b, name, candidates[1:], done)
	})
}

// StreamsUse returns what a topic of the name would be to a group, or "" if that is not Kafka Streams.
func StreamsUse(g *groups.Group, name id.Topic) string {
	switch rest, owned := strings.CutPrefix(string(name), g.Name+"-"); {
	case g.Kind == groups.Streams:
		return topologyUse(g.Application.Topology, name)
	case g.Protocol != streamsProtocol:
		return ""
	case owned && strings.HasSuffix(rest, "-changelog"):
		return protocol.StreamsChangelog
	case owned && slices.ContainsFunc(repartitionSuffixes, func(s string) bool { return strings.HasSuffix(rest, s) }):
		return protocol.StreamsRepartition
	case owned && strings.HasPrefix(rest, "KTABLE-FK-JOIN-SUBSCRIPTION-"):
		return protocol.StreamsRepartition
	}
	return protocol.StreamsInput
}

// topologyUse is StreamsUse for a streams group. The source topic of a table may also serve as its
// changelog. It still is an input.
func topologyUse(t *groups.Topology, name id.Topic) string {
	named := func(topic groups.InternalTopic) bool { return topic.Name == name }
	use := protocol.StreamsInput
	for i := range t.Subtopologies {
		switch s := &t.Subtopologies[i]; {
		case slices.Contains(s.Sources, name):
			return protocol.StreamsInput
		case slices.Contains(s.Sinks, name), slices.ContainsFunc(s.Repartitions, named):
			return protocol.StreamsRepartition
		case slices.ContainsFunc(s.Changelogs, named):
			use = protocol.StreamsChangelog
		}
	}
	return use
}

// repartitionSuffixes includes those of a named foreign-key join.
var repartitionSuffixes = []string{"-repartition", "-subscription-registration-topic", "-subscription-response-topic"}
