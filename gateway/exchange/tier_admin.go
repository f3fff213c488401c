package exchange

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

// TierAdmin is an optional interface of a Broker that can repair tiered storage. actors.Router implements
// it. Callers must write the audit log.
type TierAdmin interface {
	ChangeBucket(c partitions.BucketChange, done func(error))
	RepairTier(p id.Partition, q partitions.TierRepair, done func(partitions.TierRepairAnswer))
	AbandonPurges(done func(prefixes []string, err error))
}

// TierAdminOf returns the broker's TierAdmin, or nil.
func TierAdminOf(b Broker) TierAdmin { return optional[TierAdmin](b) }
