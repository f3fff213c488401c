package console

import (
	"cmp"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// compactionSettings are shown for every compacted topic, even with their default values.
var compactionSettings = []string{
	"delete.retention.ms", "max.compaction.lag.ms", "min.cleanable.dirty.ratio", "min.compaction.lag.ms",
}

// cleanupPolicies are the choices in the form that creates a topic.
var cleanupPolicies = []string{"delete", "compact", "compact,delete"}

// compactionSection is the part of a topic's page that shows log compaction.
type compactionSection struct {
	Rows []compactionRow
	More int // partitions beyond maxRows
}

// compactionRow is the compaction state of a partition's leader.
type compactionRow struct {
	protocol.CompactionState
	state
	Partition   int32
	Uncompacted int64 // records at or above the compacted end
	Why         []piece
	Took        string
}

// compactionOf returns nil for a topic that neither is compacted nor has compacted segments.
func compactionOf(t *protocol.DescribeTopicResponse) *compactionSection {
	section := &compactionSection{}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if p.Compaction == nil && !t.Compacted {
			continue
		}
		row := compactionRow{Partition: p.Partition, CompactionState: protocol.CompactionState{LastPass: protocol.NoTimestamp}}
		if p.Compaction != nil {
			row.CompactionState = *p.Compaction
		}
		row.Uncompacted, row.Why, row.Took = max(0, p.Records()-row.Records), sentence(row.Waiting), spanMillis(row.LastMillis)
		switch {
		case p.CutOff:
			row.state = state{"warn", "cut off", 4}
		case p.Offline():
			row.state = state{"bad", "offline", 4}
		case row.Waiting != "":
			row.state = state{"warn", "waiting", 3}
		case row.Running && row.Percent > 0:
			row.state = state{"busy", "running, " + count(int64(row.Percent)) + "%", 2}
		case row.Running || row.End < row.Point && p.LogStart < row.Point:
			row.state = state{"busy", "queued", 1}
		case !t.Compacted:
			row.state = state{Sign: "off", Word: "disabled"}
		default:
			row.state = state{Sign: "good", Word: "idle"}
		}
		section.Rows = append(section.Rows, row)
	}
	if len(section.Rows) == 0 {
		return nil
	}
	section.More = max(0, len(section.Rows)-maxRows)
	if section.More > 0 {
		slices.SortStableFunc(section.Rows, func(a, b compactionRow) int { return cmp.Compare(b.rank, a.rank) })
		section.Rows = section.Rows[:maxRows]
	}
	return section
}

// legacyPolicy returns a topic's cleanup policy if an older release stored it, so that it is not in
// effect. It returns "" otherwise.
func (v *visit) legacyPolicy(t *protocol.DescribeTopicResponse) string {
	topic := v.broker.Catalog().Topics.At(t.TopicID)
	if !t.LegacyPolicy || t.SettingsHidden || topic == nil {
		return ""
	}
	return topic.KafkaSettings()[catalog.CleanupPolicy]
}

// compacted reports whether a topic is compacted, according to this broker's catalog.
func (v *visit) compacted(name string) bool {
	t := v.broker.Catalog().Topic(id.Topic(name))
	return t != nil && t.Compacted()
}

// compactTopic starts a compaction pass in every partition. The topic's page shows the progress.
func (v *visit) compactTopic() error {
	if v.recreated(v.topicName()) {
		return v.redisplay(errRecreated, v.topic)
	}
	resp := new(protocol.CompactResponse)
	if err := v.request(v.r.Context(), &protocol.CompactRequest{Topic: v.topicName()}, resp); err != nil {
		return v.redisplay(err, v.topic)
	}
	for _, p := range resp.Partitions {
		if p.Err != nil {
			return v.redisplay(p.Err, v.topic)
		}
	}
	return v.redirect(topicPath(v.topicName()) + "?done=compacting")
}
