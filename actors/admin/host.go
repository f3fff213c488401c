package admin

import (
	"log/slog"
	"time"

	"troupe/actors/internal/env"
	"troupe/actors/planner"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Host is what requests need from their broker. actors.Router documents its methods.
type Host interface {
	Catalog() *catalog.State
	Refresh(done func(error))
	Now() partitions.Moment
	After(d time.Duration, f func())
	Logger() *slog.Logger
	Store() env.Store

	PlannerInput(*catalog.State) *planner.Input
	CheckDrainable(n id.Node) error

	Propose(c catalog.Command, committed func(catalog.Result), done func(*catalog.Topic, error))
	ProposeTopic(c catalog.Command, logMessage string, done func(*catalog.Topic, error))
	ClaimBucket(c partitions.BucketChange, done func(error))

	Linked(n id.Node) bool
	DescribeReplica(p id.Partition, replica partitions.Placed, done func(partitions.Status))
	Digest(p id.Partition, replica partitions.Placed, lo, hi id.Index, maxBytes uint32, done func(partitions.Digest))
	DigestRecords(p id.Partition, replica partitions.Placed, from, end id.Offset, maxBytes uint32,
		done func(partitions.RecordDigest, error))
}

// Requests has a method for each request. Any goroutine may call them, and none blocks. Each completion
// is called exactly once, on any goroutine, possibly before the method returns. It must not block.
type Requests struct{ host Host }

// New returns the requests of a broker.
func New(host Host) Requests { return Requests{host} }

// propose is Host.Propose for a command whose caller needs only the error.
func (r Requests) propose(c catalog.Command, done func(error), committed func(catalog.Result)) {
	r.host.Propose(c, committed, func(_ *catalog.Topic, err error) { done(err) })
}
