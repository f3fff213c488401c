package exchange

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// unwatched is the base of fakes that serve fetches.
type unwatched struct{ Broker }

func (unwatched) Now() partitions.Moment { return partitions.Moment{} }

// Watch returns bounds that contain no offset, so every fetch reads the partition.
func (unwatched) Watch(id.Partition, partitions.Observer) (partitions.Bounds, bool, func()) {
	return partitions.Bounds{LogStart: 1}, true, func() {}
}

// Timer never fires: no partition rests, so each read ends at its deadline by itself.
func (unwatched) Timer(time.Duration, func()) (cancel func()) { return func() {} }
