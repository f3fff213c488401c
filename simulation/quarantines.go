package simulation

import (
	"encoding/json"
	"fmt"
	"path"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
	"troupe/wal"
)

// quarantineDisk stores the quarantines that must outlast a restart, and keeps diverged logs. See
// wal.Directory.
type quarantineDisk interface {
	SaveQuarantine(p id.Partition, r id.Replica, q partitions.StoredQuarantine) error
	LoadQuarantine(p id.Partition, r id.Replica) (partitions.StoredQuarantine, error)
	KeepDiverged(p id.Partition, r id.Replica, now id.Timestamp) (string, error)
	Diverged() ([]string, error)
}

// SaveQuarantine checks that a quarantine has a cause. Without a rollback, no replica can diverge, and
// only one with torn damage can lack entries that it has acknowledged.
func (d *logRecorder) SaveQuarantine(p id.Partition, r id.Replica, q partitions.StoredQuarantine) error {
	w := d.broker.world
	if h := w.damageMap.byReplica[r]; q.Diverged || h == nil || h.tornThrough == 0 {
		w.violate(falseQuarantine(p, r, q))
	}
	return d.brokerDisk.SaveQuarantine(p, r, q)
}

func falseQuarantine(p id.Partition, r id.Replica, q partitions.StoredQuarantine) *oracle.Violation {
	invariant := "entries-lost"
	if q.Diverged {
		invariant = "false-quarantine"
	}
	return oracle.NewViolation(invariant, "no fault explains the quarantine of replica %d of %v: %s", r, p, q.Reason)
}

// KeepDiverged implements quarantineDisk.
func (d *RealDisk) KeepDiverged(p id.Partition, r id.Replica, now id.Timestamp) (string, error) {
	delete(d.failed, r)
	kept, err := d.Directory.KeepDiverged(p, r, now)
	return kept, d.registering(err)
}

func quarantineFile(r id.Replica) string { return fmt.Sprintf("quarantines/%d", r) }

// SaveQuarantine implements quarantineDisk.
func (d *Disk) SaveQuarantine(_ id.Partition, r id.Replica, q partitions.StoredQuarantine) error {
	b, err := json.Marshal(q)
	panicOnError(err)
	return d.device.replace(quarantineFile(r), b)
}

// LoadQuarantine implements quarantineDisk.
func (d *Disk) LoadQuarantine(_ id.Partition, r id.Replica) (q partitions.StoredQuarantine, err error) {
	if b, missing := d.device.volume.ReadFile(quarantineFile(r)); missing == nil {
		err = json.Unmarshal(b, &q)
	}
	return q, err
}

// KeepDiverged implements quarantineDisk. The twin cannot move files, so it leaves them in place.
func (d *Disk) KeepDiverged(p id.Partition, r id.Replica, _ id.Timestamp) (string, error) {
	directory := replicaDirectory(p, r)
	err := d.device.replace("aside/"+path.Base(directory), nil)
	if err == nil && !d.register[r].Removed {
		err = d.note(wal.Registration{Replica: r, Partition: p, Removed: true})
	}
	return directory, err
}

// Diverged implements quarantineDisk.
func (d *Disk) Diverged() (paths []string, _ error) {
	for _, name := range d.device.volume.List("aside") {
		if directory := "replicas/" + name; d.device.volume.Exists(directory + "/" + hardStateFile) {
			paths = append(paths, directory)
		}
	}
	return paths, nil
}
