package disk

import (
	"math/rand/v2"

	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/wal/directory"
)

// Drive is the storage of one broker. It outlives the broker's instances, each of which opens it once.
type Drive struct {
	broker    string // the broker's name
	realFiles bool
	// volume holds the twin's files. With real files, the tracker holds them, and volume is what the
	// last power loss left.
	volume  *Volume
	tracker *fileTracker // nil for the twin
	// device and logs belong to the newest instance.
	device *Device
	logs   instanceDisk
}

// Instance has what a broker instance needs to open its Drive.
type Instance struct {
	Name    string // unique in the run
	Root    string // the directory for real files; empty for the working directory
	Streams engine.Streams
	Random  *rand.Rand // decides which operations fail
	Plan    *fault.Plan
	Trace   *engine.Trace
	Checks  *Checks
	// Crash and Fail return the current number of crashes and errors per 10,000 operations.
	Crash, Fail func() int
	FreeBytes   func() int64
	// Options has the sizes. The twin uses only SegmentBytes.
	Options directory.Options
}

// NewDrive returns an empty drive, for the production wal over real files or else for the twin.
func NewDrive(broker string, realFiles bool) *Drive {
	d := &Drive{broker: broker, realFiles: realFiles, device: &Device{}}
	d.Wipe()
	return d
}

// Wipe empties the drive of a broker that is down.
func (d *Drive) Wipe() {
	if d.realFiles {
		d.tracker = newFileTracker()
		d.logs = &RealDisk{tracker: d.tracker}
		return
	}
	d.volume = NewVolume()
	d.logs = &Disk{device: &Device{volume: d.volume}}
}

// Open opens the drive for a new instance.
func (d *Drive) Open(i Instance) (err error) {
	d.device = &Device{
		broker: d.broker, volume: d.volume, random: i.Random, plan: i.Plan, trace: i.Trace,
		crash: i.Crash, fail: i.Fail, freeBytes: i.FreeBytes,
	}
	if d.realFiles {
		d.logs, err = openRealDisk(i, d.device, d.tracker)
	} else {
		d.logs, err = openDisk(i, d.device, d.logs.(*Disk).remembered())
	}
	return err
}

// Logs returns the logs of the newest instance: a *RealDisk or a *Disk.
func (d *Drive) Logs() Logs { return d.logs }

// Dead reports whether the newest instance has crashed in a storage operation, or has left its real files.
func (d *Drive) Dead() bool { return d.device.dead }

// Close detaches the drive from its instance. The next one finds its current contents, unless the power fails.
func (d *Drive) Close() { d.logs.close() }

// PowerLoss closes the drive, and draws which unsynced data survives.
func (d *Drive) PowerLoss(random *rand.Rand, plan *fault.Plan) {
	d.Close()
	if d.realFiles {
		d.volume = d.tracker.powerLoss(random, plan, d.broker)
	} else {
		d.volume.PowerLoss(random, plan, d.broker)
	}
}

// Missing looks for an acknowledged batch in the data that would survive a power loss now. It returns
// why the batch is not there, or "".
func (d *Drive) Missing(p id.Partition, base id.Offset, sent []byte) string {
	return d.logs.missing(p, base, sent)
}

// Quarantined reports whether the partition's log was found damaged when it was last opened.
func (d *Drive) Quarantined(p id.Partition) bool { return d.logs.quarantined(p) }

// LogFailed reports whether the partition's log has had an I/O error, and was not opened since. If the
// same process opens it, that truncates the unfinished write, even where it has been synced.
func (d *Drive) LogFailed(p id.Partition) bool { return d.logs.logFailed(p) }

// Rejecting reports whether the register rejects all writes, so that the broker must be restarted.
func (d *Drive) Rejecting() bool { return d.logs.rejecting() }

// Path returns the directory of the real files, or "" while the drive is closed.
func (d *Drive) Path() string { return d.tracker.path }

// Durable returns what a power loss would leave of a file in a directory of an open drive with real files.
func (d *Drive) Durable(directory, name string) []byte {
	return d.tracker.find(directory).syncedBytes(name)
}

// Replicas lists the replicas' directories among the real files as last synced or captured. It returns nil
// if their parent is missing.
func (d *Drive) Replicas() map[id.Replica]id.Partition {
	parent := d.tracker.top.names["replicas"]
	if parent == nil {
		return nil
	}
	all := map[id.Replica]id.Partition{}
	for name := range parent.names { // any order: into a map
		if p, r, ok := ParseReplicaDirectory(name); ok {
			all[r] = p
		}
	}
	return all
}

// Capture returns the sizes of the real files by path. If the drive is open, it reads them all.
func (d *Drive) Capture() map[string]int {
	if d.tracker.path != "" {
		d.tracker.capture()
	}
	files, sizes := map[string]*file{}, map[string]int{}
	d.tracker.top.flatten("", files)
	for path, f := range files { // any order: into a map
		sizes[path] = len(f.data)
	}
	return sizes
}

// Syncs returns how often all instances have synced a real file, a directory or the file system.
func (d *Drive) Syncs() int { return d.tracker.syncSteps }

// OwnIO returns the bytes that all drives have read and written for the simulator, and not for a broker.
func OwnIO() (read, written int) { return handleBytes.read, handleBytes.written }
