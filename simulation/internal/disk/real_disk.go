package disk

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
	"troupe/wal"
	"troupe/wal/directory"
)

// RealDisk stores the logs of one broker instance in the production wal, over real files. It
// implements instanceDisk.
type RealDisk struct {
	*directory.Directory // nil if it could not be opened
	checks               *Checks
	device               *realDevice
	tracker              *fileTracker
	poisoned             bool // the register rejects all writes
	// logs holds the most recently opened log of each replica, even if it is closed. failed holds
	// those that had an error in this instance.
	logs   map[id.Replica]*RealLog
	failed map[id.Replica]bool
}

// openRealDisk writes out the files that the broker's earlier instances left, and opens them.
func openRealDisk(i Instance, device *Device, tracker *fileTracker) (*RealDisk, error) {
	d := &RealDisk{checks: i.Checks, tracker: tracker, logs: map[id.Replica]*RealLog{}, failed: map[id.Replica]bool{}}
	d.device = &realDevice{
		Device: device, tracker: tracker, segmentBytes: int64(i.Options.SegmentBytes), tails: map[string]*tailEnd{}, lost: map[*inode]bool{},
		rolled: func() { d.checks.count(EventRoll) }, renaming: d.checkManifestRename,
		reused: func() { d.checks.count(EventJournalReused) },
	}
	path := filepath.Join(i.Root, i.Name)
	tracker.layOut(path)
	replays := tracker.markReplay(d.checks)
	options, saturation := i.Options, i.Streams.Named("saturation of "+i.Name)
	options.Random, options.Steps, options.SyncAllFrom = i.Streams.Named("node id in "+i.Name), d.device, 1
	options.Measure, options.Saturated = device.space, func() bool { return engine.Chance(saturation, saturatedPercent) }
	var err error
	d.Directory, err = directory.OpenDirectory(path, options)
	if replays && device.dead {
		d.checks.count(EventJournalCrash)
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

// CompactRegister is like that of directory.Directory.
func (d *RealDisk) CompactRegister(below id.Replica) error {
	return d.registering(d.Directory.CompactRegister(below))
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
		d.checks.count(EventSlotsInPlace)
	}
	if alive && d.device.dead {
		d.device.plan.Count(fault.CrashInOpen)
	}
	failed := d.failed[r]
	if err != nil {
		if errors.Is(err, partitions.ErrDamaged) {
			d.checks.Damaged(p, r, err.Error())
		} else {
			d.failed[r] = true
		}
		return nil, err
	}
	delete(d.failed, r)
	d.checks.Opened(p, r, log.Recovered(), failed)
	if torn := log.Recovered().Torn; torn > 0 {
		d.checks.count(EventTearCut)
		d.device.trace.StorageEvent(d.device.broker, "disk", "torn write", "replica %d of %v: truncated %d bytes after entry %d",
			r, p, torn, log.Recovered().Last)
	}
	for _, e := range unfinished {
		d.checks.count(e)
	}
	l := &RealLog{Log: log.(*wal.Log), disk: d, partition: p, replica: r}
	d.logs[r] = l
	return l, nil
}

// unfinished returns the events for interrupted work that recovery must finish.
func (d *RealDisk) unfinished(p id.Partition, r id.Replica) []Event {
	directory := filepath.Join(d.tracker.path, ReplicaDirectory(p, r))
	b, _ := os.ReadFile(filepath.Join(directory, HardStateFile)) // on an error, ParseSlots fails
	if slot, err := wal.ParseSlots(b); err == nil && slot.Phase == wal.PhaseInstalling {
		return []Event{EventInstallFinished}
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
		return []Event{EventDropFinished}
	}
	return nil
}

// quarantined implements instanceDisk.
func (d *RealDisk) quarantined(p id.Partition) bool {
	for _, l := range d.logs { // any order: one of them is the partition's
		if l.partition == p && !l.closed && l.Recovered().Damage != nil {
			return true
		}
	}
	return false
}

// rejecting implements instanceDisk.
func (d *RealDisk) rejecting() bool { return d.poisoned }

func (d *RealDisk) logFailed(p id.Partition) bool {
	for r, l := range d.logs { // any order: one of them is the partition's
		if l.partition == p && d.failed[r] {
			return true
		}
	}
	return false
}

// close implements instanceDisk. It closes the broker's files. The device is dead by then, so this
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
		d.checks.Count(EventJournalCommit, int(stats.Commits))
		d.checks.Count(EventJournalFull, int(stats.Overflows))
		panicOnError(d.Directory.Close())
	}
	d.tracker.leave()
}

// missing implements instanceDisk. It inspects the durable data without using the log, which may have
// bugs.
func (d *RealDisk) missing(p id.Partition, base id.Offset, sent []byte) string {
	why := "the partition has no log"
	replicas := d.tracker.top.durable["replicas"]
	if replicas == nil {
		return why
	}
	_, journal := parseJournal(d.tracker.top.syncedBytes)
	prefix := strings.TrimPrefix(ReplicaDirectory(p, 0), "replicas/")
	prefix = strings.TrimSuffix(prefix, "0")
	for _, name := range sortedKeys(replicas.durable) {
		var r id.Replica
		digits, ok := strings.CutPrefix(name, prefix)
		if n, _ := fmt.Sscanf(digits, "%d", &r); !ok || n != 1 || strings.HasSuffix(name, TempSuffix) {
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

// ManifestFile is the name of the list of compacted segments in a replica's directory.
const ManifestFile = "manifest"

// checkManifestRename checks, just before a file is renamed to the manifest, that a power loss
// after the rename would leave that file and all segments that it lists intact.
func (d *RealDisk) checkManifestRename(path string) {
	if filepath.Base(path) != ManifestFile+TempSuffix {
		return
	}
	m, err := compaction.ParseManifest(d.tracker.find(path).file.synced)
	if err == nil {
		durable := d.tracker.find(filepath.Dir(path)).durable
		for _, s := range m.Segments {
			if file := durable[s.Name()]; file == nil || int64(len(file.file.synced)) != s.Size && !d.checks.WasDamaged(m.Partition) {
				err = fmt.Errorf("%s is not durable", s.Name())
			}
		}
	}
	if err != nil {
		d.checks.Violate(oracle.NewViolation("manifest-not-durable",
			"%s was renamed before all its data was durable: %v", d.device.nameOf(path), err))
	}
}

// saturatedPercent is the share of the time in which wal is told that its device lacks bandwidth.
const saturatedPercent = 25
