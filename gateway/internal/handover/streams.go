package handover

import (
	"slices"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// streamsProtocol is the name of the assignor of Kafka Streams. A group keeps it after its last member
// has left.
const streamsProtocol = "stream"

// streamsUse returns what a topic of the name would be to a group, or "" if that is not Kafka Streams.
func streamsUse(g *groups.Group, name id.Topic) string {
	switch rest, owned := strings.CutPrefix(string(name), g.Name+"-"); {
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

// streamsApplication describes a group, and reports whether its state depends on another topic of a name.
// replaced is that topic, or 0 if it is no longer live.
func streamsApplication(state *catalog.State, g *groups.Group, name id.Topic,
	replaced id.TopicID) (protocol.StreamsApplication, bool) {
	app := protocol.StreamsApplication{Group: g.Name, Use: streamsUse(g, name)}
	switch app.Use {
	case "":
		return app, false
	case protocol.StreamsChangelog:
		for _, c := range g.Commits {
			read := state.StoredTopic(c.Partition.Topic)
			if read != nil && streamsUse(g, read.Name) == protocol.StreamsInput && !wasReplaced(read) {
				app.Inputs = append(app.Inputs, string(read.Name))
			}
		}
		slices.Sort(app.Inputs)
		app.Inputs = slices.Compact(app.Inputs)
		return app, true
	}
	t := state.Topics.At(replaced)
	if replaced == 0 || t == nil {
		return app, false
	}
	app.Processed = make([]id.Offset, len(t.Partitions))
	for _, c := range g.Commits {
		if c.Partition.Topic == t.ID && int(c.Partition.Number) < len(app.Processed) {
			app.Processed[c.Partition.Number] = max(0, c.Offset)
		}
	}
	return app, slices.Max(app.Processed) > 0
}
