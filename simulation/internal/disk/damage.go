package disk

import (
	"encoding/binary"
	"math/rand/v2"
	"strings"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/wal"
)

// File is a file of a replica that can be corrupted.
type File struct {
	Partition id.Partition
	Directory string
	Owner     id.Replica
	Name      string // relative to directory
}

// Segment reports whether the file is a segment of the log.
func (v File) Segment() bool { return IsSegment(v.Name) }

// Compacted reports whether the file is a compacted segment or the manifest.
func (v File) Compacted() bool {
	return v.Name == ManifestFile || strings.HasPrefix(v.Name, compaction.SegmentPrefix)
}

// IsSegment reports whether a name in a replica's directory is that of a segment of the log.
func IsSegment(name string) bool { return name[0] >= '0' && name[0] <= '9' }

// Volume returns the files that can be damaged. With real files, they are what the last power loss left.
func (d *Drive) Volume() *Volume { return d.volume }

// Journal parses the commit journal on the Volume. The result is empty if there is none.
func (d *Drive) Journal() (wal.JournalState, *wal.JournalContents) {
	return parseJournal(d.volume.Synced)
}

// DamageAt applies a fault at a byte of a file on the Volume, and returns the affected range.
func (d *Drive) DamageAt(name string, what fault.Kind, at, bit int) (low, high int) {
	return d.volume.files[name].damage(what, at, bit)
}

// Remove removes a real file at the top of a closed drive.
func (d *Drive) Remove(name string) {
	delete(d.tracker.top.names, name)
	delete(d.tracker.top.durable, name)
}

// Restore undoes damage to a file that has not been read since.
func (d *Drive) Restore(name string, b []byte) {
	f := d.volume.files[name]
	f.synced, f.data = b, append([]byte(nil), b...)
}

// Files lists the durable files of some partitions, except those of an index by key: see DamageKeyFile.
func (d *Drive) Files(wanted func(id.Partition) bool) (all []File) {
	for _, path := range sortedKeys(d.volume.durable) {
		directory := directoryOf(path)
		name := strings.TrimPrefix(path[len(directory):], "/")
		if strings.HasSuffix(name, TempSuffix) || strings.HasPrefix(name, keysPrefix) || len(d.volume.durable[path].synced) == 0 {
			continue
		}
		p, r, ok := ParseReplicaDirectory(strings.TrimPrefix(directory, "replicas/"))
		if ok && wanted(p) {
			all = append(all, File{p, directory, r, name})
		}
	}
	return all
}

// Damage corrupts a file's durable contents by flipping a bit, zeroing a page or truncating it. It
// returns the affected byte range. No data may be dirty when it is called.
func (v *Volume) Damage(name string, random *rand.Rand) (what fault.Kind, low, high int) {
	f := v.files[name]
	low = random.IntN(len(f.synced))
	if engine.Chance(random, 40) { // the end matters most
		low = len(f.synced) - 1 - random.IntN(min(len(f.synced), PageSize))
	}
	bit := 0
	what = fault.BitFlip + fault.Kind(random.IntN(3))
	if what == fault.BitFlip {
		bit = random.IntN(8)
	}
	low, high = f.damage(what, low, bit)
	return what, low, high
}

// damage applies a fault at the given byte.
func (f *file) damage(what fault.Kind, at, bit int) (low, high int) {
	low, high = at, at+1
	switch what {
	case fault.BitFlip:
		f.synced[low] ^= 1 << bit
	case fault.ZeroPage:
		low -= low % PageSize
		high = min(low+PageSize, len(f.synced))
		clear(f.synced[low:high])
	case fault.CutFile:
		high = len(f.synced)
		f.synced = f.synced[:low]
	}
	f.data = append([]byte(nil), f.synced...)
	return low, high
}

// BytesIn copies the files of a directory on the Volume.
func (d *Drive) BytesIn(directory string) map[string][]byte {
	v := d.volume
	files := map[string][]byte{}
	for _, name := range v.List(directory) {
		files[name] = append([]byte(nil), v.files[directory+"/"+name].data...)
	}
	return files
}

// Unproven finds out whether the damaged frames of a segment are the only evidence of their own
// durability: no other frame, slot or checkpoint proves it. The damage then looks like a torn
// write, and recovery may drop everything from there on. It returns the first entry that may be
// lost, or 0, and the first such offset, or -1 if no record is affected.
func Unproven(before map[string][]byte, v File, low, high int) (first id.Index, from id.Offset) {
	if !v.Segment() {
		return 0, -1
	}
	proven := id.Index(0)
	if slot, err := wal.ParseSlots(before[HardStateFile]); err == nil {
		proven = slot.Durable
	}
	type held struct {
		index id.Index
		base  id.Offset
	}
	var hit id.Index
	var batches []held
	for _, name := range sortedKeys(before) {
		if strings.HasSuffix(name, TempSuffix) { // recovery does not read these
			continue
		}
		if c, err := wal.ParseCheckpoint(before[name], v.Owner); err == nil && !strings.HasPrefix(name, snapshotPrefix) {
			proven = max(proven, c.Index)
		}
		if !IsSegment(name) {
			continue
		}
		EachFrame(before[name], v.Owner, func(at, end int, f wal.Frame) {
			if name == v.Name && at < high && end > low {
				if hit == 0 {
					hit = f.Entry.Index
				}
			} else {
				proven = max(proven, f.Synced)
			}
			if h, err := batch.ParseHeader(f.Entry.Payload); f.Entry.Type == partitions.EntryBatch && err == nil {
				batches = append(batches, held{f.Entry.Index, h.BaseOffset})
			}
		})
	}
	if hit == 0 || hit <= proven {
		return 0, -1
	}
	for _, b := range batches {
		if b.index >= hit {
			return hit, b.base
		}
	}
	return hit, -1
}

// EachFrame visits every valid frame of a segment, including those after invalid bytes, because
// they still prove what was durable.
func EachFrame(b []byte, owner id.Replica, visit func(at, end int, f wal.Frame)) {
	for at := 0; at < len(b); {
		size, n := binary.Uvarint(b[at:])
		if n <= 0 || size > uint64(len(b)-at-n) {
			at++
			continue
		}
		end := at + n + int(size)
		f, err := wal.ParseFrame(b[at+n:end], owner)
		if err != nil {
			at++
			continue
		}
		visit(at, end, f)
		at = end
	}
}
