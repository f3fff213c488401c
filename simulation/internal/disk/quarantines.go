package disk

import (
	"encoding/json"
	"fmt"
	"path"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal"
)

// KeepDiverged implements Logs.
func (d *RealDisk) KeepDiverged(p id.Partition, r id.Replica, now id.Timestamp) (string, error) {
	delete(d.failed, r)
	kept, err := d.Directory.KeepDiverged(p, r, now)
	return kept, d.registering(err)
}

func quarantineFile(r id.Replica) string { return fmt.Sprintf("quarantines/%d", r) }

// SaveQuarantine implements Logs.
func (d *Disk) SaveQuarantine(_ id.Partition, r id.Replica, q partitions.StoredQuarantine) error {
	b, err := json.Marshal(q)
	panicOnError(err)
	return d.device.replace(quarantineFile(r), b)
}

// LoadQuarantine implements Logs.
func (d *Disk) LoadQuarantine(_ id.Partition, r id.Replica) (q partitions.StoredQuarantine, err error) {
	if b, missing := d.device.volume.ReadFile(quarantineFile(r)); missing == nil {
		err = json.Unmarshal(b, &q)
	}
	return q, err
}

// KeepDiverged implements Logs. The twin cannot move files, so it leaves them in place.
func (d *Disk) KeepDiverged(p id.Partition, r id.Replica, _ id.Timestamp) (string, error) {
	directory := ReplicaDirectory(p, r)
	err := d.device.replace("aside/"+path.Base(directory), nil)
	if err == nil && !d.register[r].Removed {
		err = d.note(wal.Registration{Replica: r, Partition: p, Removed: true})
	}
	return directory, err
}

// Diverged implements Logs.
func (d *Disk) Diverged() (paths []string, _ error) {
	for _, name := range d.device.volume.List("aside") {
		if directory := "replicas/" + name; d.device.volume.Exists(directory + "/" + HardStateFile) {
			paths = append(paths, directory)
		}
	}
	return paths, nil
}
