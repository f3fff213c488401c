package disk

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"troupe/actors"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/internal/fault"
	"troupe/wal"
	"troupe/wal/directory"
)

// Logs stores the logs of one broker instance, either in the twin or in wal over real files.
type Logs interface {
	actors.ReplicaStore
	actors.QuarantineStore
}

// instanceDisk adds what the methods of Drive with the same names need.
type instanceDisk interface {
	Logs
	missing(p id.Partition, base id.Offset, sent []byte) string
	quarantined(p id.Partition) bool
	logFailed(p id.Partition) bool
	rejecting() bool
	close()
}

// Disk is the twin of wal's directory, and implements instanceDisk. Its volume outlives it.
type Disk struct {
	checks       *Checks
	segmentBytes int
	device       *Device
	// register has the state of every replica that was ever created here, like the register file.
	register    map[id.Replica]wal.Registration
	registerErr error // set once the register rejects writes
	// open holds the logs in use. failures records those on which a write or sync failed.
	open     map[id.Replica]*Twin
	failures map[id.Replica]failure
	// newest holds the most recently opened log of each replica, even if it is closed.
	newest map[id.Replica]*Twin
	// earlier holds the logs of earlier instances. They show what is durable in a log that this
	// instance has not opened yet.
	earlier map[id.Replica]*Twin
}

// failure records an I/O error as wal does. An error during use poisons a log, so that no entry
// above durable is trusted. An error while opening it does not.
type failure struct {
	poisoned bool
	durable  id.Index
}

const registerFile = "register"

// openDisk reads the register and rewrites it, as wal does.
func openDisk(i Instance, d *Device, earlier map[id.Replica]*Twin) (*Disk, error) {
	disk := &Disk{
		checks: i.Checks, segmentBytes: i.Options.SegmentBytes, device: d, register: map[id.Replica]wal.Registration{}, open: map[id.Replica]*Twin{},
		failures: map[id.Replica]failure{}, newest: map[id.Replica]*Twin{}, earlier: earlier,
	}
	b, err := d.volume.ReadFile(registerFile)
	if err != nil {
		return disk, d.replace(registerFile, nil) // a new disk
	}
	records, err := wal.ParseRegister(b)
	if err != nil {
		return nil, err
	}
	var whole []byte
	for _, r := range records {
		disk.register[r.Replica] = r
		whole = r.AppendTo(whole)
	}
	return disk, d.replace(registerFile, whole)
}

// remembered returns the most recently opened log of each replica, across all instances.
func (d *Disk) remembered() map[id.Replica]*Twin {
	all := map[id.Replica]*Twin{}
	if d != nil {
		maps.Copy(all, d.earlier)
		for r, t := range d.newest { // any order: into a map
			// Only what lacks needs, because the log refers to its instance's disk, and that to earlier logs.
			all[r] = &Twin{directory: t.directory, partition: t.partition, owner: t.owner, entries: t.entries, front: t.front}
		}
		for r, t := range all { // any order: the logs are independent
			if d.register[r].Removed {
				t.entries = nil // its files are deleted
			}
		}
	}
	return all
}

// note durably records a replica's state in the register. After a failure the end of the file is
// uncertain, so all further writes are rejected.
func (d *Disk) note(r wal.Registration) error {
	if d.registerErr != nil {
		return d.registerErr
	}
	b, err := d.device.volume.ReadFile(registerFile)
	if err == nil {
		err = d.device.write(registerFile, int64(len(b)), r.AppendTo(nil))
	}
	if err == nil {
		err = d.device.sync(registerFile)
	}
	if err != nil {
		d.registerErr = fmt.Errorf("register: %w: %w", partitions.ErrPoisoned, err)
		return d.registerErr
	}
	d.register[r.Replica] = r
	return nil
}

// Registered reports whether a replica was ever created here.
func (d *Disk) Registered(r id.Replica) bool {
	_, ok := d.register[r]
	return ok
}

// Replicas returns the replicas of a partition that were created here and not removed, in ascending order.
func (d *Disk) Replicas(p id.Partition) []id.Replica {
	var all []id.Replica
	for r, found := range d.register { // any order: sorted below
		if found.Partition == p && !found.Removed {
			all = append(all, r)
		}
	}
	slices.Sort(all)
	return all
}

