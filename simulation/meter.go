package simulation

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/transactions"
)

// meter is an actors.Meter that counts the marks that are visible only in metrics.
type meter struct{ marks *Marks }

// CaughtUp implements actors.Meter.
func (m meter) CaughtUp(bytes, withheld int64) {
	if bytes > 0 {
		m.marks.count(MarkCaughtUp)
	}
	if withheld > 0 {
		m.marks.count(MarkWithheld)
	}
}

// Counted implements actors.Meter.
func (meter) Counted(partitions.Counts) {}

// Synced implements actors.Meter.
func (meter) Synced(time.Duration, int) {}

// Read implements actors.Meter.
func (meter) Read(time.Duration) {}

// Scrubbed implements actors.Meter.
func (meter) Scrubbed(int64, bool) {}

// Coordinated implements actors.Meter.
func (meter) Coordinated(groups.Counts)      {}
func (meter) Transacted(transactions.Counts) {}

func (meter) Restarted() {}
