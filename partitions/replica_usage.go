package partitions

import (
	"troupe/partitions/queues"
	"troupe/partitions/tier"
)

// AppendLimitUsage appends the usage of the replica's limits, without their Partition. It is cheap
// enough to call after every message.
func (r *Replica) AppendLimitUsage(all []LimitUsage) []LimitUsage {
	all = append(all,
		LimitUsage{Limit: LimitProducers, Used: int64(r.applied.producers.order.Len()), Max: int64(r.limits.Producers)},
		LimitUsage{
			Limit: LimitOpenTransactions, Used: int64(len(r.applied.transactions.open)),
			Max: int64(r.limits.OpenTransactions),
		})
	if n := r.applied.tier.Segments; n > 0 {
		all = append(all, LimitUsage{Limit: LimitTieredSegments, Used: n, Max: tier.MaxSegments})
	}
	if len(r.applied.queues.States) == 0 {
		return all
	}
	stateBytes, unfinished := r.applied.queues.UsageBy(r.queues.lookup)
	return append(all,
		LimitUsage{Limit: LimitQueueStateBytes, Used: stateBytes, Max: queues.MaxStateBytes},
		LimitUsage{Limit: LimitQueueUnfinishedRecords, Used: unfinished, Max: queues.MaxUnfinished})
}
