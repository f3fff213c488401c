package bucket

import (
	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Host is what a Controller needs from the catalog actor. Call it only in that actor.
type Host interface {
	// Self returns the actor, which must run each Event that it receives.
	Self() *actor.PID
	// State returns the newest reconciled state, or nil.
	State() *catalog.State
	// Stopping reports whether the actor is shutting down, or has failed.
	Stopping() bool
	// Leading reports whether this broker leads the catalog.
	Leading() bool
	// Propose commits a command, and calls done in the actor.
	Propose(command catalog.Command, done func(error))
	// Reconcile brings State up to date.
	Reconcile()
	// Refresh and RepairTier are those of [troupe/actors.Router].
	Refresh(done func(error))
	RepairTier(p id.Partition, q partitions.TierRepair, done func(partitions.TierRepairAnswer))
}

// Controller is one broker's work on the bucket as a whole. It runs in the catalog actor.
type Controller struct {
	access      *Access
	broker      env.Broker
	host        Host
	cluster     id.Cluster
	incarnation uint64

	keeper *keeper       // nil without a bucket
	change *bucketChange // the one in progress, or nil
	purger purger
}

// NewController returns a controller that does nothing until it follows the catalog.
func NewController(a *Access, host Host, cluster id.Cluster, incarnation uint64) *Controller {
	return &Controller{access: a, broker: a.broker, host: host, cluster: cluster, incarnation: incarnation}
}

// Follow takes a new state of the catalog.
func (c *Controller) Follow() {
	c.schedulePurges()
	c.keepBucket()
}

// TakeChange ends the change that is in progress, and returns its completion, or nil.
func (c *Controller) TakeChange() (done func(error)) {
	if c.change != nil {
		done, c.change = c.change.done, nil
	}
	return done
}

// Event is a message to the catalog actor: a step of the purger or of a call to the store.
type Event struct {
	env.Unlogged
	run func()
}

// Deliver runs the step.
func (e Event) Deliver() { e.run() }
