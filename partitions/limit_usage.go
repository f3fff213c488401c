package partitions

import (
	"cmp"
	"slices"

	"troupe/partitions/id"
)

// Limit identifies a limit on stored state, connections or time. The values are sent between brokers,
// and are never reused.
type Limit uint8

// The limits of one partition, of one coordinator, of the catalog, and of one broker.
const (
	LimitProducers Limit = iota + 1
	LimitOpenTransactions
	LimitQueueStateBytes
	LimitQueueUnfinishedRecords

	LimitGroups
	LimitAllGroupBytes
	LimitAllGroupMembers
	LimitGroupBytes
	LimitGroupMembers
	LimitShareGroupMembers
	LimitPendingTransactions
	LimitPendingOffsetBytes
	LimitTransactionalIDs
	LimitTransactionalIDBytes

	LimitTopics
	LimitPartitions
	LimitBrokers
	LimitUsers
	LimitACLs
	LimitRevocations
	LimitGroupSettings
	LimitQueues
	LimitQueueTopics
	LimitTopicQueues

	LimitSchemaBytes
	LimitQuotas
	LimitTieredSegments

	LimitConnections
	LimitAddressConnections
	// LimitScrubSeconds is the period in which a pass of the scrub should finish.
	LimitScrubSeconds
	LimitUserConnections
	// LimitHeldBytes bounds the expired records that a topic keeps for the queue in LimitUsage.Group. It
	// depends on the free disk space, and is reported however little of it is used.
	LimitHeldBytes
	// LimitIdleGroups and LimitIdleGroupBytes bound the groups that a coordinator keeps because they could
	// resume. LimitUsage.Group is the one that would expire first.
	LimitIdleGroups
	LimitIdleGroupBytes
)

var limitNames = [...]string{
	LimitProducers:              "producers",
	LimitOpenTransactions:       "open_transactions",
	LimitQueueStateBytes:        "queue_state_bytes",
	LimitQueueUnfinishedRecords: "queue_unfinished_records",
	LimitGroups:                 "groups",
	LimitAllGroupBytes:          "all_group_bytes",
	LimitAllGroupMembers:        "all_group_members",
	LimitGroupBytes:             "group_bytes",
	LimitGroupMembers:           "group_members",
	LimitShareGroupMembers:      "share_group_members",
	LimitPendingTransactions:    "pending_transactions",
	LimitPendingOffsetBytes:     "pending_offset_bytes",
	LimitTransactionalIDs:       "transactional_ids",
	LimitTransactionalIDBytes:   "transactional_id_bytes",
	LimitTopics:                 "topics",
	LimitPartitions:             "partitions",
	LimitBrokers:                "brokers",
	LimitUsers:                  "users",
	LimitACLs:                   "acls",
	LimitRevocations:            "revocations",
	LimitGroupSettings:          "group_settings",
	LimitQueues:                 "queues",
	LimitQueueTopics:            "queue_topics",
	LimitTopicQueues:            "topic_queues",
	LimitSchemaBytes:            "schema_bytes",
	LimitQuotas:                 "quotas",
	LimitTieredSegments:         "tiered_segments",
	LimitConnections:            "connections",
	LimitAddressConnections:     "connections_per_address",
	LimitScrubSeconds:           "scrub_seconds",
	LimitUserConnections:        "connections_per_user",
	LimitHeldBytes:              "held_bytes",
	LimitIdleGroups:             "idle_groups",
	LimitIdleGroupBytes:         "idle_group_bytes",
}

// String returns the limit's name in metrics, or "" for a limit that this version does not know.
func (l Limit) String() string {
	if int(l) >= len(limitNames) {
		return ""
	}
	return limitNames[l]
}

// LimitUsage says how much of a limit is used.
type LimitUsage struct {
	Limit Limit
	// Partition is where the limit applies. It is zero for a broker or the whole cluster, and its Number
	// is -1 for a whole topic.
	Partition id.Partition
	Group     string // set if the limit applies to one group
	Used, Max int64
}

// Near reports whether at least 80 % of the limit is used.
func (u LimitUsage) Near() bool { return u.fraction() >= 0.8 }

func (u LimitUsage) fraction() float64 { return float64(u.Used) / float64(max(u.Max, 1)) }

// KeepFullest merges usages into fullest, which has one entry for each limit, ordered by limit: the
// one that uses the largest fraction. It modifies and returns fullest.
func KeepFullest(fullest []LimitUsage, usages ...LimitUsage) []LimitUsage {
	for _, u := range usages {
		i, found := slices.BinarySearchFunc(fullest, u.Limit, func(e LimitUsage, l Limit) int {
			return cmp.Compare(e.Limit, l)
		})
		switch {
		case !found:
			fullest = slices.Insert(fullest, i, u)
		case u.fraction() > fullest[i].fraction():
			fullest[i] = u
		}
	}
	return fullest
}
