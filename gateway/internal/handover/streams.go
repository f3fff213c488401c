package handover

import (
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
	use := streamsUse(g, name)
	return use == protocol.StreamsChangelog || use == protocol.StreamsRepartition
}

// streamsUse returns what a topic of the name would be to a group, or "" if that is not Kafka Streams.
func streamsUse(g *groups.Group, name id.Topic) string {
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

// topologyUse is streamsUse for a streams group. The source topic of a table may also serve as its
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

// positionHolders returns the members of a group that keep positions under a name. Kafka Streams does not
// subscribe to its changelogs, but writes their offsets to its checkpoints.
func positionHolders(g *groups.Group, name id.Topic) []groups.Member {
	if streamsUse(g, name) == protocol.StreamsChangelog {
		return g.Members
	}
	return g.Consumers(name)
}

// streamsApplication describes a group, and reports whether its state depends on another topic of a deleted
// one's name. replaced is that topic, or nil if it is no longer live. before has the group's commits in the
// deleted topic.
func streamsApplication(g *groups.Group, name id.Topic, replaced *catalog.Topic,
	before map[int32]id.Offset) (protocol.StreamsApplication, bool) {
	app := protocol.StreamsApplication{Group: g.Name, Use: streamsUse(g, name)}
	if app.Use == "" || app.Use == protocol.StreamsChangelog || replaced == nil {
		return app, app.Use == protocol.StreamsChangelog
	}
	app.Processed = make([]id.Offset, len(replaced.Partitions))
	reads := false
	for _, c := range g.Commits {
		if n := c.Partition.Number; c.Partition.Topic == replaced.ID && int(n) < len(app.Processed) {
			// A higher commit may continue its old position, so that it has skipped the first records.
			if reads = true; c.Offset < before[n] {
				app.Processed[n] = max(0, c.Offset)
			}
		}
	}
	return app, reads
}
