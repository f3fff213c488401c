package simulation

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A log of the catalog may end with entries that a later leader has replaced. If a loss undoes that, the log
// can win an election, and its leader must commit them: it cannot tell them from acknowledged ones. They
// precede the skip of IDs, so the abandoned history may have given their replica IDs to others. This file
// finds the replicas that such entries add. Only these may have a used ID.

// scanRunning notes the uncommitted replicas of the brokers that keep running through the loss.
func (c *forkChecker) scanRunning() {
	for _, b := range c.phase.brokers {
		if b.instance.Over() {
			continue
		}
		d := c.disks[b]
		for r, status := range d.status { // any order: into maps
			switch log := d.open[r]; {
			case c.replicas[d.placed(r)].partition != catalog.Partition():
			case b.Up():
				d.scan(r, log, b.node.Router().Catalog().Snapshot(), status.Applied)
			default:
				d.scanOpened(r, log)
			}
		}
	}
}

// scanOpened notes the uncommitted replicas in a log of the catalog that was just opened.
func (d *forkDisk) scanOpened(r id.Replica, log partitions.Log) {
	var snapshot []byte
	var applied id.Index
	if newest := log.Recovered().Newest; newest != nil {
		snapshot, applied = newest.Fold, newest.Index
	}
	d.scan(r, log, snapshot, applied)
}

// scan applies a log to a snapshot of the catalog, which is from about the entry at, and notes the replicas
// that this adds. Those of committed entries do no harm, because all histories agree on them. A log is
// scanned only once, since it later has entries from after the loss.
func (d *forkDisk) scan(r id.Replica, log partitions.Log, snapshot []byte, at id.Index) {
	c, machine := d.checker, catalog.NewStateMachine()
	if c.scanned[d.placed(r)] {
		return
	}
	c.scanned[d.placed(r)] = true
	if snapshot != nil {
		panicOnError(machine.Restore(snapshot))
	}
	for _, b := range batchesFrom(log, machine.State().Version, at) {
		first := machine.State().NextReplica
		machine.Apply(machine.State().Version, b)
		for _, p := range storedPartitions(machine.State()) {
			a, _ := machine.State().Assignment(p)
			for _, placed := range a.All() {
				if placed.Replica >= first {
					c.unsure[placed] = p
				}
			}
		}
	}
}

// batchesFrom returns a log's batches from an offset on, or nil if none begins there. The log has the entry
// after at, unless it ends with at.
func batchesFrom(log partitions.Log, offset id.Offset, at id.Index) (all [][]byte) {
	for has := true; has; {
		at++
		_, has = entryAt(log, at)
	}
	for {
		at--
		e, found := entryAt(log, at)
		if !found {
			return nil
		}
		if e.Type != partitions.EntryBatch {
			continue
		}
		h, err := batch.ParseHeader(e.Payload)
		if err != nil || h.BaseOffset < offset {
			return nil
		}
		if all = append(all, e.Payload); h.BaseOffset == offset {
			slices.Reverse(all)
			return all
		}
	}
}
