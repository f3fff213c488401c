package simulation

import (
	"fmt"

	"troupe/partitions/id"
	"troupe/simulation/internal/disk"
	"troupe/wal/directory"
)

// newDisk gives the broker an empty disk.
func (b *Broker) newDisk() {
	b.drive.Wipe()
	b.corruptedJournal = 0
}

// snapshot copies the broker's disk. restore replaces the disk with that copy. It may be called once,
// while the broker is down.
func (b *Broker) snapshot() (restore func()) {
	fill := b.drive.Snapshot()
	return func() {
		b.newDisk()
		fill()
	}
}

// openDisk opens the disk for a new instance.
func (b *Broker) openDisk() error {
	w, o := b.world, &b.world.options
	var awake func() int // nil means no limit
	if o.AwakeLogs > 0 {
		awake = func() int { return o.AwakeLogs }
	}
	return b.drive.Open(disk.Instance{
		Name: fmt.Sprintf("%s-%d", b.name, b.starts), Root: w.root, Streams: w.streams, Plan: w.plan, Trace: w.trace,
		Random: w.streams.Named(fmt.Sprintf("%s's device %d", b.name, b.starts)),
		Crash:  func() int { return b.rate(o.DiskCrash) }, Fail: func() int { return b.rate(o.DiskError) },
		FreeBytes: func() int64 { return b.free },
		Options: directory.Options{
			SegmentBytes: o.SegmentBytes, AwakeLogs: awake, IndexCacheBytes: w.indexCacheBytes,
			JournalBytes: o.Journal.Bytes, JournalRecordBytes: o.Journal.RecordBytes, JournalAge: o.Journal.Age,
		},
		Checks: &disk.Checks{
			Opened: w.opened, Damaged: w.damaged, FalseDamage: w.falseDamage, Violate: w.violate,
			WasDamaged: func(p id.Partition) bool { return w.damageMap.any(p) },
			Count:      func(e disk.Event, times int) { w.marks[diskMarks[e]] += times },
		},
	})
}

// diskMarks has the mark for each event of a disk.
var diskMarks = [...]Mark{
	disk.EventRoll: MarkRoll, disk.EventCheckpoint: MarkCheckpoint,
	disk.EventCheckpointPostponed: MarkCheckpointPostponed, disk.EventTearCut: MarkTearCut,
	disk.EventFrontDropped: MarkFrontDropped, disk.EventDropFinished: MarkDropFinished,
	disk.EventInstalled: MarkInstalled, disk.EventInstallFinished: MarkInstallFinished,
	disk.EventHoleFilled: MarkHoleFilled, disk.EventSlotsInPlace: MarkSlotsInPlace,
	disk.EventRest: MarkRest, disk.EventScrub: MarkScrub,
	disk.EventJournalCommit: MarkJournalCommit, disk.EventJournalFull: MarkJournalFull,
	disk.EventJournalReused: MarkJournalReused, disk.EventJournalReplayed: MarkJournalReplayed,
	disk.EventJournalObsolete: MarkJournalObsolete, disk.EventJournalCrash: MarkJournalCrash,
}
