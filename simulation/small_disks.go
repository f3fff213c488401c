package simulation

import (
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
)

// hasSmallDisks reports whether a run has disks of unequal sizes. That needs a spare broker to which
// replicas can move.
func (o *Options) hasSmallDisks() bool { return o.FullEvery > 0 && o.Nodes > 3 }

// shrinkDisks keeps the disk of one broker nearly full until the faults end. Runs write very different
// amounts, so its size follows from what the broker holds. Other faults hold back most moves, so it
// shrinks again whenever replicas have left it.
func (c *Cluster) shrinkDisks() {
	w, random := c.world, c.world.streams.Named("small disks")
	b := c.brokers[random.IntN(w.options.Nodes-w.options.Late)]
	var shrink func()
	shrink = func() {
		if !w.injecting {
			return
		}
		w.scheduler.At(c.scope, 3*time.Second, shrink)
		if !b.Up() {
			return
		}
		size := b.logs.storedBytes() * int64(engine.Between(random, 110, 130)) / 100
		if before := c.smallDisks[b.number]; (before == 0 || size < before) &&
			w.plan.Strike(fault.DiskFull, fmt.Sprintf("%s has room for only %d bytes of logs", b.name, size)) {
			c.smallDisks[b.number] = size
			w.trace.Event(b.name, "small disk", "it has room for %d bytes of logs", size)
		}
	}
	w.scheduler.At(c.scope, time.Second, shrink)
}

// Space implements actors.Disk. A small disk keeps an eighth of its logs' size free, so that the
// load continues if no replica can move. It keeps less while there are deleted topics to purge.
func (d *logRecorder) Space() (partitions.Space, error) {
	space, err := d.Logs.Space()
	if size := d.broker.cluster.smallDisks[d.broker.number]; size > 0 && d.broker.world.injecting {
		stored := d.storedBytes()
		room := max(size-stored, stored/8)
		if d.broker.node != nil && d.broker.node.Router().Catalog().Deleted.Len() > 0 {
			room = max(size-stored, stored/24)
		}
		total := (stored + room) * 20 / 19 // with the default reserve
		if space.Free >= partitions.DefaultReserve(space.Total) {
			space.Free, space.Total = total-stored, total
		}
	}
	d.broker.world.undeleter.measured(d, space)
	return space, err
}

// storedBytes returns the size of the logs that this instance has opened and not removed.
func (d *logRecorder) storedBytes() (bytes int64) {
	for r := range d.Held() { // any order: it only adds
		if l := d.logs[r]; l != nil {
			bytes += l.Size().Bytes
		}
	}
	return bytes
}