// Held returns every replica that was created here and not removed, with its partition.
func (d *Disk) Held() map[id.Replica]id.Partition {
	held := make(map[id.Replica]id.Partition, len(d.register))
	for r, found := range d.register { // any order: into a map
		if !found.Removed {
			held[r] = found.Partition
		}
	}
	return held
}

// Create durably creates a replica's log and registers it.
func (d *Disk) Create(p id.Partition, r id.Replica, initial *partitions.Checkpoint, state partitions.HardState) error {
	if found, ok := d.register[r]; ok {
		if found.Removed {
			return wal.ErrRemoved
		}
		return nil
	}
	if d.registerErr != nil {
		return d.registerErr // an earlier attempt's registration may be durable, so its log must stay
	}
	if err := d.twin(p, r).create(initial, state); err != nil {
		return err
	}
	return d.note(wal.Registration{Replica: r, Partition: p})
}

func (d *Disk) twin(p id.Partition, r id.Replica) *Twin {
	return &Twin{
		device: d.device, disk: d, partition: p, owner: r, segmentBytes: d.segmentBytes, directory: ReplicaDirectory(p, r),
	}
}

// ReplicaDirectory returns the directory in which wal stores a replica's log.
func ReplicaDirectory(p id.Partition, r id.Replica) string {
	return fmt.Sprintf("replicas/%v-p%d-r%d", p.Topic, p.Number, r)
}

// Open repairs and opens a log.
func (d *Disk) Open(p id.Partition, r id.Replica) (partitions.Log, error) {
	found, ok := d.register[r]
	switch {
	case !ok:
		return nil, directory.ErrNotRegistered
	case found.Removed:
		return nil, wal.ErrRemoved
	case d.open[r] != nil:
		return nil, directory.ErrOpen
	}
	t := d.twin(p, r)
	alive := !d.device.dead
	old, failed := d.failures[r]
	known := knowledge{failure: old, failed: failed}
	err := t.open(&known)
	if alive && d.device.dead {
		d.device.plan.Count(fault.CrashInOpen)
	}
	if err != nil {
		if errors.Is(err, partitions.ErrDamaged) {
			d.checks.Damaged(p, r, err.Error())
		} else {
			d.failures[r] = failure{poisoned: known.poisoned, durable: max(known.durable, t.recovered.Durable)}
		}
		return nil, fmt.Errorf("open replica %d of %v: %w", r, p, err)
	}
	delete(d.failures, r)
	d.checks.Opened(p, r, t.recovered, failed)
	d.open[r], d.newest[r] = t, t
	return t, nil
}

// rejecting implements instanceDisk.
func (d *Disk) rejecting() bool { return d.registerErr != nil }

// close implements instanceDisk. The volume needs no cleanup.
func (d *Disk) close() {}

// released records that a log was closed.
func (d *Disk) released(t *Twin) {
	delete(d.open, t.owner)
	if t.poison != nil {
		d.failures[t.owner] = failure{poisoned: !errors.Is(t.poison, partitions.ErrDiskFull), durable: t.durable}
	}
}

// Remove deletes a replica's log permanently, and records in the register that this was intended.
func (d *Disk) Remove(p id.Partition, r id.Replica) error {
	found, ok := d.register[r]
	if !ok {
		return directory.ErrNotRegistered
	}
	if !found.Removed {
		if err := d.note(wal.Registration{Replica: r, Partition: p, Removed: true}); err != nil {
			return err
		}
	}
	t := d.twin(p, r)
	for _, name := range d.device.volume.List(t.directory) {
		if err := d.device.unlink(t.file(name)); err != nil {
			return err
		}
	}
	return d.device.syncDirectory(t.directory)
}

// Space returns the free and total space.
func (d *Disk) Space() (partitions.Space, error) {
	return d.device.space(), nil
}

// quarantined implements instanceDisk.
func (d *Disk) quarantined(p id.Partition) bool {
	for _, t := range d.newest { // any order: one of them is the partition's
		if t.partition == p && !t.closed && t.recovered.Damage != nil {
			return true
		}
	}
	return false
}

func (d *Disk) logFailed(p id.Partition) bool {
	for _, t := range d.newest { // any order: one of them is the partition's
		if t.partition == p && t.poison != nil {
			return true
		}
	}
	return false
}

// Capacity is the size of a volume. Usage is not counted: a volume is full only while a fault
// says so.
const Capacity = 1 << 30
