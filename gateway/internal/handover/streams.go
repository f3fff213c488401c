package handover

import (
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// positionHolders returns the members of a group that keep positions under a name. Kafka Streams does not
// subscribe to its changelogs, but writes their offsets to its checkpoints.
func positionHolders(g *groups.Group, name id.Topic) []groups.Member {
	if exchange.StreamsUse(g, name) == protocol.StreamsChangelog {
		return g.Members
	}
	return g.Consumers(name)
}

// streamsApplication describes a group, and reports whether its state depends on another topic of a deleted
// one's name. replaced is that topic, or nil if it is no longer live. before has the group's commits in the
// deleted topic.
func streamsApplication(g *groups.Group, name id.Topic, replaced *catalog.Topic,
	before map[int32]id.Offset) (protocol.StreamsApplication, bool) {
	app := protocol.StreamsApplication{Group: g.Name, Use: exchange.StreamsUse(g, name)}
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
