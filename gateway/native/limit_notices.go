package native

import (
	"fmt"
	"slices"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

const (
	groupAdvice = "delete unused groups with `troupe group delete`, or lower " + catalog.OffsetsRetention
	idAdvice    = "at the limit, idle ids are evicted; reuse ids (in Flink, with the POOLING naming strategy), or " +
		"lower " + catalog.TransactionalIDExpiration
	idleAdvice = "at the limit, the longest idle ones lose their offsets, starting with that group; delete unused " +
		"groups with `troupe group delete`, or set " + catalog.OffsetsRetention
	transactionAdvice = "at the limit, new transactions wait; find long ones with `troupe transaction list`"
	queueAdvice       = "at the limit, no new records are delivered; find the cause with `troupe queue describe`"
	deleteQueues      = "delete unused queues with `troupe queue delete`"
	deleteTopics      = "delete unused topics with `troupe topic delete`"
)

// limitTexts has, for each limit, what it counts and what the operator can do.
var limitTexts = map[partitions.Limit]struct{ counts, advice string }{
	partitions.LimitProducers: {"producer ids", "at the limit, the longest idle one is forgotten; reuse " +
		"producers, or lower " + catalog.ProducerIDExpiration},
	partitions.LimitOpenTransactions:       {"open transactions", transactionAdvice},
	partitions.LimitQueueStateBytes:        {"bytes of queue state", queueAdvice},
	partitions.LimitQueueUnfinishedRecords: {"unfinished records of one queue", queueAdvice},
	partitions.LimitTieredSegments: {"tiered segments",
		"at the limit, uploads stop and the disks fill; lower the topic's retention, or add partitions"},

	partitions.LimitHeldBytes: {"bytes of expired records", heldAdvice},

	partitions.LimitGroups:               {"groups", groupAdvice},
	partitions.LimitAllGroupBytes:        {"bytes of group state", groupAdvice},
	partitions.LimitIdleGroups:           {"idle groups", idleAdvice},
	partitions.LimitIdleGroupBytes:       {"bytes of idle groups", idleAdvice},
	partitions.LimitAllGroupMembers:      {"group members", "at the limit, new members wait; stop unused consumers"},
	partitions.LimitGroupBytes:           {"bytes of state", "split the group, or commit less metadata"},
	partitions.LimitGroupMembers:         {"members", "use fewer consumers, or split the group"},
	partitions.LimitShareGroupMembers:    {"members", "use fewer share consumers"},
	partitions.LimitPendingTransactions:  {"open transactions with offsets", transactionAdvice},
	partitions.LimitPendingOffsetBytes:   {"bytes of offsets in open transactions", transactionAdvice},
	partitions.LimitTransactionalIDs:     {"transactional ids", idAdvice},
	partitions.LimitTransactionalIDBytes: {"bytes of transactional ids", idAdvice},

	partitions.LimitTopics:     {"topics", deleteTopics},
	partitions.LimitPartitions: {"partitions", deleteTopics},
	partitions.LimitBrokers: {"brokers, including removed ones",
		"keep the brokers' data directories when you replace their machines"},
	partitions.LimitUsers: {"users", "delete unused users with `troupe user delete`"},
	partitions.LimitACLs:  {"ACLs", "delete unused ACLs, or replace several with one for a prefix"},
	partitions.LimitRevocations: {"certificate revocations",
		"remove those of expired certificates with `troupe cert unrevoke --expired`"},
	partitions.LimitQuotas:        {"client quotas", "delete unused ones with `troupe quota delete`, or use a default quota"},
	partitions.LimitGroupSettings: {"groups with their own settings", "remove the settings of unused groups"},
	partitions.LimitQueues:        {"queues", deleteQueues},
	partitions.LimitQueueTopics:   {"queue-topic pairs", deleteQueues},
	partitions.LimitTopicQueues:   {"queues", deleteQueues},

	partitions.LimitSchemaBytes: {"bytes of schemas",
		"at the limit, no new schemas can be registered; delete unused subjects permanently"},

	partitions.LimitConnections: {"client connections", exchange.ConnectionAdvice},
	partitions.LimitAddressConnections: {"connections from one address", "at the limit, new ones are refused, and " +
		"the address is logged; look for a client that leaks connections, or raise gateway.connections_per_address"},
	partitions.LimitUserConnections: {"connections of one user",
		"at the limit, new ones are refused, and the user is named; " + exchange.UserConnectionAdvice},
	partitions.LimitScrubSeconds: {"seconds spent on one pass of the scrub", "the scrub is behind, so corruption " +
		"is found later; set data.scrub_bytes to auto, use a faster disk, or raise data.scrub_every"},
}

// limitNotices returns one notice for each limit that is nearly reached. It names the fullest place
// in the cluster.
func limitNotices(state *catalog.State, view partitions.ClusterView, maxTopics, maxPartitions int) (all []string) {
	fullest := partitions.KeepFullest(nil, state.LimitUsage(maxTopics, maxPartitions)...)
	for _, n := range view.Nodes {
		fullest = partitions.KeepFullest(fullest, n.NearLimits...)
	}
	for _, u := range fullest {
		if u.Limit == partitions.LimitHeldBytes {
			all = append(all, heldNotices(state, view)...)
			continue
		}
		text, known := limitTexts[u.Limit] // a newer broker may know more limits
		if place := limitPlace(state, view, u); known && u.Near() && place != "" {
			all = append(all, fmt.Sprintf("%s has %d %s, and the limit is %d; %s%s",
				place, u.Used, text.counts, u.Max, text.advice, queuesAt(state, u)))
		}
	}
	return all
}

// queuesAt names the queues that a partition's limit on queues applies to. It returns "" for other limits.
func queuesAt(state *catalog.State, u partitions.LimitUsage) string {
	if u.Limit != partitions.LimitQueueStateBytes && u.Limit != partitions.LimitQueueUnfinishedRecords {
		return ""
	}
	return fmt.Sprintf(" for each of the queues %q", slices.Sorted(slices.Values(state.QueuesOf(u.Partition.Topic))))
}

// limitPlace names what a limit applies to. It returns "" for a topic that was deleted.
func limitPlace(state *catalog.State, view partitions.ClusterView, u partitions.LimitUsage) string {
	switch t := state.Topics.At(u.Partition.Topic); {
	case u.Limit == partitions.LimitConnections, u.Limit == partitions.LimitAddressConnections,
		u.Limit == partitions.LimitUserConnections, u.Limit == partitions.LimitScrubSeconds:
		at := slices.IndexFunc(view.Nodes, func(n partitions.NodeView) bool { return slices.Contains(n.NearLimits, u) })
		return "broker " + view.Nodes[at].Node.String()
	case u.Limit == partitions.LimitIdleGroups, u.Limit == partitions.LimitIdleGroupBytes:
		return fmt.Sprintf("the coordinator of group %q", u.Group)
	case u.Group != "":
		return fmt.Sprintf("group %q", u.Group)
	case u.Partition.Topic == 0:
		return "the cluster"
	case t == nil:
		return ""
	case u.Partition.Number < 0:
		return fmt.Sprintf("topic %s", t.Name)
	default:
		return fmt.Sprintf("partition %s/%d", t.Name, u.Partition.Number)
	}
}
