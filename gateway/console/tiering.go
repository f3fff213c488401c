package console

import (
	"cmp"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// tieringSettings are shown for every tiered topic, even with their default values.
var tieringSettings = []string{catalog.RemoteStorageEnable, "local.retention.bytes", "local.retention.ms"}

// tieringSection is the part of a topic's page that shows tiered storage.
type tieringSection struct {
	Bytes, Backlog int64  // of all partitions
	Bucket         string // empty unless the user may read the cluster's settings
	Failing        int
	Rows           []tieringRow
	More           int // partitions beyond maxRows
}

// tieringRow is a partition's state of tiered storage.
type tieringRow struct {
	state
	Partition  int32
	Tier       *protocol.TierState // nil if no replica responded
	LocalBytes int64
	Led        bool // the leader responded, so the backlog is known
	Why        []piece
}

// tiering is tieringOf with the bucket.
func (v *visit) tiering(t *protocol.DescribeTopicResponse) *tieringSection {
	section, state := tieringOf(t), v.broker.Catalog()
	if section != nil && v.identity.MayCluster(state.Security, catalog.OperationDescribeConfigs) {
		section.Bucket = state.TierBucket()
	}
	return section
}

// tieringOf returns nil for a topic that has never been tiered.
func tieringOf(t *protocol.DescribeTopicResponse) *tieringSection {
	if !slices.ContainsFunc(t.Partitions, func(p protocol.DescribedPartition) bool { return p.Tier != nil }) {
		return nil
	}
	section := &tieringSection{}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		row := tieringRow{Partition: p.Partition, Tier: p.Tier, LocalBytes: p.Bytes, Led: p.Tier != nil && p.Ready}
		if p.Tier != nil {
			section.Bytes, section.Backlog = section.Bytes+p.Tier.Bytes, section.Backlog+p.Tier.Backlog
		}
		switch {
		case p.CutOff:
			row.state = state{"warn", "cut off", 2}
		case !row.Led:
			row.state = state{"bad", "offline", 2}
		case p.Tier.Problem != "":
			row.state, row.Why = state{"warn", "failing", 1}, sentence(p.Tier.Problem)
			section.Failing++
		default:
			row.state = state{Sign: "good", Word: "ok"}
		}
		section.Rows = append(section.Rows, row)
	}
	section.More = max(0, len(section.Rows)-maxRows)
	if section.More > 0 {
		slices.SortStableFunc(section.Rows, func(a, b tieringRow) int { return cmp.Compare(b.rank, a.rank) })
		section.Rows = section.Rows[:maxRows]
	}
	return section
}
