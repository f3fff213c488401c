package simulation

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
)

// RealDisk stores the logs of one broker instance in the production wal, over real files. It
// implements brokerDisk.
type RealDisk struct {
	*wal.Directory // nil if it could not be opened
	world          *World
	device         *realDevice
	tracker        *fileTracker
	poisoned       bool     // the register rejects all writes
	level          id.Level // the highest feature level that the broker has set
	// logs holds the most recently opened log of each replica, even if it is closed. failed holds
	// those that had an error in this instance.
	logs   map[id.Replica]*realLog
	failed map[id.Replica]bool
}

// openRealDisk writes out the files that the broker's earlier instances left, and opens them.
func openRealDisk(w *World, device *Device, tracker *fileTracker, name string) (*RealDisk, error) {
	path := filepath.Join(w.root, name)
	d := &RealDisk{world: w, tracker: tracker, logs: map[id.Replica]*realLog{}, failed: map[id.Replica]bool{}}
	d.device = &realDevice{
		Device: device, tracker: tracker, segmentBytes: int64(w.options.SegmentBytes), tails: map[string]*tailEnd{}, lost: map[*inode]bool{},
		rolled: func() { w.marks.count(MarkRoll) }, renaming: d.checkManifestRename,
		reused: func() { w.marks.count(MarkJournalReused) },
	}
	tracker.layOut(path)
	var awake func() int // nil means no limit
	if w.options.AwakeLogs > 0 {
		awake = func() int { return w.options.AwakeLogs }
	}
	replays, journal := tracker.markReplay(&w.marks), w.options.Journal
	saturation := w.streams.Named("saturation of " + name)
	var err error
	d.Directory, err = wal.OpenDirectory(path, wal.Options{
		SegmentBytes: w.options.SegmentBytes, AwakeLogs: awake, Random: w.streams.Named("node id in " + name), Steps: d.device, SyncAllFrom: 1,
		JournalBytes: journal.Bytes, JournalRecordBytes: journal.RecordBytes, JournalAge: journal.Age, Measure: device.space,
		IndexCacheBytes: w.indexCacheBytes, Saturated: func() bool { return chance(saturation, saturatedPercent) },
	})
	if replays && device.dead {
		w.marks.count(MarkJournalCrash)
	}
	return d, err
}

// Create implements actors.Disk.
func (d *RealDisk) Create(p id.Partition, r id.Replica, initial *partitions.Checkpoint, state partitions.HardState) error {
	return d.registering(d.Directory.Create(p, r, initial, state))
}

// Remove implements actors.Disk.
func (d *RealDisk) Remove(p id.Partition, r id.Replica) error {
	delete(d.failed, r)
	return d.registering(d.Directory.Remove(p, r))
}

// Abandon is like Remove, but keeps the replica's files.
func (d *RealDisk) Abandon(p id.Partition, r id.Replica, now id.Timestamp) (string, error) {
	delete(d.failed, r)
	path, err := d.Directory.Abandon(p, r, now)
	return path, d.registering(err)
}

func (d *RealDisk) registering(err error) error {
	d.poisoned = d.poisoned || errors.Is(err, partitions.ErrPoisoned)
	return err
}

// Open implements actors.Disk.
func (d *RealDisk) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	unfinished := d.unfinished(p, r)
	alive := !d.device.dead
	d.device.inPlace = false
	log, err := d.Directory.Open(p, r)
	if d.device.inPlace {
		d.world.marks.count(MarkSlotsInPlace)
	}
	if alive && d.device.dead {
		d.world.plan.count(FaultCrashInOpen)
	}
	failed := d.failed[r]
	if err != nil {
		if errors.Is(err, partitions.ErrDamaged) {
			d.world.damaged(p, r, err.Error())
		} else {
			d.failed[r] = true
		}
		return nil, err
	}
	delete(d.failed, r)
	d.world.opened(p, r, log.Recovered(), failed)
	if torn := log.Recovered().Torn; torn > 0 {
		d.world.marks.count(MarkTearCut)
		d.world.trace.storageEvent(d.device.broker, "disk", "torn write", "replica %d of %v: truncated %d bytes after entry %d",
			r, p, torn, log.Recovered().Last)
	}
	for _, mark := range unfinished {
		d.world.marks.count(mark)
	}
	l := &realLog{Log: log.(*wal.Log), disk: d, partition: p, replica: r}
	d.logs[r] = l
	return l, nil
}

// unfinished returns the marks for interrupted work that recovery must finish.
func (d *RealDisk) unfinished(p id.Partition, r id.Replica) (marks []Mark) {
	directory := filepath.Join(d.tracker.path, replicaDirectory(p, r))
	b, _ := os.ReadFile(filepath.Join(directory, hardStateFile)) // on an error, ParseSlots fails
	if slot, err := wal.ParseSlots(b); err == nil && slot.Phase == wal.PhaseInstalling {
		return []Mark{MarkInstallFinished}
	}
	entries, _ := os.ReadDir(directory)
	var firsts []id.Index
	var base id.Index
	for _, e := range entries {
		var index id.Index
		if n, _ := fmt.Sscanf(e.Name(), "base-%d", &index); n == 1 {
			base = max(base, index)
		} else if n, _ := fmt.Sscanf(e.Name(), "%d", &index); n == 1 {
			firsts = append(firsts, index)
		}
	}
	if base > 0 && wal.FrontSegments(firsts, base) > 0 {
		return []Mark{MarkDropFinished}
	}
	return nil
}

// quarantined implements brokerDisk.
func (d *RealDisk) quarantined(p id.Partition) bool {
	for _, l := range d.logs { // any order: one of them is the partition's
		if l.partition == p && !l.closed && l.Recovered().Damage != nil {
			return true
		}
	}
	return false
}

// rejecting implements brokerDisk.
func (d *RealDisk) rejecting() bool { return d.poisoned }

// close implements brokerDisk. It closes the broker's files. The device is dead by then, so this
// writes nothing.
func (d *RealDisk) close() {
	if d.tracker.path == "" {
		return
	}
	if !d.device.dead {
		d.tracker.capture()
		d.device.dead = true
	}
	for _, r := range slices.Sorted(maps.Keys(d.logs)) {
		_ = d.logs[r].Log.Close() // fails, because the device is dead
	}
	if d.Directory != nil {
		stats := d.JournalStats()
		d.world.marks[MarkJournalCommit] += int(stats.Commits)
		d.world.marks[MarkJournalFull] += int(stats.Overflows)
		panicOnError(d.Directory.Close())
	}
	d.tracker.leave()
}

// missing implements brokerDisk. It inspects the durable data without using the log, which may have
// bugs.
func (d *RealDisk) missing(p id.Partition, base id.Offset, sent []byte) string {
	why := "the partition has no log"
	replicas := d.tracker.top.durable["replicas"]
	if replicas == nil {
		return why
	}
	_, journal := parseJournal(d.tracker.top.syncedBytes)
	prefix := strings.TrimPrefix(replicaDirectory(p, 0), "replicas/")
	prefix = strings.TrimSuffix(prefix, "0")
	for _, name := range sortedKeys(replicas.durable) {
		var r id.Replica
		digits, ok := strings.CutPrefix(name, prefix)
		if n, _ := fmt.Sscanf(digits, "%d", &r); !ok || n != 1 || strings.HasSuffix(name, tempSuffix) {
			continue
		}
		if replicas.durable[name].journaled(journal.Records[r], base, sent) {
			return ""
		}
		why = replicas.durable[name].lacks(r, base, sent)
		if why == "" {
			return ""
		}
	}
	return why
}
