package exchange

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

// RecoveryPlanner is an optional interface of a Broker that can do a dry run of Recover.
// actors.Router implements it.
type RecoveryPlanner interface {
	PlanRecovery(p id.Partition, from id.Node, done func(partitions.RecoveryPlan, error))
}

// RecoveryPlannerOf returns the broker's RecoveryPlanner, or nil.
func RecoveryPlannerOf(b Broker) RecoveryPlanner { return optional[RecoveryPlanner](b) }
